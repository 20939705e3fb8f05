// Flux's transformer (Black Forest Labs 2024), for small gray images and a caption that is one vector.
//
//   forward(flux, {patches [batch, 49, 16], time [batch, 1, 1], caption [batch, 10]}) -> {velocity [batch, 49, 16]}
//
// Between its layers pass the caption's stream, the image's stream and the conditioning, [batch, 1, dim].
#pragma once

#include "fashion_mnist.h"
#include "flux_parts.h"

#include <rhea/ops/activation.h>

#include <ATen/ops/silu.h>

namespace flow {

struct FluxShape {
  std::int64_t heads = 2;
  std::int64_t double_blocks = 1;
  std::int64_t single_blocks = 3;
};

inline std::function<Tensor(const Tensor&)> embedder(const Builder& builder, const std::string& name, std::int64_t in,
                                                     double gain) {
  const Linear* first = builder.linear("time_text_embed." + name + ".linear_1", builder.dim, in, gain);
  const Linear* second = builder.linear("time_text_embed." + name + ".linear_2", builder.dim, builder.dim);
  return [=](const Tensor& x) { return (*second)(at::silu((*first)(x))); };
}

inline rhea::Module::Layer stem(const Builder& builder) {
  constexpr std::int64_t kFrequencies = 128;
  const Linear* embed_patches = builder.linear("x_embedder", builder.dim, kPatchSize);
  const Linear* embed_caption = builder.linear("context_embedder", builder.dim, kClasses);
  const auto embed_time = embedder(builder, "timestep_embedder", 2 * kFrequencies, /*gain=*/1);
  const auto embed_pooled = embedder(builder, "text_embedder", kClasses, /*gain=*/3);
  return [=, module = builder.module](const Tensors& inputs) {
    const at::ScalarType dtype = module->compute_dtype();
    const Tensor phases = inputs[1] * 1000 * frequencies(kFrequencies).to(module->device());
    const Tensor caption = inputs[2].unsqueeze(1).to(dtype);
    const Tensor conditioning = embed_time(at::cat({phases.cos(), phases.sin()}, -1).to(dtype)) + embed_pooled(caption);
    return Tensors{(*embed_caption)(caption), (*embed_patches)(inputs[0].to(dtype)), at::silu(conditioning)};
  };
}

inline Projections image_projections(const Builder& builder) {
  return {builder, {"attn.to_q", "attn.to_k", "attn.to_v", "attn.norm_q", "attn.norm_k"}};
}

// The weights of one stream in a double block.
class Stream {
 public:
  Stream(const Builder& builder, Projections projections, const std::string& out, const std::string& suffix)
      : projections_(projections),
        modulation_(builder.linear("norm1" + suffix + ".linear", 6 * builder.dim, builder.dim, /*gain=*/0)),
        out_(builder.linear(out, builder.dim, builder.dim)),
        up_(builder.linear("ff" + suffix + ".net.0.proj", 4 * builder.dim, builder.dim)),
        down_(builder.linear("ff" + suffix + ".net.2", builder.dim, 4 * builder.dim)) {}

  // Returns the shift, the scale and the gate of attention, then those of the MLP.
  [[nodiscard]] Tensors modulation(const Tensor& conditioning) const { return (*modulation_)(conditioning).chunk(6, -1); }
  [[nodiscard]] Tensors project(const Tensor& x, const Tensors& m) const { return projections_(modulate(x, m[0], m[1])); }

  [[nodiscard]] Tensor finish(const Tensor& x, const Tensor& attended, const Tensors& m) const {
    const Tensor y = x.addcmul(m[2], (*out_)(attended));
    return y.addcmul(m[5], (*down_)(rhea::ops::gelu_tanh((*up_)(modulate(y, m[3], m[4])))));
  }

 private:
  Projections projections_;
  const Linear* modulation_;
  const Linear* out_;
  const Linear* up_;
  const Linear* down_;
};

inline rhea::Module::Layer double_block(const Builder& builder) {
  const Projections added(builder,
                          {"attn.add_q_proj", "attn.add_k_proj", "attn.add_v_proj", "attn.norm_added_q", "attn.norm_added_k"});
  const Stream caption(builder, added, "attn.to_add_out", "_context");
  const Stream image(builder, image_projections(builder), "attn.to_out.0", "");
  return [caption, image, attention = Attention()](const Tensors& x) {
    const Tensors of_caption = caption.modulation(x[2]);
    const Tensors of_image = image.modulation(x[2]);
    const Tensors first = caption.project(x[0], of_caption);
    Tensors qkv = image.project(x[1], of_image);
    for (std::size_t i = 0; i < qkv.size(); ++i) {
      qkv[i] = at::cat({first[i], qkv[i]}, 1);
    }
    const Tensors attended = attention(qkv).split_with_sizes({1, kPatches}, 1);
    return Tensors{caption.finish(x[0], attended[0], of_caption), image.finish(x[1], attended[1], of_image), x[2]};
  };
}

inline rhea::Module::Layer single_block(const Builder& builder) {
  const Linear* modulation = builder.linear("norm.linear", 3 * builder.dim, builder.dim, /*gain=*/0);
  const Projections project = image_projections(builder);
  const Linear* up = builder.linear("proj_mlp", 4 * builder.dim, builder.dim);
  const Linear* out = builder.linear("proj_out", builder.dim, 5 * builder.dim);
  return [=, attention = Attention()](const Tensors& x) {
    const Tensors m = (*modulation)(x[2]).chunk(3, -1);
    const Tensor both = at::cat({x[0], x[1]}, 1);
    const Tensor normed = modulate(both, m[0], m[1]);
    const Tensor inner = at::cat({attention(project(normed)), rhea::ops::gelu_tanh((*up)(normed)).tensor}, -1);
    const Tensors streams = both.addcmul(m[2], (*out)(inner)).split_with_sizes({1, kPatches}, 1);
    return Tensors{streams[0], streams[1], x[2]};
  };
}

inline rhea::Module::Layer head(const Builder& builder) {
  const Linear* modulation = builder.linear("norm_out.linear", 2 * builder.dim, builder.dim, /*gain=*/0);
  const Linear* out = builder.linear("proj_out", kPatchSize, builder.dim, /*gain=*/0);
  return [=](const Tensors& x) {
    const Tensors m = (*modulation)(x[2]).chunk(2, -1);
    return Tensors{(*out)(modulate(x[1], /*shift=*/m[1], /*scale=*/m[0])).to(at::kFloat)};
  };
}

inline std::unique_ptr<rhea::Module> build_flux(const FluxShape& shape) {
  auto flux = std::make_unique<rhea::Module>();
  const auto builder = [&](const std::string& prefix) {
    return Builder{.module = flux.get(), .dim = shape.heads * kHeadDim, .prefix = prefix};
  };
  flux->add_layer(stem(builder("")));
  for (std::int64_t i = 0; i < shape.double_blocks; ++i) {
    flux->add_layer(double_block(builder(fmt::format("transformer_blocks.{}.", i))));
  }
  for (std::int64_t i = 0; i < shape.single_blocks; ++i) {
    flux->add_layer(single_block(builder(fmt::format("single_transformer_blocks.{}.", i))));
  }
  flux->add_layer(head(builder("")));
  return flux;
}

}  // namespace flow
