#include "rhea/parallel/tensor_parallel.h"

#include "rhea/core/error.h"
#include "rhea/models/decoder.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_split.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/fp32_linear.h"
#include "rhea/parallel/collectives.h"
#include "rhea/parallel/expert_parallel.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/constant_pad_nd.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>

namespace rhea {
namespace {

using Context = Model::Context;

std::int64_t tokens_per_rank(std::int64_t tokens, int ranks) {
  return (tokens + ranks - 1) / ranks;
}

// [1, own tokens, dim] -> [batch, seq, dim]
at::Tensor gather_sequence(const at::Tensor& x, std::int64_t batch, std::int64_t seq, ProcessGroup& group) {
  const at::Tensor padded = all_gather_rows(x.squeeze(0), x.size(1) * group.size(), group);
  return (padded.size(0) == batch * seq ? padded : padded.narrow(0, 0, batch * seq)).view({batch, seq, x.size(2)});
}

// Partial sums [batch, seq, dim] -> [1, own tokens, dim]. Padding gives every rank as many tokens.
at::Tensor scatter_sequence(const at::Tensor& partial, ProcessGroup& group) {
  const at::Tensor rows = partial.flatten(0, 1);
  const std::int64_t padding = tokens_per_rank(rows.size(0), group.size()) * group.size() - rows.size(0);
  return reduce_scatter_rows(padding == 0 ? rows : at::constant_pad_nd(rows, {0, 0, 0, padding}), group).unsqueeze(0);
}

// Backward all-gathers the block's input again, once for all its linear layers, instead of keeping it.
ops::Recomputable gather_block_input(const ops::Recomputable& x, const Context& context, ProcessGroup& group) {
  const auto own = x.recompute ? x.recompute : [saved = x.tensor.detach()] { return saved; };
  auto regather = [own, batch = context.batch, seq = context.seq, &group, shared = std::make_shared<at::Tensor>()] {
    if (!shared->defined()) {
      *shared = gather_sequence(own(), batch, seq, group);
    }
    return *shared;
  };
  return {gather_sequence(x, context.batch, context.seq, group), std::move(regather)};
}

RowRange own_vocabulary(const Model& model, const ProcessGroup& group) {
  return rows_of_part(model.shape().vocab_size, group.rank(), group.size());
}

// Each token is embedded by one rank, and the others add zeros.
at::Tensor embed_own_tokens(const Model& model, const at::Tensor& tokens, const Model::Body& embed, ProcessGroup& group) {
  const std::int64_t vocab = model.shape().vocab_size;
  const RowRange own = own_vocabulary(model, group);
  const at::Tensor ids = ops::on_host(tokens), is_own = ids.ge(own.first).logical_and(ids.lt(own.first + own.count));
  const at::Tensor is_foreign = is_own.logical_not().logical_and(ids.ge(0)).logical_and(ids.lt(vocab));
  const bool has_all_rows = model.input_embedding().tensor.size(0) == vocab;
  // An id outside the vocabulary stays outside the table, so that the lookup reports it.
  const at::Tensor rows =
      embed(has_all_rows ? tokens : ops::to_device((ids - own.first).masked_fill(is_foreign, 0), tokens.device()));
  return scatter_sequence(rows.masked_fill(ops::to_device(is_foreign, rows.device()).unsqueeze(-1), 0), group);
}

// A frozen head that every rank has in full is sliced here.
ops::Weight own_head(ops::Weight head, std::int64_t vocab, RowRange own) {
  if (head.rows() != vocab) {
    return head;
  }
  head.tensor = head.tensor.narrow(0, own.first, own.count);
  if (const auto replaced = std::exchange(head.token_rows, nullptr)) {
    const at::Tensor ids = ops::on_host(replaced->ids) - own.first,
                     slots = ids.ge(0).logical_and(ids.lt(own.count)).nonzero().squeeze(1);
    head.token_rows = std::make_shared<const ops::TokenRows>(
        ops::TokenRows{.ids = ops::to_device(ids.index_select(0, slots), head.tensor.device()),
                       .values = replaced->values.index_select(0, ops::to_device(slots, head.tensor.device()))});
  }
  return head;
}

at::Tensor loss_parallel(const Model& model, const Model::HeadInputs& inputs, ProcessGroup& group) {
  const std::int64_t vocab = model.shape().vocab_size;
  const RowRange own = own_vocabulary(model, group);
  const auto gather = [&group](const at::Tensor& x) { return all_gather_rows(x.unsqueeze(0), group.size(), group); };
  const ops::VocabularySlice slice{.first = own.first, .total = vocab, .ranks = group.size(), .all_gather = gather};
  const ops::Weight head = own_head(inputs.head, vocab, own);
  return replicated(inputs.is_per_token ? ops::token_logprobs(inputs.hidden, head, inputs.labels, slice)
                                        : ops::linear_cross_entropy(inputs.hidden, head, inputs.labels, slice),
                    group.size());
}

Model::Hooks tensor_parallel_hooks(const Model& model, ProcessGroup& group) {
  Model::Hooks hooks;
  hooks.before_forward = [](at::Tensor& /*tokens*/, Context& context) { context.output_tokens.reset(); };
  hooks.part = [&model, &group](std::int64_t part, const at::Tensor& x, const Context& context, const Model::Body& next) {
    if (part == 0) {
      return embed_own_tokens(model, x, next, group);
    }
    return part > model.shape().layers ? gather_sequence(next(x), context.batch, context.seq, group) : next(x);
  };
  hooks.block = [&group](const ops::Recomputable& x, const Context& context, const Model::Block& next) {
    return scatter_sequence(next(gather_block_input(x, context, group)), group);
  };
  hooks.head = [&model, &group](const Model::HeadInputs& inputs, const Model::Head& /*next*/) {
    return loss_parallel(model, inputs, group);
  };
  hooks.full_head = [vocab = model.shape().vocab_size, &group](ops::Weight head) {
    head.tensor = head.rows() == vocab ? head.tensor : all_gather_rows(head.tensor, vocab, group);
    return head;
  };
  return hooks;
}

}  // namespace

void check_tensor_parallel(const Model& model, int degree) {
  const ModelShape& shape = model.shape();
  if (shape.kv_heads % degree != 0) {
    std::vector<std::int64_t> divisors;
    for (std::int64_t n = 1; n <= shape.kv_heads; ++n) {
      if (shape.kv_heads % n == 0) {
        divisors.push_back(n);
      }
    }
    fail_usage("parallelism.tensor_parallel_degree = {} must divide the model's {} key-value heads. Possible degrees: {}", degree,
               shape.kv_heads, fmt::join(divisors, ", "));
  }
  if (rows_of_part(std::min(shape.vocab_size, shape.hidden_dim), degree - 1, degree).count == 0) {
    fail_usage("parallelism.tensor_parallel_degree = {} is too large for a vocabulary of {} and a feed-forward size of {}",
               degree, shape.vocab_size, shape.hidden_dim);
  }
}

std::map<const Parameter*, std::int64_t> tensor_parallel_dims(const Model& model) {
  std::map<const Parameter*, std::int64_t> dims = {{&model.input_embedding(), 0}, {&model.output_weight(), 0}};
  for (const Linear& linear : model.linears()) {
    if (linear.split != TensorSplit::kNone && linear.fused == 1) {  // the slice of a fused weight is not one box
      dims[linear.weight] = linear.split == TensorSplit::kColumnwise ? 0 : 1;
    }
  }
  for (const Parameter& parameter : model.parameters()) {
    if (is_expert_stack(parameter)) {
      dims[&parameter] = 0;
    }
  }
  return dims;
}

void apply_tensor_parallel(Model& model, ProcessGroup& group) {
  const auto dims = tensor_parallel_dims(model);
  for (Parameter& parameter : model.parameters()) {
    if (dims.contains(&parameter)) {
      parameter.placement.dim = dims.at(&parameter);
      parameter.placement.rank = group.rank();
      parameter.placement.size = group.size();
    }
  }
  for (Linear& linear : model.linears()) {
    if (linear.split != TensorSplit::kNone) {
      linear.slice = group.rank();
      linear.slices = group.size();
    }
  }
  if (auto* decoder = dynamic_cast<Decoder*>(&model)) {
    decoder->moe_split().tensor_rank = group.rank();
    decoder->moe_split().tensor_ranks = group.size();
  }
  model.hooks().push_back(tensor_parallel_hooks(model, group));
}

std::function<at::Tensor(const at::Tensor&)> gathering_head_matmul(const Model& model, ProcessGroup& group) {
  return [&model, &group](const at::Tensor& hidden) {
    const std::int64_t vocab = model.shape().vocab_size;
    const ops::Weight head = own_head(model.output_weight().weight(), vocab, own_vocabulary(model, group));
    return all_gather_along(ops::fp32_linear(hidden, head), hidden.dim() - 1, vocab, group);
  };
}

std::vector<std::int64_t> hidden_shape(std::int64_t batch, std::int64_t seq, std::int64_t dim, int degree) {
  return degree == 1 ? std::vector{batch, seq, dim} : std::vector<std::int64_t>{1, tokens_per_rank(batch * seq, degree), dim};
}

}  // namespace rhea
