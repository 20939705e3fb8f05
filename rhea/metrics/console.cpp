#include "rhea/metrics/console.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <string_view>
#include <vector>

namespace rhea {
namespace {

constexpr std::string_view kRed = "\033[31m";
constexpr std::string_view kGreen = "\033[32m";
constexpr std::string_view kOrange = "\033[38;5;180m";
constexpr std::string_view kTurquoise = "\033[38;5;43m";
constexpr std::string_view kBlue = "\033[34m";
constexpr std::string_view kCyan = "\033[36m";
constexpr std::string_view kMagenta = "\033[35m";
constexpr std::string_view kYellow = "\033[33m";
constexpr std::string_view kReset = "\033[0m";

struct ConsoleField {
  std::string_view colour;
  std::string text;
};

std::string join(const std::vector<ConsoleField>& fields, bool colour) {
  std::string line;
  for (const ConsoleField& field : fields) {
    line += line.empty() ? "" : "  ";
    line += colour ? fmt::format("{}{}{}", field.colour, field.text, kReset) : field.text;
  }
  return line;
}

ConsoleField memory_field(double gib, double share) {
  return {kTurquoise, fmt::format("memory: {:5.2f}GiB({:.2f}%)", gib, 100.0 * share)};
}

std::string named_text(const std::vector<std::pair<std::string, double>>& metrics) {
  std::string text;
  for (const auto& [name, value] : metrics) {
    text += fmt::format("  {}: {:.4g}", name, value);
  }
  return text;
}

ConsoleField speed_field(double tokens_per_second, const CountNames& names) {
  return {kBlue, fmt::format("{}: {}", names.rate, decimal_with_thousands(tokens_per_second))};
}

}  // namespace

std::string decimal_with_thousands(double value, int digits) {
  std::string text = fmt::format("{:.{}f}", value, digits);
  const std::size_t first_digit = text.front() == '-' ? 1 : 0;
  for (std::size_t place = std::min(text.find('.'), text.size()); place > first_digit + 3; place -= 3) {
    text.insert(place - 3, 1, ',');
  }
  return text;
}

std::string progress_text(const ProgressStatus& status, const CountNames& names) {
  std::string text =
      status.total_steps > 0 ? fmt::format("{}/{}", status.step, status.total_steps) : fmt::format("step {}", status.step);
  if (status.may_end_earlier) {
    text += " at most";
  }
  if (std::isfinite(status.loss)) {
    text += fmt::format("  loss {:.4f}", status.loss);
  }
  if (status.tokens_per_second > 0.0) {
    text += fmt::format("  {} {}", decimal_with_thousands(status.tokens_per_second), names.bar_rate);
  }
  return text;
}

// ">" keeps "nan" and "inf" on the right as well, as Python does.
std::string console_line(const StepMetrics& m, bool colour, bool is_short, const CountNames& names) {
  std::vector<ConsoleField> fields = {
      {kRed, fmt::format("step: {:2}", m.step)},
      {kGreen, fmt::format("loss: {:>8.5f}", m.loss)},
      {kOrange, fmt::format("grad_norm: {:>7.4f}", m.grad_norm)},
      is_short ? ConsoleField{kTurquoise, fmt::format("memory: {:.2f}GiB", m.memory_gib)}
               : memory_field(m.memory_gib, m.memory_share),
      speed_field(m.tokens_per_second, names),
  };
  const bool counts_flops = names.total == kTokenNames.total;  // most of a Module's operations are libtorch's
  if (!is_short && counts_flops) {
    fields.push_back({kCyan, fmt::format("tflops: {}", decimal_with_thousands(m.tflops, 2))});
  }
  if (counts_flops) {
    fields.push_back({kMagenta, m.mfu < 0.0 ? "mfu: n/a" : fmt::format("mfu: {:.2f}%", 100.0 * m.mfu)});
  }
  if (m.skipped_steps > 0) {
    fields.push_back({kYellow, fmt::format("skipped: {}", m.skipped_steps)});
  }
  return join(fields, colour) + named_text(m.named);
}

std::string console_line(const ValidationMetrics& m, bool colour, const CountNames& names) {
  return join({{kYellow, fmt::format("validate step: {:2}", m.step)},
               {kGreen, fmt::format("loss: {:>7.4f}", m.loss)},
               memory_field(m.memory_gib, m.memory_share),
               speed_field(m.tokens_per_second, names)},
              colour) +
         named_text(m.named);
}

}  // namespace rhea
