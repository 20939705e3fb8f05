// What a chart shows, lines of points and axes with round numbers on them, and the two ways to draw it: as text and as SVG.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

struct Point {
  double x = 0.0;
  double y = 0.0;
};

struct Line {
  std::string label;
  std::vector<Point> points;              // all finite, in order of x
  bool joined = true;                     // false: marks without a line between them
  std::vector<double> errors = {};        // none, or one per point; SVG shades a band that far above and below the line
  std::vector<double> errors_above = {};  // the same where the band is not symmetric
  std::optional<std::size_t> style = {};  // in SVG, as for svg_line_sample(); by default the line's index

  [[nodiscard]] double error_above(std::size_t i) const { return errors_above.empty() ? errors[i] : errors_above[i]; }
};

// Line styles run through the colours, and then through them again with each pattern of dashes.
inline constexpr std::size_t kLineColours = 7;

struct Chart {
  std::string title;
  std::vector<Line> lines;
};

struct TerminalPlotOptions {
  int width = 80;   // columns, 24 to 1000
  int height = 16;  // rows, with title and axes, 6 to 1000
  bool colour = false;
};

// Lines in braille dots (2 by 4 a character), axes with ticks, a legend. Each line of text ends with "\n". Without colour,
// several lines are drawn with characters of their own. Throws UsageError for a size out of range.
std::string terminal_plot(const Chart& chart, const TerminalPlotOptions& options);

// An SVG document with a panel for each chart, in two columns. A chart without points says so in its panel.
std::string svg_plot(std::span<const Chart> charts, const std::string& title);

struct Axis {
  double low = 0.0;  // the range that is shown, a little more than the data's
  double high = 1.0;
  std::vector<double> ticks;        // round numbers (1, 2, 5 times a power of ten) inside the range, ascending
  std::vector<std::string> labels;  // one a tick, all with as many digits as tell them apart
};

// An axis over [low, high] with about `wanted` ticks. Equal or not finite bounds are widened to something that can be drawn.
Axis make_axis(double low, double high, int wanted);

// The axes that hold every point. The x axis is the same for all charts; the y axis leaves a margin above and below.
Axis x_axis(std::span<const Chart> charts, int wanted);
Axis y_axis(const Chart& chart, int wanted);

// Draws one chart as an <svg> element for an HTML page, which must style the classes title, tick, grid and axis.
std::string svg_panel(const Chart& chart, const Axis& x);
// Draws a short piece of a chart's line with this index as an <svg> element, for a legend.
std::string svg_line_sample(std::size_t index);

}  // namespace rhea
