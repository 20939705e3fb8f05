// A group of ranks that talk to each other: collectives on a c10d process group.
//
// In a group of one rank every collective is a no-op. All ranks of a group call its collectives in the same order, from one
// thread. A collective throws Error at once when a peer is lost, and after the timeout when a peer does not join it.
#pragma once

#include <ATen/core/Tensor.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

enum class ReduceOp { kSum, kMax, kMin };

// A collective that goes on while the caller computes. Until it has been waited for, its tensors' memory must stay where it is.
class Pending {
 public:
  Pending() = default;  // nothing to wait for
  explicit Pending(std::function<void()> wait) : wait_(std::move(wait)) {}
  // Throws as the collectives do. A second call returns at once.
  void wait() {
    if (const auto wait = std::exchange(wait_, nullptr)) {
      wait();
    }
  }

 private:
  std::function<void()> wait_;
};

class ProcessGroup {
 public:
  virtual ~ProcessGroup() = default;
  virtual int rank() const = 0;
  virtual int size() const = 0;
  // In place; every rank gets the same bits.
  virtual void all_reduce(at::Tensor& tensor, ReduceOp op) = 0;
  // Copies rank `root`'s tensor into every rank's.
  virtual void broadcast(at::Tensor& tensor, int root) = 0;
  // The next two are for contiguous tensors whose rows are shared out over the ranks (core/row_range.h). Both only start.
  // Each rank has its own rows of every tensor, and gets those of the others.
  virtual Pending all_gather(std::vector<at::Tensor> tensors) = 0;
  // Sums each rank's own rows over all ranks, in place: pair by pair in the order of the ranks, so the same bits wherever a row
  // is summed. The other rows stay as they are.
  virtual Pending reduce_scatter(std::vector<at::Tensor> tensors) = 0;
  // Returns when all ranks have called it. Has no timeout: one rank may be preparing data or writing a checkpoint.
  virtual void barrier() = 0;
  // Throws as the others do if a peer is known to be lost. Sends nothing: for long work between messages.
  virtual void require_all() const {}
  // Sends inputs[r] to rank r and fills outputs[r] with what rank r sends here. Tensors are contiguous and may be empty. Only
  // starts. The default throws Error.
  virtual Pending all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs);
  // Point-to-point messages of contiguous tensors; both only start. Between two ranks, those of one tag arrive in order, and
  // different tags do not block each other. Tags are below kMessageTags. The defaults throw Error.
  static constexpr int kMessageTags = 3;
  virtual Pending send(const at::Tensor& tensor, int to, int tag);
  virtual Pending recv(const at::Tensor& tensor, int from, int tag);
};

// The group of this rank alone.
std::shared_ptr<ProcessGroup> single_rank_group();

// Sums tensors over the group in place, in few large messages. All ranks pass the same shapes in the same order.
void all_reduce_sum(ProcessGroup& group, std::vector<at::Tensor>& tensors);

// Reduces one number over the group.
double all_reduce(ProcessGroup& group, double value, ReduceOp op);
std::int64_t all_reduce(ProcessGroup& group, std::int64_t value, ReduceOp op);

// What each rank says, in the order of the ranks.
std::vector<std::string> all_gather(ProcessGroup& group, std::string_view text);

}  // namespace rhea
