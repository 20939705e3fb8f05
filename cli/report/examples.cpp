// Each model's output for the examples, the worst first.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/failure.h"
#include "rhea/core/pictures/data_url.h"
#include "rhea/core/printable.h"
#include "rhea/core/utf8.h"
#include "rhea/data/pictures/picture_codec.h"
#include "rhea/data/pictures/picture_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rhea::cli::report {
namespace {

constexpr std::size_t kLongestText = 4000, kVisiblePrompt = 400;  // bytes

// How the judged model did compared with its baseline, in the order shown.
enum class Outcome { kRegressed, kWrong, kFixed, kCorrect, kUngraded };

Outcome outcome_of(const Example& example, const Evaluation& evaluation) {
  const std::optional<bool> before = example.outputs[evaluation.baseline].correct;
  const std::optional<bool> after = example.outputs[evaluation.judged].correct;
  if (!after) {
    return Outcome::kUngraded;
  }
  const bool has_changed = before.value_or(*after) != *after;
  if (*after) {
    return has_changed ? Outcome::kFixed : Outcome::kCorrect;
  }
  return has_changed ? Outcome::kRegressed : Outcome::kWrong;
}

std::string badge(Outcome outcome, std::size_t num_models, std::string_view prefix = "") {
  constexpr std::array kNames = {"regressed", "wrong", "fixed", "correct"};
  if (outcome == Outcome::kUngraded) {
    return "";
  }
  const bool is_unchanged = num_models > 1 && (outcome == Outcome::kWrong || outcome == Outcome::kCorrect);
  return element("span", outcome <= Outcome::kWrong ? "badge bad" : "badge good",
                 fmt::format("{}{}{}", prefix, is_unchanged ? "still " : "", kNames.at(static_cast<std::size_t>(outcome))));
}

// Tells whether ungraded responses are ordered by the primary metric, and not by their loss.
bool ranks_by_score(const Evaluation& evaluation) {
  const Score* primary = find_score(evaluation.judged_model().scores, evaluation.primary);
  const Output& output = evaluation.examples.front().outputs[evaluation.judged];
  return output.text && output.score && !output.correct && primary != nullptr && primary->higher_is_better;
}

std::vector<const Example*> worst_first(const Evaluation& evaluation) {
  std::vector<const Example*> sorted;
  for (const Example& example : evaluation.examples) {
    sorted.push_back(&example);
  }
  std::ranges::stable_sort(sorted, {}, [&evaluation, by_score = ranks_by_score(evaluation)](const Example* example) {
    const Output& judged = example->outputs[evaluation.judged];
    return std::tuple(outcome_of(*example, evaluation), by_score ? judged.score.value_or(0) : 0, -judged.loss.value_or(0));
  });
  return sorted;
}

// Returns nothing if every response is right.
std::string describe_order(const Evaluation& evaluation) {
  if (outcome_of(evaluation.examples.front(), evaluation) != Outcome::kUngraded) {
    const auto is_wrong = [&](const Example& example) { return outcome_of(example, evaluation) <= Outcome::kWrong; };
    return std::ranges::any_of(evaluation.examples, is_wrong) ? "wrong ones" : "";
  }
  return ranks_by_score(evaluation) ? "lowest " + text(evaluation.primary) : "highest loss";
}

std::string content(const std::string& raw) {
  return raw.empty() ? element("i", "muted", "(empty)") : text(shortened(raw, kLongestText));
}

// The end of a prompt is what differs between examples; a system prompt or few-shot examples precede it.
std::string prompt_html(const std::string& prompt) {
  if (prompt.size() <= 2 * kVisiblePrompt) {
    return content(prompt);
  }
  std::size_t cut = prompt.size() - kVisiblePrompt;
  while (cut > 0 && continues_character(prompt[cut])) {
    --cut;
  }
  return collapsed("earlier text", content(prompt.substr(0, cut))) + content(prompt.substr(cut));
}

std::string thumbnail_html(const Picture& picture) {
  constexpr double kLongestSide = 384;
  const double scale = std::min(1.0, kLongestSide / std::max(picture.width, picture.height));
  const auto scaled = [scale](int side) { return std::max(1, static_cast<int>(side * scale)); };
  const PictureCodec& codec = picture_codec();
  const Pixels whole = codec.decode(stored_picture_bytes(picture));
  const Pixels small = codec.resize(whole, scaled(whole.width), scaled(whole.height), ResizeFilter::kBicubic);
  return fmt::format(R"(<img alt="the picture" style="display:block;max-width:100%" src="{}">)",
                     data_url_of("image/webp", codec.encode_webp(small)));
}

std::string illustrated_prompt_html(const Example& example) {
  for (const auto& file : example.picture_files) {
    failure_of([&file] { store_picture(file.second, {}); });  // if it has moved, the cache may know its new place
  }
  std::string html;
  for (const Picture& picture : pictures_in(example.prompt)) {
    if (failure_of([&] { html += thumbnail_html(picture); })) {
      html += element("p", "muted", "This picture has moved, changed or left the cache. To show it, run rhea eval on its data.");
    }
  }
  return html + prompt_html(with_picture_names(example.prompt));
}

std::string field(std::string_view label, std::string_view classes, std::string_view html) {
  return element("dt", "", label) + element("dd", classes, html);
}

std::string input_fields(const Example& example) {
  if (!example.reference) {
    return field("text", "", content(example.prompt));
  }
  if (example.tool_turns.empty() || !pictures_in(example.prompt).empty()) {
    return field("prompt", "", illustrated_prompt_html(example));
  }
  std::string html;
  for (const Turn& turn : example.tool_turns) {
    html += field(turn.label, "", prompt_html(turn.text));
  }
  return html;
}

// `ranking` names the score that orders the examples, if one does.
std::string output_html(const std::string& model, const Output& output, const std::string& ranking) {
  std::string numbers = output.score && !ranking.empty() ? fmt::format("{} {:.3f} ", text(ranking), *output.score) : "";
  if (output.confidence) {
    numbers += fmt::format("{}confidence {:.2f} ", numbers.empty() ? "" : "· ", *output.confidence);
  }
  if (output.loss) {
    numbers += fmt::format("{}loss {:.3f} ", numbers.empty() ? "" : "· ", *output.loss);
  }
  const std::string loss = numbers.empty() ? "" : element("span", "muted loss", numbers);
  const std::string cut_off = output.is_cut_off ? " " + element("span", "badge caution", "cut off") : "";
  std::string classes = output.text ? "" : "only-loss ";
  if (output.correct) {
    classes += *output.correct ? "correct" : "wrong";
  }
  return field(text(model), classes, output.text ? loss + content(*output.text) + cut_off + wrong_fields_html(output) : loss);
}

std::string judge_html(const std::string& model, const Output& output) {
  std::string html;
  for (std::size_t order = 0; order < output.judge_reasons.size(); ++order) {
    const std::string label = fmt::format("A model's opinion, with {} as {}: ", text(model), order == 0 ? "A" : "B");
    html += element("div", "", element("span", "muted", label) + content(output.judge_reasons[order]));
  }
  return html.empty() ? "" : field("judge", "", html);
}

std::string example_html(const Example& example, const Evaluation& evaluation) {
  const std::vector<ModelScores>& models = evaluation.models;
  const std::string cells = cells_html(example, evaluation);
  std::string fields = input_fields(example);
  if (!example.choices.empty()) {
    std::string choices;
    for (const std::string& choice : example.choices) {
      choices += element("li", "", content(choice));
    }
    fields += field("choices", "", element("ol", "", choices));
  }
  if (example.reference && cells.empty()) {
    fields += field("reference", "", content(*example.reference));
  }
  const std::string ranking = ranks_by_score(evaluation) ? evaluation.primary : "";
  for (std::size_t i = 0; i < models.size(); ++i) {
    fields += cells.empty() ? output_html(models[i].name, example.outputs[i], ranking) : "";
    fields += judge_html(models[i].name, example.outputs[i]);
  }
  const std::string head =
      element("span", "muted", example.row > 0 ? fmt::format("row {}", example.row) : fmt::format("#{}", example.index)) +
      badge(outcome_of(example, evaluation), models.size());
  return element("article", "card", element("header", "", head) + element("dl", "", fields) + cells) + "\n";
}

std::string outcome_counts(const Evaluation& evaluation) {
  const auto outcome_here = [&evaluation](const Example& example) { return outcome_of(example, evaluation); };
  std::string badges;
  for (const Outcome outcome : {Outcome::kRegressed, Outcome::kWrong, Outcome::kFixed, Outcome::kCorrect}) {
    const auto count = std::ranges::count(evaluation.examples, outcome, outcome_here);
    badges += count > 0 ? badge(outcome, evaluation.models.size(), with_thousands(count) + " ") + " " : "";
  }
  return badges.empty() ? "" : element("p", "outcomes", badges);
}

std::string describe_selection(const Evaluation& evaluation, std::size_t shown) {
  const auto available = std::ssize(evaluation.examples);
  const std::string order = describe_order(evaluation);
  std::string sentences =
      shown < evaluation.examples.size() ? fmt::format("Showing {} of ", with_thousands(static_cast<std::int64_t>(shown))) : "";
  sentences += fmt::format("{} example{}{}.", with_thousands(available), available == 1 ? "" : "s",
                           order.empty() ? "" : ", " + order + " first");
  if (shown < evaluation.examples.size()) {
    sentences += " <code>rhea report --examples N</code> shows more.";
  }
  if (available < evaluation.num_examples) {
    sentences +=
        fmt::format(" Another {} could not be read from examples.jsonl.", with_thousands(evaluation.num_examples - available));
  }
  return element("p", "muted selection", sentences);
}

std::string examples_html(const Evaluation& evaluation, std::size_t max_examples) {
  std::vector<const Example*> shown = worst_first(evaluation);
  shown.resize(std::min(shown.size(), max_examples));
  std::string html = outcome_counts(evaluation) + describe_selection(evaluation, shown.size());
  constexpr std::size_t kVisibleExamples = 5;
  std::string more;
  for (std::size_t i = 0; i < shown.size(); ++i) {
    std::string& part = i < kVisibleExamples ? html : more;
    part += example_html(*shown[i], evaluation);
  }
  return more.empty() ? html : html + collapsed(fmt::format("{} more", shown.size() - kVisibleExamples), more);
}

}  // namespace

std::string examples_section(std::span<const Run> runs, std::size_t max_examples) {
  std::string html;
  for (const Run& run : runs) {
    if (run.evaluation && !run.evaluation->examples.empty() && max_examples > 0) {
      const std::string examples = examples_html(*run.evaluation, max_examples);
      html += runs.size() == 1 ? examples : collapsed(text(run.name), examples);
    }
  }
  return section("examples", "Examples", html);
}

}  // namespace rhea::cli::report
