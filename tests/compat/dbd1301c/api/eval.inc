#if (!defined(SECTION) || SECTION == 40)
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
LINKS(static_cast<Member<rhea::TaskConfig, void(KeyTable &)>>(&rhea::TaskConfig::declare));
VALID(rhea::TaskConfig{.prompt = value<std::string>(), .answer = value<std::string>(), .text = value<std::string>(), .description = value<std::string>(), .choices = value<std::vector<std::string>>(), .chat = value<bool>(), .few_shot = value<std::int64_t>(), .few_shot_path = value<std::string>(), .few_shot_split = value<std::string>(), .sampler = value<std::string>(), .stop = value<std::vector<std::string>>(), .ignore = value<std::vector<std::string>>(), .replace = value<std::vector<std::string>>(), .extract = value<std::string>(), .extract_last = value<std::string>(), .ignore_case = value<bool>(), .response_schema = value<std::string>(), .table = value<std::shared_ptr<const TableTask>>(), .origin = value<std::shared_ptr<const TaskOrigin>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 41)
#include <rhea/eval/chat_decoder.h>
namespace rhea {
static_assert(sizeof(rhea::ChatDecoder) > 0);
LINKS(&construct<rhea::ChatDecoder, const ChatConfig &, const std::string &, const Description &, const Tokenizer &, const std::vector<std::int32_t> &>);
LINKS(static_cast<Member<rhea::ChatDecoder, bool() const>>(&rhea::ChatDecoder::fills_table));
LINKS(static_cast<Member<rhea::ChatDecoder, void(const std::string &, const Conversation::Prompt &, const ChatTemplate &, GenerateOptions &)>>(&rhea::ChatDecoder::prepare));
}
#endif

// rhea/eval/scores/results.h: as in 3d9d9048

// rhea/eval/scores/run_task.h: as in ead3562

// rhea/eval/scores/task_progress.h: as in ead3562

// rhea/eval/tasks/task.h: as in 3d9d9048
