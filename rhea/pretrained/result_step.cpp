#include "rhea/pretrained/result_step.h"

#include "rhea/core/files.h"
#include "rhea/core/json_view.h"

#include <fmt/format.h>

#include <limits>

namespace rhea {

void write_result_step(const std::filesystem::path& run, std::int64_t step, bool has_merged_model) {
  write_file_atomically(run / kResultName,
                        fmt::format("{{\"step\": {}{}}}\n", step, has_merged_model ? R"(, "merged_model": true)" : ""));
}

bool wrote_merged_model(const std::filesystem::path& run) {
  return std::filesystem::exists(run / kResultName) && JsonFile(run / kResultName).top().boolean("merged_model", false);
}

std::optional<std::int64_t> read_result_step(const std::filesystem::path& run) {
  if (!std::filesystem::exists(run / kResultName)) {
    return std::nullopt;
  }
  return JsonFile(run / kResultName).top()["step"].integer(0, std::numeric_limits<std::int64_t>::max());
}

}  // namespace rhea
