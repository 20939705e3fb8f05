#include "rhea/peft/trainable_tokens.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <cmath>
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/stochastic_rounding.h"

namespace rhea {
namespace {

at::Tensor id_tensor(std::span<const std::int32_t> ids) {
  return at::tensor(std::vector<std::int64_t>(ids.begin(), ids.end()), at::kLong);
}

constexpr std::int64_t kRowsPerChunk = 4096;

at::Tensor chunk_of_rows(const ops::Weight& matrix, std::int64_t first) {
  return matrix.unpacked_rows(at::arange(first, std::min(first + kRowsPerChunk, matrix.rows()), at::kLong), at::kFloat);
}

at::Tensor unit_rows(const at::Tensor& rows) {
  return rows / rows.norm(2, 1, /*keepdim=*/true).clamp_min(1e-30);
}

// Returns the cosine of each of these rows with its nearest other row.
at::Tensor nearest_cosines(const ops::Weight& matrix, const at::Tensor& ids) {
  const at::Tensor directions = unit_rows(matrix.unpacked_rows(ids, at::kFloat));
  at::Tensor nearest = at::zeros({ids.numel()}, at::kFloat);
  for (std::int64_t first = 0; first < matrix.rows(); first += kRowsPerChunk) {
    const at::Tensor cosines = unit_rows(chunk_of_rows(matrix, first)).mm(directions.t());
    const at::Tensor is_itself = at::arange(first, first + cosines.size(0), at::kLong).unsqueeze(1).eq(ids);
    nearest = nearest.maximum(cosines.masked_fill(is_itself, 0).amax(0));
  }
  return nearest;
}

// A random direction's cosines have a deviation of 1 / sqrt(width), and the largest of n is about sqrt(2 ln n) deviations. For
// SmolLM2-135M and DistilGPT2 this bound is 6.6: random rows reached 5.4, and sampled trained rows had at least 9.4.
double largest_chance_cosine(const ops::Weight& matrix) {
  constexpr double kMargin = 2;
  return (std::sqrt(2 * std::log(matrix.rows())) + kMargin) / std::sqrt(matrix.columns());
}

}  // namespace

std::vector<Parameter*> token_matrices(Model& model) {
  std::vector<Parameter*> matrices;
  for (Parameter& parameter : model.parameters()) {
    if (matrices.empty() || &parameter == &model.output_weight()) {
      matrices.push_back(&parameter);
    }
  }
  return matrices;
}

at::Tensor mean_row(const ops::Weight& matrix) {
  at::Tensor sum = at::zeros({1, matrix.columns()}, at::kDouble);
  for (std::int64_t first = 0; first < matrix.rows(); first += kRowsPerChunk) {
    sum += chunk_of_rows(matrix, first).sum(0, /*keepdim=*/true, at::kDouble);
  }
  return (sum / static_cast<double>(matrix.rows())).to(at::kFloat);
}

std::vector<std::int32_t> untrained_tokens(const ops::Weight& matrix, std::span<const std::int32_t> candidates) {
  // The chat tokens of SmolLM2-135M have a cosine of 0.9998 with their nearest row; those of its instruct model have 0.993.
  constexpr double kParallelCosine = 0.999, kZeroFraction = 0.01;
  if (candidates.empty()) {
    return {};
  }
  constexpr std::int64_t kSampledRows = 32;
  const at::Tensor ids = id_tensor(candidates);
  const at::Tensor sample = at::arange(0, matrix.rows(), std::max<std::int64_t>(1, matrix.rows() / kSampledRows), at::kLong);
  const at::Tensor nearest = nearest_cosines(matrix, at::cat({ids, sample}));
  const at::Tensor rows = matrix.unpacked_rows(ids, at::kFloat);
  const at::Tensor with_mean = unit_rows(rows).mm(unit_rows(mean_row(matrix)).t());
  const double nearly_zero = kZeroFraction * matrix.unpacked_rows(sample, at::kFloat).norm(2, 1).median().item<double>();
  const double chance = largest_chance_cosine(matrix);
  const bool has_structure = nearest.slice(0, ids.numel()).median().item<double>() > chance;  // else all rows look random
  std::vector<std::int32_t> untrained;
  for (std::int64_t i = 0; i < std::ssize(candidates); ++i) {
    const auto cosine = nearest[i].item<double>();
    const bool is_parallel = std::max(cosine, with_mean[i].item<double>()) > kParallelCosine;
    if (is_parallel || (has_structure && cosine < chance) || rows[i].norm().item<double>() < nearly_zero) {
      untrained.push_back(candidates[i]);
    }
  }
  return untrained;
}

void add_token_rows(Model& model, Parameter& matrix, std::span<const std::int32_t> ids) {
  if (ids.empty()) {
    return;
  }
  const at::Tensor index = ops::to_device(id_tensor(ids), matrix.tensor.device());
  Parameter& rows =
      model.add_parameter(matrix.name + std::string(kTokenRowsSuffix), {std::ssize(ids), matrix.shape[1]}, Initializer::zeros());
  rows.tensor = matrix.stored_weight().unpacked_rows(index, at::kFloat).contiguous().set_requires_grad(true);
  matrix.token_rows = std::make_shared<const ops::TokenRows>(ops::TokenRows{.ids = index, .values = rows.tensor});
}

std::vector<std::int32_t> token_row_ids(const Parameter& matrix) {
  if (!matrix.token_rows) {
    return {};
  }
  const at::Tensor ids = matrix.token_rows->ids.to(at::kCPU, at::kInt);
  return {ids.const_data_ptr<std::int32_t>(), ids.const_data_ptr<std::int32_t>() + ids.numel()};
}

bool has_token_rows(const Model& model) {
  return std::ranges::any_of(model.parameters(), [](const Parameter& parameter) { return parameter.token_rows != nullptr; });
}

at::Tensor merged_token_rows(const Parameter& matrix, at::ScalarType dtype) {
  const c10::NoGradGuard no_grad;
  const ops::TokenRows& rows = *matrix.token_rows;
  return ops::Weight(matrix.tensor, matrix.blocks)
      .unpacked(at::kFloat)
      .to(dtype)
      .index_copy(0, rows.ids, ops::rounded_weights(rows.values, dtype));
}

void merge_token_rows(Model& model, at::ScalarType dtype) {
  for (Parameter& matrix : model.parameters()) {
    if (matrix.token_rows) {
      matrix.tensor = merged_token_rows(matrix, dtype);
      matrix.token_rows = nullptr;
      matrix.blocks.reset();
    }
  }
}

}  // namespace rhea
