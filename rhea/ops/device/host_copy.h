// GPU tensors that remember their values on the host. Ops check token ids, select labels and find documents on the host; reading
// those back from the GPU would make the host wait for all queued kernels, several times in each microbatch.
//
// The host copy serves all views of the tensor, until one of them is modified in place.
#pragma once

#include <ATen/core/Tensor.h>

#include <any>

namespace rhea::ops {

// Copies a CPU tensor to `device` without synchronizing, and keeps a host copy. For the CPU, returns `host` itself.
at::Tensor to_device(const at::Tensor& host, at::Device device);

// Returns x with a host copy, without synchronizing: the copy has arrived by the next synchronization. Returns x itself if it is
// undefined, is not on a GPU or has a host copy. Not for tensors that need gradients.
at::Tensor with_host_copy(const at::Tensor& x);

// Returns the values of x on the CPU, for reading only. Synchronizes unless x has a host copy that has arrived.
at::Tensor on_host(const at::Tensor& x);

// Returns a slot for something derived from the values of x, which lives as long as x. Null unless x is the whole of a tensor
// with a host copy.
std::any* derived_slot(const at::Tensor& x);

}  // namespace rhea::ops
