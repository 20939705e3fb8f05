// How a run's last command ended, and its warnings.
#include "cli/report/html.h"
#include "cli/report/sections.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea::cli::report {
namespace {

std::string describe_ending(const CommandOutcome& outcome) {
  switch (outcome.ending) {
    case Ending::kUnfinished: return "Not finished: it is still running, or was killed.";
    case Ending::kStopped:
      return fmt::format("Not finished: {}.", outcome.reason.empty() ? "stopped by a signal" : outcome.reason);
    default: return "Not finished: it failed.";
  }
}

bool is_said_by_verdict(const CommandWarning& warning, const Evaluation& evaluation) {
  if (warning.kind == kForgettingKind && evaluation.general) {
    return true;
  }
  const auto says_it = [&warning](const SummaryFinding& finding) { return finding.text == warning.text + "."; };
  return evaluation.summary && std::ranges::any_of(evaluation.summary->findings, says_it);
}

std::string warnings_html(const Run& run) {
  std::vector<Row> rows;
  for (const CommandWarning& warning : run.outcome->warnings) {
    if (!run.evaluation || !is_said_by_verdict(warning, *run.evaluation)) {
      rows.push_back({element("span", "badge caution", text(warning.kind)), text(without_folders(warning.text))});
    }
  }
  return long_table("warnings stacked", {"kind", "warning"}, rows, /*visible=*/5);
}

}  // namespace

std::string ending_html(const Run& run) {
  if (!run.outcome || run.outcome->ending == Ending::kFinished) {
    return "";
  }
  std::string html = element("p", "", element("b", "", text(describe_ending(*run.outcome))));
  for (const std::string& error : run.outcome->errors) {
    html += element("p", "", text(without_folders(error)));
  }
  if (run.evaluation) {
    html += element("p", "", "The scores below may be those of earlier weights.");
  }
  return element("div", run.outcome->ending > Ending::kStopped ? "ending bad" : "ending caution", html);
}

std::string warnings_section(std::span<const Run> runs) {
  return section("warnings", "Warnings",
                 for_each_run(runs, [](const Run& run) { return run.outcome ? warnings_html(run) : ""; }));
}

}  // namespace rhea::cli::report
