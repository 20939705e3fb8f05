#include "rhea/train/objectives/replay.h"

#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/kl_divergence.h"

#include <ATen/ops/cat.h>
#include <ATen/ops/ones.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

// Some base models come with a chat template that they were never trained on. Replay would keep them from learning it.
bool ends_its_turns(Model& model, const ReplayPlan& plan, ProcessGroup& ranks) {
  constexpr double kLikely = 0.1;
  const c10::NoGradGuard no_grad;
  return std::ranges::any_of(plan.batches, [&](const Batch& batch) {
    const Microbatch chats = to_microbatch(batch, model.device());
    const at::Tensor probabilities = model.token_logprobs(chats.inputs, chats.labels).exp();
    const auto likeliest_end = probabilities.masked_fill(chats.labels.ne(plan.end_token), 0).max().item<double>();
    return all_reduce(ranks, likeliest_end, ReduceOp::kMax) >= kLikely;
  });
}

std::vector<EncodedChats> encode_chats(Model& start, std::span<const Batch> batches) {
  const c10::NoGradGuard no_grad;
  std::vector<EncodedChats> encoded;
  for (const Batch& batch : batches) {
    const Microbatch chats = to_microbatch(batch, start.device());
    const at::Tensor is_target = ops::on_host(chats.labels).flatten().ne(kIgnoredLabel);
    const at::Tensor positions = ops::to_device(is_target.nonzero().squeeze(1), start.device());
    encoded.push_back({.inputs = chats.inputs,
                       .positions = positions,
                       .start_hidden = start.hidden_states(chats.inputs).squeeze(0).index_select(0, positions)});
  }
  return encoded;
}

std::shared_ptr<const ops::TokenRows> copy_head_rows(const Model& model) {
  const auto& rows = model.output_weight().token_rows;
  if (rows == nullptr) {
    return nullptr;
  }
  return std::make_shared<const ops::TokenRows>(ops::TokenRows{.ids = rows->ids, .values = rows->values.detach().clone()});
}

double variance_after_prompts(std::span<const EncodedChats> rows) {
  std::vector<at::Tensor> directions;
  for (const EncodedChats& row : rows) {
    const at::Tensor positions = row.positions.cpu();
    const at::Tensor first_targets = positions.sub(positions.roll(1)).ne(1).nonzero().squeeze(1);
    const at::Tensor states = row.start_hidden.cpu().to(at::kDouble).index_select(0, first_targets);
    directions.push_back(states.div(states.square().sum(1, /*keepdim=*/true).sqrt()));
  }
  if (directions.empty()) {
    return 0;
  }
  const at::Tensor all = at::cat(directions);
  return all.sub(all.mean(0)).square().sum().item<double>() / static_cast<double>(std::max<std::int64_t>(1, all.size(0) - 1));
}

// Such data say how to answer anything, as in a new tone, and replay would contradict them. In benchmarks/README.md, single tasks
// have at most half the variance of the general prompts.
bool has_general_prompts(Model& start, const ReplayPlan& plan, const Replay& replay, ProcessGroup& ranks) {
  constexpr double kGeneralVariety = 0.65;
  const double variety = variance_after_prompts(encode_chats(start, plan.data_prompts)) / replay.prompt_variance();
  log_detail("the prompts vary {:.2f} times as much as general ones", variety);
  return all_reduce(ranks, variety, ReduceOp::kMax) >= kGeneralVariety;
}

}  // namespace

Replay::Replay(const ReplayPlan& plan, Model& start)
    : steps_(encode_chats(start, plan.batches)), start_rows_(copy_head_rows(start)), weight_(plan.weight) {}

double Replay::prompt_variance() const {
  return variance_after_prompts(steps_);
}

at::Tensor Replay::loss(Model& model, std::int64_t step) const {
  const EncodedChats& chats = steps_[step % std::ssize(steps_)];
  const std::int64_t targets = chats.positions.numel();
  const auto [hidden, head] = model.forward(chats.inputs);
  const ops::LazyLogits now{.hidden = hidden.squeeze(0).index_select(0, chats.positions), .head = head};
  ops::LazyLogits start{.hidden = chats.start_hidden, .head = head};
  start.head.token_rows = start_rows_;
  const at::Tensor all = ops::to_device(at::ones({targets}, at::kBool), model.device());
  return ops::linear_kl_divergence(now, start, all, {}).loss.mul(weight_ / static_cast<double>(targets));
}

std::shared_ptr<const Replay> build_replay(const ReplayPlan* plan, Model& start, ProcessGroup& ranks) {
  if (plan == nullptr || plan->weight == 0) {
    return nullptr;
  }
  log_info("the model reads the general chats of adapter.replay, which can take minutes");
  if (plan->is_undecided && !ends_its_turns(start, *plan, ranks)) {
    log_info("no general chats are replayed, because the model is no assistant yet (adapter.replay)");
    return nullptr;
  }
  auto replay = std::make_shared<const Replay>(*plan, start);
  if (plan->is_undecided && has_general_prompts(start, *plan, *replay, ranks)) {
    log_info("no general chats are replayed, because the data's own prompts are of all kinds (adapter.replay)");
    return nullptr;
  }
  log_info("replaying general chats to stay an assistant (adapter.replay={}; 0 turns it off)", plan->weight);
  return replay;
}

}  // namespace rhea
