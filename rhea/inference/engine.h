// The batched inference engine behind evaluation and serving: continuous batching, chunked prefill and prefix caching.
//
//   Engine engine(*model, {.vocab_size = tokenizer->vocab_size()});
//   engine.submit({.prompt = tokens, .max_new_tokens = 64, .on_finish = [](Completion completion) { ... }});
//   while (engine.step()) {}
//
// Each step() is one forward pass over the next tokens of all running requests. Requests join and leave between steps. Tokens
// with the same prefix are computed once, whichever requests they belong to. On a CPU, a step also verifies the tokens
// that are likely to follow (speculative decoding). A recurrent model resumes from states that were saved where prompts branch
// and near their ends; beyond two, they take at most a quarter of the cache's size.
//
// A request's result depends neither on those nor on the other requests, except for floating-point summation order. In fp32 on a
// CPU, with the default step_tokens and without experts, recurrent layers or trainable tokens, it is bitwise the same.
//
// Use an Engine from one thread; callbacks run inside step().
#pragma once

#include "rhea/inference/sampling.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace rhea {

class Grammar;
class Model;

struct EngineOptions {
  std::int64_t max_requests = 32;  // that run at once; the others wait in order of submission
  std::int64_t step_tokens = 512;  // per forward pass; longer prompts are prefilled in chunks
  // KV cache capacity in tokens; memory is touched only as it fills. When it is full, the newest request is preempted and
  // recomputed later. 0: max_requests full contexts, as far as they fit in half of the free memory, or one in 80% of it.
  std::int64_t cache_tokens = 0;
  // The tokens of finished requests stay cached. Beyond this many, new tokens replace them instead of growing the cache.
  std::int64_t idle_tokens = 1024;
  std::int64_t vocab_size = 0;  // sample only ids below this, where the tokenizer has fewer than the model; 0: all
};

// A token with its log-probability under the model, before temperature, penalties and constraints.
struct ScoredToken {
  std::int32_t id = 0;
  float logprob = 0;
  bool is_greedy = false;                                // whether greedy decoding takes it
  std::vector<std::pair<std::int32_t, float>> top = {};  // the Request::top_logprobs likeliest tokens, in descending order
};

enum class FinishReason {
  kEndToken,  // or a complete choice
  kLength,    // max_new_tokens, the end of the context, or a grammar that no token can continue
  kStopped,   // on_token returned false
};

struct Completion {
  std::vector<ScoredToken> prompt;  // the prompt's tokens from Request::score_from on
  std::vector<ScoredToken> tokens;  // generated; an end token is the last of them
  FinishReason reason = FinishReason::kLength;
  std::int64_t cached_tokens = 0;       // prompt tokens that another request had computed
  std::int64_t choice = -1;             // index into Request::choices
  std::vector<ScoredToken> draft = {};  // all of Request::draft, each token after those before it
};

struct Request {
  std::vector<std::int32_t> prompt = {};
  std::int64_t max_new_tokens = 0;  // 0: only score the prompt
  SamplingOptions sampling = {.temperature = 0};
  double repetition_penalty = 1;                                // on prompt and output, as in transformers
  double presence_penalty = 0, frequency_penalty = 0;           // on the output, as in OpenAI's API
  std::vector<std::pair<std::int32_t, float>> logit_bias = {};  // added before sampling
  std::vector<std::int32_t> end_tokens = {};
  // Constrains the output to one of these token sequences. None may be a prefix of another: end each with an end token.
  std::vector<std::vector<std::int32_t>> choices = {};

  std::int64_t score_from = 0;  // return log-probabilities of the prompt's tokens from this index on; 0: of none
  bool logprobs = false;        // fill in ScoredToken::logprob of generated tokens
  std::int64_t top_logprobs = 0;

  std::function<void(const std::vector<ScoredToken>&)> on_prompt = {};  // Completion::prompt, before the first on_token
  std::function<bool(const ScoredToken&)> on_token = {};                // each generated token; false ends the request
  std::function<void(Completion)> on_finish = {};                       // once, unless the request is cancelled

  // The expected output, for greedy decoding without penalties, choices or score_from. It is prefilled with the prompt, and
  // decoding starts at its first wrong token, so the output is the same as without it. Not for models with recurrent layers.
  std::vector<std::int32_t> draft = {};

  // Constrains the output (grammar/grammar_compiler.h). It must have been compiled with end_tokens. Not with choices or a draft.
  std::shared_ptr<const Grammar> grammar = nullptr;
};

struct EngineStats {
  std::int64_t running = 0, waiting = 0;
  std::int64_t cache_tokens = 0;     // in the KV cache now
  std::int64_t computed_tokens = 0;  // that went through the model so far
  std::int64_t preemptions = 0;
};

// Returns the bytes of cache that one token takes.
std::int64_t cache_bytes_per_token(const Model& model);

class Engine {
 public:
  using RequestId = std::int64_t;

  // The model must outlive the engine, and its weights must not change meanwhile.
  explicit Engine(Model& model, const EngineOptions& options = {});
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;
  ~Engine();

  // Returns the most tokens that a request can feed to the model: the smaller of the model's context and the cache.
  [[nodiscard]] std::int64_t context() const;

  // Queues a request. Throws UsageError for an empty prompt, one that exceeds context(), an id outside the vocabulary, and
  // invalid choices. The last token of a prompt that is only scored does not count towards the context.
  RequestId submit(Request request);

  // Drops a request without calling on_finish. Ignores one that has finished. Callbacks may call submit(), but not cancel().
  void cancel(RequestId id);

  // Runs one forward pass. Returns false if there was no request. After an exception, such as NaN logits, all requests have been
  // dropped without on_finish, and the engine accepts new ones.
  bool step();

  [[nodiscard]] EngineStats stats() const;

 private:
  class Scheduler;
  std::unique_ptr<Scheduler> scheduler_;
};

}  // namespace rhea
