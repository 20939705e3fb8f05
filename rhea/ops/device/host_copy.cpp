#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/from_blob.h>
#include <c10/core/Event.h>
#include <c10/core/impl/VirtualGuardImpl.h>

#include <memory>
#include <optional>
#include <utility>

namespace rhea::ops {
namespace {

// The context of the storage's DataPtr, which all views share.
struct HostCopy {
  at::Tensor device, host;                 // contiguous, each at the start of its storage
  std::optional<c10::Event> arrival = {};  // of `host`, if it is copied from the device
  std::any derived = {};
};

void delete_host_copy(void* context) {
  delete static_cast<HostCopy*>(context);  // NOLINT(cppcoreguidelines-owning-memory)
}

at::Tensor tensor_owning(HostCopy copy) {
  const at::Tensor device = copy.device;
  return at::for_blob(device.data_ptr(), device.sizes())
      .context(std::make_unique<HostCopy>(std::move(copy)).release(), delete_host_copy)
      .options(device.options())
      .target_device(device.device())
      .make_tensor();
}

HostCopy* find_host_copy(const at::Tensor& x) {
  if (!x.is_cuda() || x.is_inference() || x._version() != 0) {
    return nullptr;
  }
  auto* copy = x.storage().data_ptr().cast_context<HostCopy>(delete_host_copy);
  return copy != nullptr && copy->host.dtype() == x.dtype() ? copy : nullptr;
}

// Only copies from and to pinned memory are asynchronous.
HostCopy allocate_pair(const at::Tensor& like, at::Device device) {
  return {.device = at::empty(like.sizes(), at::TensorOptions(like.dtype()).device(device)),
          .host = at::empty(like.sizes(), at::TensorOptions(like.dtype()).pinned_memory(true))};
}

}  // namespace

at::Tensor to_device(const at::Tensor& host, at::Device device) {
  if (!device.is_cuda()) {
    return host.to(device);
  }
  HostCopy copy = allocate_pair(host, device);
  copy.host.copy_(host);
  copy.device.copy_(copy.host, /*non_blocking=*/true);
  return tensor_owning(std::move(copy));
}

at::Tensor with_host_copy(const at::Tensor& x) {
  if (!x.defined() || !x.is_cuda() || find_host_copy(x) != nullptr) {
    return x;
  }
  HostCopy copy = allocate_pair(x, x.device());
  copy.device.copy_(x.detach());
  copy.host.copy_(copy.device, /*non_blocking=*/true);
  copy.arrival.emplace(at::kCUDA).record(c10::impl::VirtualGuardImpl(at::kCUDA).getStream(x.device()));
  return tensor_owning(std::move(copy));
}

at::Tensor on_host(const at::Tensor& x) {
  const HostCopy* copy = find_host_copy(x);
  if (copy == nullptr) {
    return x.cpu();
  }
  if (copy->arrival && !copy->arrival->query()) {
    copy->arrival->synchronize();
  }
  return copy->host.as_strided(x.sizes(), x.strides(), x.storage_offset());
}

std::any* derived_slot(const at::Tensor& x) {
  HostCopy* copy = find_host_copy(x);
  return copy != nullptr && x.sizes() == copy->host.sizes() && x.is_contiguous() ? &copy->derived : nullptr;
}

}  // namespace rhea::ops
