#if (!defined(SECTION) || SECTION == 36)
#include <rhea/distributed/mesh.h>
namespace rhea {
static_assert(sizeof(rhea::MeshDim) > 0);
SAME(decltype(rhea::MeshDim::name), std::string);
SAME(decltype(rhea::MeshDim::size), int);
VALID(rhea::MeshDim{.name = value<std::string>(), .size = value<int>()});
static_assert(sizeof(rhea::Mesh) > 0);
LINKS(&construct<rhea::Mesh, const Ranks &, std::vector<MeshDim>>);
LINKS(&construct<rhea::Mesh, const World &, std::vector<MeshDim>>);
LINKS(static_cast<Member<rhea::Mesh, int(std::string_view) const>>(&rhea::Mesh::size));
LINKS(static_cast<Member<rhea::Mesh, int(std::string_view) const>>(&rhea::Mesh::rank));
LINKS(static_cast<Member<rhea::Mesh, ProcessGroup &(std::string_view) const>>(&rhea::Mesh::group));
LINKS(static_cast<Member<rhea::Mesh, ProcessGroup &(std::initializer_list<std::string_view>) const>>(&rhea::Mesh::flattened_group));
static_assert(sizeof(rhea::BatchDimInfo) > 0);
SAME(decltype(rhea::BatchDimInfo::size), int);
SAME(decltype(rhea::BatchDimInfo::rank), int);
VALID(rhea::BatchDimInfo{.size = value<int>(), .rank = value<int>()});
LINKS(static_cast<Pointer<BatchDimInfo(const Mesh &)>>(&rhea::batch_dim_info));
SAME(decltype(rhea::kDataParallelReplicate), const std::string_view);
SAME(decltype(rhea::kDataParallelShard), const std::string_view);
SAME(decltype(rhea::kPipelineParallel), const std::string_view);
SAME(decltype(rhea::kContextParallel), const std::string_view);
SAME(decltype(rhea::kTensorParallel), const std::string_view);
SAME(decltype(rhea::kExpertParallel), const std::string_view);
}
#endif

#if (!defined(SECTION) || SECTION == 37)
#include <rhea/distributed/process_group.h>
namespace rhea {
VALID(rhea::ReduceOp::kSum);
VALID(rhea::ReduceOp::kMax);
VALID(rhea::ReduceOp::kMin);
static_assert(sizeof(rhea::Pending) > 0);
LINKS(&construct<rhea::Pending>);
LINKS(&construct<rhea::Pending, std::function<void ()>>);
LINKS(static_cast<Member<rhea::Pending, void()>>(&rhea::Pending::wait));
static_assert(sizeof(rhea::ProcessGroup) > 0);
LINKS(static_cast<Member<rhea::ProcessGroup, int() const>>(&rhea::ProcessGroup::rank));
LINKS(static_cast<Member<rhea::ProcessGroup, int() const>>(&rhea::ProcessGroup::size));
LINKS(static_cast<Member<rhea::ProcessGroup, void(at::Tensor &, ReduceOp)>>(&rhea::ProcessGroup::all_reduce));
LINKS(static_cast<Member<rhea::ProcessGroup, void(at::Tensor &, int)>>(&rhea::ProcessGroup::broadcast));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(std::vector<at::Tensor>)>>(&rhea::ProcessGroup::all_gather));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(std::vector<at::Tensor>)>>(&rhea::ProcessGroup::reduce_scatter));
LINKS(static_cast<Member<rhea::ProcessGroup, void()>>(&rhea::ProcessGroup::barrier));
LINKS(static_cast<Member<rhea::ProcessGroup, void() const>>(&rhea::ProcessGroup::require_all));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(const std::vector<at::Tensor> &, const std::vector<at::Tensor> &)>>(&rhea::ProcessGroup::all_to_all));
SAME(decltype(rhea::ProcessGroup::kMessageTags), const int);
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(const at::Tensor &, int, int)>>(&rhea::ProcessGroup::send));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(const at::Tensor &, int, int)>>(&rhea::ProcessGroup::recv));
struct SubclassOfProcessGroup : rhea::ProcessGroup {
  int rank() const override;
  int size() const override;
  void all_reduce(at::Tensor &, ReduceOp) override;
  void broadcast(at::Tensor &, int) override;
  Pending all_gather(std::vector<at::Tensor>) override;
  Pending reduce_scatter(std::vector<at::Tensor>) override;
  void barrier() override;
  void require_all() const override;
  Pending all_to_all(const std::vector<at::Tensor> &, const std::vector<at::Tensor> &) override;
  Pending send(const at::Tensor &, int, int) override;
  Pending recv(const at::Tensor &, int, int) override;
};
static_assert(!std::is_abstract_v<SubclassOfProcessGroup>);
LINKS(static_cast<Pointer<std::shared_ptr<ProcessGroup>()>>(&rhea::single_rank_group));
LINKS(static_cast<Pointer<void(ProcessGroup &, std::vector<at::Tensor> &)>>(&rhea::all_reduce_sum));
LINKS(static_cast<Pointer<double(ProcessGroup &, double, ReduceOp)>>(&rhea::all_reduce));
LINKS(static_cast<Pointer<std::int64_t(ProcessGroup &, std::int64_t, ReduceOp)>>(&rhea::all_reduce));
LINKS(static_cast<Pointer<std::vector<std::string>(ProcessGroup &, std::string_view)>>(&rhea::all_gather));
}
#endif

#if (!defined(SECTION) || SECTION == 38)
#include <rhea/distributed/world.h>
namespace rhea {
static_assert(sizeof(rhea::WorldOptions) > 0);
SAME(decltype(rhea::WorldOptions::device), std::string);
SAME(decltype(rhea::WorldOptions::init_timeout), std::chrono::seconds);
SAME(decltype(rhea::WorldOptions::train_timeout), std::chrono::seconds);
SAME(decltype(rhea::WorldOptions::collectives), std::string);
VALID(rhea::WorldOptions{.device = value<std::string>(), .init_timeout = value<std::chrono::seconds>(), .train_timeout = value<std::chrono::seconds>(), .collectives = value<std::string>()});
static_assert(sizeof(rhea::World) > 0);
LINKS(&construct<rhea::World, const WorldOptions &>);
LINKS(static_cast<Member<rhea::World, int() const>>(&rhea::World::rank));
LINKS(static_cast<Member<rhea::World, int() const>>(&rhea::World::size));
LINKS(static_cast<Member<rhea::World, int() const>>(&rhea::World::local_rank));
LINKS(static_cast<Member<rhea::World, at::Device() const>>(&rhea::World::device));
LINKS(static_cast<Member<rhea::World, const std::string &() const>>(&rhea::World::device_name));
LINKS(static_cast<Member<rhea::World, ProcessGroup &() const>>(&rhea::World::group));
LINKS(static_cast<Member<rhea::World, void() const>>(&rhea::World::wait_for_all));
LINKS(static_cast<Member<rhea::World, const Ranks &() const>>(&rhea::World::ranks));
LINKS(static_cast<Member<rhea::World, std::shared_ptr<ProcessGroup>(const std::string &, const std::vector<int> &) const>>(&rhea::World::subgroup));
static_assert(sizeof(rhea::Ranks) > 0);
LINKS(&construct<rhea::Ranks>);
LINKS(&construct<rhea::Ranks, std::shared_ptr<c10d::Store>, int, int, GlooOptions, std::chrono::seconds, std::optional<at::Device>>);
VALID(new rhea::Ranks(value<std::shared_ptr<c10d::Store>>(), value<int>(), value<int>(), value<GlooOptions>(), value<std::chrono::seconds>()));
LINKS(static_cast<Member<rhea::Ranks, int() const>>(&rhea::Ranks::rank));
LINKS(static_cast<Member<rhea::Ranks, int() const>>(&rhea::Ranks::size));
LINKS(static_cast<Member<rhea::Ranks, ProcessGroup &() const>>(&rhea::Ranks::group));
LINKS(static_cast<Member<rhea::Ranks, const PeerWatch *() const>>(&rhea::Ranks::watch));
LINKS(static_cast<Member<rhea::Ranks, std::shared_ptr<ProcessGroup>(const std::string &, const std::vector<int> &) const>>(&rhea::Ranks::subgroup));
LINKS(static_cast<Member<rhea::Ranks, std::shared_ptr<ProcessGroup>(const std::string &) const>>(&rhea::Ranks::background_group));
static_assert(sizeof(rhea::GlooOptions) > 0);
SAME(decltype(rhea::GlooOptions::addresses), std::vector<std::string>);
SAME(decltype(rhea::GlooOptions::timeout), std::chrono::seconds);
SAME(decltype(rhea::GlooOptions::watch), std::shared_ptr<PeerWatch>);
SAME(decltype(rhea::GlooOptions::waits_for_ever), bool);
SAME(decltype(rhea::GlooOptions::collectives_wait_too), bool);
VALID(rhea::GlooOptions{.addresses = value<std::vector<std::string>>(), .timeout = value<std::chrono::seconds>(), .watch = value<std::shared_ptr<PeerWatch>>(), .waits_for_ever = value<bool>(), .collectives_wait_too = value<bool>()});
static_assert(sizeof(rhea::PeerWatch) > 0);
LINKS(&construct<rhea::PeerWatch>);
LINKS(&construct<rhea::PeerWatch, c10d::Store &, int, int, const std::string &, std::chrono::seconds>);
LINKS(static_cast<Member<rhea::PeerWatch, bool(c10::ivalue::Future &, std::chrono::milliseconds) const>>(&rhea::PeerWatch::wait));
LINKS(static_cast<Member<rhea::PeerWatch, std::optional<Loss>(std::chrono::milliseconds) const>>(&rhea::PeerWatch::lost));
LINKS(static_cast<Member<rhea::PeerWatch, std::optional<Loss>() const>>(&rhea::PeerWatch::find_hanging));
LINKS(static_cast<Member<rhea::PeerWatch, void() const>>(&rhea::PeerWatch::find_silent));
LINKS(static_cast<Member<rhea::PeerWatch, void() const>>(&rhea::PeerWatch::break_off));
static_assert(sizeof(rhea::PeerWatch::Interrupt) > 0);
LINKS(&construct<rhea::PeerWatch::Interrupt, const PeerWatch &, std::function<void ()>>);
static_assert(sizeof(rhea::PeerWatch::Waiting) > 0);
LINKS(&construct<rhea::PeerWatch::Waiting, const PeerWatch &>);
static_assert(sizeof(rhea::Loss) > 0);
SAME(decltype(rhea::Loss::rank), int);
SAME(decltype(rhea::Loss::hangs), bool);
VALID(rhea::Loss{.rank = value<int>(), .hangs = value<bool>()});
}
#endif
