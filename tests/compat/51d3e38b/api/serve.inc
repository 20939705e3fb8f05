#if (!defined(SECTION) || SECTION == 115)
#include <rhea/serve/engine_loop.h>
namespace rhea::serve {
static_assert(sizeof(rhea::serve::Job) > 0);
static_assert(sizeof(rhea::serve::Job::Finished) > 0);
SAME(decltype(rhea::serve::Job::Finished::reason), FinishReason);
SAME(decltype(rhea::serve::Job::Finished::cached_tokens), std::int64_t);
VALID(rhea::serve::Job::Finished{.reason = value<FinishReason>(), .cached_tokens = value<std::int64_t>()});
static_assert(sizeof(rhea::serve::Job::Event) > 0);
SAME(decltype(rhea::serve::Job::Event::sequence), std::size_t);
SAME(decltype(rhea::serve::Job::Event::what), std::variant<std::vector<ScoredToken>, ScoredToken, rhea::serve::Job::Finished>);
VALID(rhea::serve::Job::Event{.sequence = value<std::size_t>(), .what = value<std::variant<std::vector<ScoredToken>, ScoredToken, rhea::serve::Job::Finished>>()});
LINKS(&construct<rhea::serve::Job, Engine &, std::vector<Request>>);
LINKS(static_cast<Member<rhea::serve::Job, std::vector<rhea::serve::Job::Event>(std::chrono::milliseconds)>>(&rhea::serve::Job::wait));
LINKS(static_cast<Member<rhea::serve::Job, void(std::size_t)>>(&rhea::serve::Job::stop));
LINKS(static_cast<Member<rhea::serve::Job, void()>>(&rhea::serve::Job::abandon));
static_assert(sizeof(rhea::serve::EngineLoop) > 0);
SAME(rhea::serve::EngineLoop::Place, std::shared_ptr<void>);
LINKS(&construct<rhea::serve::EngineLoop, std::span<const ServedModel>, std::int64_t>);
LINKS(static_cast<Member<rhea::serve::EngineLoop, void(const std::function<bool ()> &)>>(&rhea::serve::EngineLoop::run));
LINKS(static_cast<Member<rhea::serve::EngineLoop, rhea::serve::EngineLoop::Place()>>(&rhea::serve::EngineLoop::admit));
LINKS(static_cast<Member<rhea::serve::EngineLoop, std::shared_ptr<Job>(const ServedModel &, std::vector<Request>, rhea::serve::EngineLoop::Place)>>(&rhea::serve::EngineLoop::submit));
LINKS(static_cast<Member<rhea::serve::EngineLoop, std::shared_ptr<Job>(const ServedModel &, std::vector<Request>)>>(&rhea::serve::EngineLoop::submit));
LINKS(static_cast<Member<rhea::serve::EngineLoop, void() const>>(&rhea::serve::EngineLoop::require_open));
LINKS(static_cast<Member<rhea::serve::EngineLoop, void()>>(&rhea::serve::EngineLoop::close));
LINKS(static_cast<Member<rhea::serve::EngineLoop, std::int64_t() const>>(&rhea::serve::EngineLoop::jobs));
LINKS(static_cast<Member<rhea::serve::EngineLoop, std::int64_t() const>>(&rhea::serve::EngineLoop::sequences));
static_assert(sizeof(rhea::serve::ServedModel) > 0);
SAME(decltype(rhea::serve::ServedModel::name), std::string);
SAME(decltype(rhea::serve::ServedModel::base_name), std::string);
SAME(decltype(rhea::serve::ServedModel::tokenizer), std::unique_ptr<Tokenizer>);
SAME(decltype(rhea::serve::ServedModel::adds_bos), bool);
SAME(decltype(rhea::serve::ServedModel::chat), std::optional<ChatFormat>);
SAME(decltype(rhea::serve::ServedModel::no_chat_reason), std::string);
SAME(decltype(rhea::serve::ServedModel::defaults), Request);
SAME(decltype(rhea::serve::ServedModel::vocab_size), std::int64_t);
SAME(decltype(rhea::serve::ServedModel::context), std::int64_t);
SAME(decltype(rhea::serve::ServedModel::model), std::shared_ptr<Model>);
SAME(decltype(rhea::serve::ServedModel::engine), std::unique_ptr<Engine>);
SAME(decltype(rhea::serve::ServedModel::grammars), std::shared_ptr<GrammarCompiler>);
SAME(decltype(rhea::serve::ServedModel::system_prompt), std::string);
SAME(decltype(rhea::serve::ServedModel::tools), std::string);
VALID(rhea::serve::ServedModel{.name = value<std::string>(), .base_name = value<std::string>(), .tokenizer = value<std::unique_ptr<Tokenizer>>(), .adds_bos = value<bool>(), .chat = value<std::optional<ChatFormat>>(), .no_chat_reason = value<std::string>(), .defaults = value<Request>(), .vocab_size = value<std::int64_t>(), .context = value<std::int64_t>(), .model = value<std::shared_ptr<Model>>(), .engine = value<std::unique_ptr<Engine>>(), .grammars = value<std::shared_ptr<GrammarCompiler>>(), .system_prompt = value<std::string>(), .tools = value<std::string>()});
static_assert(sizeof(rhea::serve::ChatFormat) > 0);
LINKS(&construct<rhea::serve::ChatFormat, ChatTemplate, const Tokenizer &, TemplateVariables>);
LINKS(static_cast<Member<rhea::serve::ChatFormat, std::string(std::vector<jinja::Value>, const jinja::Value &, const TemplateVariables &) const>>(&rhea::serve::ChatFormat::render));
LINKS(static_cast<Member<rhea::serve::ChatFormat, const AnswerEnd &() const>>(&rhea::serve::ChatFormat::answer_end));
LINKS(static_cast<Member<rhea::serve::ChatFormat, const std::string &() const>>(&rhea::serve::ChatFormat::source));
LINKS(static_cast<Member<rhea::serve::ChatFormat, std::optional<ToolCallFormat>() const>>(&rhea::serve::ChatFormat::call_format));
LINKS(static_cast<Member<rhea::serve::ChatFormat, const TrainedTask *() const>>(&rhea::serve::ChatFormat::table));
LINKS(static_cast<Member<rhea::serve::ChatFormat, void(std::shared_ptr<const TrainedTask>)>>(&rhea::serve::ChatFormat::set_table));
SAME(rhea::serve::TemplateVariables, std::vector<std::pair<std::string, jinja::Value>>);
}
#endif

// rhea/serve/http_server.h: as in ead3562

// rhea/serve/load_models.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 118)
#include <rhea/serve/predict/prediction_file.h>
namespace rhea {
static_assert(sizeof(rhea::PredictionFile) > 0);
LINKS(&construct<rhea::PredictionFile, const PredictConfig &, const std::string &, const PromptRows &>);
LINKS(static_cast<Member<rhea::PredictionFile, std::int64_t() const>>(&rhea::PredictionFile::rows_done));
LINKS(static_cast<Member<rhea::PredictionFile, void(const std::vector<PromptRow> &, const std::vector<Prediction> &)>>(&rhea::PredictionFile::append));
LINKS(static_cast<Member<rhea::PredictionFile, void(const std::vector<PromptRow> &, const std::vector<ScoredPrediction> &)>>(&rhea::PredictionFile::append_scored));
LINKS(static_cast<Member<rhea::PredictionFile, void()>>(&rhea::PredictionFile::finish));
static_assert(sizeof(rhea::PredictConfig) > 0);
SAME(decltype(rhea::PredictConfig::model), std::string);
SAME(decltype(rhea::PredictConfig::output), std::string);
SAME(decltype(rhea::PredictConfig::column), std::string);
SAME(decltype(rhea::PredictConfig::schema), std::string);
SAME(decltype(rhea::PredictConfig::system), std::string);
SAME(decltype(rhea::PredictConfig::max_new_tokens), std::int64_t);
SAME(decltype(rhea::PredictConfig::temperature), double);
SAME(decltype(rhea::PredictConfig::seed), std::int64_t);
SAME(decltype(rhea::PredictConfig::batch_size), std::int64_t);
SAME(decltype(rhea::PredictConfig::dtype), std::string);
SAME(decltype(rhea::PredictConfig::device), std::string);
SAME(decltype(rhea::PredictConfig::paths), std::vector<std::string>);
SAME(decltype(rhea::PredictConfig::subset), std::string);
SAME(decltype(rhea::PredictConfig::split), std::string);
SAME(decltype(rhea::PredictConfig::column_map), std::vector<std::string>);
SAME(decltype(rhea::PredictConfig::inputs), std::vector<std::string>);
SAME(decltype(rhea::PredictConfig::confidence), std::string);
SAME(decltype(rhea::PredictConfig::per_file), bool);
SAME(decltype(rhea::PredictConfig::constrain_copies), bool);
LINKS(static_cast<Member<rhea::PredictConfig, void(KeyTable &)>>(&rhea::PredictConfig::declare));
VALID(rhea::PredictConfig{.model = value<std::string>(), .output = value<std::string>(), .column = value<std::string>(), .schema = value<std::string>(), .system = value<std::string>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .seed = value<std::int64_t>(), .batch_size = value<std::int64_t>(), .dtype = value<std::string>(), .device = value<std::string>(), .paths = value<std::vector<std::string>>(), .subset = value<std::string>(), .split = value<std::string>(), .column_map = value<std::vector<std::string>>(), .inputs = value<std::vector<std::string>>(), .confidence = value<std::string>(), .per_file = value<bool>(), .constrain_copies = value<bool>()});
static_assert(sizeof(rhea::PromptRows) > 0);
LINKS(&construct<rhea::PromptRows, const PredictConfig &>);
LINKS(static_cast<Member<rhea::PromptRows, void(std::int64_t, std::int64_t, const std::function<bool (const std::vector<PromptRow> &)> &) const>>(&rhea::PromptRows::for_each_batch));
LINKS(static_cast<Member<rhea::PromptRows, std::int64_t() const>>(&rhea::PromptRows::size));
LINKS(static_cast<Member<rhea::PromptRows, const std::vector<std::string> &() const>>(&rhea::PromptRows::columns));
LINKS(static_cast<Member<rhea::PromptRows, const std::vector<SourceFile> &() const>>(&rhea::PromptRows::files));
static_assert(sizeof(rhea::PromptRow) > 0);
SAME(decltype(rhea::PromptRow::index), std::int64_t);
SAME(decltype(rhea::PromptRow::place), std::string);
SAME(decltype(rhea::PromptRow::json), std::string);
SAME(decltype(rhea::PromptRow::messages), std::vector<jinja::Value>);
SAME(decltype(rhea::PromptRow::tools), jinja::Value);
SAME(decltype(rhea::PromptRow::defect), std::string);
VALID(rhea::PromptRow{.index = value<std::int64_t>(), .place = value<std::string>(), .json = value<std::string>(), .messages = value<std::vector<jinja::Value>>(), .tools = value<jinja::Value>(), .defect = value<std::string>()});
static_assert(sizeof(rhea::Prediction) > 0);
SAME(decltype(rhea::Prediction::response), std::string);
SAME(decltype(rhea::Prediction::problem), std::string);
SAME(decltype(rhea::Prediction::is_cut_off), bool);
VALID(rhea::Prediction{.response = value<std::string>(), .problem = value<std::string>(), .is_cut_off = value<bool>()});
static_assert(sizeof(rhea::ScoredPrediction) > 0);
LINKS(&construct<rhea::ScoredPrediction, Prediction, std::shared_ptr<const Confidence>>);
VALID(new rhea::ScoredPrediction());
LINKS(static_cast<Member<rhea::ScoredPrediction, const Prediction &() const>>(&rhea::ScoredPrediction::prediction));
}
#endif
