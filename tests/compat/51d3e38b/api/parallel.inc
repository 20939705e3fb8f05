#if (!defined(SECTION) || SECTION == 99)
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
LINKS(static_cast<Pointer<std::size_t(const Layout &)>>(&rhea::count_hooks));
}
#endif

// rhea/parallel/schedule.h: as in ead3562

// rhea/parallel/sharded_optimizer.h: as in ead3562
