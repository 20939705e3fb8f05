#if (!defined(SECTION) || SECTION == 70)
#include <rhea/inference/engine.h>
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
SAME(decltype(rhea::Completion::draft), std::vector<ScoredToken>);
VALID(rhea::Completion{.prompt = value<std::vector<ScoredToken>>(), .tokens = value<std::vector<ScoredToken>>(), .reason = value<FinishReason>(), .cached_tokens = value<std::int64_t>(), .choice = value<std::int64_t>(), .draft = value<std::vector<ScoredToken>>()});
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
SAME(decltype(rhea::Request::draft), std::vector<std::int32_t>);
SAME(decltype(rhea::Request::grammar), std::shared_ptr<const Grammar>);
VALID(rhea::Request{.prompt = value<std::vector<std::int32_t>>(), .max_new_tokens = value<std::int64_t>(), .sampling = value<SamplingOptions>(), .repetition_penalty = value<double>(), .presence_penalty = value<double>(), .frequency_penalty = value<double>(), .logit_bias = value<std::vector<std::pair<std::int32_t, float>>>(), .end_tokens = value<std::vector<std::int32_t>>(), .choices = value<std::vector<std::vector<std::int32_t>>>(), .score_from = value<std::int64_t>(), .logprobs = value<bool>(), .top_logprobs = value<std::int64_t>(), .on_prompt = value<std::function<void (const std::vector<ScoredToken> &)>>(), .on_token = value<std::function<bool (const ScoredToken &)>>(), .on_finish = value<std::function<void (Completion)>>(), .draft = value<std::vector<std::int32_t>>(), .grammar = value<std::shared_ptr<const Grammar>>()});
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

#if (!defined(SECTION) || SECTION == 71)
#include <rhea/inference/generate.h>
namespace rhea {
static_assert(sizeof(rhea::GenerateOptions) > 0);
SAME(decltype(rhea::GenerateOptions::sampling), SamplingOptions);
SAME(decltype(rhea::GenerateOptions::repetition_penalty), double);
SAME(decltype(rhea::GenerateOptions::max_new_tokens), std::int64_t);
SAME(decltype(rhea::GenerateOptions::vocab_size), std::int64_t);
SAME(decltype(rhea::GenerateOptions::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::GenerateOptions::should_stop), std::function<bool ()>);
SAME(decltype(rhea::GenerateOptions::stop_token), std::optional<std::int64_t>);
SAME(decltype(rhea::GenerateOptions::grammar), std::shared_ptr<const Grammar>);
VALID(rhea::GenerateOptions{.sampling = value<SamplingOptions>(), .repetition_penalty = value<double>(), .max_new_tokens = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .end_tokens = value<std::vector<std::int32_t>>(), .should_stop = value<std::function<bool ()>>(), .stop_token = value<std::optional<std::int64_t>>(), .grammar = value<std::shared_ptr<const Grammar>>()});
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

#if (!defined(SECTION) || SECTION == 72)
#include <rhea/inference/grammar/grammar_compiler.h>
namespace rhea {
static_assert(sizeof(rhea::GrammarCompiler) > 0);
LINKS(&construct<rhea::GrammarCompiler, const Tokenizer &, std::vector<std::int32_t>>);
LINKS(static_cast<Member<rhea::GrammarCompiler, std::shared_ptr<const Grammar>(const ResponseShape &)>>(&rhea::GrammarCompiler::compile));
static_assert(sizeof(rhea::Grammar) > 0);
LINKS(static_cast<Member<rhea::Grammar, std::unique_ptr<GrammarState>() const>>(&rhea::Grammar::start));
struct SubclassOfGrammar : rhea::Grammar {
  std::unique_ptr<GrammarState> start() const override;
};
static_assert(!std::is_abstract_v<SubclassOfGrammar>);
static_assert(sizeof(rhea::GrammarState) > 0);
LINKS(static_cast<Member<rhea::GrammarState, bool(std::int32_t)>>(&rhea::GrammarState::accept));
LINKS(static_cast<Member<rhea::GrammarState, void(std::span<float>)>>(&rhea::GrammarState::mask));
struct SubclassOfGrammarState : rhea::GrammarState {
  bool accept(std::int32_t) override;
  void mask(std::span<float>) override;
};
static_assert(!std::is_abstract_v<SubclassOfGrammarState>);
}
#endif

#if (!defined(SECTION) || SECTION == 73)
#include <rhea/inference/grammar/response_shape.h>
namespace rhea {
static_assert(sizeof(rhea::ToolSchema) > 0);
SAME(decltype(rhea::ToolSchema::name), std::string);
SAME(decltype(rhea::ToolSchema::parameters), std::string);
SAME(decltype(rhea::ToolSchema::is_strict), bool);
VALID(rhea::ToolSchema{.name = value<std::string>(), .parameters = value<std::string>(), .is_strict = value<bool>()});
static_assert(sizeof(rhea::ThoughtShape) > 0);
SAME(decltype(rhea::ThoughtShape::close), std::string);
SAME(decltype(rhea::ThoughtShape::open), std::string);
VALID(rhea::ThoughtShape{.close = value<std::string>(), .open = value<std::string>()});
static_assert(sizeof(rhea::ResponseShape) > 0);
SAME(decltype(rhea::ResponseShape::json_schema), std::string);
SAME(decltype(rhea::ResponseShape::tools), std::vector<ToolSchema>);
SAME(decltype(rhea::ResponseShape::call_format), ToolCallFormat);
SAME(decltype(rhea::ResponseShape::must_call), bool);
SAME(decltype(rhea::ResponseShape::parallel_calls), bool);
SAME(decltype(rhea::ResponseShape::thought), ThoughtShape);
VALID(rhea::ResponseShape{.json_schema = value<std::string>(), .tools = value<std::vector<ToolSchema>>(), .call_format = value<ToolCallFormat>(), .must_call = value<bool>(), .parallel_calls = value<bool>(), .thought = value<ThoughtShape>()});
LINKS(static_cast<Pointer<ThoughtShape(std::string_view, std::string_view)>>(&rhea::thought_shape));
LINKS(static_cast<Pointer<std::string(const std::string &, std::string_view)>>(&rhea::read_schema_setting));
VALID(rhea::ToolCallFormat::kHermes);
VALID(rhea::ToolCallFormat::kLlama);
VALID(rhea::ToolCallFormat::kMistralList);
VALID(rhea::ToolCallFormat::kMistral);
VALID(rhea::ToolCallFormat::kQwenXml);
VALID(rhea::ToolCallFormat::kGemma);
VALID(rhea::ToolCallFormat::kPythonic);
VALID(rhea::ToolCallFormat::kOlmo);
VALID(rhea::ToolCallFormat::kArgumentsOnly);
}
#endif
