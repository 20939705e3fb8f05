// Training and held-out loss in one chart.
#include "cli/report/html.h"
#include "cli/report/sections.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea::cli::report {
namespace {

constexpr std::array<const char*, 3> kLossNames = {"training", "held-out", "held-out, as evaluated"};

std::size_t loss_style(std::size_t kind, std::size_t run, std::size_t num_runs) {
  if (num_runs == 1) {
    return kind;
  }
  return kind == 0 ? run : run + ((kind + 1) * kLineColours);  // the first dashes are those of the eighth run
}

// Tells whether validation and evaluation measure the same. They do not if evaluation takes a sample, or only the last response.
bool losses_agree(const Run& run) {
  constexpr double kTolerance = 0.01;  // the engine and the training model round differently
  const std::vector<Point>& validation = run.curves.validation_loss;
  bool has_common_step = false;
  for (const Point& point : score_line(run, "loss").points) {
    if (const auto same = std::ranges::find(validation, point.x, &Point::x); same != validation.end()) {
      if (std::abs(same->y - point.y) > kTolerance * std::max(1.0, point.y)) {
        return false;
      }
      has_common_step = true;
    }
  }
  return has_common_step;
}

// In the order of kLossNames.
std::array<std::vector<Point>, 3> losses_of(const Run& run) {
  std::vector<Point> held_out = run.curves.validation_loss;
  const std::vector<Point> evaluated = has_evaluation_in_loss_chart(run) ? score_line(run, "loss").points : std::vector<Point>();
  if (!held_out.empty() && !losses_agree(run)) {
    return {run.curves.loss, held_out, evaluated};
  }
  for (const Point& point : evaluated) {
    if (std::ranges::count(held_out, point.x, &Point::x) == 0) {
      held_out.push_back(point);
    }
  }
  std::ranges::sort(held_out, {}, &Point::x);
  return {run.curves.loss, held_out, {}};
}

}  // namespace

bool has_evaluation_in_loss_chart(const Run& run) {
  const auto has_other_objective = [](const ScoresAtStep& entry) {
    return find_score(entry.scores, "reward") != nullptr || find_score(entry.scores, "kl") != nullptr;
  };
  return std::ranges::none_of(run.score_history, has_other_objective) && (run.curves.named.empty() || losses_agree(run));
}

std::vector<Line> loss_lines(std::span<const Run> runs) {
  std::vector<Line> lines;
  for (std::size_t run = 0; run < runs.size(); ++run) {
    const auto losses = losses_of(runs[run]);
    for (std::size_t kind = 0; kind < losses.size(); ++kind) {
      lines.push_back({.label = kLossNames.at(kind), .points = losses.at(kind), .style = loss_style(kind, run, runs.size())});
    }
  }
  return lines;
}

std::string loss_key(const Chart& chart, std::size_t num_runs) {
  constexpr std::size_t kGrey = kLineColours - 1;
  std::string entries;
  for (std::size_t kind = 0; kind < kLossNames.size(); ++kind) {
    const auto is_drawn = [kind](const Line& line) {
      return line.style && line.label == kLossNames.at(kind) && !line.points.empty();
    };
    if (std::ranges::any_of(chart.lines, is_drawn)) {
      entries += element("span", "", svg_line_sample(loss_style(kind, kGrey, num_runs)) + kLossNames.at(kind));
    }
  }
  return entries.empty() ? "" : element("p", "key", entries);
}

}  // namespace rhea::cli::report
