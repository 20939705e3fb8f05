// How a group comes back while the others train on.
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/peer_watch.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/groups/cross_replica_group.h"
#include "rhea/ft/lighthouse/activity.h"
#include "rhea/ft/replicas/compute_writes.h"
#include "rhea/ft/replicas/network.h"
#include "rhea/ft/replicas/relayed_step.h"
#include "rhea/ft/replicas/replicas.h"
#include "rhea/ft/replicas/state_download.h"
#include "rhea/train/gradients.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/progress.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <deque>
#include <exception>
#include <filesystem>
#include <thread>
#include <utility>

namespace rhea {
namespace {

double bytes_of_gradients(const Model& model) {
  double bytes = 0;
  for (const NamedTensor& parameter : trained_parameters(model)) {
    bytes += static_cast<double>(parameter.tensor.nbytes());
  }
  return bytes;
}

}  // namespace

// The way from a peer's state to the quorum's step. All ranks of the replica call the same members.
class Replicas::Healing {
 public:
  explicit Healing(Replicas& replicas)
      : replicas_(replicas),
        state_(replicas.state_),
        source_(*replicas.source_),
        most_bytes_(free_device_memory(state_.model.device(), ranks_on_this_machine(replicas.world_.size())).bytes / 2),
        download_(source_.addresses, source_.step, replicas.options_.folder / "received", replicas.options_.timeout) {}

  bool has_state() const { return has_state_; }
  const std::string& problem() const { return problem_; }

  // Does what it can without keeping the others waiting, and returns what to ask of them after their next step.
  Wish advance() {
    constexpr std::size_t kUpdatesAtOnce = 3;  // as many as a replica makes while another one computes a step
    poll_data();
    take_state_if_ready();
    if (!problem_.empty()) {
      return Wish::kNextQuorum;
    }
    replay(kUpdatesAtOnce);
    const double step_bytes = heard_.empty() ? bytes_of_gradients(state_.model) : heard_.back().bytes();
    const double bytes = static_cast<double>(heard_.size() + 1) * step_bytes;
    const bool is_full = !replicas_.all_say(bytes <= most_bytes_);
    if (!has_data_) {
      if (is_full) {
        drop_steps();  // a second transfer costs the others less than waiting for this replica's download
      }
      return Wish::kNothing;
    }
    if (has_dropped_steps_ || (has_state_ && heard_.empty())) {
      return Wish::kNextQuorum;
    }
    return is_full ? Wish::kWaitForMe : Wish::kNothing;
  }

  // Keeps the gradients of the step that the others have just committed.
  void buffer(const StepTotals& totals) {
    RelayedStep step = std::exchange(*replicas_.relayed_, {});
    step.totals = totals;
    step.gradients = take_gradients(state_.model);  // these may be of an earlier attempt: see UndecidedStep
    if (!has_dropped_steps_) {
      heard_.push_back(std::move(step));
    }
  }

  // Gets as far as possible before the next quorum.
  void finish(bool is_waited_for) {
    if (is_waited_for && needs_state() && wait_for_download()) {
      take_state();
    }
    take_state_if_ready();
    replay(heard_.size());
    const bool is_last_replica = !is_waited_for && replicas_.names_.size() == 2;  // the only other one has left
    while (is_last_replica && has_state_ && !heard_.empty()) {
      replicas_.wait_for_stream();
      poll_data();
      replay(heard_.size());
    }
  }

 private:
  bool needs_state() const { return !has_state_ && problem_.empty() && !has_dropped_steps_; }

  void drop_steps() {
    heard_.clear();
    has_dropped_steps_ = true;
  }

  // Waits as long as cached data may take, but not again for data that has turned out to be slow.
  void poll_data() {
    if (!state_.loader.is_streaming()) {
      return;
    }
    const bool had_data = has_data_;
    has_data_ = replicas_.all_say(state_.loader.wait_until_idle(std::chrono::seconds(had_data ? 1 : 0)));
    if (had_data && !has_data_) {
      log_info("preparing the data after step {} before this replica rejoins", state_.progress.step);
    }
  }

  void take_state_if_ready() {
    if (needs_state() && has_data_ && replicas_.all_say(download_.is_done())) {  // a busy loader cannot seek
      take_state();
    }
  }

  // The others wait as long as bytes arrive. Returns false if one of them is lost meanwhile.
  bool wait_for_download() {
    const PeerWatch& peers = *replicas_.mesh_.met()->ranks.watch();
    while (!replicas_.all_say(download_.is_done())) {
      if (!replicas_.all_say(!peers.lost(std::chrono::milliseconds(10)))) {
        return false;
      }
      if (!replicas_.all_say(!download_.has_progressed())) {
        replicas_.network_->activity().note_progress();
      }
    }
    return true;
  }

  bool succeeds_on_all_ranks(const std::function<void()>& work) {
    try {
      work();
    } catch (const std::exception& error) {
      problem_ = error.what();
    }
    replicas_.world_.group().barrier();  // another rank may have more to do
    problem_ = std::ranges::max(all_gather(replicas_.world_.group(), problem_));
    return problem_.empty();
  }

  void take_state() {
    std::filesystem::path checkpoint;
    if (!succeeds_on_all_ranks([&] { checkpoint = download_.finish(); })) {
      return;
    }
    const auto adopt_files = [&] {
      if (replicas_.functions_.adopt_files) {
        replicas_.functions_.adopt_files(checkpoint);
      }
    };
    if (!succeeds_on_all_ranks([&] { restore_part(state_, checkpoint); }) || !succeeds_on_all_ranks(adopt_files)) {
      replicas_.discard_state();  // which is partly its own and partly the donor's
      return;
    }
    replicas_.failed_heals_ = 0;
    has_state_ = true;
    replicas_.has_other_weights_ = false;
    log_info("got the state after step {} from {}; steps to replay: {}", source_.step, fmt::join(source_.names, " and "),
             heard_.size());
    replicas_.prefetch_stream();
    poll_data();
  }

  void replay(std::size_t most) {
    for (; has_state_ && has_data_ && most > 0 && !heard_.empty(); --most) {
      if (!skip_batch()) {
        drop_steps();
        return;
      }
      apply_step(heard_.front(), state_);
      replicas_.functions_.update(heard_.front().totals);
      heard_.pop_front();
      replicas_.network_->activity().note_progress();
      poll_data();
    }
  }

  // Returns false, with the loader where it was, if a signal has ended a download of the stream.
  bool skip_batch() {
    const DataPosition position = state_.loader.position();
    bool has_skipped = true;
    try {
      replicas_.functions_.read();
    } catch (const Stopped&) {
      has_skipped = false;
    }
    if (replicas_.all_say(has_skipped)) {
      return true;
    }
    state_.loader.seek(position);
    return false;
  }

  Replicas& replicas_;
  const TrainingState& state_;
  Source source_;
  double most_bytes_;  // of buffered gradients
  StateDownload download_;
  std::deque<RelayedStep> heard_;
  std::string problem_;  // why a rank could not fetch or restore the state
  bool has_state_ = false;
  bool has_data_ = true;            // no rank's loader waits for a stream
  bool has_dropped_steps_ = false;  // so the next quorum must send a newer state
};

// The replicas that heal get the step before the vote, since one that is committed must be on the whole quorum (UndecidedStep).
StepTotals Replicas::compute_or_receive(std::span<const Microbatch> microbatches) {
  StepTotals totals;
  if (!source_) {
    mesh_.among_workers([&] { totals = functions_.add_up(microbatches); });
  }
  std::array<std::vector<int>, 2> ranks_by_work;  // this rank's counterparts in the quorum's group
  for (std::size_t replica = 0; replica < works_.size(); ++replica) {
    const int flat_rank = (static_cast<int>(replica) * world_.size()) + world_.rank();
    ranks_by_work.at(works_[replica] ? 1 : 0).push_back(mesh_.is_hierarchical() ? static_cast<int>(replica) : flat_rank);
  }
  const auto& [listeners, workers] = ranks_by_work;
  if (listeners.empty()) {
    return totals;
  }
  CrossReplicaGroup& quorum = *mesh_.quorum_;
  for (std::size_t i = 0; i < listeners.size(); ++i) {
    const int sender = workers[i % workers.size()];
    if (quorum.rank() == sender) {
      send_step(describe_step(state_.model, totals, writes_->written()), quorum, listeners[i]);
    } else if (quorum.rank() == listeners[i]) {
      *relayed_ = receive_step(state_, quorum, sender);
      put_gradients(state_.model, relayed_->gradients);
      totals = relayed_->totals;
    }
  }
  if (workers.size() + listeners.size() > 2) {
    quorum.barrier();  // which has no timeout, for those that wait while others transfer
  }
  return totals;
}

// Makes the loader open the data at its position, without reading a sequence.
void Replicas::prefetch_stream() const {
  state_.loader.skip_microbatches(std::vector<bool>(static_cast<std::size_t>(options_.microbatches), true));
  if (state_.loader.is_streaming()) {
    state_.loader.prefetch();
  }
}

// A stop signal ends the stream's downloads, and so this wait.
void Replicas::wait_for_stream() const {
  for (std::chrono::seconds patience{3}; !state_.loader.wait_until_idle(patience); patience = std::chrono::seconds(30)) {
    log_info("preparing the data after step {} before this replica asks for a quorum", state_.progress.step);
  }
  world_.group().barrier();  // which has no timeout
}

// Returns when all ask for the next quorum, or a group was lost.
void Replicas::listen() {
  if (failed_heals_ > 0) {  // a damaged copy spoils every transfer that it has a part in
    source_->addresses.resize(1);
    source_->names.resize(1);
  }
  log_info("fetching the state after step {} from {}; buffering gradients for replay", source_->step,
           fmt::join(source_->names, " and "));
  Healing healing(*this);
  while (mesh_.met() != nullptr && agreed_ == Wish::kNothing) {
    const Wish wish = healing.advance();
    if (const auto totals = add_up({}, wish)) {
      healing.buffer(*totals);
    }
  }
  const bool is_waited_for = agreed_ == Wish::kWaitForMe && mesh_.met() != nullptr;
  healing.finish(is_waited_for);
  if (is_waited_for) {
    wait_for_all();
  }
  failures_ += healing.has_state() ? 1 : 0;  // so that all meet again, with the timeout of groups that compute
  if (!healing.problem().empty()) {
    pause_after_failed_heal(healing.problem());
  }
}

// Each try costs the others a rendezvous and a copy of their state, so they train without this replica in between.
void Replicas::pause_after_failed_heal(const std::string& problem) {
  constexpr std::int64_t kSpareTries = 2;  // beyond one for each donor
  constexpr std::int64_t kMostDoublings = 6;
  if (stop_requested_anywhere(world_.group())) {
    return;  // a signal also ends the download, but the replica must go on to save what it has
  }
  const auto now = ft::Clock::now();
  if (++failed_heals_ == 1) {
    first_failed_heal_ = now;
  }
  if (all_say(failed_heals_ >= workers_ + kSpareTries && now - first_failed_heal_ > options_.timeout)) {
    fail("healing failed {} times: {}", failed_heals_, problem);
  }
  log_warning("healing failed, and will be tried again: {}", problem);
  const auto end = now + (std::chrono::milliseconds(500) * (1 << std::min(failed_heals_ - 1, kMostDoublings)));
  network_->activity().set_paused(true);
  while (all_say(ft::Clock::now() < end && !stop_requested())) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  network_->activity().set_paused(false);
  leave();
}

}  // namespace rhea
