// Which step of a run its fine-tuned model belongs to. A run that was trained further needs a new one.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

inline constexpr const char* kResultName = "result.json";
inline constexpr const char* kAdapterName = "adapter";
inline constexpr const char* kMirrorName = "mirror_of_rank_0";  // marks a partial copy of a run: see train/run/mirror.h
inline constexpr const char* kModelName = "model";
inline constexpr const char* kBaseAdapterName = "base_adapter";  // the copy of another run's adapter that this one started from

// The contents of result.json.
struct ResultRecord {
  std::int64_t step = 0;
  std::int64_t best_step = 0;  // the weights are those of best/step-N; 0: those of `step`
  bool has_stopped_early = false;
  bool has_merged_model = false;  // model/ is a merged copy of the adapter, and so may be replaced
  bool is_being_replaced = false;
  std::vector<std::string> files = {};               // of all results, relative to the run; earlier releases listed none
  std::map<std::string, std::string> settings = {};  // that shaped them, as TOML; earlier releases recorded none

  [[nodiscard]] std::int64_t weights_step() const { return best_step > 0 ? best_step : step; }
  [[nodiscard]] bool is_of_earlier_release() const { return files.empty(); }
};

// To be written when the weights of the result are there.
void write_result_record(const std::filesystem::path& run, const ResultRecord& record);
std::optional<ResultRecord> read_result_record(const std::filesystem::path& run);

// Nothing: there is no result, or not all of it.
std::optional<std::int64_t> read_result_step(const std::filesystem::path& run);

}  // namespace rhea
