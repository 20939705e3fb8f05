#include "rhea/eval/scores/run_task.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/confidence/task_confidence.h"
#include "rhea/eval/scores/saved_results.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/eval/scores/teacher_kl.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/logged_schemas.h"
#include "rhea/inference/cache_size.h"
#include "rhea/inference/grammar/grammar_compiler.h"
#include "rhea/models/model.h"
#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/parallel/lockstep.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <memory>

namespace rhea {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Outcome, index, question, reference, choices, bytes, words, text, answer, scores, correct,
                                   logprob, tokens, choice_logprobs, is_truncated, is_cut_off, generated)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(FieldConfidence, name, is_present, value)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Confidence, response, fields)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TaskResponses, outcomes, confidences)

namespace {

struct TaskRunOptions : RunTaskOptions {
  bool has_confidence = false;
};

RowDecoder decoder_of(const Task& task, const TaskRunOptions& options) {
  RowDecoder decoder = task.table != nullptr ? task.table->decoder : RowDecoder();
  if (options.has_confidence && (task.table == nullptr || task.table->table.outputs.size() == 1)) {
    decoder.fields = confidence_fields(task);
  }
  decoder.lines = table_of_lines(task);  // also on chats, pairs and prompts
  decoder.schema = task.constrain ? "" : task.response_schema;
  if (task.constrain) {
    decoder.copied.clear();
  }
  return decoder.with_schema(options.json_schema);
}

void encode_pictures_of_task(Model& model, const Task& task, std::int64_t rank, std::int64_t world) {
  std::set<TiledPicture> pictures;
  for (std::int64_t i = rank; i < task.size; i += world) {
    add_pictures_of(task.example(i, kUnlimitedContext).prompt, pictures);
  }
  TaskProgress progress("encoding pictures");
  model.image_encoder()->prepare(pictures, model.device(), std::bind_front(&TaskProgress::show, &progress));
}

class TaskRun {
 public:
  TaskRun(Model& model, const Tokenizer& tokenizer, const Task& task, const TaskRunOptions& options)
      : model_(&model),
        task_(&task),
        options_(options),
        decoder_(decoder_of(task, options)),
        takes_drafts_(!model.shape().is_recurrent && !task.constrain && !decoder_.is_constrained()),
        tokenizer_(&tokenizer),
        grammars_(tokenizer, task.end_tokens, task.format),
        judge_(task, tokenizer, decoder_),
        engine_(model,
                {.max_requests = options.batch_size, .cache_tokens = options.cache_tokens, .vocab_size = tokenizer.vocab_size()}),
        why_context_is_short_(options.cache_tokens == 0 ? why_context_is_short(model, engine_.context()) : "") {
    for (const auto& [label, tokens] : task.labels) {
      if (task.constrain) {
        label_tokens_.push_back(tokens);
      }
    }
  }

  // Runs every world-th example from `rank` on. Examples are built only as the engine needs them, so that memory stays flat.
  std::optional<TaskResponses> run(std::int64_t rank, std::int64_t world) {
    if (model_->image_encoder() != nullptr && has_responses(*task_)) {
      encode_pictures_of_task(*model_, *task_, rank, world);
    }
    std::optional<TaskProgress> own_progress;
    std::function<void(double)> show_progress = options_.on_progress;
    if (!show_progress) {
      show_progress = std::bind_front(&TaskProgress::show, &own_progress.emplace(options_.title));
    }
    outcomes_.resize((task_->size - rank + world - 1) / world);
    confidences_.resize(options_.has_confidence ? outcomes_.size() : 0);
    const std::string saved = options_.saved_as.empty() ? "" : fmt::format("{}-{:016x}", options_.saved_as, hash_of_requests());
    std::int64_t next = saved.empty() ? 0 : judge_saved(saved);
    unsaved_.resize(saved.empty() ? 0 : outcomes_.size() - next);
    while (!stop_requested()) {
      for (; next < std::ssize(outcomes_) && engine_.stats().waiting < options_.batch_size; ++next) {
        submit(next, task_->example(rank + next * world, engine_.context()));
      }
      if (!engine_.step()) {
        if (!unsaved_.empty()) {
          save_results(saved, unsaved_);
        }
        return TaskResponses{.outcomes = std::move(outcomes_), .confidences = std::move(confidences_)};
      }
      show_progress(done_ / static_cast<double>(outcomes_.size()));
    }
    return std::nullopt;
  }

  [[nodiscard]] std::int64_t context() const { return engine_.context(); }

 private:
  struct OpenExample {
    std::int64_t place = 0;  // in outcomes_
    Example example;
    std::string logged_schema = {};
    ExampleResults results = {};
    std::int64_t requests = 0, finished = 0;
  };

  // Covers all that submit() gives to the engine.
  std::uint64_t hash_of_requests() {
    Xxh64 hash;
    const auto add = [&hash](const auto&... values) {
      const std::string text = fmt::format("{}", std::tie(values...));
      hash.update(text.data(), text.size());
    };
    add(tokenizer_->hash(), engine_.context(), options_.batch_size, options_.generates, options_.has_confidence, takes_drafts_);
    add(describe_requests(decoder_), label_tokens_, task_->end_tokens, task_->matching.stop, task_->keeps_prompts);
    for (std::int64_t i = 0; i < task_->size; ++i) {
      const Example example = task_->example(i, engine_.context());
      const auto [tokens, text, row, template_text] = row_prompt(*task_, example, *tokenizer_);
      add(tokens, text, row, template_text, example.max_new_tokens, logged_schema_of(example), judge_.thought_opening(example));
      for (const auto& [scored, score_from] : example.scored) {
        add(scored, score_from);
      }
    }
    return hash.digest();
  }

  // Returns how many examples the file has results for: all or none.
  std::int64_t judge_saved(const std::string& path) {
    const std::vector<ExampleResults> saved = read_saved_results(path);
    for (std::int64_t i = 0; i < std::ssize(saved); ++i) {
      const Example example = task_->example(i, engine_.context());
      require_whole_example(example);
      judge(i, example, saved[i]);
    }
    if (!saved.empty()) {
      log_detail("{}: the results of {} examples are in the cache", options_.title, saved.size());
    }
    return std::ssize(saved);
  }

  void judge(std::int64_t place, const Example& example, const ExampleResults& results) {
    outcomes_.at(place) = judge_.outcome(example, results);
    if (options_.has_confidence && results.response) {
      // The length limit comes from the references, so a confidence of 0 for reaching it would give them away.
      Completion so_far = *results.response;
      so_far.reason = FinishReason::kEndToken;
      confidences_[place] = decoder_.confidence(*tokenizer_, so_far);
    }
    if (!unsaved_.empty()) {
      unsaved_[place] = line_of_results(results);
    }
  }

  std::string logged_schema_of(const Example& example) {
    const bool is_free = !decoder_.is_constrained() && decoder_.lines == nullptr;
    const bool generates = options_.generates && example.max_new_tokens > 0;
    return generates && is_free && task_->schemas != nullptr ? task_->schemas->enforced_for(example, grammars_) : "";
  }

  // A lack of memory must not truncate a prompt. Shorter windows still score all of a text.
  void require_whole_example(const Example& example) {
    std::int64_t longest = std::ssize(example.prompt) + (example.scored.empty() ? example.max_new_tokens : 0);
    for (const Continuation& scored : example.scored) {
      longest = std::max(longest, std::ssize(scored.tokens));
    }
    if (longest <= engine_.context() || why_context_is_short_.empty()) {
      return;
    }
    if (task_->kind != TaskKind::kText) {
      fail("example {} is too long: {}. In rhea eval, a lower eval.context truncates it", example.index + 1,
           why_context_is_short_);
    }
    log_warning("texts are scored in shorter windows: {}", std::exchange(why_context_is_short_, ""));
  }

  void submit(std::int64_t place, Example example) {
    require_whole_example(example);
    const auto open = std::make_shared<OpenExample>(OpenExample{.place = place, .example = std::move(example)});
    const bool generates = options_.generates && open->example.max_new_tokens > 0;
    open->results.logprobs.resize(open->example.scored.size());
    open->logged_schema = logged_schema_of(open->example);
    if (generates && takes_drafts_ && open->logged_schema.empty() && reference_follows_prompt(open->example)) {
      open->requests = 1;
      engine_.submit(verifying_request(open));
      return;
    }
    open->requests = generates ? 1 : 0;
    for (std::size_t i = 0; i < open->example.scored.size(); ++i) {
      if (!open->example.scored[i].tokens.empty()) {  // else it pads a pair
        ++open->requests;
        engine_.submit(scoring_request(open, i));
      }
    }
    if (generates) {
      engine_.submit(generation_request(open));
    }
    if (open->requests == 0) {  // an empty text
      judge(place, open->example, open->results);
    }
  }

  [[nodiscard]] bool reference_follows_prompt(const Example& example) const {
    if (example.scored.size() != 1) {
      return false;
    }
    const auto& [tokens, score_from] = example.scored.front();
    const bool fits = score_from < std::ssize(tokens) && std::ssize(tokens) <= engine_.context();
    return fits && std::ranges::equal(example.prompt, std::span(tokens).first(score_from));
  }

  static void add_logprobs(std::span<const ScoredToken> tokens, std::size_t i, ExampleResults& results) {
    for (const ScoredToken& token : tokens) {
      results.logprobs[i] += token.logprob;
      results.is_greedy = results.is_greedy && token.is_greedy;
    }
    results.tokens += std::ssize(tokens);
  }

  // Returns how many tokens it dropped from the beginning.
  static std::int64_t keep_last(std::vector<std::int32_t>& tokens, std::int64_t most, ExampleResults& results) {
    const std::int64_t dropped = std::max<std::int64_t>(0, std::ssize(tokens) - most);
    tokens.erase(tokens.begin(), tokens.begin() + dropped);
    results.is_truncated = results.is_truncated || dropped > 0;
    return dropped;
  }

  Request scoring_request(const std::shared_ptr<OpenExample>& open, std::size_t i) {
    Request request{.prompt = open->example.scored[i].tokens};
    const std::int64_t dropped = keep_last(request.prompt, engine_.context() + 1, open->results);
    request.score_from = std::max<std::int64_t>(1, open->example.scored[i].score_from - dropped);
    request.on_finish = [this, open, i](const Completion& completion) {
      add_logprobs(completion.prompt, i, open->results);
      finish_request(*open);
    };
    return request;
  }

  Request generation_request(const std::shared_ptr<OpenExample>& open) {
    const RowDecoder decoder = decoder_.with_schema(open->logged_schema);
    Request request = decoder.request(row_prompt(*task_, open->example, *tokenizer_), grammars_,
                                      {.tokens = open->example.max_new_tokens, .is_given = true, .is_of_task = true},
                                      {.end_tokens = task_->end_tokens, .choices = label_tokens_});
    // A task's limit is that of its longest reference, which must not cost a shorter example its prompt.
    const std::vector<Continuation>& references = open->example.scored;
    const bool reference_fits = !references.empty() && std::ssize(references.front().tokens) <= engine_.context();
    const std::int64_t reserved =
        task_->keeps_prompts || reference_fits ? 1 : std::min(open->example.max_new_tokens, engine_.context() / 2);
    keep_last(request.prompt, engine_.context() - reserved, open->results);
    const std::string_view opening = judge_.thought_opening(open->example);
    request.on_token = [this, opening, response = std::vector<std::int32_t>()](const ScoredToken& token) mutable {
      response.push_back(token.id);
      return !judge_.has_stopped(opening, response);
    };
    if (options_.has_confidence) {
      request_confidence(request, decoder_.fields);
    }
    request.on_finish = [this, open](Completion completion) {
      open->results.response = std::move(completion);
      finish_request(*open);
    };
    return request;
  }

  // Scores the reference and generates in one request: a right response then takes no decoding step.
  Request verifying_request(const std::shared_ptr<OpenExample>& open) {
    const Continuation& reference = open->example.scored.front();
    Request request = generation_request(open);
    request.draft.assign(reference.tokens.begin() + reference.score_from, reference.tokens.end());
    request.on_finish = [open, finish = std::move(request.on_finish)](Completion completion) {
      add_logprobs(completion.draft, 0, open->results);
      finish(std::move(completion));
    };
    return request;
  }

  void finish_request(OpenExample& open) {
    done_ += 1.0 / static_cast<double>(open.requests);
    if (++open.finished == open.requests) {
      judge(open.place, open.example, open.results);
    }
  }

  Model* model_;
  const Task* task_;
  TaskRunOptions options_;
  RowDecoder decoder_;
  bool takes_drafts_;
  const Tokenizer* tokenizer_;
  GrammarCompiler grammars_;
  Judge judge_;
  Engine engine_;
  std::string why_context_is_short_;
  std::vector<std::vector<std::int32_t>> label_tokens_;  // empty: unconstrained
  std::vector<Outcome> outcomes_;
  std::vector<Confidence> confidences_;
  std::vector<std::string> unsaved_;  // a line for each example, if the results are to be saved
  double done_ = 0;                   // examples
};

std::optional<TaskResponses> run_share(Model& model, const Tokenizer& tokenizer, const Task& task, const TaskRunOptions& options,
                                       std::int64_t rank, std::int64_t world) {
  std::optional<TaskResponses> responses;
  std::int64_t context = 0;
  {
    TaskRun run(model, tokenizer, task, options);  // its key-value cache is freed before the teacher runs
    responses = run.run(rank, world);
    context = run.context();
  }
  const auto example = [&](std::int64_t i) { return task.example(rank + i * world, context); };
  if (responses && options.teacher != nullptr && !add_teacher_kl(model, *options.teacher, example, responses->outcomes)) {
    return std::nullopt;
  }
  return responses;
}

// A rank's message is its responses, its error as a string, or null if it was asked to stop.
std::optional<TaskResponses> gather_responses(const nlohmann::json& own, std::int64_t size, ProcessGroup& ranks) {
  ranks.barrier();  // has no timeout, and a rank's share may take much longer than another's
  TaskResponses responses{.outcomes = std::vector<Outcome>(size)};
  std::int64_t rank = 0;
  for (const std::string& text : all_gather(ranks, dump_json(own, kNoIndent, InvalidUtf8::kReplace))) {
    const auto message = parse_json(text);
    if (message.is_string()) {
      fail("{}", message.get<std::string>());
    }
    if (message.is_null()) {
      return std::nullopt;
    }
    auto share = message.get<TaskResponses>();
    for (std::size_t i = 0; i < share.outcomes.size(); ++i) {
      const std::size_t place = rank + (i * ranks.size());
      responses.outcomes.at(place) = std::move(share.outcomes[i]);
      if (!share.confidences.empty()) {
        responses.confidences.resize(size);
        responses.confidences[place] = std::move(share.confidences.at(i));
      }
    }
    ++rank;
  }
  return responses;
}

std::optional<TaskResponses> run_on_ranks(Model& model, const Tokenizer& tokenizer, const Task& task, ProcessGroup& ranks,
                                          const TaskRunOptions& options) {
  if (ranks.size() == 1) {
    return run_share(model, tokenizer, task, options, 0, 1);
  }
  nlohmann::json own;
  run_in_lockstep(std::array{&model, options.teacher}, [&] {
    try {
      if (const auto responses = run_share(model, tokenizer, task, options, ranks.rank(), ranks.size())) {
        own = *responses;
      }
    } catch (const Error& error) {
      if (error.status() == kExitPeerLost) {
        throw;
      }
      own = error.what();
    }
  });
  return gather_responses(own, task.size, ranks);
}

std::optional<TaskResponses> run_and_score(Model& model, const Tokenizer& tokenizer, const Task& task, ProcessGroup& ranks,
                                           const TaskRunOptions& options) {
  if (!options.json_schema.empty() &&
      (!(task.kind == TaskKind::kGeneration || (has_responses(task) && task.table)) || task.constrain)) {
    fail_usage("eval.schema constrains generated responses, but this task is scored as {}", name_of(task.kind));
  }
  auto responses = run_on_ranks(model, tokenizer, task, ranks, options);
  if (responses && options.generates) {
    add_structured_scores(task, responses->outcomes);
  }
  return responses;
}

}  // namespace

std::optional<std::vector<Outcome>> run_task(Model& model, const Tokenizer& tokenizer, const Task& task, ProcessGroup& ranks,
                                             const RunTaskOptions& options) {
  auto responses = run_and_score(model, tokenizer, task, ranks, {options});
  return responses ? std::optional(std::move(responses->outcomes)) : std::nullopt;
}

std::optional<TaskResponses> run_task_with_confidence(Model& model, const Tokenizer& tokenizer, const Task& task,
                                                      ProcessGroup& ranks, const RunTaskOptions& options) {
  return run_and_score(model, tokenizer, task, ranks, {options, options.generates && has_responses(task)});
}

}  // namespace rhea
