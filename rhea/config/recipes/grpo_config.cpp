#include "rhea/config/recipes/grpo_config.h"

#include "rhea/config/rules/rules.h"
#include "rhea/core/error.h"

#include <algorithm>

namespace rhea {
namespace {

void check_rewards(const GrpoSection& grpo) {
  if (grpo.rewards.empty()) {
    fail_usage("grpo.rewards is empty: name at least one reward");
  }
  if (!grpo.reward_weights.empty() && grpo.reward_weights.size() != grpo.rewards.size()) {
    fail_usage("grpo.reward_weights has {} numbers, but grpo.rewards has {} names: give each reward one weight",
               grpo.reward_weights.size(), grpo.rewards.size());
  }
  const auto require_both = [&grpo](const char* reward, const char* key, const std::string& value) {
    if ((std::ranges::count(grpo.rewards, reward) > 0) == value.empty()) {
      fail_usage("grpo.rewards={} and grpo.{} need each other: set both or neither", reward, key);
    }
  };
  require_both("regex", "regex", grpo.regex);
  require_both("program", "reward_command", grpo.reward_command);
}

void check_episodes(const GrpoConfig& config) {
  const GrpoSection& grpo = config.grpo;
  if (grpo.probe_size == 1 || grpo.probe_size >= grpo.group_size) {
    fail_usage("grpo.probe_size = {} must be 0, or at least 2 and less than grpo.group_size = {}", grpo.probe_size,
               grpo.group_size);
  }
  if (grpo.max_turns == 1) {
    if (grpo.turn_timeout_seconds != GrpoSection().turn_timeout_seconds) {
      fail_usage("grpo.turn_timeout_seconds has no effect unless grpo.max_turns is above 1: leave it out");
    }
    return;
  }
  if (grpo.reward_command.empty()) {
    fail_usage("grpo.max_turns = {} needs a program that replies to the model, in grpo.reward_command", grpo.max_turns);
  }
  if (std::ranges::count(config.dataset.columns, "*") == 0) {
    fail_usage("grpo.max_turns = {} reads each prompt's messages from its whole record: leave out dataset.columns",
               grpo.max_turns);
  }
}

}  // namespace

void GrpoSection::declare(KeyTable& keys) {
  keys.section("grpo", "Rewards, sampling and the GRPO loss");
  keys.add("rewards", &rewards,
           "rewards to add up. exact_match: the response is the reference; number: their final answers are the same number; "
           "regex: the "
           "completion has a match; json: the response is a JSON object or array; program: the answer of reward_command",
           one_of({"exact_match", "number", "regex", "json", "program"}));
  keys.add("reward_weights", &reward_weights, "one weight per reward; empty: all are 1", between(-1e9, 1e9));
  keys.add("regex", &regex, "the pattern of the regex reward, in PCRE2's syntax");
  keys.add("reward_command", &reward_command,
           "shell command of the program reward: reads one JSON object per completion, and prints its reward, or with max_turns "
           "the next messages");
  keys.add("reward_directory", &reward_directory, "working directory of reward_command; a resumed run keeps it", {},
           Saved::kAbsolutePath);
  keys.add("reward_timeout_seconds", &reward_timeout_seconds,
           "longest wait for the next line of reward_command, after which the run saves and stops", between(0.001, 1e6));
  keys.add("group_size", &group_size, "completions per prompt; larger groups find rare successes, and take longer",
           between(2, 65536));
  keys.add("probe_size", &probe_size,
           "completions that each prompt gets first; only a prompt whose rewards then differ gets the rest of group_size. 0: "
           "all at once, which is faster for small groups",
           between(0, 65536));
  keys.add(
      "max_new_tokens", &max_new_tokens,
      "longest completion, with all turns of an episode; a truncated one is scored as it is. 0: half of training.seq_len, or for "
      "single turns twice the length of the base's usual responses if that is less. A completion that this measured "
      "limit truncates is not trained on",
      at_least(0));
  keys.add("max_turns", &max_turns, "most responses in an episode; above 1, reward_command replies to the model between them",
           between(1, 65536));
  keys.add("turn_timeout_seconds", &turn_timeout_seconds,
           "longest wait for the reply to one turn, after which that episode ends and is scored as it is", between(0.001, 1e6));
  keys.add("temperature", &temperature, "sampling temperature; higher explores more", greater_than(0));
  keys.add("beta", &beta, "weight of the KL penalty; higher stays closer to the base; 0: no reference model", at_least(0));
  keys.add("loss", &loss,
           "how token losses are averaged. dapo: over all completion tokens of the step; grpo: within each completion first; "
           "dr_grpo: as if every completion had max_new_tokens",
           one_of({"dapo", "grpo", "dr_grpo"}));
  keys.add("scale_rewards", &scale_rewards, "divide advantages by the standard deviation of their group");
  keys.add("rollout_batch_size", &rollout_batch_size, "completions that a rank decodes at once; more is faster",
           between(1, 65536));
  keys.add("save_completions_freq", &save_completions_freq,
           "write the completions and rewards of every n-th step to completions/; 0: never", at_least(0));
  keys.set_affects(Affects::kNothing, {"reward_directory", "reward_timeout_seconds", "save_completions_freq"});
}

GrpoConfig::GrpoConfig() {
  job.recipe = "grpo";
  dataset.format = "prompt";
  dataset.packing = "none";
  dataset.overlong = "drop";
  dataset.epochs = 0;
  training.global_batch_size = 8;
  training.steps = 200;
  dependent_defaults = {.lora_lr = 1e-4, .full_lr = 1e-6};
  optimizer.lr = dependent_defaults.lora_lr;
  comm.train_timeout_seconds = 1800;  // ranks wait for the longest rollouts and the slowest rewards
  checkpoint.interval = 20;
  validation.share = 0.05;
  validation.freq = 50;
  validation.local_batch_size = 64;
  metrics.log_freq = 5;
  metrics.final_plot = false;  // the loss shows no progress
  dependent_defaults.fits_sequence_length = true;
}

void GrpoConfig::declare(KeyTable& keys) {
  FinetuneConfig::declare(keys);
  grpo.declare(keys);
}

UnshardedModels GrpoConfig::unsharded_models() const {
  using enum UnshardedModels::Reference;
  return {.reference = grpo.beta > 0 ? kInEveryStep : kNone, .generates = true};
}

// Held-out completions are as free and as long as those of training.
EvaluatorConfig GrpoConfig::resolved_eval() const {
  EvaluatorConfig resolved = eval;
  if (resolved.kind == "auto") {
    resolved.kind = "generation";
  }
  if (resolved.max_new_tokens == 0) {
    resolved.max_new_tokens = grpo.longest_completion(training.seq_len);
  }
  return resolved;
}

void GrpoConfig::check_recipe() const {
  if (validation.max_overhead > 0) {
    fail_usage("validation.max_overhead counts tokens, which GRPO does not know before it generates. Use validation.freq");
  }
  if (grpo.max_turns > 1 && parallelism.tensor_parallel_degree > 1) {
    fail_usage(
        "grpo.max_turns > 1 does not work with parallelism.tensor_parallel_degree: its ranks would get the replies at different "
        "times. Use FSDP");
  }
  const auto reject = [](bool is_set, std::string_view key, std::string_view reason) {
    if (is_set) {
      fail_usage("{} does not work with grpo, which {}: leave it out", key, reason);
    }
  };
  reject(dataset.format != "prompt", "dataset.format=" + dataset.format, "reads prompts with optional reference answers");
  reject(dataset.packing != "none", "dataset.packing=" + dataset.packing, "takes one prompt per sequence");
  const bool keeps_long_references = dataset.overlong == "auto" && !dataset.streaming;
  reject(dataset.overlong != "drop" && !keeps_long_references, "dataset.overlong=" + dataset.overlong, "needs whole prompts");
  reject(dataset.train_on == "all", "dataset.train_on=all", "trains on its own completions");
  check_rules(RunFeatures(*this), "rhea grpo");
  if (grpo.beta > 0 && !checkpoint.initial_load_path.empty() && checkpoint.initial_load_model_only) {
    fail_usage("checkpoint.initial_load_path would not change the KL penalty's reference model. Use model.path={} instead",
               checkpoint.initial_load_path);
  }
  if (grpo.max_new_tokens >= training.seq_len) {
    fail_usage("grpo.max_new_tokens = {} leaves no room for a prompt in training.seq_len = {}", grpo.max_new_tokens,
               training.seq_len);
  }
  check_rewards(grpo);
  check_episodes(*this);
}

}  // namespace rhea
