// Stands in for librhea_nccl.so: Gloo on views of the device's memory. Like NCCL, it takes only CUDA tensors and ignores tags.
// It is as strict as NCCL may be: a send blocks until it is received, and results arrive only in wait().
#include "tests/mock_cuda/mock_cuda.h"

#include <torch/csrc/distributed/c10d/PrefixStore.hpp>
#include <torch/csrc/distributed/c10d/ProcessGroupGloo.hpp>

namespace mock_cuda {
namespace {

using Started = c10::intrusive_ptr<c10d::Work>;
using Tensors = std::vector<at::Tensor>;

at::Tensor bytes_of(const at::Tensor& on_device) {
  TORCH_CHECK(on_device.is_contiguous(), "NCCL needs contiguous tensors");
  return host_view(on_device).view(-1).view(at::kByte);
}

Tensors host_copies(Tensors tensors) {
  log_event("nccl");
  for (at::Tensor& tensor : tensors) {
    tensor = host_view(tensor).clone();
  }
  return tensors;
}

// Runs a collective on copies. Until wait(), its outputs hold NaN, and its operands must stay allocated and unchanged.
class LateWork final : public c10d::Work {
 public:
  LateWork(Tensors outputs, const Tensors& inputs, const std::function<Started(Tensors&, Tensors&)>& start)
      : operands_(std::move(outputs)),
        results_(host_copies(operands_)),
        sent_(host_copies(inputs)),
        work_(start(results_, sent_)) {
    for (const at::Tensor& output : operands_) {
      bytes_of(output).fill_(0xFF);
    }
    operands_.insert(operands_.end(), inputs.begin(), inputs.end());
    for (const at::Tensor& operand : operands_) {
      expected_.push_back(bytes_of(operand).clone());
    }
  }

  bool wait(std::chrono::milliseconds timeout) override {
    if (work_) {
      work_->wait(timeout);
    }
    for (std::size_t i = 0; i < operands_.size(); ++i) {
      TORCH_CHECK(bytes_of(operands_[i]).equal(expected_[i]), "a tensor has changed while NCCL uses it");
    }
    for (std::size_t i = 0; i < results_.size(); ++i) {
      host_view(operands_[i]).copy_(results_[i]);
    }
    return true;
  }

 private:
  Tensors operands_;
  Tensors results_;
  Tensors sent_;
  Tensors expected_;
  Started work_;
};

Started late(const Tensors& outputs, const Tensors& inputs, const std::function<Started(Tensors&, Tensors&)>& start) {
  return c10::make_intrusive<LateWork>(outputs, inputs, start);
}

Tensors& planted(Tensors& terms) {
  for (const at::Tensor& term : terms) {
    if (term.is_floating_point()) {
      term.mul_(wrong_factor("nccl"));
    }
  }
  return terms;
}

Started blocking(const Started& work) {
  work->wait();
  return nullptr;
}

class MockNccl final : public c10d::Backend {
 public:
  explicit MockNccl(c10::intrusive_ptr<c10d::Backend> gloo) : Backend(gloo->getRank(), gloo->getSize()), gloo_(std::move(gloo)) {}

  Started allreduce(Tensors& tensors, const c10d::AllreduceOptions& options) override {
    return late(tensors, {}, [&](Tensors& out, Tensors&) { return gloo_->allreduce(planted(out), options); });
  }
  Started broadcast(Tensors& tensors, const c10d::BroadcastOptions& options) override {
    return late(tensors, {}, [&](Tensors& out, Tensors&) { return gloo_->broadcast(out, options); });
  }
  Started allgather_into_tensor_coalesced(Tensors& outputs, Tensors& inputs, const c10d::AllgatherOptions& options) override {
    return late(outputs, inputs,
                [&](Tensors& out, Tensors& in) { return gloo_->allgather_into_tensor_coalesced(out, in, options); });
  }
  Started reduce_scatter_tensor_coalesced(Tensors& outputs, Tensors& inputs, const c10d::ReduceScatterOptions& options) override {
    return late(outputs, inputs,
                [&](Tensors& out, Tensors& in) { return gloo_->reduce_scatter_tensor_coalesced(out, planted(in), options); });
  }
  Started alltoall_base(at::Tensor& output, at::Tensor& input, std::vector<std::int64_t>& output_sizes,
                        std::vector<std::int64_t>& input_sizes, const c10d::AllToAllOptions& options) override {
    return late({output}, {input}, [&](Tensors& out, Tensors& in) {
      return gloo_->alltoall_base(out[0], in[0], output_sizes, input_sizes, options);
    });
  }
  Started send(Tensors& tensors, int to, int /*tag*/) override {
    return late({}, tensors, [&](Tensors&, Tensors& in) { return blocking(gloo_->send(in, to, 0)); });
  }
  Started recv(Tensors& tensors, int from, int /*tag*/) override {
    return late(tensors, {}, [&](Tensors& out, Tensors&) { return blocking(gloo_->recv(out, from, 0)); });
  }

 private:
  c10::intrusive_ptr<c10d::Backend> gloo_;
};

}  // namespace
}  // namespace mock_cuda

extern "C" c10d::Backend* rhea_make_nccl_backend(c10d::Store* store, const char* name, int rank, int size,
                                                 std::int64_t timeout_seconds) {
  auto options = c10d::ProcessGroupGloo::Options::create(std::chrono::seconds(timeout_seconds));
  options->devices.push_back(c10d::ProcessGroupGloo::createDeviceForHostname("127.0.0.1"));
  const auto prefixed =
      c10::make_intrusive<c10d::PrefixStore>(std::string("nccl/") + name, c10::intrusive_ptr<c10d::Store>::reclaim_copy(store));
  return c10::make_intrusive<mock_cuda::MockNccl>(c10::make_intrusive<c10d::ProcessGroupGloo>(prefixed, rank, size, options))
      .release();
}
