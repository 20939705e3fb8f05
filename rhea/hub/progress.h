// How far a download is: a bar on a terminal, a line each half minute elsewhere.
#pragma once

#include "rhea/core/progress_bar.h"

#include <cstdint>
#include <optional>
#include <string>

namespace rhea {

std::string bytes_text(std::uint64_t bytes);  // 270523904 -> "271 MB"

class DownloadProgress {
 public:
  explicit DownloadProgress(std::uint64_t total);
  DownloadProgress() = default;  // shows nothing
  // So many bytes more (or less, when they are downloaded again).
  void add(std::int64_t bytes);

 private:
  std::uint64_t total_ = 0;
  std::int64_t done_ = 0;
  double began_ = 0, said_ = 0;  // seconds
  std::optional<ProgressBar> bar_;
};

}  // namespace rhea
