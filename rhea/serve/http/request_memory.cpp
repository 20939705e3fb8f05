#include "rhea/serve/http/request_memory.h"

#include "rhea/serve/api_error.h"

#include <utility>

namespace rhea::serve {

MemoryLease::~MemoryLease() {
  const std::scoped_lock lock(budget_.mutex_);
  budget_.leased_ -= bytes_;
}

void MemoryLease::resize(std::size_t bytes, std::size_t limit) {
  const std::scoped_lock lock(budget_.mutex_);
  budget_.leased_ -= std::exchange(bytes_, 0);
  if (bytes > kSmallBytes && budget_.leased_ + bytes > limit) {
    throw ApiError(429, "too many large requests are in progress; try again later", "rate_limit_exceeded");
  }
  bytes_ = bytes;
  budget_.leased_ += bytes;
}

}  // namespace rhea::serve
