#if (!defined(SECTION) || SECTION == 39)
#include <rhea/eval/engine.h>
namespace rhea {
static_assert(sizeof(rhea::EngineOptions) > 0);
SAME(decltype(rhea::EngineOptions::max_requests), std::int64_t);
SAME(decltype(rhea::EngineOptions::step_tokens), std::int64_t);
SAME(decltype(rhea::EngineOptions::cache_tokens), std::int64_t);
SAME(decltype(rhea::EngineOptions::idle_tokens), std::int64_t);
SAME(decltype(rhea::EngineOptions::vocab_size), std::int64_t);
VALID(rhea::EngineOptions{.max_requests = value<std::int64_t>(), .step_tokens = value<std::int64_t>(), .cache_tokens = value<std::int64_t>(), .idle_tokens = value<std::int64_t>(), .vocab_size = value<std::int64_t>()});
static_assert(sizeof(rhea::ScoredToken) > 0);
SAME(decltype(rhea::ScoredToken::id), std::int32_t);
SAME(decltype(rhea::ScoredToken::logprob), float);
SAME(decltype(rhea::ScoredToken::is_greedy), bool);
SAME(decltype(rhea::ScoredToken::top), std::vector<std::pair<std::int32_t, float>>);
VALID(rhea::ScoredToken{.id = value<std::int32_t>(), .logprob = value<float>(), .is_greedy = value<bool>(), .top = value<std::vector<std::pair<std::int32_t, float>>>()});
VALID(rhea::FinishReason::kEndToken);
VALID(rhea::FinishReason::kLength);
VALID(rhea::FinishReason::kStopped);
static_assert(sizeof(rhea::Completion) > 0);
SAME(decltype(rhea::Completion::prompt), std::vector<ScoredToken>);
SAME(decltype(rhea::Completion::tokens), std::vector<ScoredToken>);
SAME(decltype(rhea::Completion::reason), FinishReason);
SAME(decltype(rhea::Completion::cached_tokens), std::int64_t);
SAME(decltype(rhea::Completion::choice), std::int64_t);
VALID(rhea::Completion{.prompt = value<std::vector<ScoredToken>>(), .tokens = value<std::vector<ScoredToken>>(), .reason = value<FinishReason>(), .cached_tokens = value<std::int64_t>(), .choice = value<std::int64_t>()});
static_assert(sizeof(rhea::Request) > 0);
SAME(decltype(rhea::Request::prompt), std::vector<std::int32_t>);
SAME(decltype(rhea::Request::max_new_tokens), std::int64_t);
SAME(decltype(rhea::Request::sampling), SamplingOptions);
SAME(decltype(rhea::Request::repetition_penalty), double);
SAME(decltype(rhea::Request::presence_penalty), double);
SAME(decltype(rhea::Request::frequency_penalty), double);
SAME(decltype(rhea::Request::logit_bias), std::vector<std::pair<std::int32_t, float>>);
SAME(decltype(rhea::Request::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Request::choices), std::vector<std::vector<std::int32_t>>);
SAME(decltype(rhea::Request::score_from), std::int64_t);
SAME(decltype(rhea::Request::logprobs), bool);
SAME(decltype(rhea::Request::top_logprobs), std::int64_t);
SAME(decltype(rhea::Request::on_prompt), std::function<void (const std::vector<ScoredToken> &)>);
SAME(decltype(rhea::Request::on_token), std::function<bool (const ScoredToken &)>);
SAME(decltype(rhea::Request::on_finish), std::function<void (Completion)>);
VALID(rhea::Request{.prompt = value<std::vector<std::int32_t>>(), .max_new_tokens = value<std::int64_t>(), .sampling = value<SamplingOptions>(), .repetition_penalty = value<double>(), .presence_penalty = value<double>(), .frequency_penalty = value<double>(), .logit_bias = value<std::vector<std::pair<std::int32_t, float>>>(), .end_tokens = value<std::vector<std::int32_t>>(), .choices = value<std::vector<std::vector<std::int32_t>>>(), .score_from = value<std::int64_t>(), .logprobs = value<bool>(), .top_logprobs = value<std::int64_t>(), .on_prompt = value<std::function<void (const std::vector<ScoredToken> &)>>(), .on_token = value<std::function<bool (const ScoredToken &)>>(), .on_finish = value<std::function<void (Completion)>>()});
static_assert(sizeof(rhea::EngineStats) > 0);
SAME(decltype(rhea::EngineStats::running), std::int64_t);
SAME(decltype(rhea::EngineStats::waiting), std::int64_t);
SAME(decltype(rhea::EngineStats::cache_tokens), std::int64_t);
SAME(decltype(rhea::EngineStats::computed_tokens), std::int64_t);
SAME(decltype(rhea::EngineStats::preemptions), std::int64_t);
VALID(rhea::EngineStats{.running = value<std::int64_t>(), .waiting = value<std::int64_t>(), .cache_tokens = value<std::int64_t>(), .computed_tokens = value<std::int64_t>(), .preemptions = value<std::int64_t>()});
LINKS(static_cast<Pointer<std::int64_t(const Model &)>>(&rhea::cache_bytes_per_token));
static_assert(sizeof(rhea::Engine) > 0);
SAME(rhea::Engine::RequestId, std::int64_t);
LINKS(&construct<rhea::Engine, Model &, const EngineOptions &>);
VALID(new rhea::Engine(value<Model &>()));
LINKS(static_cast<Member<rhea::Engine, std::int64_t() const>>(&rhea::Engine::context));
LINKS(static_cast<Member<rhea::Engine, rhea::Engine::RequestId(Request)>>(&rhea::Engine::submit));
LINKS(static_cast<Member<rhea::Engine, void(rhea::Engine::RequestId)>>(&rhea::Engine::cancel));
LINKS(static_cast<Member<rhea::Engine, bool()>>(&rhea::Engine::step));
LINKS(static_cast<Member<rhea::Engine, EngineStats() const>>(&rhea::Engine::stats));
static_assert(sizeof(rhea::SamplingOptions) > 0);
SAME(decltype(rhea::SamplingOptions::temperature), double);
SAME(decltype(rhea::SamplingOptions::top_k), std::int64_t);
SAME(decltype(rhea::SamplingOptions::top_p), double);
SAME(decltype(rhea::SamplingOptions::seed), std::uint64_t);
SAME(decltype(rhea::SamplingOptions::min_p), double);
VALID(rhea::SamplingOptions{.temperature = value<double>(), .top_k = value<std::int64_t>(), .top_p = value<double>(), .seed = value<std::uint64_t>(), .min_p = value<double>()});
}
#endif

#if (!defined(SECTION) || SECTION == 40)
#include <rhea/eval/generate.h>
namespace rhea {
static_assert(sizeof(rhea::GenerateOptions) > 0);
SAME(decltype(rhea::GenerateOptions::sampling), SamplingOptions);
SAME(decltype(rhea::GenerateOptions::repetition_penalty), double);
SAME(decltype(rhea::GenerateOptions::max_new_tokens), std::int64_t);
SAME(decltype(rhea::GenerateOptions::vocab_size), std::int64_t);
SAME(decltype(rhea::GenerateOptions::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::GenerateOptions::should_stop), std::function<bool ()>);
SAME(decltype(rhea::GenerateOptions::stop_token), std::optional<std::int64_t>);
VALID(rhea::GenerateOptions{.sampling = value<SamplingOptions>(), .repetition_penalty = value<double>(), .max_new_tokens = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .end_tokens = value<std::vector<std::int32_t>>(), .should_stop = value<std::function<bool ()>>(), .stop_token = value<std::optional<std::int64_t>>()});
static_assert(sizeof(rhea::TokenCache) > 0);
SAME(decltype(rhea::TokenCache::tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::TokenCache::values), KeyValueCache);
VALID(rhea::TokenCache{.tokens = value<std::vector<std::int32_t>>(), .values = value<KeyValueCache>()});
LINKS(static_cast<Pointer<std::vector<std::int32_t>(Model &, std::span<const std::int32_t>, const GenerateOptions &, const std::function<void (std::int32_t)> &, TokenCache *)>>(&rhea::generate));
VALID(rhea::generate(value<Model &>(), value<std::span<const std::int32_t>>(), value<const GenerateOptions &>()));
namespace by_name { using rhea::generate; }
}
namespace rhea::compat {
LINKS(static_cast<Pointer<std::vector<std::int64_t>(Model &, std::span<const std::int64_t>, GenerateOptions, const std::function<void (std::int64_t)> &)>>(&rhea::compat::generate));
}
#endif

#if (!defined(SECTION) || SECTION == 41)
#include <rhea/eval/scores/results.h>
namespace rhea {
static_assert(sizeof(rhea::ModelResults) > 0);
SAME(decltype(rhea::ModelResults::name), std::string);
SAME(decltype(rhea::ModelResults::outcomes), std::vector<Outcome>);
SAME(decltype(rhea::ModelResults::metrics), std::vector<Metric>);
VALID(rhea::ModelResults{.name = value<std::string>(), .outcomes = value<std::vector<Outcome>>(), .metrics = value<std::vector<Metric>>()});
static_assert(sizeof(rhea::Results) > 0);
LINKS(static_cast<Member<rhea::Results, void(std::string, const Task &, std::vector<Outcome>)>>(&rhea::Results::add));
LINKS(static_cast<Member<rhea::Results, const std::vector<ModelResults> &() const>>(&rhea::Results::models));
LINKS(static_cast<Member<rhea::Results, std::string() const>>(&rhea::Results::table));
LINKS(static_cast<Member<rhea::Results, void(const std::filesystem::path &, std::optional<std::int64_t>) const>>(&rhea::Results::write));
VALID(value<rhea::Results&>().rhea::Results::write(value<const std::filesystem::path &>()));
LINKS(static_cast<Pointer<std::string(const Metric &)>>(&rhea::metric_text));
LINKS(static_cast<Pointer<nlohmann::ordered_json(std::span<const Metric>)>>(&rhea::metrics_json));
static_assert(sizeof(rhea::Metric) > 0);
SAME(decltype(rhea::Metric::name), std::string);
SAME(decltype(rhea::Metric::value), double);
SAME(decltype(rhea::Metric::is_fraction), bool);
SAME(decltype(rhea::Metric::is_binary), bool);
SAME(decltype(rhea::Metric::deviations), std::vector<double>);
LINKS(static_cast<Member<rhea::Metric, bool() const>>(&rhea::Metric::higher_is_better));
LINKS(static_cast<Member<rhea::Metric, double() const>>(&rhea::Metric::standard_error));
VALID(rhea::Metric{.name = value<std::string>(), .value = value<double>(), .is_fraction = value<bool>(), .is_binary = value<bool>(), .deviations = value<std::vector<double>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 42)
#include <rhea/eval/scores/run_task.h>
namespace rhea {
static_assert(sizeof(rhea::Outcome) > 0);
SAME(decltype(rhea::Outcome::index), std::int64_t);
SAME(decltype(rhea::Outcome::question), std::string);
SAME(decltype(rhea::Outcome::reference), std::string);
SAME(decltype(rhea::Outcome::choices), std::vector<std::string>);
SAME(decltype(rhea::Outcome::bytes), std::int64_t);
SAME(decltype(rhea::Outcome::words), std::int64_t);
SAME(decltype(rhea::Outcome::text), std::string);
SAME(decltype(rhea::Outcome::answer), std::string);
SAME(decltype(rhea::Outcome::scores), std::map<std::string, double>);
SAME(decltype(rhea::Outcome::correct), bool);
SAME(decltype(rhea::Outcome::logprob), double);
SAME(decltype(rhea::Outcome::tokens), std::int64_t);
SAME(decltype(rhea::Outcome::choice_logprobs), std::vector<double>);
SAME(decltype(rhea::Outcome::is_truncated), bool);
SAME(decltype(rhea::Outcome::is_cut_off), bool);
SAME(decltype(rhea::Outcome::generated), std::vector<std::int32_t>);
VALID(rhea::Outcome{.index = value<std::int64_t>(), .question = value<std::string>(), .reference = value<std::string>(), .choices = value<std::vector<std::string>>(), .bytes = value<std::int64_t>(), .words = value<std::int64_t>(), .text = value<std::string>(), .answer = value<std::string>(), .scores = value<std::map<std::string, double>>(), .correct = value<bool>(), .logprob = value<double>(), .tokens = value<std::int64_t>(), .choice_logprobs = value<std::vector<double>>(), .is_truncated = value<bool>(), .is_cut_off = value<bool>(), .generated = value<std::vector<std::int32_t>>()});
static_assert(sizeof(rhea::RunTaskOptions) > 0);
SAME(decltype(rhea::RunTaskOptions::batch_size), std::int64_t);
SAME(decltype(rhea::RunTaskOptions::cache_tokens), std::int64_t);
SAME(decltype(rhea::RunTaskOptions::generates), bool);
SAME(decltype(rhea::RunTaskOptions::title), std::string);
SAME(decltype(rhea::RunTaskOptions::teacher), Model *);
VALID(rhea::RunTaskOptions{.batch_size = value<std::int64_t>(), .cache_tokens = value<std::int64_t>(), .generates = value<bool>(), .title = value<std::string>(), .teacher = value<Model *>()});
LINKS(static_cast<Pointer<std::optional<std::vector<Outcome>>(Model &, const Tokenizer &, const Task &, ProcessGroup &, const RunTaskOptions &)>>(&rhea::run_task));
}
#endif

#if (!defined(SECTION) || SECTION == 43)
#include <rhea/eval/tasks/task.h>
namespace rhea {
VALID(rhea::TaskKind::kText);
VALID(rhea::TaskKind::kGeneration);
VALID(rhea::TaskKind::kLabels);
VALID(rhea::TaskKind::kMultipleChoice);
VALID(rhea::TaskKind::kCompletion);
VALID(rhea::TaskKind::kPreference);
LINKS(static_cast<Pointer<std::string_view(TaskKind)>>(&rhea::name_of));
static_assert(sizeof(rhea::Continuation) > 0);
SAME(decltype(rhea::Continuation::tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Continuation::score_from), std::int64_t);
VALID(rhea::Continuation{.tokens = value<std::vector<std::int32_t>>(), .score_from = value<std::int64_t>()});
static_assert(sizeof(rhea::Example) > 0);
SAME(decltype(rhea::Example::index), std::int64_t);
SAME(decltype(rhea::Example::question), std::string);
SAME(decltype(rhea::Example::reference), std::string);
SAME(decltype(rhea::Example::choices), std::vector<std::string>);
SAME(decltype(rhea::Example::gold), std::int64_t);
SAME(decltype(rhea::Example::scored), std::vector<Continuation>);
SAME(decltype(rhea::Example::prompt), std::vector<std::int32_t>);
SAME(decltype(rhea::Example::max_new_tokens), std::int64_t);
SAME(decltype(rhea::Example::bytes), std::int64_t);
SAME(decltype(rhea::Example::words), std::int64_t);
VALID(rhea::Example{.index = value<std::int64_t>(), .question = value<std::string>(), .reference = value<std::string>(), .choices = value<std::vector<std::string>>(), .gold = value<std::int64_t>(), .scored = value<std::vector<Continuation>>(), .prompt = value<std::vector<std::int32_t>>(), .max_new_tokens = value<std::int64_t>(), .bytes = value<std::int64_t>(), .words = value<std::int64_t>()});
static_assert(sizeof(rhea::Task) > 0);
SAME(decltype(rhea::Task::kind), TaskKind);
SAME(decltype(rhea::Task::dataset), std::string);
SAME(decltype(rhea::Task::size), std::int64_t);
SAME(decltype(rhea::Task::example), std::function<Example (std::int64_t, std::int64_t)>);
SAME(decltype(rhea::Task::labels), std::map<std::string, std::vector<std::int32_t>>);
SAME(decltype(rhea::Task::constrain), bool);
SAME(decltype(rhea::Task::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Task::matching), TaskConfig);
SAME(decltype(rhea::Task::keeps_prompts), bool);
VALID(rhea::Task{.kind = value<TaskKind>(), .dataset = value<std::string>(), .size = value<std::int64_t>(), .example = value<std::function<Example (std::int64_t, std::int64_t)>>(), .labels = value<std::map<std::string, std::vector<std::int32_t>>>(), .constrain = value<bool>(), .end_tokens = value<std::vector<std::int32_t>>(), .matching = value<TaskConfig>(), .keeps_prompts = value<bool>()});
LINKS(static_cast<Pointer<Task(const Corpora &, const DataLoaderOptions &, const Tokenizer &, const ScoringConfig &, std::vector<std::int32_t>)>>(&rhea::corpus_task));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(std::int64_t, std::int64_t)>>(&rhea::sample_indices));
LINKS(static_cast<Pointer<Example(std::string_view, std::vector<std::int32_t>, const Tokenizer &, std::int64_t)>>(&rhea::text_example));
LINKS(static_cast<Pointer<std::map<std::string, std::int64_t>(const ScoringConfig &, std::int64_t, const std::function<std::string (std::int64_t)> &)>>(&rhea::find_labels));
LINKS(static_cast<Pointer<void(const Task &, const ScoringConfig &)>>(&rhea::check_generation_settings));
static_assert(sizeof(rhea::TaskConfig) > 0);
SAME(decltype(rhea::TaskConfig::prompt), std::string);
SAME(decltype(rhea::TaskConfig::answer), std::string);
SAME(decltype(rhea::TaskConfig::text), std::string);
SAME(decltype(rhea::TaskConfig::description), std::string);
SAME(decltype(rhea::TaskConfig::choices), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::chat), bool);
SAME(decltype(rhea::TaskConfig::few_shot), std::int64_t);
SAME(decltype(rhea::TaskConfig::few_shot_path), std::string);
SAME(decltype(rhea::TaskConfig::few_shot_split), std::string);
SAME(decltype(rhea::TaskConfig::sampler), std::string);
SAME(decltype(rhea::TaskConfig::stop), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::ignore), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::replace), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::extract), std::string);
SAME(decltype(rhea::TaskConfig::extract_last), std::string);
SAME(decltype(rhea::TaskConfig::ignore_case), bool);
LINKS(static_cast<Member<rhea::TaskConfig, void(KeyTable &)>>(&rhea::TaskConfig::declare));
VALID(rhea::TaskConfig{.prompt = value<std::string>(), .answer = value<std::string>(), .text = value<std::string>(), .description = value<std::string>(), .choices = value<std::vector<std::string>>(), .chat = value<bool>(), .few_shot = value<std::int64_t>(), .few_shot_path = value<std::string>(), .few_shot_split = value<std::string>(), .sampler = value<std::string>(), .stop = value<std::vector<std::string>>(), .ignore = value<std::vector<std::string>>(), .replace = value<std::vector<std::string>>(), .extract = value<std::string>(), .extract_last = value<std::string>(), .ignore_case = value<bool>()});
}
#endif
