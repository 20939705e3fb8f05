#include "tests/e2e/trainers/plain_network.h"

#include <rhea/models/decoder.h>
#include <rhea/ops/reference.h>

#include <ATen/TensorOperators.h>
#include <ATen/ops/silu.h>

namespace trainers {

PlainNetwork::PlainNetwork(const Habits& habits, const rhea::Model& initial) : habits_(habits), shape_(initial.shape()) {
  for (const rhea::Parameter& parameter : initial.parameters()) {
    weights_[parameter.name] = parameter.tensor.detach().to(at::kDouble);
  }
  if (const auto* decoder = dynamic_cast<const rhea::Decoder*>(&initial)) {
    std::tie(cos_, sin_) = rhea::ops::rope_tables(shape_.head_dim, shape_.max_seq_len, *decoder->args().kind(0).rope);
  }
}

at::Tensor PlainNetwork::linear(const std::string& name, const at::Tensor& x) {
  at::Tensor product = x.to(at::kDouble).matmul(own(name + ".weight").t());
  if (!weights_.contains(name + ".bias")) {
    return product;
  }
  return product + own(name + ".bias");
}

rhea::Tensors PlainNetwork::run_module(const rhea::Tensors& inputs) {
  rhea::Tensors x = inputs;
  for (const Layer& layer : module_layers(habits_, *this)) {
    x = layer.run(x);
  }
  return x;
}

at::Tensor PlainNetwork::norm(const std::string& name, const at::Tensor& x) {
  return x * (x.square().mean(-1, /*keepdim=*/true) + 1e-5).rsqrt() * own(name + ".weight");
}

// Each row holds one document, so only padding follows its targets.
at::Tensor PlainNetwork::attention(const std::string& name, const at::Tensor& x) {
  namespace reference = rhea::ops::reference;
  const auto heads = [&](const char* projection) { return linear(name + projection, x).unflatten(-1, {-1, shape_.head_dim}); };
  const auto rotated = [&](const char* projection) { return reference::rotary_embedding(heads(projection), cos_, sin_, {}, 0); };
  return linear(name + ".wo", reference::causal_attention(rotated(".wq"), rotated(".wk"), heads(".wv"), {}).flatten(2));
}

at::Tensor PlainNetwork::feed_forward(const std::string& name, const at::Tensor& x) {
  return linear(name + ".w2", at::silu(linear(name + ".w1", x)) * linear(name + ".w3", x));
}

at::Tensor PlainNetwork::hidden_states(const Examples& examples, const Pass& pass) {
  const at::Tensor& tokens = examples.inputs.tokens;
  at::Tensor x = own("tok_embeddings.weight").index_select(0, tokens.flatten()).unflatten(0, tokens.sizes());
  x = after_hook(habits_, *this, 0, x, pass);
  for (std::int64_t i = 0; i < shape_.layers; ++i) {
    const std::string layer = "layers." + std::to_string(i);
    x = x + attention(layer + ".attention", norm(layer + ".attention_norm", x));
    x = x + feed_forward(layer + ".feed_forward", norm(layer + ".ffn_norm", x));
    x = after_hook(habits_, *this, i + 1, x, pass);
  }
  return norm("norm", x);
}

at::Tensor PlainNetwork::token_losses(const Examples& examples, const Pass& pass) {
  return losses_of_logits(linear(shape_.tied ? "tok_embeddings" : "output", hidden_states(examples, pass)), examples.labels);
}

}  // namespace trainers
