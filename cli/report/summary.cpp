#include "cli/report/summary.h"

#include "cli/report/html.h"
#include "cli/report/sections.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea::cli::report {
namespace {

// Returns the class that colors a standing, or the level of a finding.
std::string tone_of(std::string_view grade) {
  if (grade == "better") {
    return "good";
  }
  if (grade == "worse" || grade == "mixed" || grade == "harm") {
    return "bad";
  }
  return grade == "unproven" || grade == "doubt" ? "caution" : "neutral";
}

// The saved sentence may quote a lost answer, with the escapes of a terminal. The section on forgetting shows them all.
std::string forgetting_html(const std::string& sentence, const GeneralQuestions& general) {
  if (general.lost.empty()) {
    return text(sentence);
  }
  const std::size_t quote = std::min(sentence.find(". To \""), sentence.find(": to \""));
  const std::string counts = quote == std::string::npos ? sentence : sentence.substr(0, quote) + ".";
  return text(counts) + R"( <a href="#forgetting">See the lost answers.</a>)";
}

std::string findings_html(const Summary& summary, const std::optional<GeneralQuestions>& general) {
  std::string items;
  for (const SummaryFinding& finding : summary.findings) {
    const std::string tone = tone_of(finding.level);
    const std::string html =
        general && finding.kind == kForgettingKind ? forgetting_html(finding.text, *general) : text(finding.text);
    items += element("li", tone, element("span", "badge " + tone, text(finding.level)) + " " + element("span", "", html));
  }
  return items.empty() ? "" : element("ul", "findings", items);
}

std::string figure_card(std::string_view name, std::string_view figure, std::string_view remark) {
  const std::string html = element("div", "name", text(name)) + element("div", "figure", figure);
  return element("div", "card", remark.empty() ? html : html + element("div", "muted interval", text(remark)));
}

std::string name_with_role(const SummaryScore& score) {
  if (score.role == "start" && score.name != "base") {
    return "base: " + score.name;
  }
  return score.role == "trivial" ? "baseline: " + score.name : score.name;
}

std::string summary_cards(const Summary& summary) {
  std::string cards;
  for (const SummaryScore& score : summary.scores) {
    cards += figure_card(name_with_role(score), text(score.text),
                         score.interval_text.empty() ? "" : "95% interval: " + score.interval_text);
  }
  return element("p", "muted measure", text(summary.label)) + element("div", "headline", cards);
}

std::string cards_without_summary(const Evaluation& evaluation) {
  const auto card = [&](std::string_view name, const std::vector<Score>& scores) {
    return figure_card(name, score_html(find_score(scores, evaluation.primary)), evaluation.primary);
  };
  std::string cards = card(evaluation.judged_model().name, evaluation.judged_model().scores);
  if (evaluation.baseline != evaluation.judged) {
    cards += card(evaluation.models[evaluation.baseline].name, evaluation.models[evaluation.baseline].scores);
  }
  return element("div", "headline", cards);
}

std::string verdict_paragraphs(const Evaluation& evaluation) {
  std::string html;
  if (!evaluation.verdict.empty() && !evaluation.summary) {  // which says the same
    html = element("p", "sentence", "Verdict: " + text(evaluation.verdict) + (evaluation.verdict.ends_with('.') ? "" : "."));
  }
  for (const std::string& advice : evaluation.advice) {
    html += element("p", "advice", text(advice));
  }
  return html;
}

std::string lead_without_summary(const Evaluation& evaluation) {
  constexpr std::string_view kUnchecked =
      "These results are in the format of an earlier release, which made fewer checks. <code>rhea eval</code> makes them all.";
  std::string html = element("p", "muted", kUnchecked) + verdict_paragraphs(evaluation);
  if (evaluation.general) {
    html += element("p", "", forgetting_html(evaluation.general->sentence, *evaluation.general));
  }
  return element("div", "card verdict neutral", html) + cards_without_summary(evaluation) + caveats_html(evaluation);
}

std::string lead_of(const Evaluation& evaluation) {
  if (!evaluation.summary) {
    return lead_without_summary(evaluation);
  }
  const Summary& summary = *evaluation.summary;
  std::string html = element("p", "standing", text(summary.headline)) + findings_html(summary, evaluation.general);
  if (const std::string details = verdict_paragraphs(evaluation); !details.empty()) {
    html += collapsed("Advice", details);
  }
  return element("div", "card verdict " + tone_of(summary.standing), html) + summary_cards(summary);
}

}  // namespace

Summary read_summary(const JsonView& json) {
  const auto text_at = [](const JsonView& object, std::string_view name) { return std::string(object[name].string()); };
  Summary summary{.standing = text_at(json, "standing"), .headline = text_at(json, "headline"), .label = text_at(json, "label")};
  for (const JsonView& score : json["scores"].items()) {
    summary.scores.push_back({.role = text_at(score, "role"),
                              .name = text_at(score, "name"),
                              .text = text_at(score, "text"),
                              .interval_text = text_at(score, "interval_text")});
  }
  for (const JsonView& finding : json["findings"].items()) {
    summary.findings.push_back(
        {.kind = text_at(finding, "kind"), .level = text_at(finding, "level"), .text = text_at(finding, "text")});
  }
  return summary;
}

std::string summaries(std::span<const Run> runs) {
  return for_each_run(runs, [](const Run& run) { return ending_html(run) + (run.evaluation ? lead_of(*run.evaluation) : ""); });
}

}  // namespace rhea::cli::report
