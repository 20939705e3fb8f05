#include "rhea/inference/decoding.h"

#include "rhea/core/error.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/ops/cpu/task_queue.h"

#include <algorithm>
#include <cmath>
#include <map>

namespace rhea {
namespace {

using TokenIds = std::vector<std::int32_t>;

bool has_prefix(std::span<const std::int32_t> tokens, std::span<const std::int32_t> prefix) {
  return tokens.size() >= prefix.size() && std::ranges::equal(tokens.first(prefix.size()), prefix);
}

TokenIds without_pictures(TokenIds ids) {
  std::erase_if(ids, is_picture_token);
  return ids;
}

void check_ids(std::span<const std::int32_t> ids, std::int64_t vocab_size) {
  for (const std::int32_t id : ids) {
    if (id < 0 || id >= vocab_size) {
      fail_usage("token id {} is outside the model's vocabulary of size {}", id, vocab_size);
    }
  }
}

void check_choices(const std::vector<TokenIds>& choices, std::int64_t vocab_size) {
  std::vector<std::span<const std::int32_t>> sorted(choices.begin(), choices.end());
  std::ranges::sort(sorted, std::ranges::lexicographical_compare);
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    check_ids(sorted[i], vocab_size);
    if (sorted[i].empty() || (i > 0 && has_prefix(sorted[i], sorted[i - 1]))) {
      fail_usage("a choice is empty, repeated, or a prefix of another one");
    }
  }
}

void check_draft(const Request& request, std::int64_t context, std::int64_t vocab_size) {
  if (!decodes_greedily(request) || !request.choices.empty() || request.score_from > 0 || request.max_new_tokens == 0) {
    fail_usage("a draft needs greedy decoding with max_new_tokens, and no penalty, logit_bias, choices or score_from");
  }
  if (const std::int64_t length = std::ssize(request.prompt) + std::ssize(request.draft); length > context + 1) {
    fail_usage("the prompt and the draft have {} tokens, but the context holds {}", length, context);
  }
  check_ids(request.draft, vocab_size);
}

void apply_penalties(const Request& request, std::span<const std::int32_t> output, std::span<float> logits) {
  if (request.repetition_penalty != 1) {
    TokenIds seen = without_pictures(request.prompt);
    seen.insert(seen.end(), output.begin(), output.end());
    apply_repetition_penalty(logits, std::move(seen), request.repetition_penalty);
  }
  if (request.presence_penalty != 0 || request.frequency_penalty != 0) {
    std::map<std::int32_t, int> counts;
    for (const std::int32_t token : output) {
      ++counts[token];
    }
    for (const auto& [token, count] : counts) {
      logits[token] -= static_cast<float>(request.presence_penalty + request.frequency_penalty * count);
    }
  }
  for (const auto& [token, bias] : request.logit_bias) {
    logits[token] += bias;
  }
}

TokenIds allowed_tokens(const Request& request, std::span<const std::int32_t> output) {
  TokenIds allowed;
  for (const TokenIds& choice : request.choices) {
    if (choice.size() > output.size() && has_prefix(choice, output)) {
      allowed.push_back(choice[output.size()]);
    }
  }
  std::ranges::sort(allowed);
  allowed.erase(std::ranges::unique(allowed).begin(), allowed.end());
  return allowed;
}

// Checking one token is far cheaper than masking all, and the model's own choice is mostly allowed. Drawing again after a
// rejection gives the masked distribution exactly, unless top_k, top_p or min_p cut off different tokens in the two draws.
std::optional<std::int32_t> sample_in_grammar(std::span<float> logits, const SamplingOptions& options, std::uint64_t draw,
                                              GrammarState& state) {
  constexpr std::uint64_t kSecondDraws = std::uint64_t{1} << 40U;
  if (const std::int32_t token = sample_token(logits, options, draw); state.accept(token)) {
    return token;
  }
  state.mask(logits);
  if (const std::int32_t token = sample_token(logits, options, kSecondDraws + draw); state.accept(token)) {
    return token;
  }
  const std::int32_t likeliest = sample_token(logits, {.temperature = 0}, draw);  // rounding can draw a masked token
  return state.accept(likeliest) ? std::optional(likeliest) : std::nullopt;
}

bool wants_logprobs(const Verification& verification) {
  return verification.request->logprobs || verification.request->top_logprobs > 0;
}

void verify_proposal(Verification& verification, const at::Tensor& logits, std::int64_t vocab_size, const Logprobs* logprobs) {
  const Request& request = *verification.request;
  TokenIds output(verification.output.begin(), verification.output.end());
  for (std::int64_t i = 0; i <= std::ssize(verification.proposed); ++i) {
    if (i > 0 && output.back() != verification.proposed[i - 1]) {
      return;
    }
    const std::int64_t row = verification.first_row + i;
    const std::span own(logits.mutable_data_ptr<float>() + row * logits.stride(0), vocab_size);
    const std::optional<std::int32_t> id = next_token(request, output, own, verification.state);
    if (!id) {
      verification.is_stuck = true;
      return;
    }
    output.push_back(*id);
    verification.sampled.push_back(logprobs != nullptr ? logprobs->score(row, *id, request.top_logprobs)
                                                       : ScoredToken{.id = *id});
  }
}

}  // namespace

bool decodes_greedily(const Request& request) {
  const bool has_penalty = request.repetition_penalty != 1 || request.presence_penalty != 0 || request.frequency_penalty != 0;
  return request.sampling.temperature == 0 && !has_penalty && request.logit_bias.empty();
}

void check_request(const Request& request, std::int64_t context, std::int64_t vocab_size) {
  if (request.prompt.empty()) {
    fail_usage("the prompt is empty: it needs at least one token");
  }
  if (std::ssize(request.prompt) > context + (request.max_new_tokens == 0 ? 1 : 0)) {
    fail_usage("the prompt has {} tokens, but the context holds {}", request.prompt.size(), context);
  }
  if (request.max_new_tokens < 0 || request.score_from < 0 || request.top_logprobs < 0 || request.sampling.temperature < 0 ||
      request.sampling.top_p < 0 || request.repetition_penalty <= 0) {
    fail_usage(
        "max_new_tokens, score_from, top_logprobs, temperature and top_p must not be negative; repetition_penalty must be "
        "positive");
  }
  check_ids(without_pictures(request.prompt), vocab_size);
  if (request.score_from > 0 && request.score_from < std::ssize(request.prompt)) {
    check_ids(std::span(request.prompt).subspan(request.score_from), vocab_size);  // a picture has no probability
  }
  check_choices(request.choices, vocab_size);
  if (request.grammar && (!request.choices.empty() || !request.draft.empty() || request.end_tokens.empty())) {
    fail_usage("a grammar needs end_tokens, and cannot be used with choices or a draft");
  }
  if (!request.draft.empty()) {
    check_draft(request, context, vocab_size);
  }
  for (const auto& [token, bias] : request.logit_bias) {
    check_ids({&token, 1}, vocab_size);
  }
}

ScoredToken Logprobs::score(std::int64_t row, std::int32_t token, std::int64_t top) const {
  const float largest = largest_.const_data_ptr<float>()[row];
  if (std::isnan(largest)) {
    fail(
        "the model's output is not a number (NaN): its weights are corrupt, training diverged, or it overflows float16 and needs "
        "the dtype float32");
  }
  const std::span logprobs(rows_.const_data_ptr<float>() + row * rows_.size(1), rows_.size(1));
  const bool is_greedy = logprobs[token] == largest && std::ranges::count(logprobs.first(token), largest) == 0;
  ScoredToken scored{.id = token, .logprob = logprobs[token], .is_greedy = is_greedy};
  const auto count = std::min(static_cast<std::size_t>(top), logprobs.size());
  float least = NAN;  // of the list once it is full
  for (std::size_t id = 0; count > 0 && id < logprobs.size(); ++id) {
    if (logprobs[id] <= least) [[likely]] {
      continue;
    }
    const auto place = std::ranges::find_if(scored.top, [&](const auto& entry) { return entry.second < logprobs[id]; });
    scored.top.emplace(place, static_cast<std::int32_t>(id), logprobs[id]);
    scored.top.resize(std::min(scored.top.size(), count));
    least = scored.top.size() == count ? scored.top.back().second : least;
  }
  return scored;
}

std::optional<std::int32_t> next_token(const Request& request, std::span<const std::int32_t> output, std::span<float> logits,
                                       GrammarState* state) {
  apply_penalties(request, output, logits);
  if (state != nullptr) {
    return sample_in_grammar(logits, request.sampling, /*draw=*/output.size(), *state);
  }
  if (request.choices.empty()) {
    return sample_token(logits, request.sampling, /*draw=*/output.size());
  }
  const TokenIds allowed = allowed_tokens(request, output);
  std::vector<float> subset(allowed.size());
  std::ranges::transform(allowed, subset.begin(), [logits](std::int32_t token) { return logits[token]; });
  return allowed[sample_token(subset, request.sampling, /*draw=*/output.size())];
}

void sample_and_verify(std::span<Verification> verifications, const at::Tensor& logits, std::int64_t vocab_size) {
  const auto logprobs = std::ranges::any_of(verifications, wants_logprobs) ? std::make_unique<Logprobs>(logits) : nullptr;
  ops::cpu::run_tasks(std::ssize(verifications), [&](std::int64_t i, int /*worker*/) {
    verify_proposal(verifications[i], logits, vocab_size, wants_logprobs(verifications[i]) ? logprobs.get() : nullptr);
  });
}

std::int64_t finished_choice(const Request& request, std::span<const std::int32_t> output) {
  const auto found =
      std::ranges::find_if(request.choices, [output](const TokenIds& choice) { return std::ranges::equal(choice, output); });
  return found == request.choices.end() ? -1 : found - request.choices.begin();
}

}  // namespace rhea
