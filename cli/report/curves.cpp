// Losses, evaluation scores, gradient norm, learning rate and throughput over steps.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/printable.h"

#include <algorithm>
#include <map>

namespace rhea::cli::report {
namespace {

bool has_same_points(const Chart& a, const Chart& b) {
  return std::ranges::equal(a.lines, b.lines, [](const Line& first, const Line& second) {
    return std::ranges::equal(first.points, second.points,
                              [](const Point& p, const Point& q) { return p.x == q.x && p.y == q.y; });
  });
}

// Leaves out a metric that has always equalled an earlier one.
std::vector<Chart> score_charts(std::span<const Run> runs) {
  std::vector<Score> metrics;
  for (const Run& run : runs) {
    if (run.score_history.size() > 1) {
      std::ranges::copy_if(run.score_history.back().scores, std::back_inserter(metrics),
                           [&](const Score& score) { return find_score(metrics, score.metric) == nullptr; });
    }
  }
  std::vector<Chart> charts;
  for (const Score& metric : metrics) {
    Chart chart{printable("evaluation: " + metric.metric + (metric.is_fraction ? " (%)" : "")), {}};
    for (const Run& run : runs) {
      const bool is_drawn = metric.metric == "loss" && has_evaluation_in_loss_chart(run);
      chart.lines.push_back(is_drawn ? Line() : score_line(run, metric.metric));
    }
    if (std::ranges::none_of(charts, [&chart](const Chart& earlier) { return has_same_points(earlier, chart); })) {
      charts.push_back(std::move(chart));
    }
  }
  return charts;
}

std::vector<Chart> objective_charts(std::span<const Run> runs) {
  std::map<std::string, Chart> by_name;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    for (const auto& [name, points] : runs[i].curves.named) {
      Chart& chart =
          by_name.try_emplace(name, Chart{printable("training: " + name), std::vector<Line>(runs.size())}).first->second;
      chart.lines[i].points = points;
    }
  }
  std::vector<Chart> charts;
  std::ranges::transform(by_name, std::back_inserter(charts), [](const auto& entry) { return entry.second; });
  return charts;
}

Chart gradient_norm_chart(std::span<const Run> runs) {
  Chart chart{"gradient norm", {}};
  for (const Run& run : runs) {
    chart.lines.push_back({.label = run.name, .points = run.curves.grad_norm});
  }
  return chart;
}

// Shows the spikes that the loss curve has missed.
Chart peak_loss_chart(std::span<const Run> runs) {
  Chart chart{.title = "highest loss between logged steps", .lines = {}};
  for (const Run& run : runs) {
    chart.lines.push_back({.label = run.name, .points = run.curves.peak_loss, .joined = false});
  }
  return chart;
}

std::vector<Chart> all_charts(std::span<const Run> runs) {
  constexpr int kLossCharts = 2;  // run_charts() returns them first
  std::vector<RunHistory> histories;
  std::ranges::transform(runs, std::back_inserter(histories), &Run::curves);
  const std::vector<Chart> logged = run_charts(histories);
  std::vector<Chart> charts = {{logged.front().title, loss_lines(runs)}};
  std::ranges::copy(objective_charts(runs), std::back_inserter(charts));
  std::ranges::copy(score_charts(runs), std::back_inserter(charts));
  charts.push_back(peak_loss_chart(runs));
  charts.push_back(gradient_norm_chart(runs));
  charts.insert(charts.end(), logged.begin() + kLossCharts, logged.end());
  std::erase_if(charts, [](const Chart& chart) {
    return std::ranges::all_of(chart.lines, [](const Line& line) { return line.points.size() <= 2; });  // they make no curve
  });
  return charts;
}

std::string legend(std::span<const Run> runs) {
  std::string entries;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    entries += element("span", "", svg_line_sample(i) + text(runs[i].name));
  }
  return element("p", "legend", entries);
}

}  // namespace

std::string curves_section(std::span<const Run> runs) {
  const std::vector<Chart> charts = all_charts(runs);
  if (charts.empty()) {
    return "";
  }
  const Axis steps = x_axis(charts, 6);
  std::string panels;
  for (const Chart& chart : charts) {
    panels += element("div", "card chart", svg_panel(chart, steps) + loss_key(chart, runs.size()));
  }
  return section("curves", "Curves", (runs.size() > 1 ? legend(runs) : "") + element("div", "columns", panels));
}

Line score_line(const Run& run, const std::string& metric) {
  Line line;
  for (const ScoresAtStep& entry : run.score_history) {
    if (const Score* score = find_score(entry.scores, metric); score != nullptr && score->value) {
      const double scale = score->is_fraction ? 100 : 1;
      line.points.push_back({.x = static_cast<double>(entry.step), .y = scale * *score->value});
      const double half = 1.96 * score->standard_error.value_or(0);
      const Interval band = score->interval.value_or(Interval{.low = *score->value - half, .high = *score->value + half});
      line.errors.push_back(scale * (*score->value - band.low));
      line.errors_above.push_back(scale * (band.high - *score->value));
    }
  }
  return line;
}

}  // namespace rhea::cli::report
