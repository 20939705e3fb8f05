// The shapes of the built-in models, for code that reads or writes them and needs no Model.
#pragma once

#include "rhea/models/decoder_args.h"

#include <cstdint>
#include <variant>

namespace rhea {

struct Gpt2Args {
  std::int64_t dim = 768;
  std::int64_t layers = 12;
  std::int64_t heads = 12;
  std::int64_t vocab_size = 50257;
  double norm_eps = 1e-5;
  std::int64_t max_seq_len = 1024;
  bool operator==(const Gpt2Args&) const = default;
};

// A model's shape, whatever class it has.
using ModelArgs = std::variant<DecoderArgs, Gpt2Args>;

}  // namespace rhea
