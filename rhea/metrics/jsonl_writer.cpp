#include "rhea/metrics/jsonl_writer.h"

#include "rhea/core/error.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/metrics/run_files.h"

#include <fmt/format.h>

#include <cmath>
#include <limits>

namespace rhea {
namespace {

std::string number(double value) {
  return std::isfinite(value) ? fmt::format("{}", value) : "null";
}

std::string named_fields(const std::vector<std::pair<std::string, double>>& metrics, std::string_view prefix) {
  std::string fields;
  for (const auto& [name, value] : metrics) {
    fields += fmt::format(",{}:{}", json_string(std::string(prefix) + name), number(value));
  }
  return fields;
}

std::string peak_fields(std::string_view name, const Peak& peak) {
  return peak.step > 0 ? fmt::format(R"(,"{0}":{1},"{0}_step":{2})", name, number(peak.value), peak.step) : "";
}

std::string scale_fields(const Scale& scale) {
  return scale.parameters > 0 ? fmt::format(R"(,"parameters":{},"flops":{})", scale.parameters, number(scale.flops)) : "";
}

// The file's lines of steps up to `step`.
std::string lines_up_to(const std::filesystem::path& path, std::int64_t step) {
  std::string kept;
  const auto keep = [&](const JsonView& metrics, std::string_view line) {
    if (line.ends_with('\n') && metrics["step"].integer(0, std::numeric_limits<std::int64_t>::max()) <= step) {
      kept += line;
    }
  };
  read_json_lines(path, keep, [&](std::size_t line, const Error& /*error*/) {
    log_warning("{}:{}: dropped this line on resuming, because it is not a JSON object with an integer \"step\"", path.string(),
                line);
  });
  return kept;
}

std::filesystem::path prepared(std::filesystem::path path, std::optional<std::int64_t> resume_step) {
  write_file_atomically(path, resume_step && std::filesystem::exists(path) ? lines_up_to(path, *resume_step) : "");
  return path;
}

}  // namespace

std::string json_line(const StepMetrics& m, const CountNames& names) {
  const std::string more = peak_fields("peak_loss", m.peak_loss) + peak_fields("peak_grad_norm", m.peak_grad_norm) +
                           scale_fields(m.scale) + named_fields(m.named, "train_");
  return fmt::format(R"({{"step":{},"loss":{},"max_loss":{},"grad_norm":{},"lr":{},"{}":{},"{}":{},"mfu":{},)"
                     R"("memory_gib":{},"time":{},"data_wait":{},"skipped":{}{}}})",
                     m.step, number(m.loss), number(m.max_loss), number(m.grad_norm), number(m.lr), names.total, m.tokens,
                     names.rate, number(m.tokens_per_second), m.mfu < 0.0 ? "null" : number(m.mfu), number(m.memory_gib),
                     number(m.seconds), number(m.data_wait_seconds), m.skipped_steps, more);
}

std::string json_line(const ValidationMetrics& m, std::optional<double> bits_per_byte, const CountNames& names) {
  const std::string of_text = bits_per_byte ? R"(,"validation_bits_per_byte":)" + number(*bits_per_byte) : "";
  const std::string more =
      named_fields(m.loss_by_dataset, "validation_loss/") + scale_fields(m.scale) + named_fields(m.named, "validation_mean_");
  return fmt::format(R"({{"step":{},"validation_loss":{},"validation_{}":{},"{}":{},"memory_gib":{},"time":{}{}}})", m.step,
                     number(m.loss), names.total, m.tokens, names.rate, number(m.tokens_per_second), number(m.memory_gib),
                     number(m.seconds), of_text + more);
}

JsonlWriter::JsonlWriter(std::filesystem::path path, std::optional<std::int64_t> resume_step)
    : file_(prepared(std::move(path), resume_step)) {}

}  // namespace rhea
