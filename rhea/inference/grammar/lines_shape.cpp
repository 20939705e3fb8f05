#include "rhea/inference/grammar/lines_shape.h"

#include <algorithm>

namespace rhea {
namespace {

// NOLINTNEXTLINE(misc-no-recursion): once per label of the text
TextFit fit_of_labels(const LabelPattern& list, std::string_view text, std::size_t most) {
  const auto next = list.labels.lower_bound(text);
  TextFit best = next != list.labels.end() && next->starts_with(text) ? TextFit::kBeginning : TextFit::kNone;
  for (std::size_t size = 1; size <= text.size(); ++size) {
    if (!list.labels.contains(text.substr(0, size))) {
      continue;
    }
    const std::string_view rest = text.substr(size);
    if (rest == list.close) {
      return TextFit::kComplete;
    }
    if (list.close.starts_with(rest) || (most > 1 && list.separator.starts_with(rest))) {
      best = std::max(best, TextFit::kBeginning);
    } else if (most > 1 && rest.starts_with(list.separator)) {
      best = std::max(best, fit_of_labels(list, rest.substr(list.separator.size()), most - 1));
    }
  }
  return best;
}

}  // namespace

TextFit LabelPattern::fit(std::string_view text) const {
  if (text.starts_with(open)) {
    return fit_of_labels(*this, text.substr(open.size()), most);
  }
  return open.starts_with(text) ? TextFit::kBeginning : TextFit::kNone;
}

}  // namespace rhea
