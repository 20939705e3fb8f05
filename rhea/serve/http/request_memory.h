// Bounds the memory that requests hold together, from their first byte until they are answered. Any thread may use a budget.
#pragma once

#include <cstddef>
#include <mutex>

namespace rhea::serve {

class MemoryBudget {
 public:
  explicit MemoryBudget(std::size_t bytes) : bytes_(bytes) {}

 private:
  friend class MemoryLease;
  std::size_t bytes_;
  std::mutex mutex_;
  std::size_t leased_ = 0;
};

// One request's part of a budget, which must outlive it.
class MemoryLease {
 public:
  // A lease of up to this size is always granted; the limit on connections bounds these.
  static constexpr std::size_t kSmallBytes = 16 << 10;

  explicit MemoryLease(MemoryBudget& budget) : budget_(budget) {}
  MemoryLease(const MemoryLease&) = delete;
  MemoryLease& operator=(const MemoryLease&) = delete;
  ~MemoryLease();

  // Both set the size of the lease, or give it up and throw ApiError (429). Bodies may take half of the budget, so that they
  // leave room for what the earlier ones become: token ids, or the response of the tokenizer.
  void hold_body(std::size_t bytes) { resize(bytes, budget_.bytes_ / 2); }
  void hold_result(std::size_t bytes) { resize(bytes, budget_.bytes_); }

 private:
  void resize(std::size_t bytes, std::size_t limit);

  MemoryBudget& budget_;
  std::size_t bytes_ = 0;
};

}  // namespace rhea::serve
