// Model::attend() with attention sinks (ops/sinks.h), for which Context::attention has no argument.
#pragma once

#include "rhea/models/model.h"

#include <cstdint>
#include <functional>

namespace rhea {

// What a layer attends with. The tensors are [batch, seq, heads, head_dim].
struct AttentionCall {
  std::int64_t layer = 0;
  at::Tensor query;
  at::Tensor key;
  at::Tensor value;
  std::int64_t window = 0;
  at::Tensor sinks = {};  // [heads]; undefined: none
};

// A value for Context::attention that also gets the sinks.
struct PassAttention {
  std::function<at::Tensor(const AttentionCall&)> run;

  at::Tensor operator()(std::int64_t layer, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                        std::int64_t window) const {
    return run({.layer = layer, .query = query, .key = key, .value = value, .window = window});
  }
};

// Returns [batch, seq, heads * head_dim]. Throws UsageError if there are sinks that Context::attention would skip.
at::Tensor attend_in_context(const AttentionCall& call, const Model::Context& context);

}  // namespace rhea
