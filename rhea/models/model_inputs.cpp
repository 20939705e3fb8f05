// How ModelInputs become the Context of a forward pass: as they are, as a prefix tree, or as a ragged batch.
#include "rhea/core/error.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"
#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/models/prefix_tree.h"
#include "rhea/ops/device/attention/batches.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/training_kernels.h"
#include "rhea/ops/tree_attention.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>

namespace rhea {
namespace {

void check_per_token(const char* name, const at::Tensor& values, const at::Tensor& tokens) {
  if (values.defined() && (values.scalar_type() != at::kInt || values.sizes() != tokens.sizes())) {
    fail("ModelInputs: expected {} {} int32, got {} {}", name, c10::str(tokens.sizes()), c10::str(values.sizes()),
         c10::toString(values.scalar_type()));
  }
}

at::Tensor starts_of_sequences(const at::Tensor& sequence_ids) {
  const at::Tensor ids = ops::on_host(sequence_ids);
  const at::Tensor begins = ids.ne(ids.roll(1, 1));
  return ops::to_device(std::get<0>((at::arange(ids.size(1), ids.options()) * begins).cummax(1)), sequence_ids.device());
}

// Otherwise the plain batch is as fast, and has the same shape in every step.
bool saves_work(const PrefixTree& tree, std::size_t tokens) {
  return !tree.tokens.empty() &&
         (20 * tree.tokens.size() <= 19 * tokens || (tree.tokens.size() <= tokens && 2 * tree.outputs.size() <= tokens));
}

// Dropout has a key for each sequence of the batch, so none for a stand-in. The next batch sets it again.
void turn_off_dropout(Linear& linear) {
  if (linear.addition != nullptr && linear.addition->dropout.probability > 0) {
    auto addition = std::make_shared<ops::LowRank>(*linear.addition);
    addition->dropout = {};
    linear.addition = std::move(addition);
  }
}

}  // namespace

Model::Context Model::context_of(const ModelInputs& inputs) const {
  check_per_token("positions", inputs.positions, inputs.tokens);
  check_per_token("sequence_ids", inputs.sequence_ids, inputs.tokens);
  if (inputs.sequence_ids.defined() && inputs.document_starts.defined()) {
    fail("ModelInputs: give sequence_ids or document_starts, not both");
  }
  // Every layer reads the starts and the positions on the host.
  Context context{.document_starts = ops::with_host_copy(inputs.sequence_ids.defined() ? starts_of_sequences(inputs.sequence_ids)
                                                                                       : inputs.document_starts)};
  if (!inputs.positions.defined()) {
    return context;
  }
  if (!supports_positions()) {
    fail("this model does not take explicit positions, which batched inference needs: see Model::supports_positions()");
  }
  context.positions = ops::with_host_copy(inputs.positions);
  context.num_positions = ops::on_host(context.positions).max().item<std::int64_t>() + 1;
  return context;
}

bool Model::can_share_prefixes(const ModelInputs& inputs) const {
  const auto has_dropout = [](const Linear& linear) { return linear.addition && linear.addition->dropout.probability > 0; };
  // Elsewhere the tree needs a dense mask over all tokens of the batch.
  const bool has_kernel = inputs.tokens.is_cuda() || compute_dtype_ == at::kFloat || compute_dtype_ == at::kBFloat16;
  return inputs.share_prefixes && has_kernel && supports_positions() && !shape_.is_recurrent && !inputs.positions.defined() &&
         std::ranges::none_of(linears_, has_dropout) && std::ranges::all_of(hooks_, &Hooks::allows_prefix_sharing);
}

Model::Outputs Model::forward_where(const ModelInputs& inputs, const at::Tensor& wanted,
                                    std::shared_ptr<AuxiliaryLoss> auxiliary_loss) {
  // A reference must equal the policy that it began as, and other rounding would send some tokens to other experts.
  std::optional<ops::TrainingKernels> as_in_training;
  if (!moe_linears(*this).empty()) {
    as_in_training.emplace();
  }
  if (auxiliary_loss == nullptr) {
    auxiliary_loss = take_auxiliary_loss(inputs.tokens);
  }
  if (inputs.tokens.dim() == 2 && inputs.tokens.numel() == 0) {  // one token stands in, so no kernel needs to take an empty batch
    std::ranges::for_each(linears_, turn_off_dropout);
    const at::Tensor token = ops::to_device(at::zeros({1, 1}, at::kLong), inputs.tokens.device());
    if (auxiliary_loss != nullptr) {
      auxiliary_loss->labeled = token.ne(0);
    }
    auto [hidden, head] = run(token, {.document_starts = {}, .auxiliary_loss = auxiliary_loss}, /*pictures=*/nullptr);
    const std::array sizes = {inputs.tokens.size(0), inputs.tokens.size(1), shape_.dim};
    return {.hidden_states = hidden.defined() ? hidden.expand(sizes) : hidden, .head = head};
  }
  Context plain = context_of(inputs);
  plain.auxiliary_loss = std::move(auxiliary_loss);
  at::Tensor tokens = inputs.tokens;
  const auto pictures = gather_pictures(tokens, plain.document_starts, image_encoder());
  if (plain.auxiliary_loss || !can_share_prefixes(inputs) || (pictures != nullptr && pictures->changes_positions())) {
    return run(tokens, plain, pictures);
  }
  check_per_token("document_starts", plain.document_starts, inputs.tokens);
  const auto tree = std::make_shared<const PrefixTree>(
      build_prefix_tree(tokens, plain.document_starts, wanted.defined() ? wanted.reshape(inputs.tokens.sizes()) : wanted));
  if (!saves_work(*tree, inputs.tokens.numel())) {
    return run(tokens, plain, pictures);
  }
  const at::Device device = inputs.tokens.device();
  Context context{.document_starts = {}};
  context.positions = ops::to_device(at::tensor(tree->positions, at::kInt).unsqueeze(0), device);
  context.num_positions = std::ranges::max(tree->positions) + 1;
  context.output_tokens = ops::to_device(at::tensor(tree->outputs, at::kLong), device);
  const at::Tensor output_of = ops::to_device(at::tensor(tree->output_of, at::kLong), device);
  context.node_of_token = context.output_tokens.index_select(0, output_of).view(inputs.tokens.sizes());
  const auto layout = device.is_cuda() ? ops::batch_of_tree(tree->parents, device) : nullptr;
  context.attention = [tree, layout](const AttentionCall& call) {
    return ops::tree_attention(call.query, call.key, call.value, tree->parents, call.window, layout, call.sinks);
  };
  auto [hidden, head] = run(ops::to_device(at::tensor(tree->tokens, at::kLong).unsqueeze(0), device), context, pictures);
  if (!hidden.defined()) {
    return {};  // on an earlier pipeline stage
  }
  if (hidden.size(1) != context.output_tokens.size(0)) {  // the model did not call needed_tokens()
    hidden = hidden.index_select(1, context.output_tokens);
  }
  const at::Tensor unshared = hidden.squeeze(0).index_select(0, output_of);
  return {.hidden_states = unshared.unflatten(0, inputs.tokens.sizes()), .head = head};
}

at::Tensor Model::needed_tokens(std::int64_t layer, const at::Tensor& x, const Context& context) const {
  return layer == shape_.layers - 1 && context.output_tokens.defined() ? x.index_select(1, context.output_tokens) : x;
}

at::Tensor Model::hidden_states_cached(const ModelInputs& inputs, PagedKvCache& cache, PagedKvCache::Sequences sequences,
                                       std::shared_ptr<const PassPictures> pictures) {
  if (!inputs.positions.defined() || !inputs.sequence_ids.defined() || inputs.tokens.size(0) != 1) {
    fail("hidden_states_cached: expected tokens, positions and sequence_ids, each [1, tokens]");
  }
  const c10::NoGradGuard no_grad;
  cache.begin_pass(sequences, inputs.sequence_ids, inputs.positions);
  if (needs_full_passes_ || !supports_positions()) {
    std::vector<at::Tensor> hidden;
    for (const auto& [tokens, known] : cache.whole_sequences(inputs.tokens[0])) {
      hidden.push_back(run(tokens.unsqueeze(0), {.document_starts = {}}, pictures).hidden_states.slice(1, known));
    }
    return at::cat(hidden, 1);
  }
  Context context = context_of(inputs);
  if (shape_.is_recurrent) {
    context.recurrent = cache.advance_states();
  }
  context.attention = [&cache](const AttentionCall& call) {
    return cache.attend(call.layer, call.query, call.key, call.value, call.window, call.sinks);
  };
  return run(inputs.tokens, context, std::move(pictures)).hidden_states;
}

}  // namespace rhea
