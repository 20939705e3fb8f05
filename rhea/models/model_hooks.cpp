// Where hooks enter a forward pass, and which part of the model a parameter belongs to.
#include "rhea/core/error.h"
#include "rhea/core/text.h"
#include "rhea/models/model.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/TensorOperators.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <string_view>

#include <c10/util/ScopeExit.h>

namespace rhea {
namespace {

// Returns the first number among the parts of a name: 3 for "layers.3.attention.wq.weight".
std::optional<std::int64_t> layer_in_name(std::string_view name) {
  while (!name.empty()) {
    const std::string_view part = name.substr(0, name.find('.'));
    if (const auto layer = parse_number<std::int64_t>(part)) {
      return layer;
    }
    name.remove_prefix(std::min(name.size(), part.size() + 1));
  }
  return std::nullopt;
}

at::Tensor plain_head(const Model::HeadInputs& inputs) {
  return inputs.is_per_token ? ops::token_logprobs(inputs.hidden, inputs.head, inputs.labels)
                             : ops::linear_cross_entropy(inputs.hidden, inputs.head, inputs.labels);
}

at::Tensor recording_gradient(const at::Tensor& loss, const std::shared_ptr<AuxiliaryLoss>& auxiliary_loss, double weight = 1) {
  return ops::with_gradient("auxiliary_loss", {loss}, {loss.detach()}, [auxiliary_loss, weight](at::TensorList grad) {
    auxiliary_loss->gradient = weight == 1 ? grad[0] : grad[0] * weight;
    return grad.vec();
  })[0];
}

}  // namespace

at::Tensor Model::run_part(std::int64_t part, const Body& body, const at::Tensor& x, const Context& context) const {
  Body next = [&](const at::Tensor& input) { return body(input); };
  for (auto hook = hooks_.rbegin(); hook != hooks_.rend(); ++hook) {
    if (hook->part) {
      next = [&, hook, inner = std::move(next)](const at::Tensor& input) { return hook->part(part, input, context, inner); };
    }
  }
  return next(x);
}

at::Tensor Model::run_block(const ops::Recomputable& x, const Context& context, const Block& body) const {
  Block next = std::cref(body);
  for (auto hook = hooks_.rbegin(); hook != hooks_.rend(); ++hook) {
    if (hook->block) {
      next = [&, hook, inner = std::move(next)](const ops::Recomputable& input) { return hook->block(input, context, inner); };
    }
  }
  return next(x);
}

at::Tensor Model::run_head(const ModelInputs& inputs, const at::Tensor& given_labels, bool is_per_token) {
  const at::Tensor labels = ops::with_host_copy(given_labels);
  std::shared_ptr<AuxiliaryLoss> auxiliary_loss;
  if (shape_.has_auxiliary_loss && !is_per_token && c10::GradMode::is_enabled() && !has_taken_auxiliary_loss_) {
    skip_auxiliary_loss();
    auxiliary_loss = std::make_shared<AuxiliaryLoss>(AuxiliaryLoss{.labeled = labels.ne(-100).reshape(inputs.tokens.sizes())});
  }
  const auto [hidden, head] = forward_where(inputs, ops::on_host(labels).ne(-100), auxiliary_loss);
  Head next = plain_head;
  for (auto hook = hooks_.rbegin(); hook != hooks_.rend(); ++hook) {
    if (hook->head) {
      next = [hook, inner = std::move(next)](const HeadInputs& input) { return hook->head(input, inner); };
    }
  }
  const at::Tensor result = next({.hidden = hidden.defined() ? hidden.reshape({-1, shape_.dim}) : hidden,
                                  .head = head,
                                  .labels = labels.reshape({-1}),
                                  .is_per_token = is_per_token});
  return auxiliary_loss ? recording_gradient(result, auxiliary_loss) : result;
}

at::Tensor Model::with_auxiliary_loss(const at::Tensor& labels, double weight, const std::function<at::Tensor()>& loss) {
  if (!shape_.has_auxiliary_loss) {
    return loss();
  }
  const auto auxiliary_loss = std::make_shared<AuxiliaryLoss>(AuxiliaryLoss{.labeled = labels.ne(-100)});
  offered_auxiliary_loss_ = auxiliary_loss;
  const auto withdraw = c10::make_scope_exit([this] {
    skip_auxiliary_loss();
    has_taken_auxiliary_loss_ = false;
  });
  const at::Tensor result = loss();
  return has_taken_auxiliary_loss_ ? recording_gradient(result, auxiliary_loss, weight) : result;
}

std::shared_ptr<AuxiliaryLoss> Model::take_auxiliary_loss(const at::Tensor& tokens) {
  if (offered_auxiliary_loss_ == nullptr || !c10::GradMode::is_enabled()) {
    return nullptr;
  }
  if (offered_auxiliary_loss_->labeled.sizes() != tokens.sizes()) {
    fail(
        "the experts' load balancing needs a pass over the microbatch's own tokens. Run that first, or call "
        "skip_auxiliary_loss()");
  }
  has_taken_auxiliary_loss_ = true;
  return std::exchange(offered_auxiliary_loss_, nullptr);
}

ops::Weight Model::full_head(ops::Weight head) const {
  for (const Hooks& hook : hooks_) {
    head = hook.full_head ? hook.full_head(head) : head;
  }
  return head;
}

std::int64_t Model::unit_of(const Parameter& parameter) const {
  if (parameter.unit) {
    return *parameter.unit;
  }
  if (const auto layer = layer_in_name(parameter.name)) {
    return std::min(*layer, shape_.layers - 1) + 1;
  }
  const std::int64_t last = shape_.layers + 1;
  if (&parameter == &output_weight()) {
    return shape_.tied || lookup_table() == nullptr || &parameter == &input_embedding() ? 0 : last;
  }
  const auto ends_search = [&](const Parameter& other) { return &other == &parameter || layer_in_name(other.name); };
  const bool precedes_layers = &*std::ranges::find_if(parameters_, ends_search) == &parameter;
  return precedes_layers || &parameter == lookup_table() ? 0 : last;
}

}  // namespace rhea
