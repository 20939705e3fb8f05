// rhea/distributed/mesh.h: as in ead3562

// rhea/distributed/process_group.h: as in ead3562

#if (!defined(SECTION) || SECTION == 39)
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
LINKS(static_cast<Member<rhea::World, void(bool) const>>(&rhea::World::set_starting));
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
LINKS(static_cast<Member<rhea::PeerWatch, std::chrono::seconds(std::chrono::seconds) const>>(&rhea::PeerWatch::startup_timeout));
LINKS(static_cast<Member<rhea::PeerWatch, std::chrono::seconds(std::chrono::seconds) const>>(&rhea::PeerWatch::current_timeout));
LINKS(static_cast<Member<rhea::PeerWatch, const char *(std::chrono::seconds) const>>(&rhea::PeerWatch::timeout_key));
LINKS(static_cast<Member<rhea::PeerWatch, void(bool) const>>(&rhea::PeerWatch::set_starting));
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
