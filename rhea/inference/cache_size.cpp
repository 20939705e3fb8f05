#include "rhea/inference/cache_size.h"

#include "rhea/metrics/memory.h"
#include "rhea/models/model.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/device/capabilities.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <set>

namespace rhea {
namespace {

std::int64_t free_host_bytes() {
  constexpr double kUnlimited = 0x1p60;
  const double reservable = free_address_space().bytes / 2;  // a cache reserves up to twice what it fills
  return static_cast<std::int64_t>(std::min({free_memory(ranks_on_this_machine(1)).bytes, reservable, kUnlimited}));
}

// The system counts mapped weights as free memory, but would read them from the disk again for each token.
std::int64_t mapped_weight_bytes(const Model& model) {
  std::set<const Parameter*> replaced;
  for (const Linear& linear : model.linears()) {
    if (linear.replacement || linear.merged) {
      replaced.insert(linear.weight);
    }
  }
  std::size_t bytes = 0;
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.tensor.is_cpu() && !parameter.tensor.storage().resizable() && !replaced.contains(&parameter)) {
      bytes += parameter.tensor.nbytes();
    }
  }
  return static_cast<std::int64_t>(bytes) / ranks_on_this_machine(1);
}

// The cache grows by doubling, and a GPU allocates what is not yet filled. On a CPU, steps of an eighth keep the size the same
// while the free memory varies.
std::int64_t tokens_in(std::int64_t bytes, const Model& model) {
  constexpr std::int64_t kLeastBytes = 64 << 20;
  const std::int64_t tokens = std::max(bytes, kLeastBytes) / cache_bytes_per_token(model);
  const auto power = static_cast<std::int64_t>(std::bit_floor(static_cast<std::uint64_t>(tokens)));
  const std::int64_t step = std::max<std::int64_t>(1, model.device().is_cuda() ? power : power / 8);
  return tokens / step * step;
}

}  // namespace

std::int64_t cache_bytes_per_token(const Model& model) {
  const ModelShape& shape = model.shape();
  const auto element = static_cast<std::int64_t>(at::elementSize(model.compute_dtype()));
  return ((2 * shape.kv_width.value_or(0)) + shape.dim) * element;
}

std::int64_t free_bytes_for_inference(at::Device device, std::int64_t wanted) {
  if (device.is_cuda()) {
    return ops::available_gpu_bytes(device);
  }
  if (const std::int64_t bytes = free_host_bytes(); bytes >= wanted) {
    return bytes;
  }
  ops::cpu::trim_large_blocks();
  return free_host_bytes();
}

std::int64_t wanted_cache_tokens(const Model& model, const EngineOptions& options) {
  return (options.max_requests * model.shape().max_seq_len) + options.idle_tokens;
}

std::int64_t cache_tokens_within(std::int64_t free_bytes, const Model& model, const EngineOptions& options) {
  const std::int64_t one_context = std::min(model.shape().max_seq_len, tokens_in(free_bytes / 5 * 4, model));
  return std::clamp(tokens_in(free_bytes / 2, model), one_context, wanted_cache_tokens(model, options));
}

std::int64_t fit_cache_tokens(const Model& model, const EngineOptions& options, std::int64_t engines) {
  const std::int64_t wanted = 2 * engines * wanted_cache_tokens(model, options) * cache_bytes_per_token(model);
  const std::int64_t free = free_bytes_for_inference(model.device(), wanted);
  const std::int64_t beside_weights = std::max(free - mapped_weight_bytes(model), free / 4);  // a model may exceed the memory
  return cache_tokens_within(beside_weights / engines, model, options);
}

std::int64_t training_cache_tokens(const Model& model, const EngineOptions& options) {
  return std::max(fit_cache_tokens(model, options), model.shape().max_seq_len);
}

std::string why_context_is_short(const Model& model, std::int64_t context) {
  const std::int64_t full = model.shape().max_seq_len;
  if (context >= full) {
    return {};
  }
  return fmt::format("the KV cache holds only {} of the model's {} tokens, which would take {} MiB. Free some memory{}", context,
                     full, (full * cache_bytes_per_token(model)) >> 20,
                     model.compute_dtype() == at::kFloat ? ", or halve that with the dtype bfloat16" : "");
}

}  // namespace rhea
