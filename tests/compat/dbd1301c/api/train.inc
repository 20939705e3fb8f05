// rhea/train/budget.h: as in ead3562

// rhea/train/build.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 128)
#include <rhea/train/checkpointer.h>
namespace rhea {
static_assert(sizeof(rhea::Checkpointer) > 0);
LINKS(&construct<rhea::Checkpointer, const TrainConfig &, const World &, const Layout &, RunFolder &, const Tokenizer &>);
LINKS(static_cast<Member<rhea::Checkpointer, std::optional<std::int64_t>(const TrainingState &)>>(&rhea::Checkpointer::load));
LINKS(static_cast<Member<rhea::Checkpointer, const StartingPoint &() const>>(&rhea::Checkpointer::start));
LINKS(static_cast<Member<rhea::Checkpointer, const RunIdentity &() const>>(&rhea::Checkpointer::identity));
LINKS(static_cast<Member<rhea::Checkpointer, const RunSpec &() const>>(&rhea::Checkpointer::spec));
LINKS(static_cast<Member<rhea::Checkpointer, std::int64_t() const>>(&rhea::Checkpointer::saved_weights));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &)>>(&rhea::Checkpointer::save_if_due));
LINKS(static_cast<Member<rhea::Checkpointer, std::string(const TrainingState &, bool)>>(&rhea::Checkpointer::finish));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &, const std::filesystem::path &, std::map<std::string, std::string>)>>(&rhea::Checkpointer::save_weights));
LINKS(static_cast<Member<rhea::Checkpointer, void(const std::string &, std::string)>>(&rhea::Checkpointer::add_file));
LINKS(static_cast<Member<rhea::Checkpointer, void(const std::string &, const std::string &, const std::string &)>>(&rhea::Checkpointer::correct_setting));
LINKS(static_cast<Member<rhea::Checkpointer, void(std::chrono::milliseconds)>>(&rhea::Checkpointer::set_retry_pause));
LINKS(&construct<rhea::Checkpointer, const PretrainConfig &, const World &>);
}
#endif

// rhea/train/evaluation/build_evaluator.h: as in ead3562

// rhea/train/gradients.h: as in 51d3e38b

// rhea/train/losses.h: as in ead3562

// rhea/train/memory/memory_check.h: as in 51d3e38b

// rhea/train/microbatch.h: as in ead3562

// rhea/train/mixed_precision.h: as in 51d3e38b

// rhea/train/objectives/objective.h: as in ead3562

// rhea/train/plan/plan.h: as in 3d9d9048

// rhea/train/plan/training_run.h: as in 3d9d9048

// rhea/train/profiler.h: as in ead3562

// rhea/train/program.h: as in 35987b3

// rhea/train/progress.h: as in ead3562

// rhea/train/run/bookkeeping.h: as in ead3562

// rhea/train/run/finetune_results.h: as in ead3562

#if (!defined(SECTION) || SECTION == 143)
#include <rhea/train/run/prepare_model.h>
namespace rhea {
static_assert(sizeof(rhea::PreparedModel) > 0);
SAME(decltype(rhea::PreparedModel::precision), MixedPrecision);
SAME(decltype(rhea::PreparedModel::layout), Layout);
VALID(rhea::PreparedModel{.precision = value<MixedPrecision>(), .layout = value<Layout>()});
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const Mesh &)>>(&rhea::prepare_model));
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const ParallelGroups &)>>(&rhea::prepare_model));
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, at::Device, const ParallelGroups &)>>(&rhea::prepare_model));
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const Mesh &)>>(&rhea::configure_model));
}
#endif

// rhea/train/run_folder.h: as in 51d3e38b

// rhea/train/run_length.h: as in 51d3e38b

#if (!defined(SECTION) || SECTION == 146)
#include <rhea/train/run_log.h>
namespace rhea {
static_assert(sizeof(rhea::RunLog) > 0);
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const Tokenizer &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const RunSpec &) const>>(&rhea::RunLog::save_spec));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const StepLosses &, double)>>(&rhea::RunLog::count_step));
LINKS(static_cast<Member<rhea::RunLog, bool(const Progress &, const Budget &) const>>(&rhea::RunLog::is_due));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const StepTotals &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const ValidationResult &)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, const HeldOutText *() const>>(&rhea::RunLog::held_out_text));
LINKS(static_cast<Member<rhea::RunLog, void(const HeldOutText &)>>(&rhea::RunLog::set_held_out_text));
LINKS(static_cast<Member<rhea::RunLog, void(const MemoryPlan &)>>(&rhea::RunLog::replace_plan));
LINKS(static_cast<Member<rhea::RunLog, void(double)>>(&rhea::RunLog::exclude));
LINKS(static_cast<Member<rhea::RunLog, void(ScoringCost)>>(&rhea::RunLog::expect_scoring));
LINKS(static_cast<Member<rhea::RunLog, std::function<void (double)>(std::string)>>(&rhea::RunLog::show_activity));
LINKS(static_cast<Member<rhea::RunLog, void(std::string)>>(&rhea::RunLog::set_stop_cause));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const std::string &)>>(&rhea::RunLog::finish));
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const std::string &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const GlobalLosses &, const at::Tensor &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(Progress, const Budget &, const std::string &, bool)>>(&rhea::RunLog::finish));
LINKS(static_cast<Member<rhea::RunLog, bool() const>>(&rhea::RunLog::is_finished));
static_assert(sizeof(rhea::MemoryPlan) > 0);
SAME(decltype(rhea::MemoryPlan::weights), std::int64_t);
SAME(decltype(rhea::MemoryPlan::gradients), std::int64_t);
SAME(decltype(rhea::MemoryPlan::optimizer), std::int64_t);
SAME(decltype(rhea::MemoryPlan::activations), std::int64_t);
SAME(decltype(rhea::MemoryPlan::buffers), std::int64_t);
SAME(decltype(rhea::MemoryPlan::checkpoint), std::int64_t);
SAME(decltype(rhea::MemoryPlan::program), std::int64_t);
SAME(decltype(rhea::MemoryPlan::peak), std::int64_t);
VALID(rhea::MemoryPlan{.weights = value<std::int64_t>(), .gradients = value<std::int64_t>(), .optimizer = value<std::int64_t>(), .activations = value<std::int64_t>(), .buffers = value<std::int64_t>(), .checkpoint = value<std::int64_t>(), .program = value<std::int64_t>(), .peak = value<std::int64_t>()});
static_assert(sizeof(rhea::ScoringCost) > 0);
SAME(decltype(rhea::ScoringCost::steps_left), std::function<double (std::int64_t, std::int64_t)>);
VALID(rhea::ScoringCost{.steps_left = value<std::function<double (std::int64_t, std::int64_t)>>()});
}
#endif

// rhea/train/sample.h: as in ead3562

// rhea/train/step.h: as in ead3562

// rhea/train/training_state.h: as in 3d9d9048

// rhea/train/validate.h: as in ead3562
