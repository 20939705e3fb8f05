#include "rhea/train/memory/packed_weights.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/panel_cache.h"

#include <algorithm>
#include <set>

namespace rhea {
namespace {

// Returns the bytes per weight of the copy for one pass. There is none in fp32.
std::int64_t copy_bytes(std::optional<ops::MatmulFormat> format, const Model& model) {
  if (format) {
    return format == ops::MatmulFormat::kInt8 ? 1 : 2;
  }
  return model.compute_dtype() == at::kBFloat16 && ops::cpu::checked_kernel(ops::MatmulFormat::kBFloat16) != nullptr ? 2 : 0;
}

// The lookups of a tied embedding keep reading the file.
std::int64_t added_bytes(const Parameter& matrix, const Model& model) {
  const std::int64_t forward = copy_bytes(matrix.formats.forward, model);
  const bool is_tied = model.shape().tied && &matrix == &model.output_weight();
  const bool is_unmapped = forward > 0 && !is_tied && !matrix.tensor.storage().resizable();
  const std::int64_t per_weight = forward + copy_bytes(matrix.formats.backward, model);
  return matrix.numel() * (per_weight - (is_unmapped ? matrix.tensor.element_size() : 0));
}

std::set<const Parameter*> multiplied_matrices(const Model& model) {
  std::set<const Parameter*> matrices = {&model.output_weight()};
  for (const Linear& linear : model.linears()) {
    matrices.insert(linear.weight);
  }
  for (const auto& layer : moe_linears(model)) {
    matrices.insert(layer->parts.begin(), layer->parts.end());
  }
  return matrices;
}

}  // namespace

void keep_weights_packed(Model& model, double spare_bytes) {
  if (model.shape().dim < ops::kLeastIntegerWidth) {
    return;
  }
  const std::set<const Parameter*> multiplied = multiplied_matrices(model);
  std::vector<Parameter*> matrices;
  std::int64_t added = 0;
  for (Parameter& matrix : model.parameters()) {
    const bool is_stored = matrix.tensor.is_cpu() && !matrix.blocks && !matrix.parametrization && !matrix.shard.defined();
    if (is_stored && multiplied.contains(&matrix) && !matrix.is_trained() && matrix.formats.backward) {
      matrices.push_back(&matrix);
      added += added_bytes(matrix, model);
    }
  }
  if (static_cast<double>(added) > spare_bytes) {
    return;
  }
  const std::function<void(const at::Tensor&)> unmap = PageUnmapper();
  for (Parameter* matrix : matrices) {
    const bool reads_file = copy_bytes(matrix->formats.forward, model) == 0;
    matrix->panels = std::make_shared<ops::PanelCache>(ops::PanelCache::Options{.release_source = reads_file ? nullptr : unmap});
  }
}

void free_packed_weights(const Model& model) {
  for (const Parameter& matrix : model.parameters()) {
    if (matrix.panels) {
      matrix.panels->forget(/*is_forward=*/true);
      matrix.panels->forget(/*is_forward=*/false);
    }
  }
}

std::int64_t added_by_packed_weights(const Model& model) {
  std::int64_t added = 0;
  for (const Parameter& matrix : model.parameters()) {
    added += matrix.panels ? added_bytes(matrix, model) : 0;
  }
  return std::max<std::int64_t>(0, added);
}

}  // namespace rhea
