#include "rhea/distributed/process_group.h"

#include "rhea/core/error.h"
#include "rhea/distributed/no_messages.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/full.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <span>

namespace rhea {
namespace {

class SingleRankGroup : public ProcessGroup {
 public:
  int rank() const override { return 0; }
  int size() const override { return 1; }
  void all_reduce(at::Tensor& /*tensor*/, ReduceOp /*op*/) override {}
  void broadcast(at::Tensor& /*tensor*/, int /*root*/) override {}
  Pending all_gather(std::vector<at::Tensor> /*tensors*/) override { return {}; }
  Pending reduce_scatter(std::vector<at::Tensor> /*tensors*/) override { return {}; }
  void barrier() override {}
  Pending all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) override {
    outputs.front().detach().copy_(inputs.front().detach());
    return {};
  }
};

constexpr std::int64_t kWordBytes = sizeof(std::int64_t);

// Large enough to hide latency, small enough to cost little memory.
constexpr std::int64_t kBucketElements = 8 << 20;

void sum_over_ranks(ProcessGroup& group, const at::Tensor& values) {
  constexpr std::int64_t kMostSwapped = 1 << 20;
  if (group.size() == 2 && values.is_cpu() && values.numel() <= kMostSwapped) {  // the same bytes, in one round trip
    const at::Tensor both = values.repeat({2, 1});
    group.all_gather({both}).wait();
    values.copy_(both[0]).add_(both[1]);
    return;
  }
  group.reduce_scatter({values}).wait();
  group.all_gather({values}).wait();
}

void reduce_bucket(ProcessGroup& group, at::Tensor& buffer, const std::vector<at::Tensor>& members, std::int64_t elements) {
  std::int64_t offset = 0;
  for (const at::Tensor& tensor : members) {
    buffer.narrow(0, offset, tensor.numel()).copy_(tensor.reshape({-1}));
    offset += tensor.numel();
  }
  sum_over_ranks(group, buffer.narrow(0, 0, elements));
  offset = 0;
  for (const at::Tensor& tensor : members) {
    tensor.copy_(buffer.narrow(0, offset, tensor.numel()).view_as(tensor));
    offset += tensor.numel();
  }
}

template <class T>
T all_reduce_number(ProcessGroup& group, T value, ReduceOp op, at::ScalarType dtype) {
  at::Tensor tensor = at::full({1}, value, at::TensorOptions(dtype));
  group.all_reduce(tensor, op);
  return tensor.item<T>();
}

}  // namespace

Pending ProcessGroup::all_to_all(const std::vector<at::Tensor>& /*outputs*/, const std::vector<at::Tensor>& /*inputs*/) {
  fail("this process group does not implement all_to_all()");
}

Pending ProcessGroup::send(const at::Tensor& /*tensor*/, int /*to*/, int /*tag*/) {
  throw NoMessages("this process group does not implement send()");
}

Pending ProcessGroup::recv(const at::Tensor& /*tensor*/, int /*from*/, int /*tag*/) {
  throw NoMessages("this process group does not implement recv()");
}

std::shared_ptr<ProcessGroup> single_rank_group() {
  return std::make_shared<SingleRankGroup>();
}

void all_reduce_sum(ProcessGroup& group, std::vector<at::Tensor>& tensors) {
  if (group.size() == 1 || tensors.empty()) {
    return;
  }
  std::int64_t largest = 0, total = 0;
  at::ScalarType dtype = tensors.front().scalar_type();
  for (const at::Tensor& tensor : tensors) {
    dtype = c10::promoteTypes(dtype, tensor.scalar_type());
    largest = std::max(largest, tensor.numel());
    total += tensor.numel();
  }
  at::Tensor buffer = at::empty({std::min(total, std::max(largest, kBucketElements))}, tensors.front().options().dtype(dtype));
  std::vector<at::Tensor> members;
  std::int64_t elements = 0;
  for (const at::Tensor& tensor : tensors) {
    if (elements + tensor.numel() > buffer.numel()) {
      reduce_bucket(group, buffer, members, elements);
      members.clear();
      elements = 0;
    }
    members.push_back(tensor);
    elements += tensor.numel();
  }
  reduce_bucket(group, buffer, members, elements);
}

double all_reduce(ProcessGroup& group, double value, ReduceOp op) {
  return all_reduce_number(group, value, op, at::kDouble);
}

std::int64_t all_reduce(ProcessGroup& group, std::int64_t value, ReduceOp op) {
  return all_reduce_number(group, value, op, at::kLong);
}

// Each rank adds its text to zeros. Unlike an all-gather, an all-reduce needs no message between all pairs of ranks.
std::vector<std::string> all_gather(ProcessGroup& group, std::string_view text) {
  at::Tensor lengths = at::zeros({group.size()}, at::kLong);
  lengths[group.rank()].fill_(std::ssize(text));
  group.all_reduce(lengths, ReduceOp::kSum);
  const std::span sizes(lengths.const_data_ptr<std::int64_t>(), static_cast<std::size_t>(group.size()));
  std::vector<std::int64_t> first_words = {0};
  for (const std::int64_t size : sizes) {
    first_words.push_back(first_words.back() + ((size + kWordBytes - 1) / kWordBytes));
  }
  at::Tensor words = at::zeros({first_words.back()}, at::kLong);
  std::vector<std::string> all(sizes.size());
  if (words.numel() == 0) {
    return all;
  }
  auto* bytes = static_cast<char*>(words.mutable_data_ptr());
  text.copy(bytes + (first_words[group.rank()] * kWordBytes), text.size());
  group.all_reduce(words, ReduceOp::kSum);
  for (std::size_t rank = 0; rank < all.size(); ++rank) {
    all[rank].assign(bytes + (first_words[rank] * kWordBytes), sizes[rank]);
  }
  return all;
}

}  // namespace rhea
