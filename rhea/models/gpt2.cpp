#include "rhea/models/gpt2.h"

#include "rhea/core/error.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/norm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <fmt/format.h>

#include <cmath>

namespace rhea {
namespace {

constexpr double kStd = 0.02;

ModelShape shape_of(const Gpt2Args& args) {
  return {.dim = args.dim,
          .layers = args.layers,
          .heads = args.heads,
          .kv_heads = args.heads,
          .hidden_dim = 4 * args.dim,
          .vocab_size = args.vocab_size,
          .max_seq_len = args.max_seq_len,
          .tied = true};
}

}  // namespace

Gpt2::Gpt2(const Gpt2Args& args) : Model(shape_of(args)), args_(args) {
  if (args.dim % args.heads != 0) {
    fail_usage("gpt2: dim {} must be a multiple of the number of heads ({})", args.dim, args.heads);
  }
  const std::int64_t dim = args.dim;
  // Residual projections shrink with the number of residual additions, 2 a layer (Radford et al. 2019, 2.3).
  const double residual_std = kStd / std::sqrt(2.0 * static_cast<double>(args.layers));
  begin_unit(0);
  wte_ = &add_parameter("wte.weight", {args.vocab_size, dim}, Initializer::normal(kStd));
  wpe_ = &add_parameter("wpe.weight", {args.max_seq_len, dim}, Initializer::normal(kStd));
  for (std::int64_t i = 0; i < args.layers; ++i) {
    const std::string prefix = fmt::format("h.{}.", i);
    begin_unit(i + 1);
    const auto linear = [&](const char* name, TensorSplit split, std::int64_t out, std::int64_t in, double std, int fused = 1) {
      Linear& added = add_linear(prefix + name, out, in, Initializer::normal(std), /*has_bias=*/true);
      added.split = split;
      added.fused = fused;
      return &added;
    };
    Layer layer{};
    layer.ln_1 = add_norm(prefix + "ln_1");
    layer.c_attn = linear("attn.c_attn", TensorSplit::kColumnwise, 3 * dim, dim, kStd, /*fused=*/3);
    layer.attn_c_proj = linear("attn.c_proj", TensorSplit::kRowwise, dim, dim, residual_std);
    layer.ln_2 = add_norm(prefix + "ln_2");
    layer.c_fc = linear("mlp.c_fc", TensorSplit::kColumnwise, 4 * dim, dim, kStd);
    layer.mlp_c_proj = linear("mlp.c_proj", TensorSplit::kRowwise, dim, 4 * dim, residual_std);
    layers_.push_back(layer);
  }
  begin_unit(args.layers + 1);
  ln_f_ = add_norm("ln_f");
  begin_unit(std::nullopt);
}

Gpt2::Norm Gpt2::add_norm(const std::string& name) {
  Parameter& weight = add_parameter(name + ".weight", {args_.dim}, Initializer::ones());
  return {&weight, &add_parameter(name + ".bias", {args_.dim}, Initializer::zeros())};
}

ops::TiedEmbedding Gpt2::embed(const at::Tensor& tokens, const Context& context) {
  const std::int64_t first = context.first_position();
  at::Tensor positions = at::arange(first, first + tokens.size(1), at::kLong).expand(tokens.sizes());
  if (context.positions.defined()) {
    positions = ops::on_host(context.positions).to(at::kLong);
  } else if (context.document_starts.defined()) {
    positions = positions - ops::on_host(context.document_starts);
  }
  const auto [rows, head] = ops::tied_embedding(tokens, wte_->weight(), compute_dtype());
  return {rows + ops::embedding(ops::to_device(positions, tokens.device()), wpe_->weight(), compute_dtype()), head};
}

ops::Recomputable Gpt2::norm(const Norm& norm, const at::Tensor& x) const {
  return ops::layer_norm(x, norm.weight->tensor, norm.bias->tensor, args_.norm_eps);
}

at::Tensor Gpt2::run_layer(std::int64_t index, const at::Tensor& x, const Context& context) {
  const Layer& layer = layers_[index];
  const Block attention = [&](const ops::Recomputable& input) {
    const auto qkv = (*layer.c_attn)(input).unflatten(-1, {3, -1, shape().head_dim}).unbind(2);
    return (*layer.attn_c_proj)(attend(index, qkv[0], qkv[1], qkv[2], context));
  };
  const Block mlp = [&](const ops::Recomputable& input) { return (*layer.mlp_c_proj)(ops::gelu_tanh((*layer.c_fc)(input))); };
  const at::Tensor h = needed_tokens(index, x + run_block(norm(layer.ln_1, x), context, attention), context);
  return h + run_block(norm(layer.ln_2, h), context, mlp);
}

}  // namespace rhea
