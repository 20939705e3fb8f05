// The terms of the memory plan that differ on a GPU, in bytes. `shape` is what one tensor-parallel rank computes with.
#pragma once

#include "rhea/models/model.h"
#include "rhea/train/memory/memory_plan.h"

namespace rhea {

// What an average layer keeps for backward beside the activations that a CPU keeps: above all, 16-bit copies of trained weights.
std::int64_t gpu_kept_by_layer(const Model& model, const MemoryPlanOptions& options, std::int64_t tokens);

// The temporaries of a layer's backward pass, and of the loss.
std::int64_t gpu_layer_buffers(const Model& model, const ModelShape& shape, const MemoryPlanOptions& options,
                               std::int64_t tokens);
std::int64_t gpu_loss_buffers(const Model& model, const ModelShape& shape, const MemoryPlanOptions& options, std::int64_t tokens,
                              bool trains_head);

// What the caching allocator loses between blocks, at a peak of which `transient` is freed in every step.
std::int64_t gpu_fragmentation(std::int64_t peak, std::int64_t transient);

// Returns the temporaries of an update in bf16 or 8 bits.
std::int64_t gpu_optimizer_buffers(const MemoryPlanOptions& options);

}  // namespace rhea
