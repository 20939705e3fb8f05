// Tells the content of a response from the thought before it, byte by byte.
#pragma once

#include "rhea/inference/grammar/response_shape.h"

#include <utility>

namespace rhea {

class ThoughtFilter {
 public:
  // The shape must outlive the filter.
  explicit ThoughtFilter(const ThoughtShape& thought) : thought_(&thought) {
    if (thought.open.empty()) {
      place_ = thought.close.empty() ? Place::kContent : Place::kThought;
    }
  }

  [[nodiscard]] bool is_in_content() const { return place_ == Place::kContent; }

  // Returns the content that the bytes add. What may yet open a thought is held back.
  std::string content_of(std::string_view bytes) {
    for (; !bytes.empty() && !is_in_content(); bytes.remove_prefix(1)) {
      held_ += bytes.front();
      if (place_ == Place::kStart) {
        look_for_opening();
      } else {
        look_for_closing();
      }
    }
    return is_in_content() ? std::exchange(held_, {}).append(bytes) : std::string();
  }

 private:
  enum class Place : std::uint8_t { kStart, kThought, kContent };

  void look_for_opening() {
    if (held_ == thought_->open) {
      held_.clear();
      place_ = Place::kThought;
    } else if (!thought_->open.starts_with(held_)) {
      place_ = Place::kContent;
    }
  }

  void look_for_closing() {
    if (held_.size() > thought_->close.size()) {
      held_.erase(0, 1);
    }
    if (held_ == thought_->close) {
      held_.clear();
      place_ = Place::kContent;
    }
  }

  const ThoughtShape* thought_;
  Place place_ = Place::kStart;
  std::string held_;
};

}  // namespace rhea
