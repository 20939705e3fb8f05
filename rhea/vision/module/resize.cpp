// Antialiased resampling in fixed point: first along the rows, then along the columns, each rounded to 8 bits.
#include "rhea/vision/module/decoders.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>

namespace rhea {
namespace {

constexpr int kFractionBits = 22;

double radius_of(ResizeFilter filter) {
  return filter == ResizeFilter::kLanczos ? 3 : 2;
}

double sinc(double x) {
  return x == 0 ? 1 : std::sin(std::numbers::pi * x) / (std::numbers::pi * x);
}

double filter_weight(ResizeFilter filter, double distance) {
  const double x = std::abs(distance);
  if (x >= radius_of(filter)) {
    return 0;
  }
  if (filter == ResizeFilter::kLanczos) {
    return sinc(x) * sinc(x / 3);
  }
  return x < 1 ? (((1.5 * x) - 2.5) * x * x) + 1 : -0.5 * (x - 1) * (x - 2) * (x - 2);  // Keys 1981
}

// The input pixels of one output pixel.
struct Taps {
  std::int64_t first = 0;
  std::vector<std::int32_t> weights = {};
};

Taps taps_of(int output, int inputs, int outputs, ResizeFilter filter) {
  const double step = static_cast<double>(inputs) / outputs;
  const double stretch = std::max(step, 1.0);
  const double center = (output + 0.5) * step;
  Taps taps{.first = std::max(0L, std::lround(center - (radius_of(filter) * stretch)))};
  const std::int64_t end = std::min<std::int64_t>(inputs, std::lround(center + (radius_of(filter) * stretch)));
  std::vector<double> weights;
  for (std::int64_t input = taps.first; input < end; ++input) {
    weights.push_back(filter_weight(filter, (static_cast<double>(input) + 0.5 - center) / stretch));
  }
  const double sum = std::accumulate(weights.begin(), weights.end(), 0.0);
  for (const double weight : weights) {
    taps.weights.push_back(static_cast<std::int32_t>(std::lround(weight / sum * (1 << kFractionBits))));
  }
  return taps;
}

std::uint8_t filtered(const Taps& taps, const std::uint8_t* channel_of_row) {
  std::int32_t sum = 1 << (kFractionBits - 1);
  for (std::int64_t i = 0; i < std::ssize(taps.weights); ++i) {
    sum += taps.weights[i] * channel_of_row[3 * (taps.first + i)];
  }
  return static_cast<std::uint8_t>(std::clamp(sum >> kFractionBits, 0, 255));
}

Pixels resize_rows_and_transpose(const Pixels& pixels, int width, ResizeFilter filter) {
  std::vector<Taps> taps;
  for (int x = 0; x < width; ++x) {
    taps.push_back(taps_of(x, pixels.width, width, filter));
  }
  Pixels result{pixels.height, width, std::vector<std::uint8_t>(std::size_t{3} * pixels.height * width)};
  for (std::int64_t y = 0; y < pixels.height; ++y) {
    for (std::int64_t x = 0; x < width; ++x) {
      for (int channel = 0; channel < 3; ++channel) {
        result.rgb[(3 * ((x * pixels.height) + y)) + channel] = filtered(taps[x], &pixels.rgb[(3 * y * pixels.width) + channel]);
      }
    }
  }
  return result;
}

}  // namespace

Pixels resize_pixels(const Pixels& pixels, int width, int height, ResizeFilter filter) {
  return resize_rows_and_transpose(resize_rows_and_transpose(pixels, width, filter), height, filter);
}

}  // namespace rhea
