#include "rhea/models/blocks/block.h"

#include "rhea/models/blocks/router_statistics.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/fused_linear.h"
#include "rhea/ops/norm.h"

#include <ATen/TensorOperators.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

namespace rhea {
namespace {

// torchtitan cuts these at the absolute +-2, a hundred standard deviations: a plain normal in all but name.
constexpr double kLinearStd = 0.02;

}  // namespace

ops::Recomputable RmsNorm::operator()(const at::Tensor& x) const {
  if (weight == nullptr) {
    return x;
  }
  return ops::rms_norm(x, offset == 0 ? weight->tensor : weight->tensor + offset, eps);
}

LayerBuilder::LayerBuilder(Decoder& decoder, std::int64_t layer)
    : decoder_(&decoder), layer_(layer), prefix_(fmt::format("layers.{}.", layer)) {}

LayerBuilder LayerBuilder::unprefixed() const {
  LayerBuilder builder = *this;
  builder.prefix_.clear();
  return builder;
}

RouterStatistics& LayerBuilder::router_statistics() const {
  if (decoder_->router_statistics_ == nullptr) {
    decoder_->router_statistics_ = std::make_shared<RouterStatistics>(args().moe.experts, args().moe.top_k);
  }
  return *decoder_->router_statistics_;
}

const MoeLinear& LayerBuilder::moe_linear(const std::string& name, std::vector<Parameter*> parts, bool has_biases) const {
  MoeLinear layer{.name = prefix_ + name, .parts = std::move(parts)};
  for (std::size_t i = 0; has_biases && i < layer.parts.size(); ++i) {
    const std::string& weight = layer.parts[i]->name;
    layer.biases.push_back(&decoder_->add_parameter(weight.substr(0, weight.rfind('.')) + ".bias",
                                                    {layer.experts() * layer.part_rows()}, Initializer::zeros()));
  }
  return *decoder_->moe_linears_.emplace_back(std::make_shared<MoeLinear>(layer));
}

Initializer LayerBuilder::inner_init() {
  return Initializer::normal(kLinearStd);
}

Initializer LayerBuilder::residual_init() const {
  const auto depth = static_cast<double>(args().depth_init ? layer_ + 1 : args().layers);
  return Initializer::normal(kLinearStd / std::sqrt(2.0 * depth));
}

Parameter& LayerBuilder::parameter(const std::string& name, std::vector<std::int64_t> shape, Initializer init) const {
  return decoder_->add_parameter(prefix_ + name, std::move(shape), init);
}

const Linear& LayerBuilder::linear(const std::string& name, TensorSplit split, std::int64_t out, std::int64_t in,
                                   Initializer init, bool has_bias) const {
  Linear& added = decoder_->add_linear(prefix_ + name, out, in, init, has_bias);
  added.split = split;
  return added;
}

RmsNorm LayerBuilder::norm(const std::string& name, std::int64_t size, bool exists) const {
  return {.weight = exists ? &parameter(name + ".weight", {size}, norm_init(args())) : nullptr,
          .offset = args().norm_offset,
          .eps = args().norm_eps};
}

std::vector<at::Tensor> apply_linears(const ops::Recomputable& x, std::initializer_list<const Linear*> layers) {
  std::vector<const Linear*> present(layers);
  std::erase(present, nullptr);
  const auto runs_alone = [](const Linear* layer) {
    return layer->replacement || layer->slices > 1 || layer->weight->parametrization;
  };
  if (std::ranges::any_of(present, runs_alone)) {
    std::vector<at::Tensor> outputs;
    for (const Linear* layer : present) {
      outputs.push_back((*layer)(x));
    }
    return outputs;
  }
  std::vector<ops::Projection> projections;
  projections.reserve(present.size());
  for (const Linear* layer : present) {
    projections.push_back(layer->projection());
  }
  return ops::fused_linear(x, projections);
}

ops::Segments segments_of(const Model::Context& context, std::int64_t key) {
  if (context.recurrent.empty()) {
    return ops::document_segments(context.batch, context.seq, context.document_starts);
  }
  ops::Segments segments;
  for (const RecurrentSegment& segment : context.recurrent) {
    segments.push_back({.first = segment.first, .tokens = segment.tokens, .state = &segment.state->tensors[key]});
  }
  return segments;
}

Initializer norm_init(const DecoderArgs& args) {
  return args.norm_offset == 1 ? Initializer::zeros() : Initializer::ones();
}

}  // namespace rhea
