#include "rhea/metrics/validation_history.h"

#include "rhea/core/storage.h"
#include "rhea/metrics/run_files.h"

namespace rhea {

std::vector<ValidationPoint> read_validations(const std::filesystem::path& run) {
  const std::filesystem::path file = std::filesystem::is_directory(run) ? run / kMetricsFile : run;
  std::vector<ValidationPoint> history;
  const auto add = [&history](const JsonView& line, std::string_view /*text*/) {
    if (!line.has("validation_loss")) {
      return;
    }
    history.push_back({.step = line["step"].integer(0, INT64_MAX),
                       .loss = line["validation_loss"].number(),
                       .tokens = line["validation_tokens"].integer(0, INT64_MAX)});
    if (line.has("validation_bits_per_byte")) {
      history.back().bits_per_byte = line["validation_bits_per_byte"].number();
    }
  };
  if (path_exists(file)) {
    read_json_lines(file, add, [](std::size_t /*line*/, const Error& /*error*/) {});
  }
  return history;
}

ValidationPoint best_validation(std::span<const ValidationPoint> history) {
  ValidationPoint best = history.back();
  for (auto point = history.rbegin(); point != history.rend(); ++point) {
    if (point->tokens == best.tokens && point->loss < best.loss) {
      best = *point;
    }
  }
  return best;
}

}  // namespace rhea
