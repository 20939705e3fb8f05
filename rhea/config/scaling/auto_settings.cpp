#include "rhea/config/scaling/auto_settings.h"

#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/scaling/auto_shape.h"
#include "rhea/config/scaling/scaling_laws.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

using KeyNames = std::span<const std::string_view>;

constexpr auto kModelKeys =
    std::to_array<std::string_view>({"model.dim", "model.n_layers", "model.n_heads", "model.hidden_dim", "model.vocab_size"});
constexpr auto kTrainingKeys = std::to_array<std::string_view>(
    {"training.seq_len", "training.local_batch_size", "training.global_batch_size", "training.steps", "optimizer.lr",
     "optimizer.embedding_lr_ratio", "optimizer.weight_decay", "optimizer.beta1", "optimizer.muon_lr_ratio",
     "optimizer.muon_momentum", "optimizer.muon_ns_steps", "lr_scheduler.warmup_steps", "validation.share", "validation.freq",
     "validation.steps"});

constexpr double kDefaultSeconds = 300;
constexpr double kMostSteps = 1e9;

void consume_seconds(PretrainConfig& config) {
  DatasetSpec spec = spec_of(config.dataset);
  spec.budget_milliseconds = std::llround(1000 * std::exchange(config.training.max_seconds, 0));
  set_spec(config.dataset, std::move(spec));
}

// The limits of a run, in steps of the config's present shape.
class StepLimits {
 public:
  StepLimits(const PretrainConfig& config, const KeyTable& keys, const ShapeLimits& limits)
      : config_(&config), limits_(limits), has_steps_(keys.is_given("training.steps")) {}

  // training.steps says when these end the run.
  [[nodiscard]] double of_tokens() const {
    const auto tokens = static_cast<double>(config_->training.max_tokens);
    return tokens > 0 ? std::ceil(tokens / tokens_of_step(*config_, limits_)) : HUGE_VAL;
  }
  [[nodiscard]] double of_corpus() const {
    const bool has_length = has_steps_ || config_->dataset.epochs > 0;
    return has_length ? HUGE_VAL : std::ceil(scaling::kMostPasses * steps_of_pass(*config_, limits_));
  }

  // These end it by themselves, since only the run knows its exact FLOPs and tokens.
  [[nodiscard]] double of_others() const {
    const TrainingConfig& training = config_->training;
    const auto epochs = static_cast<double>(config_->dataset.epochs);
    return std::min({has_steps_ ? static_cast<double>(training.steps) : HUGE_VAL,
                     training.max_flops > 0 ? training.max_flops / flops_of_step(*config_, limits_) : HUGE_VAL,
                     epochs > 0 ? epochs * steps_of_pass(*config_, limits_) : HUGE_VAL});
  }

  [[nodiscard]] double lowest() const { return std::min({of_tokens(), of_corpus(), of_others()}); }

 private:
  const PretrainConfig* config_;
  ShapeLimits limits_;
  bool has_steps_;
};

class RunChooser {
 public:
  RunChooser(PretrainConfig& config, const KeyTable& keys, const AutoFacts& facts)
      : config_(&config),
        keys_(&keys),
        facts_(&facts),
        shape_{.batch_ranks = facts.batch_ranks,
               .corpus_bytes = facts.corpus_bytes(),
               .tokenizer_size = config.tokenizer.path.empty() ? 0 : facts.tokenizer_size()},
        limits_(config, keys, shape_) {}

  void choose() {
    const double in_time = fit_shape_to_budget();
    const double steps = std::clamp(std::min(in_time, limits_.lowest()), 1.0, kMostSteps);
    const double limit = std::clamp(std::min({in_time, limits_.of_tokens(), limits_.of_corpus()}), 1.0, kMostSteps);
    set_default<std::int64_t>(*keys_, "training.steps", config_->training.steps, std::llround(limit));
    choose_rates(*config_, *keys_, steps, shape_);
    choose_validation(steps);
    log_choices(steps);
    if (limits_.of_corpus() < std::min({in_time, limits_.of_tokens(), limits_.of_others()})) {
      warn_of_small_corpus();
    }
  }

  // `saved_seconds` is the budget that the saved steps stand for, or 0.
  void follow_changed_budget(double saved_steps, double saved_seconds) {
    double steps = limits_.of_tokens();
    if (const double seconds = config_->training.max_seconds; seconds > 0) {
      steps = std::min(steps, saved_seconds > 0 ? std::ceil(saved_steps * seconds / saved_seconds) : steps_in(seconds, seconds));
    }
    consume_seconds(*config_);
    const double useful = std::max(saved_steps, std::floor(scaling::kMostPasses * steps_of_pass(*config_, shape_)));
    config_->training.steps = std::llround(std::clamp(std::min(steps, useful), 1.0, kMostSteps));
    if (steps > useful) {
      warn_of_small_corpus();
    }
  }

 private:
  // Chooses the shape for the most work that keeps all limits.
  void fit_shape(double most_work) {
    double low = 1e6;
    double high = std::clamp(most_work, low, 1e27);
    while (high > 1.001 * low) {
      const double work = std::sqrt(low * high);
      choose_shape(*config_, *keys_, work, shape_);
      double& bound = work / work_of_step(*config_, shape_) <= limits_.lowest() ? low : high;
      bound = work;
    }
    choose_shape(*config_, *keys_, low, shape_);
  }

  // Returns the steps that the budget of seconds allows; infinity without one. Beside training.steps it stays a plain limit.
  double fit_shape_to_budget() {
    const TrainingConfig& training = config_->training;
    const bool has_steps = keys_->is_given("training.steps");
    const bool has_budget = training.max_seconds > 0 || training.max_tokens > 0 || training.max_flops > 0;
    if (!has_budget && !has_steps && config_->dataset.epochs <= 0) {
      config_->training.max_seconds = kDefaultSeconds;
      log_info("training for {} s, since there is no training.max_seconds or training.max_tokens", kDefaultSeconds);
    }
    const double seconds = training.max_seconds;
    if (seconds == 0 || has_steps) {
      fit_shape(HUGE_VAL);
      return HUGE_VAL;
    }
    consume_seconds(*config_);
    return fit_shape_to_seconds(seconds);
  }

  // Times the present shape, for a small part of the run's expected `duration`.
  [[nodiscard]] double steps_in(double seconds, double duration) const {
    constexpr double kTrainingFraction = 0.96;  // the rest goes to validation and checkpoints
    return kTrainingFraction * seconds / facts_->measure_step_seconds(std::clamp(duration / 60, 0.1, 10.0));
  }

  // The device's peak says little about a small model. So the shape is timed, and chosen again for that speed.
  double fit_shape_to_seconds(double seconds) {
    constexpr int kMostProbes = 3;
    double work = seconds * facts_->flops_per_second();
    double timed_step_work = 0;
    double steps = 0;
    for (int probe = 0; probe < kMostProbes; ++probe) {
      fit_shape(work);
      const double step_work = work_of_step(*config_, shape_);
      if (step_work == timed_step_work) {
        break;
      }
      const double duration = seconds * std::min(1.0, limits_.lowest() * step_work / work);  // another limit may come first
      steps = steps_in(seconds, duration);
      timed_step_work = step_work;
      work = steps * step_work;
    }
    return steps;
  }

  // The held-out text depends only on the corpus, so that runs with different budgets can be compared.
  void choose_validation(double steps) {
    constexpr double kHeldOutBytes = 100'000;
    constexpr double kEnoughTokens = 100'000;
    ValidationConfig& validation = config_->validation;
    set_default<std::int64_t>(*keys_, "validation.freq", validation.freq, std::llround(std::ceil(steps / 20)));
    if (!holds_out_examples(validation) || shape_.corpus_bytes == 0) {
      return;
    }
    const double share = std::clamp(kHeldOutBytes / shape_.corpus_bytes, 0.001, 0.1);
    set_default(*keys_, "validation.share", validation.share, std::round(1000 * share) / 1000);
    const double tokens = std::max(kEnoughTokens, steps * tokens_of_step(*config_, shape_) / 100);
    const auto of_step = static_cast<double>(validation.local_batch_size * config_->training.seq_len * shape_.batch_ranks);
    set_default<std::int64_t>(*keys_, "validation.steps", validation.steps, std::llround(std::ceil(tokens / of_step)));
  }

  void log_choices(double steps) const {
    std::vector<std::string> chosen;
    for (const KeyNames names : {KeyNames(kModelKeys), KeyNames(kTrainingKeys)}) {
      for (const std::string_view name : names) {
        const Key& key = *std::ranges::find(keys_->keys(), name, &Key::full_name);
        if (!key.is_given && (key.section == "training" || origin_of(key) == ValueOrigin::kDerived)) {
          chosen.push_back(fmt::format("{}={}", name, to_toml(key.field)));
        }
      }
    }
    if (chosen.empty()) {
      return;
    }
    log_info("chosen for this corpus and budget: {}", fmt::join(chosen, " "));
    if (steps * work_of_step(*config_, shape_) > scaling::kCheckedWork) {
      log_info("this budget is beyond those that Rhea has measured, so the choices follow published scaling laws");
    }
  }

  void warn_of_small_corpus() const {
    log_warning("the run ends early, because it would only memorize {}. A better model needs more text, not more time",
                config_->dataset.weights.empty() ? "its text" : "the dataset that it repeats most (dataset.weights)");
  }

  PretrainConfig* config_;
  const KeyTable* keys_;
  const AutoFacts* facts_;
  ShapeLimits shape_;
  StepLimits limits_;
};

// A new budget replaces the saved one, whatever their units.
void resume_auto_run(PretrainConfig& config, const KeyTable& keys, const RunSpec& saved, const AutoFacts& facts) {
  keep_settings(keys, saved.settings, {kModelKeys.begin(), kModelKeys.end()});
  keep_settings(keys, saved.settings, {kTrainingKeys.begin(), kTrainingKeys.end()});
  TrainingConfig before;
  read_saved_config(before, saved);
  TrainingConfig& training = config.training;
  const std::int64_t saved_milliseconds = saved.data.budget_milliseconds;
  const bool has_new_seconds = training.max_seconds > 0 && training.max_seconds != before.max_seconds &&
                               std::llround(1000 * training.max_seconds) != saved_milliseconds;
  const bool has_new_tokens = training.max_tokens > 0 && training.max_tokens != before.max_tokens;
  const bool has_steps = is_asked_for(keys, "training.steps");
  if (!has_new_seconds && saved_milliseconds > 0) {
    training.max_seconds = 0;
  }
  if ((has_new_seconds || has_steps) && !is_asked_for(keys, "training.max_tokens")) {
    training.max_tokens = 0;
  }
  if (!has_steps && (has_new_seconds || has_new_tokens)) {
    const double seconds = static_cast<double>(saved_milliseconds) / 1000;
    RunChooser(config, keys, facts).follow_changed_budget(static_cast<double>(before.steps), seconds);
  }
}

// The weights decide the shape, so it counts as given.
KeyTable with_model_of(KeyTable keys, const RunSpec& parent) {
  keep_settings(keys, parent.settings, {kModelKeys.begin(), kModelKeys.end()});
  for (const std::string_view name : kModelKeys) {
    keys.require_key("model", name.substr(name.find('.') + 1), "").is_given = true;
  }
  return keys;
}

}  // namespace

bool has_auto_flavor(const TrainConfig& config) {
  return config.architecture() != nullptr && config.architecture()->flavor == "auto";
}

bool has_auto_flavor(const RunSpec& saved) {
  return saved.setting("model.flavor") == R"("auto")";
}

void choose_auto_settings(PretrainConfig& config, const KeyTable& keys, const LoadedRun& loaded, const AutoFacts& facts) {
  if (!config.model.config.empty()) {
    fail_usage("model.flavor=auto chooses the sizes of a Llama, so it cannot take model.config. Use the config llama3/small");
  }
  if (loaded.spec == nullptr) {
    RunChooser(config, keys, facts).choose();
  } else if (!has_auto_flavor(*loaded.spec)) {
    fail_usage(
        "{} holds a run that did not have model.flavor=auto. Continue it with its own config, or start a new run in another "
        "job.dump_folder",
        loaded.resumes ? config.job.dump_folder : config.checkpoint.initial_load_path);
  } else if (loaded.resumes) {
    resume_auto_run(config, keys, *loaded.spec, facts);
  } else {
    const KeyTable with_model = with_model_of(keys, *loaded.spec);
    RunChooser(config, with_model, facts).choose();
  }
}

}  // namespace rhea
