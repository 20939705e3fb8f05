// Stands in for librhea_nccl.so: Gloo on views of the device's memory. Like NCCL, it takes only CUDA tensors and ignores tags.
#include "tests/mock_cuda/mock_cuda.h"

#include <torch/csrc/distributed/c10d/PrefixStore.hpp>
#include <torch/csrc/distributed/c10d/ProcessGroupGloo.hpp>

namespace mock_cuda {
namespace {

using Started = c10::intrusive_ptr<c10d::Work>;
using Tensors = std::vector<at::Tensor>;

class MockNccl final : public c10d::Backend {
 public:
  explicit MockNccl(c10::intrusive_ptr<c10d::Backend> gloo) : Backend(gloo->getRank(), gloo->getSize()), gloo_(std::move(gloo)) {}

  Started allreduce(Tensors& tensors, const c10d::AllreduceOptions& options) override {
    Tensors host = views({tensors.at(0)});
    return gloo_->allreduce(host, options);
  }
  Started broadcast(Tensors& tensors, const c10d::BroadcastOptions& options) override {
    Tensors host = views({tensors.at(0)});
    return gloo_->broadcast(host, options);
  }
  Started allgather_into_tensor_coalesced(Tensors& outputs, Tensors& inputs, const c10d::AllgatherOptions& options) override {
    Tensors to = views(outputs);
    Tensors from = views(inputs);
    return gloo_->allgather_into_tensor_coalesced(to, from, options);
  }
  Started reduce_scatter_tensor_coalesced(Tensors& outputs, Tensors& inputs, const c10d::ReduceScatterOptions& options) override {
    Tensors to = views(outputs);
    Tensors from = views(inputs);
    return gloo_->reduce_scatter_tensor_coalesced(to, from, options);
  }
  Started alltoall_base(at::Tensor& output, at::Tensor& input, std::vector<std::int64_t>& output_sizes,
                        std::vector<std::int64_t>& input_sizes, const c10d::AllToAllOptions& options) override {
    Tensors host = views({output, input});
    return gloo_->alltoall_base(host[0], host[1], output_sizes, input_sizes, options);
  }
  Started send(Tensors& tensors, int to, int /*tag*/) override {
    Tensors host = views({tensors.at(0)});
    return gloo_->send(host, to, 0);
  }
  Started recv(Tensors& tensors, int from, int /*tag*/) override {
    Tensors host = views({tensors.at(0)});
    return gloo_->recv(host, from, 0);
  }

 private:
  static Tensors views(Tensors tensors) {
    log_event("nccl");
    for (at::Tensor& tensor : tensors) {
      TORCH_CHECK(tensor.is_contiguous(), "NCCL needs contiguous tensors");
      tensor = host_view(tensor);
    }
    return tensors;
  }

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
