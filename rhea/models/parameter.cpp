#include "rhea/models/parameter.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/models/base_weights.h"
#include "rhea/models/write_back.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/panel_cache.h"

#include <ATen/ops/empty.h>
#include <fmt/ranges.h>

#include <functional>
#include <numeric>
#include <span>

namespace rhea {
namespace {

// The values from element `start` of the parameter on.
void draw(std::span<float> out, const Initializer& rule, std::uint64_t key, std::int64_t start) {
  ops::cpu::run_ranges(static_cast<std::int64_t>(out.size()), 1 << 14, [&](std::int64_t begin, std::int64_t end) {
    const auto part = out.subspan(static_cast<std::size_t>(begin), static_cast<std::size_t>(end - begin));
    const auto first = static_cast<std::uint64_t>(start + begin);
    if (rule.kind == Initializer::Kind::kUniform) {
      for (std::size_t i = 0; i < part.size(); ++i) {
        part[i] = static_cast<float>((2 * uniform(key, first + i) - 1) * rule.bound);
      }
      return;
    }
    if (rule.kind == Initializer::Kind::kNormal) {
      fill_normal(part, key, first);
    } else {
      fill_truncated_normal(part, key, first, rule.bound);
    }
    for (float& x : part) {
      x = static_cast<float>(x * rule.std);
    }
  });
}

void draw_shard(const Parameter& parameter, std::span<float> out, std::uint64_t key) {
  if (!parameter.shard.defined() || out.empty()) {
    return draw(out, parameter.initializer, key, 0);
  }
  const std::vector<std::int64_t> offset = parameter.shard_offset();
  const std::int64_t row_size = parameter.numel() / parameter.shape.front(), rows = parameter.shard.size(0);
  const std::int64_t columns = std::ssize(out) / rows;
  if (columns == row_size) {
    return draw(out, parameter.initializer, key, offset[0] * row_size);
  }
  ops::cpu::run_ranges(rows, 16, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t row = begin; row < end; ++row) {
      draw(out.subspan(row * columns, columns), parameter.initializer, key, (offset[0] + row) * row_size + offset[1]);
    }
  });
}

void write_first_values(const Parameter& parameter, const at::Tensor& to, std::uint64_t seed) {
  switch (parameter.initializer.kind) {
    case Initializer::Kind::kZeros: to.zero_(); return;
    case Initializer::Kind::kOnes: to.fill_(1.0); return;
    default: break;
  }
  // Drawn on the CPU in fp32, then copied: the bits must not depend on the device.
  const bool is_direct = to.is_cpu() && to.scalar_type() == at::kFloat;
  at::Tensor values = is_direct ? to : at::empty(to.sizes(), at::TensorOptions(at::kFloat));
  draw_shard(parameter, {values.mutable_data_ptr<float>(), static_cast<std::size_t>(values.numel())},
             stream_key(seed, parameter.name));
  if (!is_direct) {
    to.copy_(values);
  }
}

// A sharded parameter has two tensors with a requires_grad each. Their last common value shows which of them a recipe has
// changed.
struct SharedRequiresGrad : c10::BackendMeta {
  explicit SharedRequiresGrad(bool first) : value(first) {}
  bool value;
};

}  // namespace

ops::Weight Parameter::stored_weight() const {
  ops::Weight weight(tensor, blocks);
  weight.token_rows = token_rows;
  weight.logit_softcap = logit_softcap;
  if (formats.is_for_inference || !is_trained()) {
    weight.formats = formats;
  }
  if (blocks) {  // they have no packed copy, and are packed much faster to other formats than to int8
    weight.formats.backward = weight.formats.forward;
  }
  return weight;
}

ops::Weight Parameter::weight() const {
  if (parametrization) {
    return parametrization(stored_weight());
  }
  ops::Weight weight = stored_weight();
  if (panels && (weight.formats.forward || weight.formats.backward)) {
    panels->follow(tensor);
    weight.panels = panels;
  }
  return weight;
}

bool Parameter::is_trained() const {
  if (!has_master_shard()) {
    return tensor.requires_grad();
  }
  c10::TensorImpl* owner = shard.unsafeGetTensorImpl();
  auto* shared = dynamic_cast<SharedRequiresGrad*>(owner->get_backend_meta());
  if (tensor.requires_grad() != shard.requires_grad()) {
    if (shared == nullptr) {
      return false;
    }
    tensor.set_requires_grad(!shared->value);
    shard.set_requires_grad(!shared->value);
  }
  if (shared == nullptr) {
    owner->set_backend_meta(c10::make_intrusive<SharedRequiresGrad>(shard.requires_grad()));
  } else {
    shared->value = shard.requires_grad();
  }
  return shard.requires_grad();
}

const at::Tensor& Parameter::kept() const {
  if (!is_sharded()) {
    return tensor;
  }
  is_trained();  // updates the shard's requires_grad, which the caller may read or set
  write_back(*this);
  return shard;
}

std::int64_t Parameter::numel() const {
  return std::accumulate(shape.begin(), shape.end(), std::int64_t{1}, std::multiplies<>());
}

std::vector<std::int64_t> Parameter::local_shape() const {
  std::vector<std::int64_t> local = shape;
  local[placement.dim] = placement.range(shape[placement.dim]).count;
  local.front() = placement.is_present ? local.front() : 0;
  return local;
}

std::vector<std::int64_t> Parameter::shard_offset() const {
  std::vector<std::int64_t> offset(shape.size(), 0);
  offset[placement.dim] = placement.range(shape[placement.dim]).first;
  offset.front() += first_row;
  return offset;
}

at::Tensor Parameter::shard_of(const at::Tensor& full) const {
  const RowRange slice = placement.range(shape[placement.dim]);
  return full.narrow(placement.dim, slice.first, slice.count).narrow(0, first_row, shard.size(0));
}

void materialize(Parameter& parameter, at::Device device, std::uint64_t seed) {
  const bool is_frozen = parameter.tensor.is_meta() && !parameter.tensor.requires_grad();
  at::Tensor& kept = parameter.shard.defined() ? parameter.shard : parameter.tensor;
  kept = at::empty(kept.sizes(), at::TensorOptions(parameter.trained_dtype).device(device));
  if (!device.is_meta()) {
    write_first_values(parameter, kept, seed);
  }
  kept.set_requires_grad(!is_frozen);
}

void load_parameter(Parameter& parameter, const at::Tensor& values) {
  if (values.sizes() != at::IntArrayRef(parameter.shape)) {
    fail_usage("load_parameter: {} has the shape {}, but the values have {}", parameter.name, parameter.shape,
               values.sizes().vec());
  }
  if (parameter.kept().is_meta()) {
    fail_usage("load_parameter: {} has no memory yet. Call this after build_model(), or after materialize()", parameter.name);
  }
  if (is_read_only(parameter)) {
    fail_usage("load_parameter: {} is a frozen weight of the base model, which cannot change. Use adapter.kind=none",
               parameter.name);
  }
  parameter.kept().detach().copy_(parameter.is_sharded() ? parameter.shard_of(values.detach()) : values.detach());
}

}  // namespace rhea
