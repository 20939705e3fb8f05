// Tiny random models of each architecture, with weights large enough that attention and positions matter.
#pragma once

#include "rhea/models/decoder.h"
#include "rhea/models/gpt2.h"

#include <memory>
#include <string>

namespace rhea {

inline constexpr std::int64_t kTinyVocab = 61;

// kind: llama, window (sliding in the first layer), odd_heads (no decode kernel for its head size), recurrent or gpt2.
inline std::unique_ptr<Model> tiny_model(const std::string& kind, std::int64_t max_seq_len = 256) {
  std::unique_ptr<Model> model;
  if (kind == "gpt2") {
    model = std::make_unique<Gpt2>(
        Gpt2Args{.dim = 32, .layers = 2, .heads = 2, .vocab_size = kTinyVocab, .max_seq_len = max_seq_len});
  } else {
    DecoderArgs args{.dim = 32,
                     .layers = 2,
                     .heads = 4,
                     .kv_heads = 2,
                     .head_dim = kind == "odd_heads" ? 8 : 16,
                     .hidden_dim = 48,
                     .vocab_size = kTinyVocab,
                     .max_seq_len = max_seq_len};
    if (kind == "window") {
      args.kinds = {{.window = 21}, {}};
      args.kind_of_layer = {0, 1};
    }
    if (kind == "recurrent") {
      args.layers = 3;
      args.kinds = {{.mixer = Mixer::kDeltaNet}, {}, {.mixer = Mixer::kShortConv}};
      args.kind_of_layer = {0, 1, 2};
      args.conv_taps = 4;
      args.delta_net = {.key_heads = 1, .value_heads = 2, .key_dim = 16, .value_dim = 16};
    }
    model = std::make_unique<Decoder>(args);
  }
  for (const Linear& linear : model->linears()) {
    linear.weight->initializer = Initializer::normal(0.2);
  }
  model->materialize(at::kCPU, 3);
  return model;
}

}  // namespace rhea
