#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/core/error.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/quantize_on_load.h"
#include "rhea/pretrained/result_checksums.h"

#include <ATen/ops/empty.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

namespace rhea {
namespace {

// What does not fit together, so that all of it can be told at once.
struct Differences {
  std::vector<std::string> missing, unexpected, misshapen;

  void refuse(const std::string& model) const {
    const std::pair<const char*, const std::vector<std::string>*> kinds[] = {
        {"missing", &missing}, {"unexpected", &unexpected}, {"of another shape", &misshapen}};
    std::string text;
    for (const auto& [what, names] : kinds) {
      if (!names->empty()) {
        text += fmt::format("{}{} {}: {}", text.empty() ? "" : "; ", names->size(), what, fmt::join(*names, ", "));
      }
    }
    if (!text.empty()) {
      fail("{}: the weights do not fit the model's configuration: {}", model, text);
    }
  }
};

std::vector<std::int64_t> shape_of(const ops::Weight& weight) {
  std::vector<std::int64_t> shape = weight.tensor.sizes().vec();
  if (weight.blocks) {
    shape.back() = weight.columns();
  }
  return shape;
}

// Returns all positions, except that only an explicit context selects the long LongRoPE factors or outruns the short ones.
std::int64_t usual_length(const Pretrained& source, std::int64_t longest) {
  if (source.rope_factors == RopeFactors::kLong) {
    return longest;
  }
  return std::min(longest, long_rope_limit(source.args).value_or(longest));
}

// Matrices in `matrix_dtype`, vectors in fp32: they are small, and sums with them are made in fp32.
void set_frozen(Parameter& parameter, const ops::Weight& weight, at::Device device, at::ScalarType matrix_dtype) {
  const at::ScalarType stored = weight.tensor.scalar_type();
  const bool is_matrix = !weight.blocks && parameter.shape.size() > 1 && stored != at::kDouble;
  const at::ScalarType other_dtype = weight.blocks ? stored : at::kFloat;
  parameter.tensor = ops::rounded_weights(weight.tensor, is_matrix ? matrix_dtype : other_dtype).to(device);
  parameter.blocks = weight.blocks;
  parameter.first_stored = is_matrix && matrix_dtype != stored ? fingerprinted_values(weight.tensor).clone() : at::Tensor();
}

void load_parameters(Model& model, const Pretrained& source, at::Device device, bool converts) {
  if (!source.config.empty()) {
    verify_results(source.config.parent_path());
  }
  const WeightSource& weights = *source.weights;
  Differences differences;
  std::set<std::string> names;
  for (std::string& name : weights.names()) {
    names.insert(std::move(name));
  }
  for (Parameter& parameter : model.parameters()) {
    if (names.erase(parameter.name) == 0) {
      differences.missing.push_back(weights.name_in_file(parameter.name));
      continue;
    }
    const ops::Weight weight = load_weight(source, model, parameter);
    if (const auto shape = shape_of(weight); shape == parameter.shape) {
      set_frozen(parameter, weight, device, converts ? model.compute_dtype() : weight.tensor.scalar_type());
    } else {
      differences.misshapen.push_back(fmt::format("{} [{}] instead of [{}]", weights.name_in_file(parameter.name),
                                                  fmt::join(shape, ", "), fmt::join(parameter.shape, ", ")));
    }
  }
  differences.unexpected.assign(names.begin(), names.end());
  differences.refuse(source.name);
}

std::unique_ptr<Model> build_custom_model(const Pretrained& source) {
  std::unique_ptr<Model> model = source.custom->build();
  if (model->shape().vocab_size != std::get<DecoderArgs>(source.args).vocab_size) {
    fail_usage("{} is a custom model, whose vocabulary cannot grow: add no tokens, or pre-train it with them", source.name);
  }
  model->set_custom_builder(source.custom->build);
  return model;
}

}  // namespace

std::unique_ptr<Model> build_model(const Pretrained& source, std::int64_t max_seq_len) {
  ModelArgs args = with_rope_factors(source.args, source.rope_factors);
  const std::int64_t longest = std::visit([](const auto& model) { return model.max_seq_len; }, args);
  if (max_seq_len > longest) {
    fail_usage(
        "{} reads at most {} tokens at a time, not {}: lower training.seq_len, or chat.context in a chat. To extend the context "
        "of a model with RoPE, raise max_position_embeddings and set rope_scaling in the config.json of a copy",
        source.name, longest, max_seq_len);
  }
  if (source.custom != nullptr) {
    return build_custom_model(source);
  }
  // GPT-2 has a parameter for each position.
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    decoder->max_seq_len = max_seq_len > 0 ? max_seq_len : usual_length(source, longest);
  }
  auto model = build_model(args);
  model->set_image_encoder(open_image_encoder(source));
  return model;
}

void load_weights(Model& model, const Pretrained& source, at::Device device) {
  load_parameters(model, source, device, /*converts=*/false);
}

// QAT quantizes the stored values.
void load_frozen_weights(Model& model, const Pretrained& source, at::Device device) {
  const bool converts = device.is_cuda() && at::isReducedFloatingType(model.compute_dtype()) && source.qat_type.empty();
  load_parameters(model, source, device, converts);
}

void train_weights(Model& model) {
  const PageUnmapper unmap;
  for (Parameter& parameter : model.parameters()) {
    const at::Tensor stored = parameter.tensor;
    at::Tensor values = parameter.stored_weight().unpacked(parameter.trained_dtype);
    const bool is_sharded = parameter.shard.defined();
    if (is_sharded) {
      values = parameter.shard_of(values);
      parameter.tensor = at::empty(parameter.shape, at::TensorOptions(at::kFloat).device(at::kMeta)).set_requires_grad(true);
    }
    at::Tensor& kept = is_sharded ? parameter.shard : parameter.tensor;
    // A copy in any case: the mapped file cannot be written to.
    kept = values.new_empty(values.sizes(), values.options().dtype(parameter.trained_dtype));
    ops::copy_weights(kept, values);
    kept.set_requires_grad(true);
    parameter.blocks.reset();
    unmap(stored);
  }
}

}  // namespace rhea
