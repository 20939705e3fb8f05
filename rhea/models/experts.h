// The experts of one mixture-of-experts layer: gated MLPs whose weights are stacked.
#pragma once

#include "rhea/models/decoder_args.h"
#include "rhea/models/parameter.h"
#include "rhea/ops/gradient.h"

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

namespace rhea {

// Ends the name of MoeArgs::has_choice_bias. It stays in fp32, since rounding it would change which experts are chosen.
inline constexpr std::string_view kChoiceBias = "moe.choice.bias";

struct Experts {
  Parameter *w1 = nullptr, *w3 = nullptr;  // [experts, hidden_dim, dim]
  Parameter* w2 = nullptr;                 // [experts, dim, hidden_dim]

  // Runs the experts in place of the layer; set by expert parallelism. Tokens [rows, dim] are sorted by expert, and counts has
  // the rows of each. Returns [rows, dim] in the same order.
  std::function<at::Tensor(const ops::Recomputable& tokens, std::span<const std::int64_t> counts)> dispatch = {};

  // Is called before the experts run, with tokens [batch, seq, dim] and their choices [batch, seq, top_k].
  std::function<void(const at::Tensor& tokens, const at::Tensor& chosen)> before_run = {};
};

}  // namespace rhea
