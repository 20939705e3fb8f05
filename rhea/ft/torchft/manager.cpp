#include "rhea/ft/torchft/manager.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/addresses.h"
#include "rhea/distributed/gloo.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/ft/config/fault_tolerant_config.h"
#include "rhea/ft/groups/cross_replica_group.h"
#include "rhea/ft/replicas/checksums.h"
#include "rhea/ft/replicas/handshake.h"
#include "rhea/ft/replicas/link_watch.h"
#include "rhea/ft/replicas/replicas.h"
#include "rhea/ft/replicas/run_while_living.h"
#include "rhea/ft/replicas/transfer.h"
#include "rhea/ft/torchft/rendezvous.h"
#include "rhea/ft/torchft/state.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/bookkeeping.h"

#include <ATen/ops/zeros_like.h>

#include <cmath>
#include <utility>

namespace rhea {

using ft::Assignment, ft::Member, ft::Quorum;

namespace {

std::string describe_updates(const RunContext& run) {
  return fmt::format("tokenizer = hash {:016x}\n{}", run.tokenizer.hash(), update_settings(run.config));
}

}  // namespace

TorchftOptions torchft_options(const FaultTolerantConfig& config) {
  ReplicaOptions options = replica_options(config, config.fault_tolerance);
  return {.lighthouse = std::move(options.lighthouse),
          .name = std::move(options.name),
          .folder = std::move(options.folder),
          .timeout = options.timeout};
}

TorchftManager::TorchftManager(TorchftOptions options, StateFunctions functions, std::int64_t step)
    : options_(std::move(options)),
      functions_(std::move(functions)),
      progress_{.step = step},
      replica_id_(unique_id(options_.name)),
      network_(options_.lighthouse, options_.folder, /*speaks=*/true, options_.timeout),
      server_(ft::serve_manager(network_.host(), network_.address() + "/torchft/")) {
  std::filesystem::remove_all(options_.folder);  // of an earlier process
  // A Python replica may name a store on its loopback, which works while another one hosts the rendezvous.
  network_.links().probe_managers();
}

TorchftManager::~TorchftManager() {
  if (run_ != nullptr && attempts_ > 0 && !run_->state.progress.stopped && std::uncaught_exceptions() == 0) {
    network_.lighthouse().finish({.replica_id = replica_id_, .step = progress_.step}, job_hash(update_settings_));
  }
  std::error_code error;
  std::filesystem::remove_all(options_.folder, error);
}

void TorchftManager::compare_with_peers(const RunContext& run) {
  run_ = &run;
  update_settings_ = describe_updates(run);
  if (run.config.checkpoint.load_step < 0) {
    network_.lighthouse().set_job(job_hash(update_settings_));
  }
}

bool TorchftManager::begin_step() {
  const Member self{.replica_id = replica_id_,
                    .address = fmt::format("http://{}:{}", network_.host(), server_->port()),
                    .store_address = network_.store_address(),
                    .step = progress_.step,
                    .commit_failures = failures_};
  const auto quorum = network_.ask(self, [] { return stop_requested(); });
  if (!quorum) {
    if (const std::int64_t last_step = network_.lighthouse().missed_end(); last_step > 0) {
      fail_as_late(last_step);
    }
    return false;
  }
  for (const Member& member : quorum->members) {
    if (!member.settings.empty()) {
      fail_usage("{} is run by another recipe than pretrain_torchft: give all of Rhea's groups the same",
                 ft::name_of(member.replica_id));
    }
  }
  const Assignment own = ft::assign(*quorum, replica_id_);
  workers_ = own.num_furthest;
  is_worker_ = own.is_furthest && !own.source;
  is_complete_ = true;
  ++attempts_;
  if (quorum->id != quorum_id_ || !group_) {
    try {
      meet(*quorum, own);
    } catch (const UsageError&) {
      throw;  // the others go on without it
    } catch (const std::exception& error) {
      leave(error);
      if (!stop_requested()) {
        network_.links().probe(quorum->members);
      }
      return true;
    }
  }
  if (!own.receivers.empty()) {
    hand_out_state();
  }
  if (own.source && is_complete_) {
    get_state(quorum->members[*own.source]);
  }
  return true;
}

void TorchftManager::meet(const Quorum& quorum, const Assignment& own) {
  const ft::Activity::Wait wait(network_.activity());
  stall_watch_.reset();
  watch_.reset();
  group_.reset();
  quorum_id_ = quorum.id;
  log_info("{} replica group{} from step {} on", quorum.members.size(), quorum.members.size() == 1 ? "" : "s", own.step + 1);
  if (quorum.members.size() == 1) {
    group_ = single_rank_group();
    return;
  }
  losses_ = std::make_shared<PeerWatch>();
  has_logged_loss_ = false;
  watch_ = std::make_unique<ft::PortWatch>([this, losses = losses_](const std::string& name) {
    has_logged_loss_ = true;
    log_warning("{} was lost", ft::name_of(name));
    losses->break_off();
  });
  std::vector<HostPort> others;
  for (const Member& member : quorum.members) {
    if (member.replica_id != replica_id_) {
      watch_->watch(member.replica_id, member.address);
      others.push_back(parse_address(member.address));
      others.back().host = find_route(others.back().host).to;
    }
  }
  stall_watch_ = network_.links().watch_for_stalls(quorum.members, attempts_, *losses_, options_.timeout);
  connect(quorum, own, others);
  network_.links().forget_replaced(quorum.members);
}

void TorchftManager::connect(const Quorum& quorum, const Assignment& own, const std::vector<HostPort>& others) {
  const GlooOptions gloo{.addresses = {network_.host()}, .timeout = options_.timeout, .watch = losses_};
  const std::int64_t checksum = run_ != nullptr && is_worker_ ? weight_checksum(run_->state.model) : kNoChecksum;
  const auto check_peers = [this, &others, deadline = ft::Clock::now() + options_.timeout] {
    require_living(others);
    if (losses_->lost(std::chrono::seconds(0))) {
      fail("a replica does not accept connections");
    }
    if (ft::Clock::now() > deadline) {  // calls to the store of a stopped process have no timeout
      fail("the replicas did not connect within comm.train_timeout_seconds");
    }
  };
  const auto rendezvous = [=, settings = update_settings_] {
    return connect_torchft_quorum(quorum, own, gloo, checksum, settings);
  };
  TorchftRendezvous met = run_while_living(rendezvous, check_peers);
  group_ = std::make_shared<CrossReplicaGroup>(std::move(met.group), *losses_, /*defers_errors=*/false);
  if (met.is_outvoted) {
    is_complete_ = false;
    must_heal_ = true;
    is_worker_ = false;  // its gradients belong to other weights
    log_warning("the replicas have different weights after step {}; this one discards step {}, and heals if the others train on",
                own.step, own.step + 1);
  }
}

void TorchftManager::hand_out_state() {
  const std::filesystem::path copy = options_.folder / step_folder_name(progress_.step) / "full";
  network_.set_failed_step(-1);
  try {
    if (std::filesystem::exists(copy)) {
      return;
    }
    std::filesystem::remove_all(options_.folder);  // whoever reads an earlier one has it open
    functions_.save(copy, progress_);
  } catch (const std::exception& error) {
    log_warning("a group that comes back does not get its state from here: {}", error.what());
    network_.set_failed_step(progress_.step);
  }
}

// Without it, this group still takes part in the sums, for the others' sake.
void TorchftManager::get_state(const Member& source) {
  const std::filesystem::path file = options_.folder / "received";
  constexpr int kMostLoads = 3;
  try {
    download(ft::ask_where_state_is(source.address) + fmt::format("{}/full", source.step), file);
  } catch (const std::exception& error) {
    is_complete_ = false;
    log_warning("{} does not send its state: {}", ft::name_of(source.replica_id), error.what());
    return;
  }
  try {
    progress_ = functions_.load(file);
  } catch (const Error& error) {
    if (++failed_loads_ >= kMostLoads && !losses_->lost(std::chrono::milliseconds(200))) {
      throw;  // the state is whole, and belongs to another model
    }
    log_warning("cannot load the state of {}: {}", ft::name_of(source.replica_id), error.what());
    is_complete_ = false;
    return;
  }
  std::error_code ignored;  // it only takes space until the next download
  std::filesystem::remove(file, ignored);
  failed_loads_ = 0;
  must_heal_ = false;
  log_info("got the state after step {} from {}", source.step, ft::name_of(source.replica_id));
}

void TorchftManager::download(const std::string& address, const std::filesystem::path& file) const {
  std::filesystem::create_directories(file.parent_path());
  std::filesystem::remove(file);
  PeerTransfer transfer({.timeout = options_.timeout,
                         .gives_up = [this] { return losses_->lost(std::chrono::seconds(0)).has_value(); },
                         .on_progress = [this] { network_.activity().note_progress(); }});
  transfer.fetch_range(address, file, /*first=*/0, /*bytes=*/0);
}

// The others notice, so that nobody waits.
void TorchftManager::leave(const std::exception& error) {
  is_complete_ = false;
  group_.reset();
  stall_watch_.reset();
  log_warning("step {} is made again{}", progress_.step + 1, has_logged_loss_ ? "" : ": " + reason_of(error));
}

void TorchftManager::average_gradient(const at::Tensor& parameter) {
  if (!group_) {
    return;
  }
  at::Tensor& gradient = parameter.mutable_grad();
  if (!gradient.defined()) {  // there was nothing to learn in this group's rows
    gradient = at::zeros_like(parameter);
  }
  if (!is_worker_) {
    gradient.zero_();
  }
  if (group_->size() > 1 && !std::isfinite(gradient.sum().item<double>())) {
    fail(
        "step {}: this replica's gradients have diverged to NaN or infinity. If the others train on, check its hardware and its "
        "data; otherwise lower optimizer.lr",
        progress_.step + 1);
  }
  try {
    const ft::Activity::Wait wait(network_.activity());
    group_->all_reduce(gradient, ReduceOp::kSum);
    gradient /= workers_;
  } catch (const Error& error) {
    leave(error);
  }
}

bool TorchftManager::should_commit() {
  if (!is_complete_) {
    ++failures_;
    return false;
  }
  if (std::exchange(must_heal_, false)) {
    log_warning("no replica is left to heal from, so this one trains on with its own weights, which differ from theirs");
  }
  failures_ = 0;
  ++progress_.step;
  progress_.batches += workers_;
  network_.set_committed_step(progress_.step);
  return true;
}

StateFunctions torchft_state_functions(RunContext& run) {
  const auto save = [&run](const std::filesystem::path& file, const TorchftProgress& committed) {
    write_torchft_state(file, run.state.model, run.state.optimizer, run.config.optimizer, committed);
  };
  const auto load = [&state = run.state](const std::filesystem::path& file) {
    const TorchftProgress committed = read_torchft_state(file, state.model, state.optimizer);
    state.progress.step = committed.step;
    state.progress.schedule_step = committed.step;
    return committed;
  };
  return {save, load};
}

}  // namespace rhea
