#include "rhea/ft/replicas/replicas.h"

#include "rhea/checkpoint/manager.h"
#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/config/fault_tolerant_config.h"
#include "rhea/ft/lighthouse/activity.h"
#include "rhea/ft/replicas/checkpoint_watch.h"
#include "rhea/ft/replicas/compute_writes.h"
#include "rhea/ft/replicas/frozen_weights.h"
#include "rhea/ft/replicas/handshake.h"
#include "rhea/ft/replicas/link_watch.h"
#include "rhea/ft/replicas/nan_search.h"
#include "rhea/ft/replicas/network.h"
#include "rhea/ft/replicas/relayed_step.h"
#include "rhea/ft/replicas/undecided_step.h"
#include "rhea/ft/replicas/workers.h"
#include "rhea/models/model.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <c10/util/ScopeExit.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <future>
#include <iterator>
#include <thread>
#include <utility>

namespace rhea {
namespace {

using ft::Clock, ft::Member, ft::Quorum;

// For the other ranks of the group; only the first one speaks to the lighthouse.
std::string to_text(const Quorum& quorum) {
  nlohmann::json members = nlohmann::json::array();
  for (const Member& member : quorum.members) {
    members.push_back({member.replica_id, member.address, member.store_address, member.step, member.ranks, member.settings,
                       member.commit_failures});
  }
  return dump_json(nlohmann::json({quorum.id, members}));
}

Quorum to_quorum(const std::string& text) {
  const auto values = parse_json(text);
  Quorum quorum{.id = values[0]};
  for (const auto& member : values[1]) {
    quorum.members.push_back({.replica_id = member[0],
                              .address = member[1],
                              .store_address = member[2],
                              .step = member[3],
                              .ranks = member[4],
                              .commit_failures = member[6],
                              .settings = member[5]});
  }
  return quorum;
}

// Short, since a replica that hangs costs the others this time. Large jobs and slow networks get more.
std::chrono::seconds rendezvous_timeout(int ranks, int failed_attempts) {
  constexpr int kLeastSeconds = 5;
  constexpr int kRanksPerSecond = 50;
  constexpr int kMostFactor = 12;
  return std::chrono::seconds((kLeastSeconds + (ranks / kRanksPerSecond)) * std::min(1 + failed_attempts, kMostFactor));
}

// A rank must give up on another replica before the ranks of its own replica, which wait for it, give up on it.
std::chrono::seconds cross_replica_timeout(std::chrono::seconds inner, const ReplicaMesh& mesh) {
  return mesh.is_hierarchical() ? inner - (inner / 4) : inner;
}

// Compares the ranks of one replica. The vote between replicas needs a second replica, and a third to spare the intact one.
void require_same_batch(ProcessGroup& ranks, std::int64_t checksum, std::int64_t step) {
  ranks.barrier();  // reading may take longer than a collective may
  at::Tensor checksums = at::zeros({ranks.size()}, at::kLong);
  const std::span all(checksums.data_ptr<std::int64_t>(), static_cast<std::size_t>(ranks.size()));
  all[static_cast<std::size_t>(ranks.rank())] = checksum;
  ranks.all_reduce(checksums, ReduceOp::kMax);
  for (std::size_t rank = 1; rank < all.size(); ++rank) {
    if (all[rank] != all.front()) {
      fail_usage(
          "step {}: batch checksum mismatch between ranks 0 and {} of this replica. Give all hosts identical copies of the "
          "dataset",
          step, rank);
    }
  }
}

template <std::size_t count>
std::array<bool, count> on_any_rank(ProcessGroup& ranks, std::array<bool, count> flags) {
  at::Tensor reduced = at::tensor(std::vector<std::int64_t>(flags.begin(), flags.end()), at::kLong);
  ranks.all_reduce(reduced, ReduceOp::kMax);
  std::copy_n(reduced.const_data_ptr<std::int64_t>(), count, flags.begin());
  return flags;
}

}  // namespace

ReplicaOptions replica_options(const TrainConfig& config, const FaultToleranceConfig& replica) {
  const char* named = std::getenv("TORCHFT_LIGHTHOUSE");
  const std::string& lighthouse = replica.lighthouse;
  return {.lighthouse = !lighthouse.empty() ? lighthouse
                        : named != nullptr  ? named
                                            : "http://localhost:29510",
          .name = fmt::format("replica-{}", replica.replica_id),
          .settings = learning_settings(config),
          .microbatches = config.training.global_batch_size / config.training.local_batch_size,
          .folder = std::filesystem::path(config.job.dump_folder) / "state",
          .timeout = std::chrono::seconds(config.comm.train_timeout_seconds),
          .tokenizer = std::filesystem::path(config.job.dump_folder) / "tokenizer"};
}

Replicas::Replicas(ReplicaOptions options, const World& world, ReplicaMesh& mesh, const Layout& layout,
                   const TrainingState& state, StepFunctions functions)
    : options_(std::move(options)),
      world_(world),
      mesh_(mesh),
      layout_(layout),
      state_(state),
      functions_(std::move(functions)),
      replica_id_(all_gather(world.group(), unique_id(options_.name)).front()),
      undecided_(std::make_unique<UndecidedStep>()),
      nan_search_(std::make_unique<NanSearch>()),
      frozen_(std::make_unique<FrozenBallot>()),
      writes_(std::make_unique<ComputeWrites>(state)),
      relayed_(std::make_unique<RelayedStep>()) {
  options_.folder /= fmt::format("rank-{}", world.rank());
  std::filesystem::remove_all(options_.folder);  // of an earlier process
  std::filesystem::create_directories(options_.folder);
  copies_ = std::make_unique<CheckpointManager>(CheckpointOptions{.folder = options_.folder, .keep_latest_k = 1});
  network_ = std::make_unique<Network>(options_.lighthouse, options_.folder, /*speaks=*/world.rank() == 0, options_.timeout);
  addresses_ = all_gather(world.group(), network_->address());
}

Replicas::~Replicas() {
  report_finished_job();  // before a replica that heals notices the loss
  leave();
  network_.reset();
  copies_.reset();
  std::error_code error;
  std::filesystem::remove_all(options_.folder, error);
  std::filesystem::remove(options_.folder.parent_path(), error);  // after the last rank
}

void Replicas::watch_checkpoints(const std::filesystem::path& folder) {
  checkpoints_ = std::make_unique<CheckpointWatch>(folder, world_);
}

// True only if every rank of this group says yes.
bool Replicas::all_say(bool yes) const {
  return all_reduce(world_.group(), static_cast<std::int64_t>(yes ? 1 : 0), ReduceOp::kMin) != 0;
}

bool Replicas::begin_step() {
  if (!find_quorum()) {
    return false;
  }
  std::vector<bool> skipped;
  for (std::int64_t i = 0; i < options_.microbatches; ++i) {
    const bool is_compared = i == 0;
    skipped.push_back(!is_own(i) && !is_compared);
  }
  state_.loader.skip_microbatches(std::move(skipped));
  step_position_ = state_.loader.position();
  return true;
}

bool Replicas::find_quorum() {
  if (handshake_.empty()) {
    prefetch_stream();
    wait_for_stream();  // before the lighthouse, or any other replica, counts on this one
    // Replicas that saved the same step in different quorums differ by rounding.
    const bool compares_weights = !options_.has_own_checkpoints || state_.progress.step == 0;
    const char* topology = world_.size() > 1 && !mesh_.is_hierarchical() ? "replica topology = flat\n" : "";
    handshake_ = options_.settings + topology + describe_inputs(options_.tokenizer, state_, world_, layout_, compares_weights);
    if (network_->speaks() && !may_repeat_steps_) {
      network_->lighthouse().set_job(job_hash(handshake_));
    }
  }
  while (functions_.goes_on()) {
    if (agreed_ == Wish::kWaitForMe && mesh_.met() != nullptr) {
      wait_for_all();
    }
    if (agreed_ == Wish::kNothing && mesh_.met() != nullptr) {
      return true;
    }
    const std::optional<Quorum> quorum = ask();
    if (!quorum) {
      require_unfinished_job();
      is_leaving_ = true;
      return false;
    }
    if (join(*quorum) && source_) {
      listen();
    }
  }
  return false;
}

// Nothing: a rank of this replica was asked to stop, or the job has finished.
std::optional<Quorum> Replicas::ask() {
  constexpr std::chrono::milliseconds kPoll{100};
  world_.group().barrier();  // which has no timeout
  if (stop_requested_anywhere(world_.group())) {
    return std::nullopt;
  }
  std::packaged_task<std::string(std::stop_token)> request([this](const std::stop_token& stop) {
    const auto gives_up = [&stop] { return stop.stop_requested(); };
    const auto quorum = network_->speaks() ? network_->ask(as_member(), gives_up) : std::nullopt;
    return quorum ? to_text(*quorum) : "";
  });
  std::future<std::string> answer = request.get_future();
  std::jthread asking(std::move(request));
  while (!all_say(answer.wait_for(kPoll) == std::future_status::ready)) {
    if (stop_requested_anywhere(world_.group())) {
      asking.request_stop();
    }
  }
  const std::string text = all_gather(world_.group(), answer.get()).front();
  return text.empty() ? std::nullopt : std::optional(to_quorum(text));
}

Member Replicas::as_member() const {
  const std::string store = network_->store_address();
  return {.replica_id = replica_id_,
          .address = "http://" + store,  // whoever keeps a connection to it sees it close when this process ends
          .store_address = store,
          .step = state_.progress.step,
          .ranks = world_.size(),
          .commit_failures = failed_heals_ > 0 ? failed_heals_ : failures_,  // which chooses the donor
          .settings = handshake_};
}

// False: a group was lost meanwhile.
bool Replicas::join(const Quorum& quorum) {
  if (checkpoints_) {  // before the rendezvous, whose success shows that the members have not trained on without this replica
    checkpoints_->note_later_steps(furthest(quorum).front()->step);
  }
  check_members(quorum);
  network_->set_failed_step(-1);  // before a member can ask for a new copy of that step
  *nan_search_ = {};
  bool has_met = true;
  if (quorum.id != quorum_id_ || mesh_.met() == nullptr || which_work(quorum) != works_) {
    try {
      meet(quorum);
      log_info("{} replica group{} from step {} on: {}", quorum.members.size(), quorum.members.size() == 1 ? "" : "s",
               furthest(quorum).front()->step + 1, ft::names_of(quorum.members));
    } catch (const std::exception& error) {
      if (!has_joined_ && dynamic_cast<const UsageError*>(&error) != nullptr) {
        throw;  // it has other settings than those that train already; they go on without it
      }
      log_warning("the replica groups did not come together, and try again: {}", reason_of(error));
      break_off();
      has_met = false;
    }
  }
  world_.group().barrier();  // the rendezvous has a timeout of its own
  if (!all_say(has_met)) {
    break_off();
    const bool reaches_all = !network_->speaks() || stop_requested() || network_->links().probe(quorum.members);
    world_.group().barrier();
    failed_rendezvous_ += all_say(reaches_all) ? 1 : 0;  // more time helps only a slow one
    return false;
  }
  failed_rendezvous_ = 0;
  has_joined_ = true;
  if (checkpoints_) {
    checkpoints_->require_none_intact();
  }
  // In fp16, sums have the others' loss scale, which a group that comes back does not know.
  const bool can_listen = !state_.precision.state() || furthest(quorum).size() == quorum.members.size();
  agreed_ = can_listen ? Wish::kNothing : Wish::kWaitForMe;
  state_.progress.pace = {};  // measured from here on by all: the length of the run follows from it
  hand_out_state(quorum);
  world_.group().barrier();  // one rank may have to copy for longer than a step may take
  return true;
}

void Replicas::leave() {
  pulse_.reset();
  stall_watch_.reset();
  mesh_.leave();
}

// After an attempt that failed. This rank may be the only one that knows, so the others must not take it for a planned end.
void Replicas::break_off() {
  ++failures_;
  if (mesh_.met() == nullptr) {
    return;
  }
  if (const PeerWatch* watch = mesh_.met()->ranks.watch()) {
    watch->break_off();
  }
  if (!mesh_.is_hierarchical()) {
    abandon_microbatch(layout_);
  }
  leave();
}

// Of the replica group that was lost first, as far as this rank knows.
std::string Replicas::name_of_lost() const {
  const PeerWatch* watch = mesh_.met()->ranks.watch();
  const auto lost = watch != nullptr ? watch->lost(std::chrono::seconds(0)) : std::nullopt;
  return lost ? names_.at(static_cast<std::size_t>(lost->rank / world_.size())) : "a replica group";
}

void Replicas::meet(const Quorum& quorum) {
  const ft::Activity::Wait wait(network_->activity());
  leave();
  quorum_id_ = quorum.id;
  works_ = which_work(quorum);
  must_poll_ = true;
  const int groups = static_cast<int>(quorum.members.size());
  const int place = static_cast<int>(ft::place_of(quorum.members, replica_id_));
  require_same_inputs(handshake_, furthest(quorum), quorum.members);
  for (const Member& member : quorum.members) {
    if (member.ranks != world_.size()) {
      fail_usage("{} has {} ranks, and this replica group {}: all must have as many", ft::name_of(member.replica_id),
                 member.ranks, world_.size());
    }
  }
  if (const Member& host = *furthest(quorum).front(); network_->speaks() && !network_->links().probe({host})) {
    fail("{} does not accept connections at {}", ft::name_of(host.replica_id), host.store_address);
  }
  std::vector<HostPort> processes;  // that must live
  std::ranges::transform(addresses_, std::back_inserter(processes), parse_address);
  std::ranges::transform(quorum.members, std::back_inserter(processes), parse_address, &Member::address);
  // A group that listens has nothing to compute, and waits for the others as long as they do.
  const bool listens = state_.progress.step < furthest(quorum).front()->step;
  const std::chrono::seconds timeout = cross_replica_timeout(options_.timeout, mesh_);
  const MeetingPlace meeting{.store = parse_address(furthest(quorum).front()->store_address),
                             .prefix = fmt::format("torchft/{}/0/{}", quorum.id, std::ranges::count(works_, true)),
                             .rank = place * world_.size() + world_.rank(),
                             .size = groups * world_.size(),
                             .dims = mesh_.dims(groups),
                             .address = network_->address(),
                             .gloo = {.addresses = {network_->host()}, .timeout = timeout, .waits_for_ever = listens}};
  const auto check_peers = [&, next_probe = Clock::now() + std::chrono::seconds(3)]() mutable {
    require_living(processes);
    if (network_->speaks() && Clock::now() > next_probe && !stop_requested()) {
      next_probe += options_.timeout / 2;
      if (!network_->links().probe(quorum.members)) {
        fail("a replica does not accept connections");
      }
    }
  };
  const int stride = mesh_.is_hierarchical() ? world_.size() : 1;
  mesh_.meet(meet_quorum(meeting, place_among_workers(meeting, works_, mesh_), check_peers, stride,
                         rendezvous_timeout(meeting.size, failed_rendezvous_)));
  if (const PeerWatch* watch = mesh_.met()->ranks.watch()) {
    // A group that is stopped, or whose network is cut, would else be waited for until the timeout of a long step.
    watch_for_hangs(quorum, *watch);
    watch_for_stalls(quorum, *watch);
  }
}

const std::string& Replicas::counterpart_address(std::size_t replica) const {
  const std::size_t flat_rank = (replica * static_cast<std::size_t>(world_.size())) + static_cast<std::size_t>(world_.rank());
  return mesh_.met()->addresses.at(mesh_.is_hierarchical() ? replica : flat_rank);
}

// Groups that are behind get the state of those that are not: each from two at once, so that one may have a full
// disk, and from others than the next one as far as there are enough. Each failure moves a group on to the next donors.
void Replicas::hand_out_state(const Quorum& quorum) {
  const std::vector<const Member*> sources = furthest(quorum);
  // Groups that train alone for some steps have states of their own for their optimizers, which do not fit together. Nor
  // do the files of different groups.
  const bool states_differ = state_.outer_optimizer != nullptr || functions_.files;
  const std::size_t at_once = states_differ ? 1 : std::min<std::size_t>(2, sources.size());
  workers_ = std::ssize(sources);
  undecided_->set_quorum_step(sources.front()->step);
  if (source_ && source_->step > sources.front()->step) {
    log_warning("no live replica has step {}, so training continues from step {}", source_->step, sources.front()->step);
  }
  source_.reset();
  names_.clear();
  place_ = ft::place_of(quorum.members, replica_id_);
  std::size_t given = 0;
  std::int64_t worker = 0;
  bool is_source = false;
  for (const Member& member : quorum.members) {
    names_.push_back(ft::name_of(member.replica_id));
    if (member.step == sources.front()->step) {
      if (member.replica_id == replica_id_) {
        number_ = worker;
      }
      ++worker;
      continue;
    }
    if (member.replica_id == replica_id_) {
      source_ = Source{.step = sources.front()->step};
    }
    for (std::size_t i = 0; i < at_once; ++i) {
      const Member& source = *sources[(given++ + static_cast<std::size_t>(member.commit_failures)) % sources.size()];
      is_source = is_source || source.replica_id == replica_id_;
      if (member.replica_id == replica_id_) {
        source_->names.push_back(ft::name_of(source.replica_id));
        source_->addresses.push_back(counterpart_address(ft::place_of(quorum.members, source.replica_id)));
      }
    }
  }
  if (has_other_weights_ && !source_) {
    fail("this replica's weights are corrupt and no peer can restore them. Restart it to resume from the last checkpoint");
  }
  if (!source_) {
    failed_heals_ = 0;
  }
  saves_ = !source_ && number_ == 0;
  if (is_source) {
    copied_step_ = -1;
    try_to_copy([&] { copies_->wait(); });  // an earlier copy's failure must not count against this one
    copied_step_ = state_.progress.step;
    try_to_copy([&] {
      Snapshot copy = gather_part(state_);
      if (functions_.files) {
        copy.files = functions_.files();
      }
      copies_->save(copied_step_, copy);
    });
  }
}

// Those that train must not end because a copy for others fails.
void Replicas::try_to_copy(const std::function<void()>& copy) const {
  try {
    copy();
  } catch (const std::exception& error) {
    log_warning("a group that comes back does not get its state from here: {}", error.what());
    network_->set_failed_step(copied_step_);
  }
}

// Runs collectives with the other replicas. Returns false, and leaves the quorum, if one was lost as far as this rank knows.
bool Replicas::try_with_quorum(const std::function<void()>& collectives, const std::function<void()>& warn_of_loss) {
  try {
    collectives();
    if (!mesh_.has_failed()) {
      return true;
    }
  } catch (const Error& error) {
    if (error.status() != kExitPeerLost || mesh_.is_hierarchical()) {  // which throws only for a lost rank of this replica
      throw;
    }
  }
  if (!stop_requested()) {
    warn_of_loss();
  }
  break_off();
  return false;
}

// A barrier of all replicas. When one is lost, some ranks may pass it while others fail, so this replica's ranks agree on the
// outcome. Otherwise they would go on into different collectives among themselves, such as those of DiLoCo's local steps.
bool Replicas::pass_barrier(const std::function<void()>& warn_of_loss) {
  const auto wait = [this] {
    layout_.ranks->barrier();
    if (std::exchange(must_poll_, false)) {
      undecided_->poll(*layout_.ranks, static_cast<std::int64_t>(place_));
    }
  };
  const bool has_passed = all_say(try_with_quorum(wait, warn_of_loss));
  if (!has_passed) {
    break_off();
  }
  return has_passed;
}

// For a group that gets its state.
void Replicas::wait_for_all() {
  agreed_ = Wish::kNextQuorum;
  try_to_copy([&] { copies_->wait(); });  // or the other group would wait for a copy that has failed
  pass_barrier([this] { log_warning("{} was lost while the others waited for a group to rejoin", name_of_lost()); });
}

bool Replicas::is_own(std::int64_t microbatch) const {
  const BatchDimInfo in_group = mesh_.own_batch_dim();
  return microbatch % (workers_ * in_group.size) == (nan_search_->part_of(number_) * in_group.size) + in_group.rank;
}

// The same number of microbatches for each rank, some of them empty.
std::vector<Microbatch> Replicas::share(std::span<const Batch> batches) const {
  const std::int64_t ranks = workers_ * mesh_.own_batch_dim().size;
  std::vector<Microbatch> own;
  for (std::int64_t i = 0; i < std::ssize(batches); ++i) {
    if (is_own(i)) {
      own.push_back(to_microbatch(batches[static_cast<std::size_t>(i)], state_.model.device()));
    }
  }
  Microbatch empty;
  empty.inputs.tokens = empty.labels = at::empty({0, 1}, at::TensorOptions(at::kLong).device(state_.model.device()));
  own.resize(static_cast<std::size_t>((options_.microbatches + ranks - 1) / ranks), empty);
  return own;
}

std::optional<StepTotals> Replicas::attempt(std::span<const Batch> batches) {
  const std::int64_t checksum = batches.empty() ? 0 : batch_checksum(batches.first(1));
  require_same_batch(world_.group(), checksum, state_.progress.step + 1);
  attempted_ = batches;
  const auto forget = c10::make_scope_exit([this] { attempted_ = {}; });
  writes_->begin();
  const std::optional<StepTotals> totals = add_up(share(batches), Wish::kNothing, checksum);
  if (!totals && !has_other_weights_) {  // a flipped bit is no write, and healing replaces it
    writes_->roll_back();
  }
  writes_->end(totals.has_value());
  return totals;
}

std::vector<Batch> Replicas::own_batches() const {
  std::vector<Batch> own(attempted_.size());
  for (std::size_t i = 0; i < own.size(); ++i) {
    if (is_own(static_cast<std::int64_t>(i))) {
      own[i] = attempted_[i];
    }
  }
  return own;
}

std::optional<StepTotals> Replicas::add_up(std::span<const Microbatch> microbatches, Wish wish, std::int64_t batch) {
  const auto warn_of_loss = [this] {
    if (!source_) {
      log_warning("step {}: {} was lost; retrying the step with the remaining replicas", state_.progress.step + 1,
                  name_of_lost());
    }
  };
  ++attempts_;
  if (!pass_barrier(warn_of_loss)) {  // one may have saved or validated for longer than a step may take
    return std::nullopt;
  }
  if (nan_search_->is_probing()) {
    probe_for_nan(microbatches, warn_of_loss);
    return std::nullopt;
  }
  std::optional<ChecksumMismatch> mismatch;
  bool leaves = false;
  bool has_gradients = false;
  StepTotals totals;
  const auto compute = [&] {
    totals = compute_or_receive(microbatches);
    // After a deferred failure, the ranks of this replica may have gradients of different DiLoCo fragments.
    if (undecided_->is_offered() && (!mesh_.is_hierarchical() || all_say(!mesh_.has_failed()))) {
      undecided_->adopt(mesh_, state_.model, totals);
    }
    has_gradients = !mesh_.has_failed();
    leaves = stop_requested();
    mismatch = agree(leaves ? std::max(wish, Wish::kNextQuorum) : wish, batch);
    const bool has_all_checksums = !mesh_.has_failed();
    if (mismatch) {
      // Also a barrier: no replica exits before all know of the mismatch, or the survivor of a tie would train on.
      mismatch->platforms = gather_platforms();
    }
    if (!has_all_checksums) {
      mismatch.reset();
    }
  };
  const bool has_voted = try_with_quorum(compute, warn_of_loss);
  // One rank of this replica may have got all messages, and another not.
  const auto [has_lost_vote, is_leaving, has_mismatch, lacks_mismatch, lacks_gradients] =
      on_any_rank(world_.group(), std::array{!has_voted, leaves, mismatch.has_value(), !mismatch, !has_gradients});
  if (has_mismatch) {
    undecided_->reject();
  } else if (has_lost_vote && !lacks_gradients) {
    undecided_->keep(state_.model, totals);
  }
  if (mismatch && !lacks_mismatch) {
    resolve(*mismatch);
  }
  if (has_lost_vote) {
    break_off();
    return std::nullopt;
  }
  if (mismatch) {  // the gradients include those of the outvoted replica
    agreed_ = std::max(agreed_, Wish::kNextQuorum);
    ++failures_;
    return std::nullopt;
  }
  if (starts_nan_search(totals)) {
    return std::nullopt;
  }
  if (network_->speaks() && !source_) {
    network_->set_committed_step(state_.progress.step + 1);
  }
  undecided_->commit();
  ++frozen_->age;
  is_leaving_ = is_leaving;
  failures_ = 0;
  if (!copies_->is_writing()) {
    try_to_copy([&] { copies_->wait(); });
  }
  return totals;
}

// They ask for the next quorum all together: the lighthouse tells one group sooner than another that somebody waits to join.
std::optional<ChecksumMismatch> Replicas::agree(Wish wish, std::int64_t batch) {
  // A group that gets its state has to begin again with each quorum, so the next one waits for it.
  const bool somebody_listens = workers_ < std::ssize(names_);
  const bool somebody_waits = network_->speaks() && network_->must_ask_again(quorum_id_) && !somebody_listens;
  // A replica leaves before it saves, so its checkpoint may appear after the quorum has formed.
  const bool may_be_behind = checkpoints_ && !source_ && checkpoints_->has_new_step(state_.progress.step + 1);
  if (somebody_waits || may_be_behind) {
    wish = std::max(wish, Wish::kNextQuorum);
  }
  // One all-reduce carries these rows, each with a value of every rank, and then the wish.
  enum Row : std::size_t { kBatch, kWeights, kFrozenChecksum, kFrozenFormat, kFrozenAge, kRows };
  const auto ranks_per_replica = static_cast<std::size_t>(world_.size());
  const std::size_t ranks = names_.size() * ranks_per_replica;
  const std::size_t rank = (place_ * ranks_per_replica) + static_cast<std::size_t>(world_.rank());
  at::Tensor reduced = at::tensor(std::vector<std::int64_t>((kRows * ranks) + 1, kNoChecksum), at::kLong);
  const std::span all(reduced.data_ptr<std::int64_t>(), static_cast<std::size_t>(reduced.numel()));
  const auto row = [&](Row index) { return all.subspan(index * ranks, ranks); };
  all.back() = static_cast<std::int64_t>(wish);
  if (!source_ && (workers_ > 1 || frozen_->checksum == kNoChecksum)) {  // a replica that is alone gains age too
    *frozen_ = next_frozen_ballot(state_.model, *frozen_, shared_recipe_state(state_));
  }
  if (!source_ && workers_ > 1) {
    row(kBatch)[rank] = batch;
    row(kWeights)[rank] = weight_checksum(state_.model);
    row(kFrozenChecksum)[rank] = frozen_->checksum;
    row(kFrozenFormat)[rank] = frozen_->format;
    row(kFrozenAge)[rank] = frozen_->age;
  }
  layout_.ranks->all_reduce(reduced, ReduceOp::kMax);
  agreed_ = static_cast<Wish>(all.back());
  std::vector<FrozenBallot> frozen;
  for (std::size_t i = 0; i < ranks; ++i) {
    frozen.push_back({.checksum = row(kFrozenChecksum)[i], .format = row(kFrozenFormat)[i], .age = row(kFrozenAge)[i]});
  }
  if (auto mismatch = vote_on_frozen_weights(frozen, ranks_per_replica)) {
    return mismatch;
  }
  if (auto mismatch = vote_on_checksums(ChecksumMismatch::Subject::kWeights, row(kWeights), ranks_per_replica)) {
    return mismatch;
  }
  return vote_on_checksums(ChecksumMismatch::Subject::kBatch, row(kBatch), ranks_per_replica);
}

// Returns the platform of each replica's first rank.
std::vector<std::string> Replicas::gather_platforms() const {
  const std::vector<std::string> of_ranks = all_gather(*layout_.ranks, world_.device_name() + ", " + describe_platform());
  const auto stride = static_cast<std::size_t>(mesh_.is_hierarchical() ? 1 : world_.size());
  std::vector<std::string> platforms(mesh_.has_failed() ? 0 : names_.size());
  for (std::size_t replica = 0; replica < platforms.size(); ++replica) {
    platforms[replica] = of_ranks[replica * stride];
  }
  return platforms;
}

}  // namespace rhea
