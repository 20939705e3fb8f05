#include "rhea/metrics/plot.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/metrics/run_files.h"
#include "rhea/metrics/validation_history.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

struct Curve {
  const char* title;
  const char* key;  // in metrics.jsonl
  std::vector<Point> RunHistory::* points;
};

constexpr std::array<Curve, 4> kCurves = {{{"loss (nats per token)", "loss", &RunHistory::loss},
                                           {"validation loss (nats per token)", "validation_loss", &RunHistory::validation_loss},
                                           {"learning rate", "lr", &RunHistory::lr},
                                           {"tokens per second and device", "tps", &RunHistory::tokens_per_second}}};

// Throws Error if the line has no metrics.
void add_line(RunHistory& run, const JsonView& metrics) {
  const double step = metrics["step"].number();
  const bool is_validation = metrics.find("validation_loss").has_value();
  if (!is_validation) {
    (void)metrics["loss"];
  }
  for (const Curve& curve : kCurves) {
    const bool is_shown = is_validation == (curve.points == &RunHistory::validation_loss);
    if (is_shown && metrics.has(curve.key)) {
      (run.*curve.points).push_back({step, metrics[curve.key].number()});
    }
  }
  if (metrics.has("grad_norm")) {
    run.grad_norm.push_back({step, metrics["grad_norm"].number()});
  }
  if (metrics.has("peak_loss") && metrics["peak_loss_step"].number() != step) {
    run.peak_loss.push_back({.x = metrics["peak_loss_step"].number(), .y = metrics["peak_loss"].number()});
  }
  constexpr std::string_view kNamed = "train_";
  constexpr std::string_view kOfDataset = "validation_loss/";
  for (const auto& [key, value] : metrics.fields()) {
    if (key.starts_with(kOfDataset) && metrics.has(key)) {
      run.loss_by_dataset[std::string(key.substr(kOfDataset.size()))].push_back({.x = step, .y = value.number()});
    }
    if (key.starts_with(kNamed) && metrics.has(key)) {
      run.named[std::string(key.substr(kNamed.size()))].push_back({step, value.number()});
    }
  }
}

std::string name_of(const std::filesystem::path& file) {
  const auto absolute = std::filesystem::absolute(file).lexically_normal();
  const auto name = file.filename() == kMetricsFile ? absolute.parent_path().filename() : absolute.filename();
  return name.empty() ? file.string() : name.string();
}

// `losses` has a line for each run.
Chart bits_per_byte_chart(std::span<const std::filesystem::path> runs, const Chart& losses) {
  constexpr double kSameRatio = 1.001;
  Chart chart{.title = "validation bits per byte", .lines = {}};
  std::set<double> nats_per_bit;  // follows the bytes of a token
  for (std::size_t i = 0; i < runs.size(); ++i) {
    Line& line = chart.lines.emplace_back(Line{.label = losses.lines[i].label, .points = {}});
    for (const ValidationPoint& point : read_validations(runs[i])) {
      if (point.bits_per_byte) {
        line.points.push_back({.x = static_cast<double>(point.step), .y = *point.bits_per_byte});
        nats_per_bit.insert(point.loss / *point.bits_per_byte);
      }
    }
    line.joined = line.points.size() > 1;
  }
  if (runs.size() > 1 && !nats_per_bit.empty() && *nats_per_bit.rbegin() > kSameRatio * *nats_per_bit.begin()) {
    log_warning("the runs differ in their tokenizer or their validation text, so their losses per token are not comparable");
  }
  return chart;
}

bool has_points(const Chart& chart) {
  return std::ranges::any_of(chart.lines, [](const Line& line) { return !line.points.empty(); });
}

std::vector<Chart> charts_of(std::span<const std::filesystem::path> runs) {
  if (runs.empty()) {
    fail_usage("plot: expected at least one run's folder or metrics.jsonl");
  }
  std::vector<RunHistory> histories;
  for (const std::filesystem::path& run : runs) {
    histories.push_back(read_run_history(run));
  }
  std::vector<Chart> charts = run_charts(histories);
  if (Chart bits = bits_per_byte_chart(runs, charts.front()); has_points(bits)) {
    charts.insert(charts.begin() + 2, std::move(bits));  // after the two losses
  }
  return charts;
}

}  // namespace

RunHistory read_run_history(const std::filesystem::path& run) {
  constexpr std::size_t kNamedBrokenLines = 3;
  std::error_code error;
  const std::filesystem::path file = std::filesystem::is_directory(run, error) ? run / kMetricsFile : run;
  if (!std::filesystem::exists(file, error)) {
    fail_usage("{}: no such file{}; expected a run's folder (with metrics.jsonl in it) or a metrics.jsonl file", file.string(),
               looked_for(file));
  }
  RunHistory history;
  history.name = name_of(file);
  const auto add = [&](const JsonView& metrics, std::string_view /*line*/) { add_line(history, metrics); };
  const std::size_t lines = read_json_lines(file, add, [&](std::size_t line, const Error& /*error*/) {
    if (++history.broken_lines <= kNamedBrokenLines) {
      log_warning(R"({}:{}: skipped this line, because it is not a JSON object with "step" and "loss" or "validation_loss")",
                  file.string(), line);
    }
  });
  if (history.broken_lines > kNamedBrokenLines) {
    log_warning("{}: {} lines were skipped in all", file.string(), history.broken_lines);
  }
  bool is_empty = true;
  for (const Curve& curve : kCurves) {
    std::vector<Point>& points = history.*curve.points;
    std::ranges::stable_sort(points, {}, &Point::x);
    is_empty = is_empty && points.empty();
  }
  if (is_empty) {
    fail_usage("{}: nothing to plot, because none of the {} lines has metrics", file.string(), lines);
  }
  return history;
}

std::vector<Chart> run_charts(std::span<const RunHistory> runs) {
  std::vector<Chart> charts;
  const bool is_cross_entropy = std::ranges::all_of(runs, [](const RunHistory& run) { return run.named.empty(); });
  for (const Curve& curve : kCurves) {
    const std::string title = curve.title;
    Chart& chart = charts.emplace_back(Chart{is_cross_entropy ? title : title.substr(0, title.find(" (nats")), {}});
    std::map<std::string, int> seen;  // runs of the same name are told apart by a number
    for (const RunHistory& run : runs) {
      const int times = ++seen[run.name];
      chart.lines.push_back(
          {.label = times == 1 ? run.name : fmt::format("{} ({})", run.name, times), .points = run.*curve.points});
    }
  }
  std::map<std::string, Chart> by_dataset;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    for (const auto& [name, points] : runs[i].loss_by_dataset) {
      Chart empty{.title = printable("validation loss on " + name), .lines = charts.front().lines};
      std::ranges::for_each(empty.lines, [](Line& line) { line.points.clear(); });
      by_dataset.try_emplace(name, empty).first->second.lines[i].points = points;
    }
  }
  std::ranges::copy(std::views::values(by_dataset), std::back_inserter(charts));
  return charts;
}

std::string plot_runs(std::span<const std::filesystem::path> runs, const TerminalPlotOptions& options) {
  std::string text;
  for (const Chart& chart : charts_of(runs)) {
    if (has_points(chart)) {
      text += terminal_plot(chart, options);
    }
  }
  return text;
}

void plot_runs_to_svg(std::span<const std::filesystem::path> runs, const std::filesystem::path& svg) {
  const std::vector<Chart> charts = charts_of(runs);
  const std::string title = runs.size() == 1 ? charts.front().lines.front().label : fmt::format("{} runs", runs.size());
  write_file_atomically(svg, svg_plot(charts, title));
}

std::string terminal_loss_plot(const std::filesystem::path& metrics_jsonl, bool colour) {
  RunHistory run = read_run_history(metrics_jsonl);
  const bool validated = !run.validation_loss.empty();
  Chart chart{validated ? "" : "loss", {}};
  chart.lines.push_back({.label = validated ? "loss" : run.name, .points = std::move(run.loss)});
  if (validated) {
    chart.lines.push_back({.label = "validation loss", .points = std::move(run.validation_loss), .joined = false});
  }
  return terminal_plot(chart, {.width = 60, .height = 12, .colour = colour});
}

}  // namespace rhea
