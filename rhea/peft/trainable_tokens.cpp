#include "rhea/peft/trainable_tokens.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include "rhea/ops/device/host_copy.h"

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
  const at::Tensor directions = unit_rows(matrix.unpacked_rows(id_tensor(candidates), at::kFloat));
  const auto count_parallel = [&](const at::Tensor& rows) {
    return unit_rows(rows).mm(directions.t()).gt(kParallelCosine).sum(0);
  };
  at::Tensor parallel = count_parallel(mean_row(matrix));  // the loop counts the row itself too
  std::vector<at::Tensor> chunk_norms;
  for (std::int64_t first = 0; first < matrix.rows(); first += kRowsPerChunk) {
    const at::Tensor rows = chunk_of_rows(matrix, first);
    parallel += count_parallel(rows);
    chunk_norms.push_back(rows.norm(2, 1));
  }
  const at::Tensor norms = at::cat(chunk_norms);
  const double nearly_zero = kZeroFraction * norms.median().item<double>();
  std::vector<std::int32_t> untrained;
  for (std::int64_t i = 0; i < std::ssize(candidates); ++i) {
    if (parallel[i].item<std::int64_t>() > 1 || norms[candidates[i]].item<double>() < nearly_zero) {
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

void merge_token_rows(Model& model, at::ScalarType dtype) {
  const c10::NoGradGuard no_grad;
  for (Parameter& matrix : model.parameters()) {
    if (const auto rows = std::exchange(matrix.token_rows, nullptr)) {
      matrix.tensor = matrix.stored_weight().unpacked(at::kFloat).to(dtype).index_copy(0, rows->ids, rows->values.to(dtype));
      matrix.blocks.reset();
    }
  }
}

}  // namespace rhea
