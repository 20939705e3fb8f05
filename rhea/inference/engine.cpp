#include "rhea/inference/engine.h"

#include "rhea/core/error.h"
#include "rhea/inference/cache_size.h"
#include "rhea/inference/decoding.h"
#include "rhea/inference/drafter.h"
#include "rhea/inference/saved_states.h"
#include "rhea/models/model.h"
#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/core/LegacyTypeDispatch.h>
#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

namespace rhea {
namespace {

std::int64_t cache_capacity(const Model& model, const EngineOptions& options) {
  if (options.max_requests < 1 || options.step_tokens < 1 || options.cache_tokens < 0 || options.idle_tokens < 0) {
    fail_usage("EngineOptions: max_requests and step_tokens must be positive, cache_tokens and idle_tokens not negative");
  }
  return options.cache_tokens > 0 ? options.cache_tokens : fit_cache_tokens(model, options);
}

}  // namespace

class Engine::Scheduler {
  struct Sequence {
    RequestId id = 0;
    Request request;
    std::vector<std::int32_t> tokens;  // the prompt, then the output or the unverified draft
    PrefixCache::Path slots = {};      // of the tokens that are computed, or will be in this step
    Completion completion = {};
    bool has_reported_prompt = false, was_preempted = false, is_finished = false;
    bool has_draft = false;  // in `tokens`
    std::unique_ptr<GrammarState> grammar_state = nullptr;
    std::vector<std::int32_t> proposed = {};  // to follow `tokens`; they have slots until the step ends
    SequencePictures pictures = {};
    // Of a recurrent model.
    RecurrentState state = {};
    std::vector<std::int32_t> prompt_keys = {};
    std::set<std::size_t> saves = {};  // the lengths at which the state is yet to be saved

    [[nodiscard]] bool only_scores() const { return has_draft || request.max_new_tokens == 0; }
    [[nodiscard]] std::size_t tokens_to_compute() const { return tokens.size() - (only_scores() ? 1 : 0); }
    [[nodiscard]] bool is_computed() const { return slots.size() >= tokens_to_compute(); }
    [[nodiscard]] std::span<const std::int32_t> output() const { return std::span(tokens).subspan(request.prompt.size()); }
  };

  struct ForwardPass {
    std::vector<std::int32_t> tokens, positions, sequence_ids;
    std::shared_ptr<PassPictures> pictures = std::make_shared<PassPictures>();
  };

 public:
  Scheduler(Model& model, const EngineOptions& options)
      : model_(model),
        options_(options),
        capacity_(cache_capacity(model, options)),
        vocab_size_(std::min(model.shape().vocab_size, options.vocab_size > 0 ? options.vocab_size : model.shape().vocab_size)),
        prefixes_(capacity_, options.idle_tokens),
        states_(prefixes_, capacity_ * cache_bytes_per_token(model) / 4),
        kv_cache_(capacity_) {}

  [[nodiscard]] std::int64_t context() const { return std::min(capacity_, model_.shape().max_seq_len); }

  RequestId submit(Request request) {
    check_request(request, context(), vocab_size_);
    const bool has_draft = !request.draft.empty();
    if (has_draft && model_.shape().is_recurrent) {
      fail_usage("a model with recurrent layers cannot verify a draft: its state does not go back to an earlier token");
    }
    std::vector<std::int32_t> tokens = request.prompt;
    tokens.insert(tokens.end(), request.draft.begin(), request.draft.end());
    SequencePictures pictures(request.prompt, model_.image_encoder(), model_.device());
    waiting_.push_back({.id = ++last_id_,
                        .request = std::move(request),
                        .tokens = std::move(tokens),
                        .has_draft = has_draft,
                        .pictures = std::move(pictures)});
    return last_id_;
  }

  void cancel(RequestId id) {
    std::erase_if(waiting_, [id](const Sequence& sequence) { return sequence.id == id; });
    if (const auto found = std::ranges::find(running_, id, &Sequence::id); found != running_.end()) {
      prefixes_.release(found->slots);
      running_.erase(found);
    }
  }

  bool step() {
    for (; !waiting_.empty() && std::ssize(running_) < options_.max_requests; waiting_.pop_front()) {
      Sequence& started = running_.emplace_back(std::move(waiting_.front()));
      if (started.request.grammar) {
        started.grammar_state = started.request.grammar->start();
      }
      for (std::int64_t i = 0; model_.shape().is_recurrent && i < std::ssize(started.request.prompt); ++i) {
        started.prompt_keys.push_back(cache_key(started, i));
      }
    }
    if (running_.empty()) {
      return false;
    }
    const c10::NoGradGuard no_grad;
    const at::AutoDispatchBelowADInplaceOrView below_autograd;  // its bookkeeping takes as long as a decode step's small ops
    const ForwardPass pass = schedule();
    const ops::cpu::ScopedThreadCount threads(choose_threads(std::ssize(pass.tokens)));
    forward(pass);
    save_states();
    score_prompts();
    decode();
    retire();
    return true;
  }

  // Slots of a failed pass hold no valid keys, so the cache goes too.
  void reset() {
    running_.clear();
    waiting_.clear();
    prefixes_ = PrefixCache(capacity_, options_.idle_tokens);
  }

  [[nodiscard]] EngineStats stats() const {
    return {.running = std::ssize(running_),
            .waiting = std::ssize(waiting_),
            .cache_tokens = prefixes_.size(),
            .computed_tokens = computed_tokens_,
            .preemptions = preemptions_};
  }

 private:
  // Resizing the team ends and starts threads, so it follows the largest recent step.
  int choose_threads(std::int64_t tokens) {
    constexpr std::size_t kRecentSteps = 64;
    recent_tokens_.push_back(tokens);
    if (recent_tokens_.size() > kRecentSteps) {
      recent_tokens_.pop_front();
    }
    return ops::cpu::threads_for(model_.shape().dim, std::ranges::max(recent_tokens_));
  }

  // Older requests go first, so the oldest always advances.
  ForwardPass schedule() {
    ForwardPass pass;
    for (std::int32_t index = 0; index < std::ssize(running_); ++index) {
      const Sequence& sequence = running_[index];
      if (index > 0 && sequence.slots.empty() && prefixes_.available() < std::ssize(sequence.tokens) + index) {
        break;  // it would be preempted at once
      }
      if (model_.shape().is_recurrent && sequence.slots.empty() &&
          (std::ssize(pass.tokens) == options_.step_tokens || !resume_from_state(running_[index]))) {
        continue;
      }
      schedule_sequence(index, pass);
      schedule_proposal(index, pass);
    }
    return pass;
  }

  // Starts from the longest saved prefix. Returns false, to wait, if an older request is about to save a longer one.
  bool resume_from_state(Sequence& sequence) {
    const SavedStates::Saved* saved = states_.find(sequence.prompt_keys);
    const std::size_t start = saved != nullptr ? saved->slots.size() : 0;
    for (const Sequence& older : std::span(running_.data(), &sequence)) {
      const auto next = older.saves.upper_bound(start);
      if (next != older.saves.end() && *next <= common_length(older.prompt_keys, sequence.prompt_keys)) {
        return false;
      }
    }
    plan_saves(sequence, start);
    if (saved != nullptr) {
      sequence.slots = prefixes_.share(saved->slots);
      sequence.state = saved->state.clone();
      sequence.completion.cached_tokens = sequence.was_preempted ? sequence.completion.cached_tokens : std::ssize(saved->slots);
    }
    return true;
  }

  void plan_saves(Sequence& sequence, std::size_t start) const {
    constexpr std::size_t kLeastGain = 16;  // tokens that are worth a copy and a further pass
    constexpr std::size_t kOpening = 8;     // of a response, such as an empty thought, which a chat's next turn may drop
    const std::vector<std::int32_t>& keys = sequence.prompt_keys;
    std::set<std::size_t> branches;
    if (!sequence.only_scores() && keys.size() > kOpening) {
      branches.insert(keys.size() - kOpening);
    }
    for (const Sequence& other : running_) {
      branches.insert(&other != &sequence ? common_length(keys, other.prompt_keys) : 0);
    }
    for (const SavedStates::Saved& saved : states_.all()) {
      branches.insert(common_length(keys, saved.prefix));
    }
    sequence.saves.clear();
    for (const std::size_t length : branches) {
      if (length >= start + kLeastGain) {
        sequence.saves.insert(length);
        start = length;
      }
    }
  }

  void save_states() {
    for (Sequence& sequence : running_) {
      if (sequence.saves.erase(sequence.slots.size()) > 0) {
        states_.save(sequence.prompt_keys, sequence.slots, sequence.state);
      }
    }
  }

  void schedule_sequence(std::int32_t index, ForwardPass& pass) {
    Sequence& sequence = running_[index];
    while (!sequence.is_computed() && !sequence.saves.contains(sequence.slots.size())) {
      const std::size_t position = sequence.slots.size();
      const std::int32_t token = sequence.tokens[position];
      // A recurrent state cannot skip cached tokens, so their keys never match.
      const std::int32_t key = model_.shape().is_recurrent ? unshared_key() : cache_key(sequence, std::ssize(sequence.slots));
      if (prefixes_.reuse(sequence.slots, key)) {
        sequence.completion.cached_tokens += !sequence.was_preempted && position < sequence.request.prompt.size() ? 1 : 0;
        continue;
      }
      if (std::ssize(pass.tokens) == options_.step_tokens || !free_a_slot(index)) {
        return;
      }
      add_to_pass(index, token, key, pass);
    }
  }

  // A picture begins with a key that no other has, because its first id has only a part of its hash.
  std::int32_t cache_key(const Sequence& sequence, std::int64_t position) {
    constexpr std::size_t kMostPictureKeys = 1 << 16;
    const TiledPicture* picture = sequence.pictures.picture_beginning_at(position);
    if (picture == nullptr) {
      return sequence.tokens[position];
    }
    if (picture_keys_.size() == kMostPictureKeys) {
      picture_keys_.clear();
    }
    return picture_keys_.try_emplace(*picture, unshared_key()).first->second;
  }

  void add_to_pass(std::int32_t index, std::int32_t token, std::int32_t key, ForwardPass& pass) {
    PrefixCache::Path& slots = running_[index].slots;
    pass.tokens.push_back(pass.pictures->add(token, running_[index].pictures, std::ssize(slots)));
    pass.positions.push_back(static_cast<std::int32_t>(slots.size()));
    pass.sequence_ids.push_back(index);
    prefixes_.insert(slots, key);
  }

  // A GPU's decode kernel takes one token per sequence, and a recurrent state cannot go back.
  [[nodiscard]] bool speculates(const Request& request) const {
    return model_.device().is_cpu() && !model_.shape().is_recurrent && request.choices.empty();
  }

  // Leaves a token of the pass and a slot for each other request.
  void schedule_proposal(std::int32_t index, ForwardPass& pass) {
    Sequence& sequence = running_[index];
    if (!speculates(sequence.request) || sequence.only_scores() || !sequence.is_computed()) {
      return;
    }
    const std::int64_t room = std::min(options_.step_tokens - std::ssize(pass.tokens), prefixes_.available());
    const std::int64_t most = std::min({room - std::ssize(running_), context() - std::ssize(sequence.tokens),
                                        sequence.request.max_new_tokens - std::ssize(sequence.output()) - 1});
    sequence.proposed = drafter_.propose(sequence.request, sequence.tokens, most, std::ssize(running_));
    std::erase_if(sequence.proposed, [this](std::int32_t token) { return token >= vocab_size_; });
    for (const std::int32_t token : sequence.proposed) {
      if (!prefixes_.reuse(sequence.slots, token)) {
        add_to_pass(index, token, token, pass);
      }
    }
  }

  std::int32_t unshared_key() { return -1 - static_cast<std::int32_t>(unshared_paths_++ % (1 << 30)); }

  // Preempts requests that are newer than `index`, which this step has not scheduled yet.
  bool free_a_slot(std::int32_t index) {
    for (auto newest = running_.end() - 1; prefixes_.available() == 0 && newest > running_.begin() + index; --newest) {
      if (!newest->slots.empty()) {
        prefixes_.release(newest->slots);
        newest->was_preempted = true;
        ++preemptions_;
      }
    }
    return prefixes_.available() > 0;
  }

  void forward(const ForwardPass& pass) {
    if (pass.tokens.empty()) {
      return;
    }
    const auto row = [this](const std::vector<std::int32_t>& values, at::ScalarType dtype) {
      return ops::to_device(at::tensor(values, dtype).unsqueeze(0), model_.device());
    };
    std::vector<std::span<const std::int32_t>> slots(running_.size());
    std::ranges::transform(running_, slots.begin(), [](const Sequence& sequence) { return std::span(sequence.slots); });
    std::vector<RecurrentState*> states(running_.size());
    std::ranges::transform(running_, states.begin(), [](Sequence& sequence) { return &sequence.state; });
    kv_cache_.use_states(std::move(states));
    const ModelInputs inputs{.tokens = row(pass.tokens, at::kLong),
                             .document_starts = {},
                             .positions = row(pass.positions, at::kInt),
                             .sequence_ids = row(pass.sequence_ids, at::kInt)};
    kv_cache_.store(hidden_states_, model_.hidden_states_cached(inputs, kv_cache_, slots,
                                                                pass.pictures->is_empty() ? nullptr : pass.pictures)[0]);
    computed_tokens_ += std::ssize(pass.tokens);
  }

  [[nodiscard]] at::Tensor logits_at(const std::vector<std::int32_t>& slots) const {
    return model_.logits(hidden_states_.index_select(0, ops::to_device(at::tensor(slots, at::kInt), model_.device())));
  }

  // The choices of a question share their first row of logits. Blocks of about 32 MiB bound the memory.
  void score_prompts() {
    std::map<std::int32_t, std::vector<std::pair<ScoredToken*, std::int64_t>>> readers;  // by slot: token, top_logprobs
    for (Sequence& sequence : running_) {
      const Request& request = sequence.request;
      std::vector<ScoredToken>& scored = sequence.has_draft ? sequence.completion.draft : sequence.completion.prompt;
      const std::size_t first = sequence.has_draft ? request.prompt.size() : request.score_from;
      const std::size_t known = sequence.has_draft ? sequence.tokens.size() : request.prompt.size();
      const std::size_t end = first > 0 ? std::min(known, sequence.slots.size() + 1) : 0;
      scored.reserve(end);  // for the pointers
      for (std::size_t position = first + scored.size(); position < end; ++position) {
        scored.push_back({.id = sequence.tokens[position]});
        readers[sequence.slots[position - 1]].emplace_back(&scored.back(), request.top_logprobs);
      }
    }
    const std::int64_t block = std::max<std::int64_t>(128, (8 << 20) / model_.shape().vocab_size);
    for (auto next = readers.begin(); next != readers.end();) {
      std::vector<std::int32_t> slots;
      for (; next != readers.end() && std::ssize(slots) < block; ++next) {
        slots.push_back(next->first);
      }
      const Logprobs logprobs(logits_at(slots));
      ops::cpu::run_tasks(std::ssize(slots), [&](std::int64_t row, int /*worker*/) {
        for (const auto& [token, top] : std::as_const(readers).at(slots[row])) {
          *token = logprobs.score(row, token->id, top);
        }
      });
    }
  }

  void decode() {
    std::vector<Sequence*> ready;
    for (Sequence& sequence : running_) {
      if (!sequence.is_computed()) {
        continue;
      }
      if (!std::exchange(sequence.has_reported_prompt, true) && sequence.request.on_prompt) {
        sequence.request.on_prompt(sequence.completion.prompt);
      }
      sequence.is_finished = sequence.request.max_new_tokens == 0;
      if (sequence.has_draft) {
        accept_draft(sequence);
      }
      if (!sequence.is_finished && sequence.is_computed()) {
        ready.push_back(&sequence);
      }
    }
    // Proposals add little to the memory of the logits.
    const std::size_t block = std::max<std::size_t>(32, ready.size());
    for (auto next = ready.begin(); next != ready.end();) {
      const auto first = next;
      for (std::size_t rows = 0; next != ready.end() && rows < block; ++next) {
        rows += 1 + (*next)->proposed.size();
      }
      decode_block({first, next});
    }
  }

  void decode_block(std::span<Sequence* const> ready) {
    std::vector<std::int32_t> slots;
    std::vector<Verification> verifications;
    for (const Sequence* sequence : ready) {
      verifications.push_back({.request = &sequence->request,
                               .output = sequence->output(),
                               .proposed = sequence->proposed,
                               .state = sequence->grammar_state.get(),
                               .first_row = std::ssize(slots)});
      slots.insert(slots.end(), sequence->slots.end() - 1 - std::ssize(sequence->proposed), sequence->slots.end());
    }
    sample_and_verify(verifications, logits_at(slots).cpu(), vocab_size_);
    for (std::size_t i = 0; i < ready.size(); ++i) {
      accept_sampled(*ready[i], verifications[i]);
    }
  }

  void accept_sampled(Sequence& sequence, const Verification& verification) {
    for (const ScoredToken& token : verification.sampled) {
      if (sequence.is_finished) {
        break;
      }
      if (speculates(sequence.request)) {
        drafter_.observe(sequence.request, sequence.tokens, token.id);
      }
      append_token(sequence, token);
    }
    sequence.is_finished = sequence.is_finished || verification.is_stuck;
    sequence.proposed.clear();
    prefixes_.shorten(sequence.slots, sequence.tokens.size() - 1);
  }

  // Outputs the draft up to its first wrong token, and frees the slots of the rest.
  void accept_draft(Sequence& sequence) {
    sequence.has_draft = false;
    sequence.tokens.resize(sequence.request.prompt.size());
    for (const ScoredToken& token : sequence.completion.draft) {
      if (!token.is_greedy || sequence.is_finished) {
        break;
      }
      append_token(sequence, token);
    }
    prefixes_.shorten(sequence.slots, sequence.tokens.size());
  }

  void append_token(Sequence& sequence, const ScoredToken& token) const {
    const Request& request = sequence.request;
    Completion& completion = sequence.completion;
    sequence.tokens.push_back(token.id);
    completion.tokens.push_back(token);
    completion.choice = finished_choice(request, sequence.output());
    const bool is_end = request.choices.empty() ? std::ranges::count(request.end_tokens, token.id) > 0 : completion.choice >= 0;
    const bool is_stopped = request.on_token && !request.on_token(token);
    const bool is_full = std::ssize(completion.tokens) == request.max_new_tokens || std::ssize(sequence.tokens) > context();
    completion.reason = is_end ? FinishReason::kEndToken : is_stopped ? FinishReason::kStopped : FinishReason::kLength;
    sequence.is_finished = is_end || is_stopped || is_full;
  }

  void retire() {
    const auto finished = std::ranges::stable_partition(running_, [](const Sequence& sequence) { return !sequence.is_finished; });
    std::vector<Sequence> retired(std::make_move_iterator(finished.begin()), std::make_move_iterator(finished.end()));
    running_.erase(finished.begin(), finished.end());
    for (Sequence& sequence : retired) {
      prefixes_.release(sequence.slots);
      if (sequence.request.on_finish) {
        sequence.request.on_finish(std::move(sequence.completion));
      }
    }
  }

  Model& model_;
  EngineOptions options_;
  std::int64_t capacity_, vocab_size_;
  PrefixCache prefixes_;
  SavedStates states_;
  std::map<TiledPicture, std::int32_t> picture_keys_;
  Drafter drafter_;
  PagedKvCache kv_cache_;
  at::Tensor hidden_states_;  // [slots, dim], so that a cached token never runs through the model again for its logits
  std::deque<Sequence> waiting_;
  std::vector<Sequence> running_;  // oldest first
  std::deque<std::int64_t> recent_tokens_;
  RequestId last_id_ = 0;
  std::int64_t computed_tokens_ = 0, preemptions_ = 0, unshared_paths_ = 0;
};

Engine::Engine(Model& model, const EngineOptions& options) : scheduler_(std::make_unique<Scheduler>(model, options)) {}
Engine::~Engine() = default;

std::int64_t Engine::context() const {
  return scheduler_->context();
}

Engine::RequestId Engine::submit(Request request) {
  return scheduler_->submit(std::move(request));
}

void Engine::cancel(RequestId id) {
  scheduler_->cancel(id);
}

bool Engine::step() {
  try {
    return scheduler_->step();
  } catch (...) {
    scheduler_->reset();
    throw;
  }
}

EngineStats Engine::stats() const {
  return scheduler_->stats();
}

}  // namespace rhea
