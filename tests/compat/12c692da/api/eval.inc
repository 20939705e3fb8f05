#if (!defined(SECTION) || SECTION == 44)
#include <rhea/eval/candidates.h>
namespace rhea {
static_assert(sizeof(rhea::Candidate) > 0);
SAME(decltype(rhea::Candidate::name), std::string);
SAME(decltype(rhea::Candidate::source), Pretrained);
SAME(decltype(rhea::Candidate::tokenizer), std::unique_ptr<Tokenizer>);
SAME(decltype(rhea::Candidate::task), Task);
VALID(rhea::Candidate{.name = value<std::string>(), .source = value<Pretrained>(), .tokenizer = value<std::unique_ptr<Tokenizer>>(), .task = value<Task>()});
LINKS(static_cast<Pointer<std::vector<Candidate>(const EvalConfig &)>>(&rhea::build_candidates));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const EvalConfig &, std::span<const Candidate>, at::ScalarType, at::Device)>>(&rhea::load_eval_teacher));
LINKS(static_cast<Pointer<Task(const EvalConfig &, const Pretrained &, const Tokenizer &)>>(&rhea::build_task));
LINKS(static_cast<Pointer<std::filesystem::path(const EvalConfig &)>>(&rhea::make_results_folder));
static_assert(sizeof(rhea::EvalConfig) > 0);
LINKS(&construct<rhea::EvalConfig>);
SAME(decltype(rhea::EvalConfig::eval), EvalSection);
SAME(decltype(rhea::EvalConfig::dataset), DatasetConfig);
SAME(decltype(rhea::EvalConfig::task), TaskConfig);
SAME(decltype(rhea::EvalConfig::held_out), std::optional<ValidationConfig>);
LINKS(static_cast<Member<rhea::EvalConfig, void(KeyTable &)>>(&rhea::EvalConfig::declare));
static_assert(sizeof(rhea::EvalSection) > 0);
static_assert(std::is_convertible_v<rhea::EvalSection*, ScoringConfig*>);
SAME(decltype(rhea::EvalSection::models), std::vector<std::string>);
SAME(decltype(rhea::EvalSection::with_base), bool);
SAME(decltype(rhea::EvalSection::output), std::string);
SAME(decltype(rhea::EvalSection::context), std::int64_t);
SAME(decltype(rhea::EvalSection::dtype), std::string);
SAME(decltype(rhea::EvalSection::device), std::string);
SAME(decltype(rhea::EvalSection::teacher), std::string);
SAME(decltype(rhea::EvalSection::reward), std::string);
SAME(decltype(rhea::EvalSection::schema), std::string);
SAME(decltype(rhea::EvalSection::system), std::string);
SAME(decltype(rhea::EvalSection::judge), std::string);
SAME(decltype(rhea::EvalSection::criterion), std::string);
SAME(decltype(rhea::EvalSection::reward_command), std::string);
SAME(decltype(rhea::EvalSection::extra_body), std::string);
LINKS(static_cast<Member<rhea::EvalSection, void(KeyTable &)>>(&rhea::EvalSection::declare));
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
SAME(decltype(rhea::TaskConfig::response_schema), std::string);
SAME(decltype(rhea::TaskConfig::table), std::shared_ptr<const TableTask>);
SAME(decltype(rhea::TaskConfig::origin), std::shared_ptr<const TaskOrigin>);
SAME(decltype(rhea::TaskConfig::schemas), std::shared_ptr<LoggedSchemas>);
LINKS(static_cast<Member<rhea::TaskConfig, void(KeyTable &)>>(&rhea::TaskConfig::declare));
VALID(rhea::TaskConfig{.prompt = value<std::string>(), .answer = value<std::string>(), .text = value<std::string>(), .description = value<std::string>(), .choices = value<std::vector<std::string>>(), .chat = value<bool>(), .few_shot = value<std::int64_t>(), .few_shot_path = value<std::string>(), .few_shot_split = value<std::string>(), .sampler = value<std::string>(), .stop = value<std::vector<std::string>>(), .ignore = value<std::vector<std::string>>(), .replace = value<std::vector<std::string>>(), .extract = value<std::string>(), .extract_last = value<std::string>(), .ignore_case = value<bool>(), .response_schema = value<std::string>(), .table = value<std::shared_ptr<const TableTask>>(), .origin = value<std::shared_ptr<const TaskOrigin>>(), .schemas = value<std::shared_ptr<LoggedSchemas>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 45)
#include <rhea/eval/chat_decoder.h>
namespace rhea {
static_assert(sizeof(rhea::ChatDecoder) > 0);
LINKS(&construct<rhea::ChatDecoder, const ChatConfig &, const std::string &, const Description &, const Tokenizer &, const std::vector<std::int32_t> &>);
LINKS(static_cast<Member<rhea::ChatDecoder, bool() const>>(&rhea::ChatDecoder::fills_table));
LINKS(static_cast<Member<rhea::ChatDecoder, void(const std::string &, const Conversation::Prompt &, const ChatTemplate &, GenerateOptions &)>>(&rhea::ChatDecoder::prepare));
LINKS(static_cast<Pointer<std::string(std::string_view)>>(&rhea::with_attached_picture));
}
#endif

#if (!defined(SECTION) || SECTION == 46)
#include <rhea/eval/scores/results.h>
namespace rhea {
static_assert(sizeof(rhea::ModelResults) > 0);
SAME(decltype(rhea::ModelResults::name), std::string);
SAME(decltype(rhea::ModelResults::outcomes), std::vector<Outcome>);
SAME(decltype(rhea::ModelResults::metrics), std::vector<Metric>);
VALID(rhea::ModelResults{.name = value<std::string>(), .outcomes = value<std::vector<Outcome>>(), .metrics = value<std::vector<Metric>>()});
static_assert(sizeof(rhea::Results) > 0);
LINKS(static_cast<Member<rhea::Results, void(std::string, const Task &, std::vector<Outcome>)>>(&rhea::Results::add));
LINKS(static_cast<Member<rhea::Results, void()>>(&rhea::Results::lead_with_exact_match));
LINKS(static_cast<Member<rhea::Results, const ResultDetails &() const>>(&rhea::Results::details));
LINKS(static_cast<Member<rhea::Results, void(ResultDetails)>>(&rhea::Results::set_details));
LINKS(static_cast<Member<rhea::Results, Scoreboard() const>>(&rhea::Results::scoreboard));
LINKS(static_cast<Member<rhea::Results, const std::vector<ModelResults> &() const>>(&rhea::Results::models));
LINKS(static_cast<Member<rhea::Results, std::string() const>>(&rhea::Results::table));
LINKS(static_cast<Member<rhea::Results, std::string(std::string_view) const>>(&rhea::Results::brief_table));
LINKS(static_cast<Member<rhea::Results, std::string() const>>(&rhea::Results::verdict));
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
SAME(decltype(rhea::Metric::direction), std::optional<bool>);
SAME(decltype(rhea::Metric::own_interval), std::optional<Interval>);
LINKS(static_cast<Member<rhea::Metric, bool() const>>(&rhea::Metric::higher_is_better));
LINKS(static_cast<Member<rhea::Metric, double() const>>(&rhea::Metric::standard_error));
LINKS(static_cast<Member<rhea::Metric, std::optional<std::int64_t>() const>>(&rhea::Metric::count));
LINKS(static_cast<Member<rhea::Metric, std::optional<Interval>() const>>(&rhea::Metric::interval));
VALID(rhea::Metric{.name = value<std::string>(), .value = value<double>(), .is_fraction = value<bool>(), .is_binary = value<bool>(), .deviations = value<std::vector<double>>(), .direction = value<std::optional<bool>>(), .own_interval = value<std::optional<Interval>>()});
static_assert(sizeof(rhea::Interval) > 0);
SAME(decltype(rhea::Interval::low), double);
SAME(decltype(rhea::Interval::high), double);
VALID(rhea::Interval{.low = value<double>(), .high = value<double>()});
}
#endif

// rhea/eval/scores/run_task.h: as in ead3562

// rhea/eval/scores/task_progress.h: as in ead3562

// rhea/eval/tasks/task.h: as in 3d9d9048
