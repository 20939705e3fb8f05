#include "rhea/core/escape_xml.h"
#include "rhea/core/printable.h"
#include "rhea/metrics/chart.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <set>
#include <string_view>

namespace rhea {
namespace {

// Pixels.
constexpr double kPanelWidth = 560, kPanelHeight = 320, kGap = 16, kLeft = 64, kRight = 16, kTop = 36, kBottom = 44;
constexpr double kPlotWidth = kPanelWidth - kLeft - kRight;
constexpr double kPlotHeight = kPanelHeight - kTop - kBottom;
constexpr double kTitleHeight = 40, kLegendRow = 22, kLegendEntry = 280;
constexpr std::size_t kPointsWithDots = 40;
constexpr std::string_view kCentred = R"(class="tick" text-anchor="middle")";

// Colours that colour-blind readers can tell apart (Okabe and Ito, "Color universal design", 2008).
constexpr std::array<std::string_view, kLineColours> kColours = {"#0072B2", "#D55E00", "#009E73", "#CC79A7",
                                                                 "#E69F00", "#56B4E9", "#444444"};
// The eighth run has the first colour again, dashed.
constexpr std::array<std::string_view, 4> kDashes = {"", "6 3", "2 2", "8 3 2 3"};

std::string text_at(double x, double y, std::string_view attributes, std::string_view text) {
  return fmt::format("<text {} x=\"{:.1f}\" y=\"{:.1f}\">{}</text>\n", attributes, x, y, text);
}

std::string line_between(double x1, double y1, double x2, double y2, std::string_view type) {
  return fmt::format("<line class=\"{}\" x1=\"{:.1f}\" y1=\"{:.1f}\" x2=\"{:.1f}\" y2=\"{:.1f}\"/>\n", type, x1, y1, x2, y2);
}

std::string stroke(std::size_t line) {
  const std::string_view dash = kDashes[line / kColours.size() % kDashes.size()];
  return fmt::format(R"(stroke="{}"{})", kColours[line % kColours.size()],
                     dash.empty() ? "" : fmt::format(R"( stroke-dasharray="{}")", dash));
}

// Where a panel's points lie in the picture.
struct Frame {
  double left, top;
  const Axis& x;
  const Axis& y;

  double px(double value) const { return left + kPlotWidth * (value - x.low) / (x.high - x.low); }
  double py(double value) const { return top + kPlotHeight * (y.high - value) / (y.high - y.low); }
};

// First, lowest, highest and last point of each column of pixels: as many as can be seen.
std::vector<Point> visible_points(const std::vector<Point>& points, const Frame& frame) {
  if (points.size() <= 4 * static_cast<std::size_t>(kPlotWidth)) {
    return points;
  }
  std::vector<Point> kept;
  for (std::size_t begin = 0; begin < points.size();) {
    std::size_t end = begin, low = begin, high = begin;
    for (const double column = std::floor(frame.px(points[begin].x)); end < points.size() && frame.px(points[end].x) < column + 1;
         ++end) {
      low = points[end].y < points[low].y ? end : low;
      high = points[end].y > points[high].y ? end : high;
    }
    end = std::max(end, begin + 1);
    for (const std::size_t i : std::set{begin, low, high, end - 1}) {
      kept.push_back(points[i]);
    }
    begin = end;
  }
  return kept;
}

std::string draw_line(const Line& line, std::size_t index, const Frame& frame) {
  const std::vector<Point> points = visible_points(line.points, frame);
  if (points.empty()) {
    return "";
  }
  std::string text =
      fmt::format(R"(<polyline fill="none" stroke-width="1.6" stroke-linejoin="round" {} points=")", stroke(index));
  for (const Point& point : points) {
    text += fmt::format("{:.1f},{:.1f} ", frame.px(point.x), frame.py(point.y));
  }
  text.back() = '"';
  text += "/>\n";
  if (points.size() <= kPointsWithDots) {
    for (const Point& point : points) {
      text += fmt::format("<circle cx=\"{:.1f}\" cy=\"{:.1f}\" r=\"2.6\" fill=\"{}\"/>\n", frame.px(point.x), frame.py(point.y),
                          kColours[index % kColours.size()]);
    }
  }
  return text;
}

std::string draw_error_band(const Line& line, std::size_t index, const Frame& frame) {
  if (line.errors.empty()) {
    return "";
  }
  const auto corner = [&](std::size_t i, double offset) {
    return fmt::format("{:.1f},{:.1f} ", frame.px(line.points[i].x), frame.py(line.points[i].y + offset));
  };
  std::string upper, lower;
  for (std::size_t i = 0; i < line.errors.size(); ++i) {
    const std::size_t mirrored = line.errors.size() - 1 - i;
    upper += corner(i, line.error_above(i));
    lower += corner(mirrored, -line.errors[mirrored]);
  }
  return fmt::format("<polygon fill=\"{}\" opacity=\"0.15\" points=\"{}{}\"/>\n", kColours[index % kColours.size()], upper,
                     lower);
}

std::string draw_axes(const Frame& frame) {
  const double bottom = frame.top + kPlotHeight, right = frame.left + kPlotWidth;
  std::string text;
  for (std::size_t i = 0; i < frame.y.ticks.size(); ++i) {
    const double y = frame.py(frame.y.ticks[i]);
    text += line_between(frame.left, y, right, y, "grid");
    text += text_at(frame.left - 8, y + 4, R"(class="tick" text-anchor="end")", frame.y.labels[i]);
  }
  for (std::size_t i = 0; i < frame.x.ticks.size(); ++i) {
    const double x = frame.px(frame.x.ticks[i]);
    text += line_between(x, bottom, x, bottom + 4, "axis");
    text += text_at(x, bottom + 18, kCentred, frame.x.labels[i]);
  }
  text += fmt::format("<path class=\"axis\" d=\"M{:.1f},{:.1f} V{:.1f} H{:.1f}\"/>\n", frame.left, frame.top, bottom, right);
  return text + text_at(frame.left + kPlotWidth / 2, bottom + 36, kCentred, "step");
}

std::string draw_panel(const Chart& chart, const Axis& x, double left, double top) {
  const Axis y = y_axis(chart, 5);
  const Frame frame{left + kLeft, top + kTop, x, y};
  std::string text = "<g>\n" + text_at(frame.left, top + 22, R"(class="title")", escape_xml(chart.title));
  if (std::ranges::all_of(chart.lines, [](const Line& line) { return line.points.empty(); })) {
    text += text_at(frame.left + kPlotWidth / 2, frame.top + kPlotHeight / 2, kCentred, "none logged");
  } else {
    text += draw_axes(frame);
    for (std::size_t i = 0; i < chart.lines.size(); ++i) {
      const std::size_t style = chart.lines[i].style.value_or(i);
      text += draw_error_band(chart.lines[i], style, frame) + draw_line(chart.lines[i], style, frame);
    }
  }
  return text + "</g>\n";
}

std::string draw_legend(const std::vector<Line>& lines, std::size_t columns) {
  std::string text;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const double x = kGap + kLeft + kLegendEntry * static_cast<double>(i % columns);
    const double y = kTitleHeight + kLegendRow * static_cast<double>(i / columns) + 8;
    text += fmt::format("<line x1=\"{:.1f}\" y1=\"{:.1f}\" x2=\"{:.1f}\" y2=\"{:.1f}\" stroke-width=\"3\" {}/>\n", x, y, x + 24,
                        y, stroke(i));
    text += text_at(x + 32, y + 4, R"(class="legend")", escape_xml(elide_middle(lines[i].label, 34)));
  }
  return text;
}

}  // namespace

std::string svg_panel(const Chart& chart, const Axis& x) {
  return fmt::format("<svg viewBox=\"0 0 {:.0f} {:.0f}\" role=\"img\" aria-label=\"{}\">\n{}</svg>\n", kPanelWidth, kPanelHeight,
                     escape_xml(chart.title), draw_panel(chart, x, 0, 0));
}

std::string svg_line_sample(std::size_t index) {
  return fmt::format(R"(<svg width="24" height="4"><line x2="24" y1="2" y2="2" stroke-width="3" {}/></svg>)", stroke(index));
}

std::string svg_plot(std::span<const Chart> charts, const std::string& title) {
  const double width = 2 * kPanelWidth + 3 * kGap;
  const auto legend_columns = static_cast<std::size_t>((width - kGap - kLeft) / kLegendEntry);
  const std::vector<Line> runs = charts.empty() ? std::vector<Line>{} : charts.front().lines;
  const double legend_rows = static_cast<double>((runs.size() + legend_columns - 1) / legend_columns);
  const double panels_top = kTitleHeight + kLegendRow * legend_rows + kGap;
  const double height = panels_top + static_cast<double>((charts.size() + 1) / 2) * (kPanelHeight + kGap);
  std::string text = fmt::format(
      R"(<svg xmlns="http://www.w3.org/2000/svg" width="{0:.0f}" height="{1:.0f}" viewBox="0 0 {0:.0f} {1:.0f}">
<style>
text {{ font-family: "Helvetica Neue", Helvetica, Arial, "DejaVu Sans", sans-serif; fill: #333333; }}
.head {{ font-size: 17px; font-weight: bold; }}
.title {{ font-size: 14px; font-weight: bold; }}
.legend {{ font-size: 13px; }}
.tick {{ font-size: 12px; fill: #666666; }}
.grid {{ stroke: #e6e6e6; stroke-width: 1; }}
.axis {{ stroke: #999999; stroke-width: 1; fill: none; }}
</style>
<rect width="100%" height="100%" fill="#ffffff"/>
<text class="head" x="{2:.0f}" y="28">{3}</text>
)",
      width, height, kGap + kLeft, escape_xml(title));
  text += draw_legend(runs, legend_columns);
  const Axis x = x_axis(charts, 6);  // one for all, so that what happened at a step lies in one column
  for (std::size_t i = 0; i < charts.size(); ++i) {
    text += draw_panel(charts[i], x, kGap + static_cast<double>(i % 2) * (kPanelWidth + kGap),
                       panels_top + static_cast<double>(i / 2) * (kPanelHeight + kGap));
  }
  return text + "</svg>\n";
}

}  // namespace rhea
