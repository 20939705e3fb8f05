#include "rhea/parallel/expert_parallel.h"

#include "rhea/core/error.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/blocks/expert_mlps.h"
#include "rhea/models/decoder.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/empty_like.h>
#include <ATen/ops/tensor.h>

#include <numeric>
#include <span>
#include <vector>

namespace rhea {
namespace {

using Counts = std::vector<std::int64_t>;

Counts counts_of(const at::Tensor& tensor) {
  return {tensor.const_data_ptr<std::int64_t>(), tensor.const_data_ptr<std::int64_t>() + tensor.numel()};
}

// Sends sent[r] consecutive rows to rank r, and returns the received[r] rows of each rank r.
at::Tensor exchange_rows(const at::Tensor& rows, const Counts& sent, const Counts& received, ProcessGroup& group) {
  at::Tensor arrived = rows.new_empty({std::reduce(received.begin(), received.end()), rows.size(1)});
  group.all_to_all(arrived.split_with_sizes(received), rows.contiguous().split_with_sizes(sent)).wait();
  return arrived;
}

at::Tensor all_to_all_rows(const at::Tensor& rows, const Counts& sent, const Counts& received, ProcessGroup& group) {
  auto backward = [sent, received, &group](at::TensorList grad) {
    return std::vector{
        exchange_rows(grad[0], /*sent=*/received, /*received=*/sent, group)};  // NOLINT(*-suspicious-call-argument)
  };
  return ops::with_gradient("all_to_all", {rows}, {exchange_rows(rows.detach(), sent, received, group)}, std::move(backward))[0];
}

at::Tensor dispatch_tokens(const ops::ExpertWeights& experts, const at::Tensor& tokens, std::span<const std::int64_t> counts,
                           ProcessGroup& group) {
  const at::Tensor outgoing = at::tensor(Counts(counts.begin(), counts.end()), at::kLong).view({group.size(), -1});
  const at::Tensor incoming = at::empty_like(outgoing);  // [source rank, own expert]
  group.all_to_all(incoming.unbind(0), outgoing.unbind(0)).wait();
  const Counts sent = counts_of(outgoing.sum(1)), received = counts_of(incoming.sum(1));
  // The tokens arrive sorted by rank, and the experts need them sorted by expert.
  const at::Tensor expert_of = at::arange(incoming.size(1), at::kLong).repeat(group.size()).repeat_interleave(incoming.flatten());
  const at::Tensor order = expert_of.argsort(/*stable=*/true, 0, /*descending=*/false).to(tokens.device());
  const at::Tensor sorted = all_to_all_rows(tokens, sent, received, group).index_select(0, order);
  const at::Tensor outputs = run_sorted(experts, sorted, counts_of(incoming.sum(0)));
  return all_to_all_rows(outputs.index_select(0, order.argsort()), /*sent=*/received, /*received=*/sent,
                         group);  // NOLINT(*-suspicious-call-argument)
}

}  // namespace

bool is_expert_stack(const Parameter& parameter) {
  return parameter.name.find(".moe.experts.") != std::string::npos && parameter.name.ends_with(".weight");
}

void check_expert_parallel(const Model& model, int degree) {
  const auto* decoder = dynamic_cast<const Decoder*>(&model);
  const std::int64_t experts = decoder != nullptr ? decoder->args().moe.experts : 0;
  if (experts == 0) {
    fail_usage("parallelism.expert_parallel_degree = {} cannot be used with this model: it has no experts", degree);
  }
  if (experts % degree != 0) {
    fail_usage("parallelism.expert_parallel_degree = {} must divide the model's {} experts", degree, experts);
  }
}

void apply_expert_parallel(Model& model, ProcessGroup& group) {
  auto& decoder = dynamic_cast<Decoder&>(model);
  for (Experts& experts : decoder.experts()) {
    for (Parameter* parameter : {experts.w1, experts.w2, experts.w3}) {
      Placement& placement = parameter->placement;  // within the slice of tensor parallelism
      placement.rank = (placement.rank * group.size()) + group.rank();
      placement.size *= group.size();
    }
    experts.dispatch = [gate_up = moe_linear_of(model, *experts.w1), down = moe_linear_of(model, *experts.w2), &group,
                        activation = decoder.args().gate](const ops::Recomputable& tokens, std::span<const std::int64_t> counts) {
      const ops::ExpertWeights own = local_experts(*gate_up, *down, activation);
      const bool has_all = own.experts == std::ssize(counts);  // after gather_weights()
      return has_all ? run_sorted(own, tokens, counts) : dispatch_tokens(own, tokens, counts, group);
    };
  }
}

}  // namespace rhea
