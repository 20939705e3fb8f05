// How a group comes back while the others train on.
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/replicas/replicas.h"
#include "rhea/ft/replicas/state_download.h"
#include "rhea/train/gradients.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/memory/memory_check.h"

#include <deque>
#include <exception>
#include <filesystem>
#include <utility>

namespace rhea {
namespace {

// A step of the others.
struct HeardStep {
  StepTotals totals;
  std::vector<at::Tensor> gradients;  // summed over the groups, by parameter
};

std::vector<at::Tensor> take_gradients(const Model& model) {
  std::vector<at::Tensor> gradients;
  for (const NamedTensor& parameter : trained_parameters(model)) {
    gradients.push_back(std::exchange(parameter.tensor.mutable_grad(), at::Tensor()));
  }
  return gradients;
}

double bytes_of_gradients(const Model& model) {
  double bytes = 0;
  for (const NamedTensor& parameter : trained_parameters(model)) {
    bytes += static_cast<double>(parameter.tensor.nbytes());
  }
  return bytes;
}

void put_gradients(const Model& model, std::vector<at::Tensor> gradients) {
  std::size_t next = 0;
  for (const NamedTensor& parameter : trained_parameters(model)) {
    parameter.tensor.mutable_grad() = std::move(gradients[next++]);
  }
}

}  // namespace

// Returns when all ask for the next quorum, or a group was lost.
void Replicas::listen() {
  // As many as a group makes while another one computes a step.
  constexpr std::size_t kUpdatesAtOnce = 3;
  const double most_bytes = free_device_memory(state_.model.device(), ranks_on_this_machine(world_.size())).bytes / 2;
  const double step_bytes = bytes_of_gradients(state_.model);
  log_info("fetching the state after step {} from {}; buffering gradients for replay", source_->step, source_->names);
  StateDownload download(source_->addresses, source_->step, options_.folder / "received");
  std::deque<HeardStep> heard;
  bool has_state = false;
  const auto make_steps = [&](std::size_t most) {
    for (; has_state && most > 0 && !heard.empty(); --most) {
      functions_.read();
      put_gradients(state_.model, std::move(heard.front().gradients));
      functions_.update(heard.front().totals);
      heard.pop_front();
    }
  };
  std::exception_ptr problem;  // of this rank
  bool has_failed = false;     // on any rank of this group: they are all at one step
  const auto take_state = [&] {
    std::filesystem::path checkpoint;
    try {
      checkpoint = download.finish();
    } catch (const std::exception&) {
      problem = std::current_exception();
    }
    world_.group().barrier();  // another rank may have more to wait for
    has_failed = !all_say(!problem);
    if (has_failed) {
      return;
    }
    restore_part(state_, checkpoint);
    if (functions_.adopt_files) {
      functions_.adopt_files(checkpoint);
    }
    has_state = true;
    has_other_weights_ = false;
    log_info("got the state after step {} from {}; steps to replay: {}", source_->step, source_->names, heard.size());
  };
  while (mesh_.met() != nullptr && agreed_ == Wish::kNothing) {
    if (!has_state && !has_failed && all_say(download.is_done())) {
      take_state();
    }
    make_steps(kUpdatesAtOnce);
    const bool has_caught_up = all_say(has_state && heard.empty());
    const bool is_full = static_cast<double>(heard.size() + 1) * step_bytes > most_bytes;
    const auto totals = add_up(share({}), has_caught_up ? Wish::kNextQuorum : is_full ? Wish::kWaitForMe : Wish::kNothing);
    if (totals && problem && !is_leaving()) {
      std::rethrow_exception(problem);  // it is not that the source was lost
    }
    if (totals) {
      heard.push_back({*totals, take_gradients(state_.model)});
    }
  }
  const bool is_waited_for = agreed_ == Wish::kWaitForMe && mesh_.met() != nullptr;
  if (!has_state && !has_failed && (is_waited_for || all_say(download.is_done()))) {
    take_state();
  }
  make_steps(heard.size());
  if (is_waited_for) {
    wait_for_all();
    if (problem && mesh_.met() != nullptr) {
      std::rethrow_exception(problem);
    }
  }
  failures_ += has_state ? 1 : 0;  // so that all meet again, with the timeout of groups that compute
}

}  // namespace rhea
