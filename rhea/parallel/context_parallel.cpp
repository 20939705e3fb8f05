#include "rhea/parallel/context_parallel.h"

#include "rhea/models/decoder.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_split.h"
#include "rhea/ops/chunk_attention.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/parallel/collectives.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/constant_pad_nd.h>
#include <ATen/ops/stack.h>

#include <array>
#include <memory>
#include <vector>

namespace rhea {
namespace {

// How the sequences of one forward pass are cut. They are padded to 2n chunks of equal length.
class Chunks {
 public:
  Chunks(std::int64_t seq, ProcessGroup& group)
      : seq_(seq), count_(std::int64_t{2} * group.size()), length_((seq + count_ - 1) / count_), group_(&group) {}

  std::int64_t seq() const { return seq_; }
  std::int64_t length() const { return length_; }
  std::int64_t padded_seq() const { return count_ * length_; }
  std::array<std::int64_t, 2> own_firsts() const { return {group_->rank() * length_, (count_ - 1 - group_->rank()) * length_}; }

  // [batch, seq] -> [batch, 2 * length]
  at::Tensor split(const at::Tensor& x) const {
    const at::Tensor padded = at::constant_pad_nd(x, {0, padded_seq() - x.size(1)});
    const auto [head, tail] = own_firsts();
    return at::cat({padded.narrow(1, head, length_), padded.narrow(1, tail, length_)}, 1);
  }

  // [batch, 2 * length, ...] -> [batch, padded_seq, ...]
  at::Tensor gather(const at::Tensor& x) const {
    const std::vector<at::Tensor> of_ranks = all_gather_rows(x.unsqueeze(0), group_->size(), *group_).unbind(0);
    std::vector<at::Tensor> ordered(static_cast<std::size_t>(count_));
    for (std::size_t rank = 0; rank < of_ranks.size(); ++rank) {
      const std::vector<at::Tensor> both = of_ranks[rank].split(length_, 1);
      ordered[rank] = both[0];
      ordered[ordered.size() - 1 - rank] = both[1];
    }
    return at::cat(ordered, 1);
  }

 private:
  std::int64_t seq_, count_, length_;
  ProcessGroup* group_;
};

// Returns document_starts [batch, padded_seq], on the host. Each padding token is a document of its own.
at::Tensor padded_starts(const at::Tensor& tokens, const at::Tensor& document_starts, const Chunks& chunks) {
  at::Tensor starts = at::arange(chunks.padded_seq(), at::kInt).repeat({tokens.size(0), 1});
  const at::Tensor real = starts.narrow(1, 0, chunks.seq());
  document_starts.defined() ? real.copy_(ops::on_host(document_starts)) : real.zero_();
  return starts;
}

at::Tensor attend_to_all(const Chunks& chunks, const at::Tensor& starts, const AttentionCall& call) {
  const std::vector<at::Tensor> all = chunks.gather(at::stack({call.key, call.value}, 2)).unbind(2);
  const std::vector<at::Tensor> queries = call.query.split(chunks.length(), 1);
  std::vector<at::Tensor> outputs;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const std::int64_t end = chunks.own_firsts().at(i) + chunks.length();
    outputs.push_back(ops::chunk_attention(queries[i], all[0].narrow(1, 0, end), all[1].narrow(1, 0, end),
                                           starts.narrow(1, 0, end), call.window, call.sinks));
  }
  return at::cat(outputs, 1);
}

void split_inputs(const Chunks& chunks, at::Tensor& tokens, Model::Context& context) {
  const at::Tensor starts = padded_starts(tokens, context.document_starts, chunks);
  if (!context.positions.defined()) {
    context.positions = at::arange(chunks.padded_seq(), starts.options()) - starts;
    context.num_positions = chunks.seq();
  }
  const at::Device device = tokens.device();
  context.positions = ops::to_device(chunks.split(ops::on_host(context.positions)), device);
  context.document_starts.reset();
  context.attention = [chunks, starts](const AttentionCall& call) { return attend_to_all(chunks, starts, call); };
  tokens = ops::to_device(chunks.split(ops::on_host(tokens)), device);
}

// Each rank computes the loss of some tokens, and all return the full result.
at::Tensor share_head(Model::HeadInputs inputs, const Model::Head& next, ProcessGroup& group) {
  const std::int64_t tokens = inputs.labels.size(0);
  const RowRange own = rows_of_part(tokens, group.rank(), group.size());
  inputs.hidden = inputs.hidden.narrow(0, own.first, own.count);
  inputs.labels = inputs.labels.narrow(0, own.first, own.count);
  return inputs.is_per_token ? all_gather_rows(next(inputs), tokens, group) : all_reduce_replicated(next(inputs), group);
}

}  // namespace

void apply_context_parallel(Model& model, ProcessGroup& group) {
  const auto chunks = std::make_shared<Chunks>(0, group);  // of the current forward pass
  Model::Hooks hooks;
  hooks.before_forward = [chunks, &group](at::Tensor& tokens, Model::Context& context) {
    *chunks = Chunks(tokens.size(1), group);
    split_inputs(*chunks, tokens, context);
  };
  hooks.part = [chunks, layers = model.shape().layers](std::int64_t part, const at::Tensor& x, const Model::Context& /*context*/,
                                                       const Model::Body& next) {
    return part > layers ? chunks->gather(next(x)).narrow(1, 0, chunks->seq()) : next(x);
  };
  hooks.head = [&group](const Model::HeadInputs& inputs, const Model::Head& next) { return share_head(inputs, next, group); };
  hooks.allows_prefix_sharing = false;
  model.hooks().push_back(std::move(hooks));
  if (auto* decoder = dynamic_cast<Decoder*>(&model)) {
    MoeSplit& split = decoder->moe_split();
    split.context_ranks = group.size();
    split.own_tokens = [&group](const at::Tensor& all) { return Chunks(all.size(1), group).split(all); };
    split.sum_over_ranks = [&group](at::Tensor& values) { group.all_reduce(values, ReduceOp::kSum); };
  }
}

}  // namespace rhea
