#include "cli/commands.h"
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "cli/report/seeds.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/permissions.h"
#include "rhea/core/storage.h"
#include "rhea/tokenizers/text/pattern.h"

#include <algorithm>
#include <optional>
#include <ranges>

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kReportUsage =
    "usage: rhea report RUN... [--output FILE] [--examples N]\n\n"
    "Writes one self-contained HTML file with the curves, scores, settings and examples of one or more runs. RUN is a run's\n"
    "folder, finished or not, or the output folder of rhea eval. Runs that differ only in debug.seed are compared as groups.\n\n"
    "  rhea report outputs/mine --output mine.html\n\n"
    "  --output FILE   where to write it (default: report.html); replaces an earlier report, but no other file\n"
    "  --examples N    how many examples to show per run, wrong ones first (default: 100; 0 leaves them and messages out)\n";

// Together, the two checks keep a report from replacing any input, present or yet to be written.
void check_output(const fs::path& output) {
  if (output.extension() != ".html" && output.extension() != ".htm") {
    fail_usage("--output: expected a file name that ends in .html, got \"{}\"", output.string());
  }
  if (fs::exists(output) && !(fs::is_regular_file(output) && report::is_report(read_file(output)))) {
    fail_usage("{} exists and is not a Rhea report; choose another name with --output", output.string());
  }
}

// Messages, the majority baseline and the confusions may quote rows.
void remove_quotations(std::vector<report::Run>& runs) {
  constexpr const char* kElsewhere = "The run's log has the text.";
  for (report::Run& run : runs) {
    if (run.evaluation) {
      run.evaluation->majority.reset();
      for (report::ModelScores& model : run.evaluation->models) {
        model.confusions.clear();
      }
    }
    if (run.outcome) {
      std::ranges::fill(run.outcome->errors, kElsewhere);
      for (CommandWarning& warning : run.outcome->warnings) {
        warning.text = kElsewhere;
      }
    }
  }
}

// Returns the deepest folder that holds all models with an absolute path, as "/home/me/runs/"; empty if there is none. Their
// names stand in sentences all over the page, and stay distinct without it.
std::string folder_of_models(const report::Evaluation& evaluation) {
  std::optional<std::string> common;
  for (const report::ModelScores& model : evaluation.models) {
    if (model.name.starts_with('/')) {
      const std::string name = model.name.substr(0, model.name.find_last_not_of('/') + 1);
      common = common ? std::string(name.begin(), std::ranges::mismatch(name, *common).in1) : name;
    }
  }
  return common && common->rfind('/') > 0 ? common->substr(0, common->rfind('/') + 1) : "";
}

// Returns the folders that the report has read, and the pictures that it may show.
std::vector<fs::path> sources_of(const std::vector<fs::path>& folders, const std::vector<report::Run>& runs) {
  std::vector<fs::path> sources = folders;
  for (const fs::path& folder : folders) {
    std::ranges::move(report::replica_folders(folder), std::back_inserter(sources));
  }
  for (const report::Run& run : runs) {
    if (!run.evaluation) {
      continue;
    }
    for (const report::Example& example : run.evaluation->examples) {
      std::ranges::copy(std::views::values(example.picture_files), std::back_inserter(sources));
    }
  }
  std::erase_if(sources, [](const fs::path& source) { return !path_exists(source); });
  return sources;
}

int write_report(Arguments& arguments) {
  const fs::path output = take_option(arguments, "--output", "report.html");
  const std::int64_t examples = parse_integer("--examples", take_option(arguments, "--examples", "100"), 0, 1'000'000);
  refuse_unknown_options(arguments, std::vector<std::string>{"--output", "--examples"}, kReportUsage);
  if (arguments.empty()) {
    fail_usage("rhea report needs at least one run; {}", usage_line(kReportUsage));
  }
  check_output(output);
  const std::vector<fs::path> folders(arguments.begin(), arguments.end());
  std::vector<report::Run> runs = report::read_runs(folders);
  if (examples == 0) {
    remove_quotations(runs);
  }
  std::string page = report::render_page(runs, static_cast<std::size_t>(examples));
  for (const report::Run& run : runs) {
    if (const std::string folder = run.evaluation ? folder_of_models(*run.evaluation) : ""; !folder.empty()) {
      replace_all(page, report::text(folder), "");
    }
  }
  write_file_atomically(output, page);
  limit_readers(output, sources_of(folders, runs));
  return print(fmt::format("{}wrote {}\n", report::ablation_text(report::compare_seed_groups(runs)), output.string()));
}

}  // namespace

constexpr Command kReport = {"report", "write an HTML report with the curves, scores and examples of runs", kReportUsage,
                             write_report};

}  // namespace rhea::cli
