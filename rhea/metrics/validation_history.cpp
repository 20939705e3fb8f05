#include "rhea/metrics/validation_history.h"

#include "rhea/config/spec/run_spec.h"
#include "rhea/core/storage.h"
#include "rhea/metrics/run_files.h"

#include <cmath>

namespace rhea {

std::vector<ValidationPoint> read_validations(const std::filesystem::path& run) {
  const std::filesystem::path file = std::filesystem::is_directory(run) ? run / kMetricsFile : run;
  std::vector<ValidationPoint> history;
  const auto add = [&history](const JsonView& line, std::string_view /*text*/) {
    if (!line.has("validation_loss")) {
      return;
    }
    history.push_back(
        {.step = line["step"].integer(0, INT64_MAX),
         .loss = line["validation_loss"].number(),
         .tokens = line[line.has("validation_examples") ? "validation_examples" : "validation_tokens"].integer(0, INT64_MAX)});
    if (line.has("validation_bits_per_byte")) {
      history.back().bits_per_byte = line["validation_bits_per_byte"].number();
    }
  };
  if (path_exists(file)) {
    read_json_lines(file, add, [](std::size_t /*line*/, const Error& /*error*/) {});
  }
  return history;
}

std::vector<ValidationPoint> validations_of_last_stage(const std::filesystem::path& run, const RunSpec& spec) {
  if (spec.setting("validation.enable") == "false") {
    return {};
  }
  std::vector<ValidationPoint> history = read_validations(run);
  for (const RecordedChange& change : spec.changes) {
    if (change.name == "dataset.path" || change.name == "dataset.weights" || change.name == "training.seq_len") {
      std::erase_if(history, [&change](const ValidationPoint& point) { return point.step <= change.step; });
    }
  }
  return history;
}

bool has_same_set(const ValidationPoint& a, const ValidationPoint& b) {
  const double one = a.bits_per_byte.value_or(a.loss) * b.loss;
  const double other = b.bits_per_byte.value_or(b.loss) * a.loss;
  return a.tokens == b.tokens && std::abs(one - other) <= 1e-9 * std::abs(one);
}

ValidationPoint best_validation(std::span<const ValidationPoint> history) {
  ValidationPoint best = history.back();
  for (auto point = history.rbegin(); point != history.rend(); ++point) {
    if (has_same_set(*point, best) && point->loss < best.loss) {
      best = *point;
    }
  }
  return best;
}

}  // namespace rhea
