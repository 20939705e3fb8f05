#if (!defined(SECTION) || SECTION == 94)
#include <rhea/parallel/layout.h>
namespace rhea {
static_assert(sizeof(rhea::Layout) > 0);
LINKS(&construct<rhea::Layout, ProcessGroup &>);
SAME(decltype(rhea::Layout::ranks), ProcessGroup *);
SAME(decltype(rhea::Layout::shards), ProcessGroup *);
SAME(decltype(rhea::Layout::is_first_copy), bool);
SAME(decltype(rhea::Layout::exchange), std::shared_ptr<Exchange>);
SAME(decltype(rhea::Layout::tensor), ProcessGroup *);
SAME(decltype(rhea::Layout::context), ProcessGroup *);
SAME(decltype(rhea::Layout::pipeline), std::shared_ptr<PipelineRunner>);
SAME(decltype(rhea::Layout::full_weights), std::shared_ptr<FullWeights>);
SAME(decltype(rhea::Layout::experts), ProcessGroup *);
SAME(decltype(rhea::Layout::expert_shards), ProcessGroup *);
LINKS(static_cast<Member<rhea::Layout, bool() const>>(&rhea::Layout::is_sharded));
LINKS(static_cast<Member<rhea::Layout, int() const>>(&rhea::Layout::model_parallel_size));
LINKS(static_cast<Member<rhea::Layout, bool() const>>(&rhea::Layout::reports_loss));
LINKS(static_cast<Member<rhea::Layout, int() const>>(&rhea::Layout::loss_copies));
VALID(rhea::Reshard::kDefault);
VALID(rhea::Reshard::kAlways);
VALID(rhea::Reshard::kNever);
static_assert(sizeof(rhea::PipelineOptions) > 0);
SAME(decltype(rhea::PipelineOptions::schedule), std::string);
SAME(decltype(rhea::PipelineOptions::layers_per_stage), std::int64_t);
SAME(decltype(rhea::PipelineOptions::first_stage_less_layers), std::int64_t);
SAME(decltype(rhea::PipelineOptions::last_stage_less_layers), std::int64_t);
VALID(rhea::PipelineOptions{.schedule = value<std::string>(), .layers_per_stage = value<std::int64_t>(), .first_stage_less_layers = value<std::int64_t>(), .last_stage_less_layers = value<std::int64_t>()});
static_assert(sizeof(rhea::ParallelOptions) > 0);
SAME(decltype(rhea::ParallelOptions::reshard_after_forward), Reshard);
SAME(decltype(rhea::ParallelOptions::accumulate_unsharded), bool);
SAME(decltype(rhea::ParallelOptions::pipeline), PipelineOptions);
VALID(rhea::ParallelOptions{.reshard_after_forward = value<Reshard>(), .accumulate_unsharded = value<bool>(), .pipeline = value<PipelineOptions>()});
static_assert(sizeof(rhea::ModelParallelDegrees) > 0);
SAME(decltype(rhea::ModelParallelDegrees::tensor), int);
SAME(decltype(rhea::ModelParallelDegrees::pipeline), int);
SAME(decltype(rhea::ModelParallelDegrees::context), int);
SAME(decltype(rhea::ModelParallelDegrees::expert), int);
VALID(rhea::ModelParallelDegrees{.tensor = value<int>(), .pipeline = value<int>(), .context = value<int>(), .expert = value<int>()});
LINKS(static_cast<Pointer<void(const Model &, const ModelParallelDegrees &, const PipelineOptions &)>>(&rhea::check_parallelism));
LINKS(static_cast<Pointer<Layout(Model &, const World &, const Mesh &, const ParallelOptions &)>>(&rhea::parallelize));
static_assert(sizeof(rhea::ParallelGroups) > 0);
SAME(decltype(rhea::ParallelGroups::ranks), ProcessGroup &);
SAME(decltype(rhea::ParallelGroups::shards), ProcessGroup &);
SAME(decltype(rhea::ParallelGroups::replicas), ProcessGroup &);
SAME(decltype(rhea::ParallelGroups::tensor), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::context), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::pipeline), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::experts), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::expert_shards), ProcessGroup *);
VALID(rhea::ParallelGroups{.ranks = value<ProcessGroup &>(), .shards = value<ProcessGroup &>(), .replicas = value<ProcessGroup &>(), .tensor = value<ProcessGroup *>(), .context = value<ProcessGroup *>(), .pipeline = value<ProcessGroup *>(), .experts = value<ProcessGroup *>(), .expert_shards = value<ProcessGroup *>()});
LINKS(static_cast<Pointer<ParallelGroups(ProcessGroup &, const Mesh &)>>(&rhea::parallel_groups));
LINKS(static_cast<Pointer<Layout(Model &, const ParallelGroups &, const ParallelOptions &)>>(&rhea::parallelize));
LINKS(static_cast<Pointer<void(const Layout &, bool)>>(&rhea::begin_microbatch));
LINKS(static_cast<Pointer<void(const Layout &, Model &, bool)>>(&rhea::end_microbatch));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::begin_pipelined_step));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::abandon_microbatch));
LINKS(static_cast<Pointer<bool(const Parameter &)>>(&rhea::is_split));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::gather_weights));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::release_weights));
}
#endif

#if (!defined(SECTION) || SECTION == 95)
#include <rhea/parallel/schedule.h>
namespace rhea {
static_assert(sizeof(rhea::PipelineStage) > 0);
SAME(decltype(rhea::PipelineStage::first_part), std::int64_t);
SAME(decltype(rhea::PipelineStage::end_part), std::int64_t);
LINKS(static_cast<Member<rhea::PipelineStage, bool(std::int64_t) const>>(&rhea::PipelineStage::has));
VALID(rhea::PipelineStage{.first_part = value<std::int64_t>(), .end_part = value<std::int64_t>()});
LINKS(static_cast<Pointer<std::vector<PipelineStage>(std::int64_t, int, const PipelineOptions &)>>(&rhea::split_into_stages));
static_assert(sizeof(rhea::Action) > 0);
SAME(decltype(rhea::Action::is_backward), bool);
SAME(decltype(rhea::Action::stage), int);
SAME(decltype(rhea::Action::microbatch), int);
LINKS(static_cast<Member<rhea::Action, bool(const Action &) const>>(&rhea::Action::operator==));
VALID(rhea::Action{.is_backward = value<bool>(), .stage = value<int>(), .microbatch = value<int>()});
SAME(rhea::Schedule, std::vector<std::vector<Action>>);
LINKS(static_cast<Pointer<Schedule(const std::string &, int, int, int)>>(&rhea::build_schedule));
LINKS(static_cast<Pointer<Schedule(Schedule)>>(&rhea::without_backward));
static_assert(sizeof(rhea::Timeline) > 0);
SAME(decltype(rhea::Timeline::stages), int);
SAME(decltype(rhea::Timeline::starts), std::vector<double>);
SAME(decltype(rhea::Timeline::bubble), double);
LINKS(static_cast<Member<rhea::Timeline, double(const Action &) const>>(&rhea::Timeline::start));
LINKS(static_cast<Member<rhea::Timeline, std::size_t(const Action &) const>>(&rhea::Timeline::index));
VALID(rhea::Timeline{.stages = value<int>(), .starts = value<std::vector<double>>(), .bubble = value<double>()});
LINKS(static_cast<Pointer<Timeline(const Schedule &, std::span<const double>)>>(&rhea::simulate));
LINKS(static_cast<Pointer<double(std::span<const Action>, std::span<const double>)>>(&rhea::peak_in_flight));
}
#endif

#if (!defined(SECTION) || SECTION == 96)
#include <rhea/parallel/sharded_optimizer.h>
namespace rhea {
LINKS(static_cast<Pointer<void(Optimizer &, const Model &, const Layout &)>>(&rhea::shard_optimizer));
}
#endif
