#include "rhea/inference/generate.h"

#include "rhea/core/error.h"
#include "rhea/inference/decoding.h"
#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/models/probe.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/core/LegacyTypeDispatch.h>
#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <optional>

namespace rhea {
namespace {

// How many tokens of a prompt are read at once: about half a second's work on a laptop, so that a request to stop is heard.
std::int64_t tokens_per_step(const Model& model) {
  if (model.device().is_cuda()) {
    return 2048;
  }
  constexpr std::int64_t kFlops = 50'000'000'000;
  return std::clamp<std::int64_t>(kFlops / (2 * model.num_parameters()), 32, 512);
}

void check(std::span<const std::int32_t> prompt, std::int64_t positions) {
  if (prompt.empty()) {
    fail("generate: the prompt is empty: it needs at least one token, for example the begin-of-text token");
  }
  if (static_cast<std::int64_t>(prompt.size()) > positions) {
    fail("generate: the prompt has {} tokens, more than the model's {} positions", prompt.size(), positions);
  }
}

// Goes back to where the prompt begins to differ; its last token is read again in any case, for what follows it. A recurrent
// model can go back only to the start.
void keep_common_prefix(TokenCache& cache, std::span<const std::int32_t> prompt, bool is_recurrent) {
  const auto limit = std::min(cache.tokens.size(), prompt.size() - 1);
  const auto differs = std::mismatch(prompt.begin(), prompt.begin() + static_cast<std::ptrdiff_t>(limit), cache.tokens.begin());
  auto common = static_cast<std::size_t>(differs.first - prompt.begin());
  while (common > 0 && is_picture_token(prompt[common - 1])) {  // two pictures may share their first id
    --common;
  }
  cache.tokens.resize(is_recurrent && common < cache.tokens.size() ? 0 : common);
  cache.values.length = static_cast<std::int64_t>(cache.tokens.size());
}

// Returns the hidden state [1, 1, dim] of the last token.
at::Tensor read(Model& model, std::span<const std::int32_t> tokens, const SequencePictures& pictures, TokenCache& cache) {
  const auto pass = std::make_shared<PassPictures>();
  std::vector<std::int32_t> numbered;
  for (const std::int32_t token : tokens) {
    numbered.push_back(pass->add(token, pictures, std::ssize(cache.tokens) + std::ssize(numbered)));
  }
  const at::Tensor ids = ops::to_device(at::tensor(numbered, at::kLong).unsqueeze(0), model.device());
  const at::Tensor hidden = model.hidden_states_cached(ids, cache.values, pass->is_empty() ? nullptr : pass);
  cache.tokens.insert(cache.tokens.end(), tokens.begin(), tokens.end());
  return hidden.narrow(1, hidden.size(1) - 1, 1);
}

}  // namespace

std::vector<std::int32_t> generate(Model& model, std::span<const std::int32_t> prompt, const GenerateOptions& options,
                                   const std::function<void(std::int32_t)>& on_token, TokenCache* cache) {
  // Neither gradients nor what autograd notes of each tensor in case: that would take as long as the small operations themselves.
  const c10::NoGradGuard no_grad;
  const at::AutoDispatchBelowADInplaceOrView below_autograd;
  const std::int64_t positions = model.shape().max_seq_len, step = tokens_per_step(model);
  check(prompt, positions);
  const SequencePictures pictures(prompt, model.image_encoder(), model.device());
  TokenCache own_cache;
  TokenCache& seen = cache != nullptr ? *cache : own_cache;
  if (model.sharding() == nullptr && (model.has_hooks() || !model.supports_positions())) {
    check_kv_cache(model);  // each time, since training may have changed what a layer mixes
  }
  if (model.needs_full_passes() && !seen.values.tokens.defined()) {
    seen = {};
  }
  keep_common_prefix(seen, prompt, model.shape().is_recurrent);

  const std::unique_ptr<GrammarState> state = options.grammar ? options.grammar->start() : nullptr;
  const Request request{.prompt = std::vector(prompt.begin(), prompt.end()),
                        .sampling = options.sampling,
                        .repetition_penalty = options.repetition_penalty};
  std::vector<std::int32_t> generated;
  std::span<const std::int32_t> next = prompt.subspan(seen.tokens.size());
  while (static_cast<std::int64_t>(generated.size()) < options.max_new_tokens && seen.values.length < positions &&
         !options.should_stop()) {
    const auto count = std::min(next.size(), static_cast<std::size_t>(step));
    const at::Tensor hidden = read(model, next.first(count), pictures, seen);
    next = next.subspan(count);
    if (!next.empty()) {
      continue;
    }
    const at::Tensor logits = model.logits(hidden).reshape({-1}).to(at::kCPU).contiguous();
    const std::int64_t vocab = options.vocab_size > 0 ? std::min(options.vocab_size, logits.numel()) : logits.numel();
    const std::span<float> choices(logits.mutable_data_ptr<float>(), static_cast<std::size_t>(vocab));
    const std::optional<std::int32_t> token = next_token(request, generated, choices, state.get());
    if (!token) {
      fail("generate: no token of this model can continue the schema");
    }
    if (std::ranges::count(options.end_tokens, *token) > 0) {
      break;
    }
    generated.push_back(*token);
    if (on_token) {
      on_token(*token);
    }
    next = std::span(&generated.back(), 1);
  }
  return generated;
}

}  // namespace rhea
