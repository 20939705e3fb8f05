#include "tests/e2e/trainers/habits.h"

#include <rhea/core/error.h>
#include <rhea/core/hash.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <sstream>

namespace trainers {
namespace {

class Dice {
 public:
  Dice(std::uint64_t seed, const std::string& fixed) : seed_(seed) {
    std::istringstream items(fixed);
    for (std::string item; std::getline(items, item, ',');) {
      const std::size_t equals = item.find('=');
      fixed_[item.substr(0, equals)] = item.substr(equals + 1);
    }
    is_plain_ = fixed_.erase("plain") > 0;
  }

  // The first value is the plain one, and has `odds` times the chance of each other.
  std::string pick(const std::string& name, const std::vector<std::string>& values, std::size_t odds = 1, bool applies = true) {
    const std::size_t drawn = rhea::xxh64(fmt::format("{} {}", seed_, name)) % (values.size() + odds - 1);
    std::string value = is_plain_ || drawn >= values.size() ? values.front() : values[drawn];
    if (const auto given = fixed_.extract(name)) {
      value = given.mapped();
    }
    if (!applies || value == values.front()) {
      return values.front();
    }
    if (std::ranges::count(values, value) == 0) {
      rhea::fail_usage("the habit {} has no value {:?} in this trainer", name, value);
    }
    description_ += fmt::format(",{}={}", name, value);
    return value;
  }

  bool flip(const std::string& name, std::size_t odds = 1, bool applies = true) {
    return pick(name, {"no", "yes"}, odds, applies) == "yes";
  }

  [[nodiscard]] std::string finish() const {
    if (!fixed_.empty()) {
      rhea::fail_usage("there is no habit {:?}", fixed_.begin()->first);
    }
    return description_;
  }

 private:
  std::uint64_t seed_;
  std::map<std::string, std::string> fixed_;
  bool is_plain_ = false;
  std::string description_ = "plain";
};

void draw_model(Dice& dice, Habits& habits) {
  habits.is_language = dice.flip("language", 2);
  habits.is_wide = dice.flip("wide", 3);
  if (habits.is_language) {
    habits.tie = dice.pick("tie", {"none", "embedding"}, 2);
  } else {
    habits.tie = dice.pick("tie", {"none", "within", "passed", "of_earlier", "of_later"}, 6);
  }
  habits.unused = dice.pick("unused", {"none", "steps", "examples", "always"}, 3, !habits.is_language);
}

void draw_added_parameter(Dice& dice, Habits& habits) {
  habits.added = dice.pick("added", {"none", "vector", "matrix"}, 2);
  const bool adds = habits.added != "none";
  habits.is_added_large = dice.flip("added_large", 1, adds);
  habits.is_added_early = dice.flip("added_early", 2, adds);
  habits.added_in = dice.pick("added_in", {"objective", "hook0", "hook1", "hook2"}, 1, adds && habits.is_language);
  // A sharded matrix is gathered by all ranks or by none, so a rank's own examples cannot decide on that.
  const bool may_be_sharded = habits.added == "matrix" && habits.is_added_early;
  if (may_be_sharded || habits.added_in != "objective") {
    habits.added_for = dice.pick("added_for", {"all", "steps"}, 2, adds);
  } else {
    habits.added_for = dice.pick("added_for", {"all", "steps", "examples"}, 2, adds);
  }
}

void draw_data(Dice& dice, Habits& habits) {
  habits.examples = std::stoi(dice.pick("examples", {"79", "78", "80", "81", "82", "83", "85", "86"}));
  habits.has_last_batch = dice.flip("last_batch");
  habits.filters = dice.flip("filter", 3);
  habits.validates = dice.pick("validation", {"no", "yes", "yes"}) == "yes";
  habits.gets_worse = dice.flip("worse", 1, habits.validates && !habits.is_language);
}

void draw_start(Dice& dice, Habits& habits) {
  habits.load = dice.pick("load", {"none", "tensor", "kept"}, 3);
  habits.loads_late = dice.flip("load_late", 1, habits.load != "none");
  habits.probe = dice.pick("probe", {"none", "before", "after", "both"}, 3);
}

void draw_freezing(Dice& dice, Habits& habits) {
  std::vector<std::string> prefixes = {"none", "input", "trunk", "optional"};
  if (habits.is_language) {
    prefixes = {"none", "tok_embeddings", "layers.0", "layers.1.attention"};
  }
  if (habits.added != "none") {
    prefixes.emplace_back("added");
  }
  habits.frozen = dice.pick("frozen", prefixes, 7);
  habits.staged = dice.pick("staged", prefixes, 6);
  const bool has_stages = habits.staged != "none";
  habits.stages = dice.pick("stages", {"thaw", "freeze", "alternate"}, 2, has_stages);
  habits.stage_step = std::stoi(dice.pick("stage_step", {"4", "2", "3", "5", "7"}, 1, has_stages));
  habits.stages_early = dice.flip("stages_early", 1, has_stages);
  habits.stages_in_update = dice.flip("stages_in_update", 1, has_stages);
  habits.freeze_by = dice.pick("freeze_by", {"kept", "tensor", "build"}, 1, has_stages || habits.frozen != "none");
  habits.thaw_by = dice.pick("thaw_by", {"kept", "tensor"}, 1, has_stages);
}

void draw_objective(Dice& dice, Habits& habits) {
  habits.token_loss = dice.pick("token_loss", {"loss_sum", "logprobs", "logits"}, 1, habits.is_language);
  if (habits.is_language) {
    habits.towers = dice.pick("towers", {"none", "shared"}, 3);
  } else {
    habits.towers = dice.pick("towers", {"none", "shared", "separate", "chained"}, 3);
  }
  habits.has_noise = dice.flip("noise", 1, !habits.is_language);
  habits.teacher = dice.pick("teacher", {"none", "objective", "loop", "centered"}, 5);
  habits.penalty = dice.pick("penalty", {"none", "before", "after"}, 7);
  const bool borrows = habits.penalty != "none" || habits.tie.starts_with("of_") || habits.is_added_early;
  habits.gathers_shards = dice.flip("gather_shards", 2, borrows);
  habits.collective = dice.pick("collective", {"none", "gather", "reduce", "metric"}, 6);
}

void draw_step(Dice& dice, Habits& habits) {
  habits.optimizer = dice.pick("optimizer", {"momentum", "adamw", "adamw", "sgd"}, 2);
  habits.optimizes_all = dice.flip("optimize_all", 2, habits.frozen != "none") || habits.stages_early;
  habits.clips = dice.flip("clip");
  habits.is_sam = dice.flip("sam", 4);
  habits.edits_gradients = dice.flip("edit_gradients", 5);
  habits.logs_gradients = dice.flip("log_gradients", 3);
  habits.average = dice.pick("average", {"none", "at_end", "each_validation"}, 4);
  habits.samples = dice.pick("samples", {"none", "sharded", "gathered"}, 6);
  habits.reads_gathered = dice.flip("read_gathered", 2);
}

std::vector<std::string> optimizer_settings(const Habits& habits) {
  const bool is_adam = habits.optimizer == "adamw";
  return {fmt::format("optimizer.name={}", is_adam ? "AdamW" : "SGD"),
          fmt::format("optimizer.lr={}", is_adam ? 0.01 : 0.02),
          fmt::format("optimizer.momentum={}", habits.optimizer == "momentum" ? kMomentum : 0),
          fmt::format("optimizer.beta1={}", kMomentum),
          fmt::format("optimizer.beta2={}", kBeta2),
          fmt::format("optimizer.eps={}", kAdamEps),
          fmt::format("optimizer.weight_decay={}", kWeightDecay),
          "lr_scheduler.warmup_steps=2",
          "lr_scheduler.total_steps=20",
          "lr_scheduler.min_lr_factor=0.5"};
}

std::vector<std::string> language_settings(const Habits& habits, const std::string& data) {
  return {fmt::format("dataset.path={}/texts-{}.jsonl", data, habits.examples),
          "dataset.packing=none",
          "dataset.overlong=truncate",
          "training.seq_len=6",
          "training.mixed_precision_param=float32",
          "model.flavor=debugmodel_tiny",
          fmt::format("model.vocab_size={}", habits.is_wide ? 4099 : 301),
          fmt::format("model.tie_embeddings={}", habits.tie != "none")};
}

}  // namespace

bool Habits::is_frozen_at_start(const std::string& name) const {
  return name.starts_with(frozen) || (stages_early && is_staged(name));
}

bool Habits::is_staged(const std::string& name) const {
  return name.starts_with(staged) && !name.starts_with(frozen);
}

bool Habits::is_trained(const std::string& name, std::int64_t step) const {
  if (!is_staged(name)) {
    return !name.starts_with(frozen);
  }
  if (stages == "alternate") {
    return (step + stage_step) % 4 < 2;
  }
  return (step >= stage_step) == (stages == "thaw");
}

Habits draw_habits(std::uint64_t seed, const std::string& fixed) {
  Dice dice(seed, fixed);
  Habits habits;
  habits.seed = seed;
  for (const auto draw : {draw_model, draw_added_parameter, draw_data, draw_start, draw_freezing, draw_objective, draw_step}) {
    draw(dice, habits);
  }
  habits.description = dice.finish();
  return habits;
}

std::vector<std::string> settings_of(const Habits& habits, const std::string& data) {
  std::vector<std::string> settings = {fmt::format("debug.seed={}", habits.seed),
                                       fmt::format("dataset.cache_folder={}/cache", data),
                                       fmt::format("dataset.epochs={}", habits.has_last_batch ? 2 : 0),
                                       fmt::format("training.steps={}", habits.has_last_batch ? 20 : 11),
                                       fmt::format("training.global_batch_size={}", kBatch),
                                       fmt::format("training.local_batch_size={}", kBatch),
                                       fmt::format("training.max_norm={}", habits.clips ? kMaxNorm : 0),
                                       fmt::format("validation.enable={}", habits.validates),
                                       fmt::format("validation.share={}", habits.validates ? 0.15 : 0),
                                       fmt::format("validation.freq={}", kValidationFreq),
                                       "validation.local_batch_size=5",
                                       "metrics.log_freq=1",
                                       "metrics.final_plot=false"};
  std::ranges::move(optimizer_settings(habits), std::back_inserter(settings));
  if (habits.is_language) {
    std::ranges::move(language_settings(habits, data), std::back_inserter(settings));
  }
  return settings;
}

}  // namespace trainers
