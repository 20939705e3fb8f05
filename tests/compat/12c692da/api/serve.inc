// rhea/serve/engine_loop.h: as in ead3562

// rhea/serve/http_server.h: as in ead3562

// rhea/serve/load_models.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 129)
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
SAME(decltype(rhea::PredictConfig::has_given_limit), bool);
SAME(decltype(rhea::PredictConfig::timeout_seconds), std::int64_t);
SAME(decltype(rhea::PredictConfig::extra_body), std::string);
LINKS(static_cast<Member<rhea::PredictConfig, void(KeyTable &)>>(&rhea::PredictConfig::declare));
VALID(rhea::PredictConfig{.model = value<std::string>(), .output = value<std::string>(), .column = value<std::string>(), .schema = value<std::string>(), .system = value<std::string>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .seed = value<std::int64_t>(), .batch_size = value<std::int64_t>(), .dtype = value<std::string>(), .device = value<std::string>(), .paths = value<std::vector<std::string>>(), .subset = value<std::string>(), .split = value<std::string>(), .column_map = value<std::vector<std::string>>(), .inputs = value<std::vector<std::string>>(), .confidence = value<std::string>(), .per_file = value<bool>(), .constrain_copies = value<bool>(), .has_given_limit = value<bool>(), .timeout_seconds = value<std::int64_t>(), .extra_body = value<std::string>()});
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
static_assert(sizeof(rhea::Predictor) > 0);
LINKS(&construct<rhea::Predictor, const PredictConfig &, std::string, c10::Device>);
LINKS(&construct<rhea::Predictor, const PredictConfig &, std::string, c10::Device, const PromptRows &>);
LINKS(static_cast<Member<rhea::Predictor, std::optional<std::vector<Prediction>>(const std::vector<PromptRow> &, const std::function<void ()> &) const>>(&rhea::Predictor::predict));
LINKS(static_cast<Member<rhea::Predictor, std::optional<std::vector<ScoredPrediction>>(const std::vector<PromptRow> &, const std::function<void ()> &) const>>(&rhea::Predictor::predict_scored));
LINKS(static_cast<Member<rhea::Predictor, void(const PromptRows &) const>>(&rhea::Predictor::show_prompt));
}
#endif
