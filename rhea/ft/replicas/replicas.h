// Replica groups: processes that train the same model on parts of each batch, and go on when some of them are killed.
//
//   ReplicaMesh replica_mesh(world, mesh);                         // of all ranks, of all replica groups
//   const Layout layout = parallelize(*model, replica_mesh.groups(), parallel_options(config));
//   Replicas replicas(options, world, replica_mesh, layout, state, {goes_on, read, add_up, update});
//   while (replicas.begin_step()) {       // with whom; a group that comes back has the others' state now
//     const auto batches = read();
//     const auto totals = replicas.attempt(*batches);
//     if (totals) { update(*totals); }    // it counts: every group makes the same update
//   }
//
// An attempt in which a group is lost changes nothing; those that are left take the same rows again. Since weights are a function
// of the rows, a run with failures ends where one without them does, up to the order of sums.
//
// A replica group may have several ranks, which share a copy of the model or have one each. It counts as alive only while all
// of them are.
//
// Nobody waits for a group that comes back. While it gets a copy of the state, it computes nothing: a peer sends it each step's
// gradients, and it then makes the same updates with them.
//
// Replicas compare settings, tokenizer, dataset and initial weights when they join, and checksums of the first microbatch and of
// all weights in every attempt. A mismatch discards the attempt: the minority heals or leaves, and without a majority all
// replicas throw.
#pragma once

#include "rhea/data/loader/batch.h"
#include "rhea/data/loader/data_position.h"
#include "rhea/ft/lighthouse/quorum.h"
#include "rhea/ft/replicas/checksums.h"
#include "rhea/ft/replicas/memory_holder.h"
#include "rhea/ft/replicas/replica_mesh.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/microbatch.h"
#include "rhea/train/step.h"
#include "rhea/train/training_state.h"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

class Pulse;
class CheckpointManager;
class CheckpointWatch;
class ComputeWrites;
class NanSearch;
class Network;
class UndecidedStep;
class World;
struct FaultToleranceConfig;
struct FaultTolerantConfig;
struct FrozenBallot;
struct RelayedStep;
struct TrainConfig;

struct ReplicaOptions {
  std::string lighthouse;                // "http://host:port"
  std::string name;                      // of this group, for people
  std::string settings;                  // that all replicas must share
  std::int64_t microbatches;             // of a step, of all groups
  std::filesystem::path folder;          // for copies of the state that other groups ask for
  std::chrono::seconds timeout;          // after which a group that hangs counts as lost
  std::filesystem::path tokenizer = {};  // the run's copy, which RunLog writes; hashed at the first step
  bool has_own_checkpoints = false;      // otherwise one group saves for all
};

ReplicaOptions replica_options(const TrainConfig& config, const FaultToleranceConfig& replica);

// A step of the recipe. A group that comes back replays the others' steps with `read` and `update`.
struct StepFunctions {
  std::function<bool()> goes_on;                                  // the run, as far as this group knows
  std::function<std::optional<std::vector<Batch>>()> read;        // of the whole step; nothing: the data is over
  std::function<StepTotals(std::span<const Microbatch>)> add_up;  // gradients, and all that groups say to each other
  std::function<void(const StepTotals&)> update;                  // with the gradients that are there
  // Optional: files that travel with the state, and what takes them from the folder of a state that was restored.
  std::function<std::map<std::string, std::string>()> files = {};
  std::function<void(const std::filesystem::path&)> adopt_files = {};
};

class Replicas {
 public:
  // Called by all ranks of the group. What is passed by reference lives longer. Says nothing to the lighthouse before the first
  // step begins. Throws Error if it cannot be found.
  Replicas(ReplicaOptions options, const World& world, ReplicaMesh& mesh, const Layout& layout, const TrainingState& state,
           StepFunctions functions);
  ~Replicas();  // the others go on without this group
  Replicas(const Replicas&) = delete;
  Replicas& operator=(const Replicas&) = delete;

  // Makes begin_step() throw Error once this shared folder has an intact checkpoint that is ahead of the whole quorum.
  void watch_checkpoints(const std::filesystem::path& folder);
  // Lets this replica train steps of a job that has finished, as checkpoint.load_step asks. Otherwise begin_step() then throws:
  // Stopped if the shared folder has the result, else UsageError.
  void allow_repeating_steps() { may_repeat_steps_ = true; }

  // Waits for the groups that train the next step together, if others than in the last one. False: the run is over, or this
  // process was asked to stop. The state's loader then reads only the microbatches that attempt() uses on this rank.
  bool begin_step();

  // Computes this group's part of a step's batches. Nothing when a group was lost or outvoted; other errors pass through.
  std::optional<StepTotals> attempt(std::span<const Batch> batches);

  // For a `compute` that needs the loader's batches instead of microbatches, as GRPO's does. Returns those of the current
  // attempt, each in its place in the step; the other ranks' have no sequences.
  std::vector<Batch> own_batches() const;
  // Returns the loader's position before those batches.
  const DataPosition& step_position() const { return step_position_; }

  // Whether this group writes checkpoints: its own, or those that all of them share. A group that stops without a quorum may be
  // the last one with the state.
  bool saves() const { return saves_ || options_.has_own_checkpoints || (is_leaving_ && mesh_.met() == nullptr); }

  // Whether this process was asked to stop by the end of the last attempt. The others know, and do not count on it any more.
  bool is_leaving() const { return is_leaving_; }

 private:
  // What a group asks of the others at the end of a step. They do what the largest one says.
  enum class Wish : std::int64_t { kNothing, kNextQuorum, kWaitForMe };

  class Healing;

  bool find_quorum();
  std::optional<ft::Quorum> ask();
  ft::Member as_member() const;
  bool join(const ft::Quorum& quorum);
  void meet(const ft::Quorum& quorum);
  const std::string& counterpart_address(std::size_t replica) const;
  void check_members(const ft::Quorum& quorum);
  void watch_for_stalls(const ft::Quorum& quorum, const PeerWatch& peers);
  void watch_for_hangs(const ft::Quorum& quorum, const PeerWatch& peers);
  void require_unfinished_job() const;
  void report_finished_job() const;
  void leave();
  void break_off();
  std::string name_of_lost() const;
  void hand_out_state(const ft::Quorum& quorum);
  void listen();
  void pause_after_failed_heal(const std::string& problem);
  void discard_state();
  void prefetch_stream() const;
  void wait_for_stream() const;
  bool is_own(std::int64_t microbatch) const;
  void try_to_copy(const std::function<void()>& copy) const;
  bool try_with_quorum(const std::function<void()>& collectives, const std::function<void()>& warn_of_loss);
  bool pass_barrier(const std::function<void()>& warn_of_loss);
  void wait_for_all();
  std::optional<ChecksumMismatch> agree(Wish wish, std::int64_t batch);
  std::vector<std::string> gather_platforms() const;
  bool starts_nan_search(const StepTotals& totals);
  void probe_for_nan(std::span<const Microbatch> microbatches, const std::function<void()>& warn_of_loss);
  void resolve(const ChecksumMismatch& mismatch);
  std::optional<StepTotals> add_up(std::span<const Microbatch> microbatches, Wish wish, std::int64_t batch = kNoChecksum);
  StepTotals compute_or_receive(std::span<const Microbatch> microbatches);
  std::vector<Microbatch> share(std::span<const Batch> batches) const;
  bool all_say(bool yes) const;

  ReplicaOptions options_;
  const World& world_;
  ReplicaMesh& mesh_;
  const Layout& layout_;
  const TrainingState& state_;
  StepFunctions functions_;
  MemoryHolder memory_holder_;
  std::string replica_id_;
  std::unique_ptr<Network> network_;
  std::vector<std::string> addresses_;  // where each rank of this group serves its part of the state
  std::unique_ptr<CheckpointManager> copies_;
  std::int64_t copied_step_ = -1;                 // of the latest copy, which may still be written
  std::unique_ptr<CheckpointWatch> checkpoints_;  // null without a shared folder
  std::unique_ptr<UndecidedStep> undecided_;
  std::unique_ptr<NanSearch> nan_search_;
  std::unique_ptr<FrozenBallot> frozen_;
  std::unique_ptr<ComputeWrites> writes_;
  std::unique_ptr<RelayedStep> relayed_;  // the last that this replica has received while it heals
  std::vector<bool> works_;               // of each replica, as of the rendezvous; the others heal
  std::int64_t failed_heals_ = 0;         // in a row
  ft::Clock::time_point first_failed_heal_;
  bool may_repeat_steps_ = false;
  bool must_poll_ = false;  // for an undecided step: once after each rendezvous
  std::unique_ptr<Pulse> pulse_;
  std::unique_ptr<Pulse> stall_watch_;
  std::atomic<std::int64_t> attempts_ = 0;
  bool has_joined_ = false;                   // any quorum
  std::map<std::string, int> disagreements_;  // quorums in which a replica_id had other settings
  std::int64_t quorum_id_ = 0;
  std::int64_t failures_ = 0;            // attempts in a row
  int failed_rendezvous_ = 0;            // in a row
  std::vector<std::string> names_ = {};  // of the groups, in their order
  std::size_t place_ = 0;                // of this replica in names_
  std::string handshake_;                // settings and input hashes
  int mismatches_ = 0;                   // votes on the weights that this process has lost
  bool saves_ = false;
  bool has_other_weights_ = false;  // and gets the others'
  std::int64_t workers_ = 1;        // groups that share the rows; the others listen
  std::int64_t number_ = 0;         // of this one among them
  struct Source {
    std::vector<std::string> names = {};
    std::vector<std::string> addresses = {};
    std::int64_t step;
  };
  std::optional<Source> source_ = {};  // this group listens, and gets the state of those
  Wish agreed_ = Wish::kNothing;
  bool is_leaving_ = false;
  std::span<const Batch> attempted_;  // the step's batches, during attempt()
  DataPosition step_position_;
};

}  // namespace rhea
