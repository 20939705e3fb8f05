#include "rhea/models/model.h"

#include "rhea/core/error.h"
#include "rhea/models/blocks/handover.h"
#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/models/recompute.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/fp32_linear.h"
#include "rhea/ops/linear.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

std::pair<const void*, std::int64_t> version_of_frozen(const Parameter& parameter) {
  const at::Tensor& values = parameter.host.tensor.defined() ? parameter.shard : parameter.tensor;
  return {values.unsafeGetTensorImpl(), values._version()};
}

}  // namespace

Model::Model(ModelShape shape) : shape_(shape) {
  if (shape_.head_dim == 0) {
    shape_.head_dim = shape_.dim / shape_.heads;
  }
  shape_.attention_width = shape_.attention_width.value_or(shape_.layers * shape_.heads * shape_.head_dim);
  shape_.kv_width = shape_.kv_width.value_or(shape_.layers * shape_.kv_heads * shape_.head_dim);
}

Model::Outputs Model::run(at::Tensor tokens, Context context, std::shared_ptr<const PassPictures> pictures) {
  const std::int64_t length = context.positions.defined() ? context.num_positions : context.first_position() + tokens.size(1);
  if (length > shape_.max_seq_len) {
    fail("a sequence of {} tokens is longer than the model's {} positions (training.seq_len)", length, shape_.max_seq_len);
  }
  for (const Hooks& hook : hooks_) {
    if (hook.before_forward) {
      hook.before_forward(tokens, context);
    }
  }
  context.batch = tokens.size(0);
  context.seq = tokens.size(1);
  const at::Tensor with_pictures = tokens;
  if (pictures != nullptr) {
    const at::Tensor ids = ops::on_host(tokens);
    tokens = ops::to_device(ids.masked_fill(ids.ge(kPictureToken), 0), tokens.device());
  }
  context.tokens = tokens;
  context.handover = std::make_shared<Handover>(pictures);
  begin_forward(context);
  ops::Weight head;
  const auto embedding = [&](const at::Tensor& ids) {
    auto [rows, weight] = embed(ids, context);
    head = std::move(weight);
    return pictures != nullptr ? pictures->insert_features(rows, with_pictures) : rows;
  };
  at::Tensor x = run_part(0, embedding, tokens, context);
  for (std::int64_t i = 0; i < shape_.layers; ++i) {
    const Body layer = [this, i, context, pictures, with_pictures](const at::Tensor& input) {
      const at::Tensor output = run_layer(i, input, context);
      return pictures != nullptr ? pictures->add_deepstack(i, output, with_pictures) : output;
    };
    const bool recompute = recompute_every_ > 0 && i % recompute_every_ == 0;
    const Body recomputed = [this, layer](const at::Tensor& input) { return checkpoint_layer(*this, layer, input); };
    x = run_part(i + 1, recompute ? recomputed : layer, x, context);
  }
  x = run_part(shape_.layers + 1, [this](const at::Tensor& input) { return final_norm(input); }, x, context);
  return {x, head.tensor.defined() ? head : output_weight().weight()};
}

Model::Outputs Model::forward(const ModelInputs& inputs) {
  const auto [hidden, head] = forward_where(inputs, {});
  if (!hidden.defined()) {
    fail("only the last pipeline stage has hidden states: write the loss with Model::loss_sum() or Model::token_logprobs()");
  }
  return {.hidden_states = hidden, .head = full_head(head)};
}

at::Tensor Model::hidden_states_cached(const at::Tensor& tokens, KeyValueCache& cache,
                                       std::shared_ptr<const PassPictures> pictures) {
  const c10::NoGradGuard no_grad;
  if (needs_full_passes_) {
    cache.tokens = cache.length > 0 ? at::cat({cache.tokens.narrow(1, 0, cache.length), tokens}, 1) : tokens;
    const std::int64_t known = std::exchange(cache.length, cache.tokens.size(1));
    return run(cache.tokens, {.document_starts = {}}, std::move(pictures)).hidden_states.slice(1, known).contiguous();
  }
  cache.keys.resize(shape_.layers);
  cache.values.resize(shape_.layers);
  Context context{.document_starts = {}, .cache = &cache};
  cache.states.resize(shape_.is_recurrent ? tokens.size(0) : 0);
  for (RecurrentState& state : cache.states) {
    state.advance(cache.length, tokens.size(1));
    context.recurrent.push_back(
        {.first = std::ssize(context.recurrent) * tokens.size(1), .tokens = tokens.size(1), .state = &state});
  }
  const at::Tensor hidden = run(tokens, context, std::move(pictures)).hidden_states;
  cache.length += tokens.size(1);
  return hidden;
}

at::Tensor Model::logits(const at::Tensor& hidden_states) const {
  const ops::Weight head = output_weight().weight();
  const bool is_replaced = head_matmul_ && !c10::GradMode::is_enabled();
  const at::Tensor all = is_replaced ? head_matmul_(hidden_states) : ops::fp32_linear(hidden_states, full_head(head));
  const auto& replaced = head.token_rows;
  const at::Tensor uncapped =
      replaced ? all.index_copy(-1, replaced->ids, hidden_states.to(at::kFloat).matmul(replaced->values.t())) : all;
  const double cap = output_weight().logit_softcap;
  return cap == 0 ? uncapped : (uncapped / cap).tanh() * cap;
}

at::Tensor Model::loss_sum(const ModelInputs& inputs, const at::Tensor& labels) {
  return run_head(inputs, labels, /*is_per_token=*/false);
}

at::Tensor Model::token_logprobs(const ModelInputs& inputs, const at::Tensor& labels) {
  return run_head(inputs, labels, /*is_per_token=*/true).view(labels.sizes());
}

std::int64_t Model::num_parameters() const {
  std::int64_t count = 0;
  for (const Parameter& parameter : parameters_) {
    count += parameter.numel();
  }
  return count;
}

std::int64_t Model::product_flops_per_token() const {
  std::int64_t flops = 0;
  for (const Parameter& parameter : parameters_) {
    if (&parameter != lookup_table()) {
      flops +=
          (parameter.is_trained() ? 6 : 4) * std::llround(static_cast<double>(parameter.numel()) * parameter.active_fraction);
    }
  }
  return flops;
}

std::int64_t Model::flops_per_token(std::int64_t seq_len) const {
  return product_flops_per_token() + 12 * shape_.attention_width.value_or(0) * seq_len;
}

std::int64_t Model::causal_flops_per_token(std::int64_t seq_len) const {
  return product_flops_per_token() + 6 * shape_.attention_width.value_or(0) * seq_len;
}

void Model::materialize(at::Device device, std::uint64_t seed) {
  for (Parameter& parameter : parameters_) {
    rhea::materialize(parameter, device, seed);
    if (!parameter.is_trained()) {
      trainable_.insert(parameter.name);  // no other file has its values
    }
  }
}

Parameter& Model::add_parameter(std::string name, std::vector<std::int64_t> shape, Initializer initializer) {
  at::Tensor tensor = at::empty(shape, at::TensorOptions(at::kFloat).device(at::kMeta)).set_requires_grad(true);
  Parameter& parameter = parameters_.emplace_back(Parameter{std::move(name), std::move(shape), initializer, std::move(tensor)});
  parameter.unit = unit_;
  return parameter;
}

Linear& Model::add_linear(const std::string& name, std::int64_t out, std::int64_t in, Initializer initializer, bool has_bias) {
  Parameter& weight = add_parameter(name + ".weight", {out, in}, initializer);
  Parameter* bias = has_bias ? &add_parameter(name + ".bias", {out}, Initializer::zeros()) : nullptr;
  return linears_.emplace_back(Linear{.name = name, .weight = &weight, .bias = bias});
}

void Model::note_trainable() {
  for (const Parameter& parameter : parameters_) {
    if (parameter.is_trained()) {
      trainable_.insert(parameter.name);
    } else {
      frozen_versions_[parameter.name] = version_of_frozen(parameter);
    }
  }
}

bool Model::is_checkpointed(const Parameter& parameter) const {
  const bool was_added_since = !trainable_.empty() && !frozen_versions_.contains(parameter.name);
  return parameter.is_trained() || parameter.is_sharded() || trainable_.contains(parameter.name) || was_added_since;
}

void Model::begin_loop() {
  if (!trained_before_loop_.empty()) {
    return;
  }
  for (const Parameter& parameter : parameters_) {
    trained_before_loop_[parameter.name] = parameter.is_trained();
  }
  restore_freezing(restored_freezing_);
}

Model::FreezingChanges Model::freezing_changes() const {
  FreezingChanges changes = restored_freezing_;
  for (const Parameter& parameter : parameters_) {
    const auto before = trained_before_loop_.find(parameter.name);
    if (before != trained_before_loop_.end() && (before->second != parameter.is_trained() || changes.contains(parameter.name))) {
      changes[parameter.name] = parameter.is_trained();
    }
  }
  return changes;
}

void Model::restore_freezing(FreezingChanges changes) {
  restored_freezing_ = std::move(changes);
  for (const Parameter& parameter : parameters_) {
    const auto before = trained_before_loop_.find(parameter.name);
    if (before == trained_before_loop_.end()) {
      continue;
    }
    const auto changed = restored_freezing_.find(parameter.name);
    const bool is_trained = changed != restored_freezing_.end() ? changed->second : before->second;
    if (is_trained != parameter.is_trained()) {
      parameter.tensor.set_requires_grad(is_trained);
    }
  }
}

bool Model::was_edited(const Parameter& parameter) const {
  return frozen_versions_.contains(parameter.name) && frozen_versions_.at(parameter.name) != version_of_frozen(parameter);
}

}  // namespace rhea
