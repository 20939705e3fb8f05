#include "rhea/data/streaming/window_plan.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::uint64_t kFirstWindowBytes = 4'000'000;
constexpr std::size_t kFirstWindowFiles = 8;  // each costs a request
constexpr std::size_t kMostDoublings = 30;
constexpr std::size_t kShuffledLanes = 4;  // a resume reads the beginning of each lane's compressed file again

}  // namespace

WindowPlan::WindowPlan(const FileStream& stream, std::optional<std::uint64_t> shuffle_key)
    : stream_(&stream),
      order_(shuffle_key ? Permutation(*shuffle_key, std::ssize(stream.files())) : Permutation()),
      lanes_(shuffle_key ? kShuffledLanes : 1) {
  for (const ListedFile& listed : stream.files()) {
    bytes_left_ += listed.file.size;
  }
}

const StreamWindow* WindowPlan::find(std::size_t number) {
  while (windows_.size() <= number && has_more()) {
    windows_.push_back(next_window());
  }
  return number < windows_.size() ? &windows_[number] : nullptr;
}

bool WindowPlan::has_more() const {
  return bytes_left_ > 0 || files_taken_ < std::ssize(stream_->files());
}

StreamWindow WindowPlan::next_window() {
  const std::size_t doublings = std::min(windows_.size(), kMostDoublings);
  const std::uint64_t limit = std::min(stream_->options().window_bytes, kFirstWindowBytes << doublings);
  StreamWindow window;
  std::uint64_t bytes = 0;
  while (has_more()) {
    const bool is_full = bytes >= limit || window.size() >= kFirstWindowFiles << doublings;
    if (is_full && bytes > 0 && bytes_left_ > bytes / 4) {  // a small rest, which may hold no document, joins the last window
      break;
    }
    const FileSlice slice = next_slice(limit);
    bytes += slice.end - slice.begin;
    const auto earlier = slice.begin > 0 ? std::ranges::find(window, slice.file, &FileSlice::file) : window.end();
    if (earlier != window.end()) {
      earlier->end = slice.end;
    } else {
      window.push_back(slice);
    }
  }
  return window;
}

FileSlice WindowPlan::next_slice(std::uint64_t window_bytes) {
  if (files_taken_ == std::ssize(stream_->files())) {
    std::erase(lanes_, std::nullopt);
  }
  if (!lanes_.front()) {
    const auto file = static_cast<std::size_t>(order_(files_taken_++));
    lanes_.front() = FileSlice{.file = file, .end = stream_->files()[file].file.size};
  }
  const std::uint64_t length = ((window_bytes / lanes_.size() / kSliceAlignment) + 1) * kSliceAlignment;
  FileSlice slice = *lanes_.front();
  lanes_.pop_front();
  lanes_.emplace_back();
  if (stream_->may_slice(slice.file) && slice.end - slice.begin >= length + (length / 2)) {
    lanes_.back() = FileSlice{.file = slice.file, .begin = slice.begin + length, .end = slice.end};
    slice.end = slice.begin + length;
  }
  bytes_left_ -= slice.end - slice.begin;
  return slice;
}

}  // namespace rhea
