#include "rhea/train/memory/packed_weights.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/panel_cache.h"

#include <algorithm>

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

bool is_multiplied(const Parameter& parameter, const Model& model) {
  return &parameter == &model.output_weight() || std::ranges::count(model.linears(), &parameter, &Linear::weight) > 0 ||
         moe_linear_of(model, parameter) != nullptr;
}

}  // namespace

void keep_weights_packed(Model& model, double spare_bytes) {
  std::vector<Parameter*> matrices;
  std::int64_t added = 0;
  for (Parameter& matrix : model.parameters()) {
    const bool is_stored = matrix.tensor.is_cpu() && !matrix.blocks && !matrix.parametrization && !matrix.shard.defined();
    if (is_stored && is_multiplied(matrix, model) && !matrix.is_trained() && matrix.formats.backward) {
      matrices.push_back(&matrix);
      added += added_bytes(matrix, model);
    }
  }
  if (model.shape().dim < ops::kLeastIntegerWidth || static_cast<double>(added) > spare_bytes) {
    return;
  }
  const auto unmap = unmapper_of_files();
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
