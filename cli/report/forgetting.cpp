// What the model could do before this training: general questions, and the task of the run that it started from.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/printable.h"

#include <fmt/format.h>

namespace rhea::cli::report {
namespace {

// Only the run's warning has saved the remedy.
std::string remedy_html(const Run& run) {
  constexpr std::string_view kOpening = "To forget less: ";
  if (!run.outcome) {
    return "";
  }
  for (const CommandWarning& warning : run.outcome->warnings) {
    const std::size_t remedy = warning.text.rfind(kOpening);
    if (warning.kind == kForgettingKind && remedy != std::string::npos) {
      const std::string advice = text(warning.text.substr(remedy + kOpening.size()));
      return element("p", "remedy", std::string(kOpening) + (advice.starts_with("rhea ") ? element("code", "", advice) : advice));
    }
  }
  return "";
}

// The verdict has counted them.
std::string lost_answers_html(const GeneralQuestions& general) {
  constexpr std::size_t kLongestAnswer = 600;
  std::vector<Row> rows;
  for (const LostAnswer& lost : general.lost) {
    const std::string before = text(shortened(lost.before, kLongestAnswer)) + element("i", "muted", " (read up to the answer)");
    rows.push_back({text(lost.prompt), before, text(shortened(lost.now, kLongestAnswer))});
  }
  return long_table("lost stacked", {"question", "before", "now"}, rows, /*visible=*/3);
}

std::string parent_task_html(const Evaluation& parent) {
  const std::string caption = fmt::format("On {} held-out examples of the earlier round:", with_thousands(parent.num_examples));
  return element("div", "parent", element("p", "", caption) + score_table(parent));
}

std::string earlier_skills_html(const Run& run) {
  const std::string lost =
      run.evaluation && run.evaluation->general ? lost_answers_html(*run.evaluation->general) + remedy_html(run) : "";
  return lost + (run.parent_task ? parent_task_html(*run.parent_task) : "");
}

}  // namespace

std::string forgetting_section(std::span<const Run> runs) {
  return section("forgetting", "What it could do before", for_each_run(runs, earlier_skills_html));
}

}  // namespace rhea::cli::report
