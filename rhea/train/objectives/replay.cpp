#include "rhea/train/objectives/replay.h"

#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/kl_divergence.h"
#include "rhea/train/objectives/label_states.h"

#include <ATen/ops/ones.h>

namespace rhea {
namespace {

std::shared_ptr<const ops::TokenRows> copy_head_rows(const Model& model) {
  const auto& rows = model.output_weight().token_rows;
  if (rows == nullptr) {
    return nullptr;
  }
  return std::make_shared<const ops::TokenRows>(ops::TokenRows{.ids = rows->ids, .values = rows->values.detach().clone()});
}

}  // namespace

Replay::Replay(std::span<const Batch> batches, std::int64_t period, double weight, Model& base,
               const std::function<void(double)>& on_progress)
    : start_rows_(copy_head_rows(base)), period_(period), weight_(weight) {
  const std::vector<at::Tensor> states = states_at_labels(base, batches, on_progress);
  for (std::size_t i = 0; i < batches.size(); ++i) {
    const Microbatch chats = to_microbatch(batches[i], base.device());
    steps_.push_back({.inputs = chats.inputs, .positions = positions_of_labels(chats.labels), .start_hidden = states[i]});
  }
}

at::Tensor Replay::loss(Model& model, std::int64_t step) const {
  const EncodedChats& chats = steps_[step / period_ % std::ssize(steps_)];
  const std::int64_t targets = chats.positions.numel();
  const auto [hidden, head] = model.forward(chats.inputs);
  const ops::LazyLogits now{.hidden = hidden.squeeze(0).index_select(0, chats.positions), .head = head};
  ops::LazyLogits start{.hidden = chats.start_hidden, .head = head};
  start.head.token_rows = start_rows_;
  const at::Tensor all = ops::to_device(at::ones({targets}, at::kBool), model.device());
  return ops::linear_kl_divergence(now, start, all, {})
      .loss.mul(weight_ * static_cast<double>(period_) / static_cast<double>(targets));
}

}  // namespace rhea
