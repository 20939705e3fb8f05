#include "rhea/finetune/classifier/state_cache.h"

#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/clock.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/eval/comparison/comparison.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/models/model.h"

#include <ATen/ops/cat.h>
#include <ATen/ops/stack.h>
#include <ATen/ops/tensor.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <unordered_map>

namespace rhea {
namespace {

std::int64_t key_of_prompt(const Prompt& prompt) {
  Xxh64 hash;
  hash.update(prompt.data(), prompt.size() * sizeof(prompt.front()));
  return std::bit_cast<std::int64_t>(hash.digest());
}

std::string name_of_states(std::uint64_t checksum) {
  return fmt::format("{:016x}.safetensors", checksum);
}

class StateStore {
 public:
  explicit StateStore(std::filesystem::path folder) : folder_(std::move(folder)) {
    require_writable_folder(folder_, "dataset.cache_folder");
    for (const std::string& name : names_in(folder_)) {
      if (name.ends_with(".safetensors") && failure_of([&] { read(name); })) {
        log_warning("{} is corrupt, so its states are computed again", (folder_ / name).string());
        std::filesystem::remove(folder_ / name);
      }
    }
  }

  [[nodiscard]] bool contains(const Prompt& prompt) const { return states_.contains(key_of_prompt(prompt)); }
  [[nodiscard]] const at::Tensor& at(const Prompt& prompt) const { return states_.at(key_of_prompt(prompt)); }

  void add(const Prompt& prompt, const at::Tensor& state) {
    unsaved_.push_back(key_of_prompt(prompt));
    states_[unsaved_.back()] = state;
  }

  void save() {
    if (unsaved_.empty()) {
      return;
    }
    std::vector<at::Tensor> states;
    std::ranges::transform(unsaved_, std::back_inserter(states), [this](std::int64_t key) { return states_.at(key); });
    const std::filesystem::path unfinished = folder_ / fmt::format("{}.tmp", getpid());
    const FileRecord file =
        write_safetensors(unfinished, {{"keys", at::tensor(unsaved_, at::kLong)}, {"states", at::stack(states)}});
    rename_path(unfinished, folder_ / name_of_states(file.xxh64));
    unsaved_.clear();
  }

 private:
  void read(const std::string& name) {
    const SafetensorsFile file(folder_ / name);
    if (name_of_states(file.xxh64()) != name) {
      fail("its checksum differs");
    }
    const at::Tensor keys = file.view("keys");
    const at::Tensor states = file.view("states");
    for (std::int64_t i = 0; i < keys.size(0); ++i) {
      states_[keys[i].item<std::int64_t>()] = states[i];
    }
  }

  std::filesystem::path folder_;
  std::unordered_map<std::int64_t, at::Tensor> states_;
  std::vector<std::int64_t> unsaved_;
};

void compute_missing_states(Model& model, std::span<const Prompt* const> missing, std::span<const std::int64_t> depths,
                            StateStore& store) {
  constexpr double kSecondsPerSave = 10;
  TaskProgress progress("computing hidden states");
  double saved_at = monotonic_seconds();
  compute_last_states(model, missing, depths, [&](std::int64_t done, const at::Tensor& states) {
    for (std::int64_t i = 0; i < states.size(0); ++i) {
      store.add(*missing[done - states.size(0) + i], states[i]);
    }
    progress.show(static_cast<double>(done) / static_cast<double>(missing.size()));
    if (stop_requested()) {
      store.save();
      throw Stopped(fmt::format("stopped after {} of {} rows. The same command resumes", done, missing.size()));
    }
    if (monotonic_seconds() > saved_at + kSecondsPerSave) {
      store.save();
      saved_at = monotonic_seconds();
    }
  });
  store.save();
}

}  // namespace

at::Tensor cached_last_states(Model& model, std::span<const Prompt> prompts, std::span<const std::int64_t> depths,
                              const std::filesystem::path& folder) {
  StateStore store(folder);
  std::vector<const Prompt*> missing;
  for (const Prompt& prompt : prompts) {
    if (!store.contains(prompt)) {
      missing.push_back(&prompt);
    }
  }
  if (missing.size() < prompts.size()) {
    log_info("{} of {} hidden states are in the cache", prompts.size() - missing.size(), prompts.size());
  }
  const auto tokens_of = [](const Prompt* prompt) -> const Prompt& { return *prompt; };
  std::ranges::sort(missing, {}, tokens_of);
  missing.erase(std::ranges::unique(missing, {}, tokens_of).begin(), missing.end());
  compute_missing_states(model, missing, depths, store);
  std::vector<at::Tensor> states;
  std::ranges::transform(prompts, std::back_inserter(states), [&store](const Prompt& prompt) { return store.at(prompt); });
  return at::stack(states);
}

}  // namespace rhea
