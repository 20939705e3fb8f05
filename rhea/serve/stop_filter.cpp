#include "rhea/serve/stop_filter.h"

#include <algorithm>

namespace rhea::serve {

std::string StopFilter::push(std::string_view text) {
  held_ += text;
  if (has_stopped_) {
    return {};
  }
  std::size_t end = held_.size();
  for (const std::string& stop : stops_) {
    end = std::min(end, held_.find(stop));
  }
  has_stopped_ = end < held_.size();
  for (std::size_t start = 0; !has_stopped_ && start < end; ++start) {
    const std::string_view tail = std::string_view(held_).substr(start);
    if (std::ranges::any_of(stops_, [&](const std::string& stop) { return stop.starts_with(tail); })) {
      end = start;
    }
  }
  std::string released = held_.substr(0, end);
  held_.erase(0, end);
  return released;
}

}  // namespace rhea::serve
