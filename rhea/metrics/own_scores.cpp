#include "rhea/metrics/own_scores.h"

#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"

#include <array>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kOwnFolder = "own";
constexpr const char* kResultsFile = "results.json";
constexpr std::array kScoreFiles = {"examples.jsonl", "mistakes.csv", kResultsFile};

// Only a run names the step of its scores.
bool has_scores_of_evaluation(const fs::path& folder) {
  bool lacks_step = false;
  failure_of([&] { lacks_step = !JsonFile(folder / kResultsFile).top().has("step"); });
  return lacks_step;
}

}  // namespace

void keep_own_scores(const fs::path& folder) {
  if (!fs::exists(folder / kResultsFile) || has_scores_of_evaluation(folder)) {
    return;
  }
  for (const char* name : kScoreFiles) {
    if (fs::exists(folder / name)) {
      write_file_atomically(folder / kOwnFolder / name, read_file(folder / name));
      fs::last_write_time(folder / kOwnFolder / name, fs::last_write_time(folder / name));
    }
  }
}

fs::path own_scores_path(const fs::path& run, std::string_view name) {
  fs::path path = run / name;
  while (fs::exists(path.parent_path() / kOwnFolder / path.filename()) && has_scores_of_evaluation(path.parent_path())) {
    path = path.parent_path() / kOwnFolder / path.filename();
  }
  return path;
}

}  // namespace rhea
