// Model selection over random histories of training, evaluating, being killed, changing settings and resuming. Weights are
// numbers, and their scores a hash, so that the test knows the true score of any weights under any scorer.
#include "rhea/finetune/selection/model_selection.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <random>

namespace rhea {
namespace {

using Weights = std::uint64_t;
using Place = SavedWeights::Place;

struct Settings {
  int scorer = 0;
  int learning_rate = 0;
  bool selects_by_accuracy = false;
  bool keeps_best = false;
  std::int64_t freq = 3;

  bool operator==(const Settings&) const = default;
  [[nodiscard]] ScorerId id() const { return {.examples = "examples", .scorer = std::to_string(scorer)}; }
  [[nodiscard]] SelectionRule rule() const {
    if (selects_by_accuracy) {
      return {.metric = {.name = "accuracy", .higher_is_better = true}};
    }
    return {.metric = {.name = "loss", .higher_is_better = false}};
  }
};

std::uint64_t mix(std::uint64_t a, std::uint64_t b) {
  return std::mt19937_64(a * 1'000'003 + b)();
}

double loss_of(Weights weights, int scorer) {
  return static_cast<double>(mix(weights, scorer) % 1'000'000);
}

double accuracy_of(Weights weights, int scorer) {
  return static_cast<double>(mix(weights, scorer + 100) % 4);  // often tied
}

// The oracle: smaller is better.
std::pair<double, double> rank_of(Weights weights, const Settings& settings) {
  const double accuracy = settings.selects_by_accuracy ? accuracy_of(weights, settings.scorer) : 0;
  return {-accuracy, loss_of(weights, settings.scorer)};
}

EvalEntry evaluate(Weights weights, std::int64_t step, const Settings& settings) {
  const std::vector<Metric> metrics = {{.name = "loss", .value = loss_of(weights, settings.scorer)},
                                       {.name = "accuracy", .value = accuracy_of(weights, settings.scorer)}};
  return make_eval_entry(step, settings.id(), metrics);
}

// A run folder, and a process that treats it as HeldOutEvaluator does.
class SimulatedRun {
 public:
  static constexpr std::int64_t kInterval = 2;

  // Returns the weights that must now compete: all on disk that were ever evaluated, and the restored ones under new settings.
  std::vector<Weights> resume(const Settings& settings) {
    step_ = checkpoints_.empty() ? 0 : checkpoints_.rbegin()->first;
    weights_ = checkpoints_.empty() ? 1 : checkpoints_.rbegin()->second;
    settings_ = settings;
    const FoundSelection found = find();
    std::vector<Weights> rivals = known_rivals(found);
    SelectionPlan plan = plan_selection(found, settings.id(), settings.rule());
    for (SavedWeights& candidate : plan.candidates) {
      if (!candidate.scores) {
        add_new_scores(plan, candidate, evaluate(weights_of(candidate), candidate.step, settings), found, settings.rule());
      }
    }
    history_ = plan.history;
    if (const SavedWeights* winner = best_of(plan.candidates, settings.rule())) {
      const Best new_best{weights_of(*winner), winner->scores.value()};
      if (best_ && winner->place != Place::kBest) {
        former_.emplace(std::to_string(former_count_++) + ".earlier", *best_);
      }
      former_.erase(winner->path);
      best_ = new_best;
    } else if (settings.keeps_best) {
      best_.reset();
    }
    evaluate_if_due(rivals);
    return rivals;
  }

  void train(std::int64_t steps, std::vector<Weights>& rivals) {
    for (std::int64_t i = 0; i < steps; ++i) {
      ++step_;
      weights_ = mix(weights_, settings_.learning_rate);
      if (step_ % kInterval == 0) {
        save();
      }
      evaluate_if_due(rivals);
    }
  }

  // Returns the weights that the results are written from.
  Weights finish(std::vector<Weights>& rivals) {
    save();
    record(rivals);
    return settings_.keeps_best ? best_.value().weights : weights_;
  }

  [[nodiscard]] std::int64_t step() const { return step_; }
  [[nodiscard]] const std::vector<EvalEntry>& history() const { return history_; }

 private:
  struct Best {
    Weights weights;
    EvalEntry scores;
  };

  [[nodiscard]] FoundSelection find() const {
    FoundSelection found{.step = step_, .settings_changed = step_ > 0 && settings_ != saved_settings_, .history = history_};
    if (!settings_.keeps_best) {
      return found;
    }
    if (best_) {
      found.weights.push_back({.step = best_->scores.step, .path = "best", .scores = best_->scores, .place = Place::kBest});
    }
    for (const auto& [path, former] : former_) {
      found.weights.push_back({.step = former.scores.step, .path = path, .scores = former.scores, .place = Place::kFormerBest});
    }
    for (const auto& [step, weights] : checkpoints_) {
      found.weights.push_back({.step = step, .path = std::to_string(step)});
    }
    return found;
  }

  [[nodiscard]] std::vector<Weights> known_rivals(const FoundSelection& found) const {
    std::vector<Weights> rivals;
    if (step_ == 0) {
      return rivals;
    }
    if (best_) {
      rivals.push_back(best_->weights);
    }
    for (const auto& [path, former] : former_) {
      rivals.push_back(former.weights);
    }
    for (const auto& [step, weights] : checkpoints_) {
      if (find_entry(history_, step) != nullptr || (step == step_ && found.settings_changed)) {
        rivals.push_back(weights);
      }
    }
    return rivals;
  }

  [[nodiscard]] Weights weights_of(const SavedWeights& saved) const {
    if (saved.place == Place::kFormerBest) {
      return former_.at(saved.path).weights;
    }
    return saved.place == Place::kBest ? best_.value().weights : checkpoints_.at(saved.step);
  }

  void save() {
    checkpoints_[step_] = weights_;
    saved_settings_ = settings_;
    while (checkpoints_.size() > 2) {
      checkpoints_.erase(checkpoints_.begin());
    }
  }

  void evaluate_if_due(std::vector<Weights>& rivals) {
    if (step_ > 0 && step_ % settings_.freq == 0 && find_entry(history_, step_) == nullptr) {
      record(rivals);
    }
  }

  void record(std::vector<Weights>& rivals) {
    const EvalEntry entry = evaluate(weights_, step_, settings_);
    if (settings_.keeps_best && (!best_ || is_better(entry, best_->scores, settings_.rule()))) {
      best_ = Best{weights_, entry};
    }
    insert_entry(history_, entry);
    rivals.push_back(weights_);
  }

  Settings settings_;
  Settings saved_settings_;
  std::int64_t step_ = 0;
  Weights weights_ = 1;
  std::map<std::int64_t, Weights> checkpoints_;
  std::optional<Best> best_;
  std::map<std::string, Best> former_;
  int former_count_ = 0;
  std::vector<EvalEntry> history_;
};

void change_one_setting(Settings& settings, std::mt19937& random) {
  switch (random() % 7) {
    case 0: settings.scorer = static_cast<int>(random() % 3); break;
    case 1: ++settings.learning_rate; break;
    case 2: settings.selects_by_accuracy = !settings.selects_by_accuracy; break;
    case 3: settings.keeps_best = !settings.keeps_best; break;
    case 4: settings.freq = 1 + static_cast<std::int64_t>(random() % 5); break;
    default: break;
  }
}

TEST(ModelSelection, TheWrittenModelIsTheBestUnderTheCurrentMetric) {
  int checked = 0;
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    SimulatedRun run;
    Settings settings{.keeps_best = seed % 2 == 0};
    for (int part = 0; part < 8; ++part) {
      std::vector<Weights> rivals = run.resume(settings);
      run.train(static_cast<std::int64_t>(random() % 8) + (run.step() == 0 ? 1 : 0), rivals);
      const bool is_killed = random() % 3 == 0;
      if (!is_killed) {
        const Weights written = run.finish(rivals);
        for (const Weights rival : rivals) {
          ASSERT_TRUE(!settings.keeps_best || rank_of(written, settings) <= rank_of(rival, settings))
              << "seed " << seed << ", part " << part;
        }
        checked += settings.keeps_best ? 1 : 0;
      }
      ASSERT_TRUE(
          std::ranges::all_of(run.history(), [&](const EvalEntry& entry) { return entry.scorer == settings.id().scorer; }));
      change_one_setting(settings, random);
    }
  }
  EXPECT_GT(checked, 500);
}

std::vector<std::string> lines_of(const std::vector<EvalEntry>& history) {
  std::vector<std::string> lines;
  for (const EvalEntry& entry : history) {
    lines.push_back(entry.line);
  }
  return lines;
}

TEST(ModelSelection, KillsChangeNeitherTheHistoryNorTheResult) {
  constexpr std::int64_t kSteps = 23;
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    const Settings settings{
        .learning_rate = static_cast<int>(seed), .selects_by_accuracy = seed % 2 == 0, .keeps_best = true, .freq = 1 + seed % 5};
    SimulatedRun whole;
    std::vector<Weights> rivals = whole.resume(settings);
    whole.train(kSteps, rivals);
    SimulatedRun killed;
    while (killed.step() < kSteps) {
      killed.resume(settings);
      killed.train(std::min<std::int64_t>(random() % 7, kSteps - killed.step()), rivals);
    }
    ASSERT_EQ(killed.finish(rivals), whole.finish(rivals)) << "seed " << seed;
    ASSERT_EQ(lines_of(killed.history()), lines_of(whole.history())) << "seed " << seed;
  }
}

EvalEntry entry_with(std::int64_t step, double accuracy, double loss, const std::string& scorer = "now") {
  const std::vector<Metric> metrics = {{.name = "accuracy", .value = accuracy}, {.name = "loss", .value = loss}};
  return make_eval_entry(step, ScorerId{.examples = "examples", .scorer = scorer}, metrics);
}

const SelectionRule kByAccuracy{.metric = {.name = "accuracy"}};
const ScorerId kNow{.examples = "examples", .scorer = "now"};

TEST(ModelSelection, PatienceEndsWhenNeitherTheMetricNorTheLossImproves) {
  const std::vector<EvalEntry> history = {entry_with(0, 0.9, 0.1), entry_with(2, 0.5, 2), entry_with(4, 0.4, 1),
                                          entry_with(5, 1, 0),     entry_with(6, 0.4, 3), entry_with(8, 0.5, 2)};
  EXPECT_EQ(evaluations_since_best(history, "examples", kByAccuracy, 2), 2);
  EXPECT_EQ(evaluations_since_best(history, "examples", kByAccuracy, 1), 2);
  EXPECT_EQ(evaluations_since_best(history, "examples", kByAccuracy, 4), 0);
  EXPECT_EQ(evaluations_since_best(history, "other examples", kByAccuracy, 2), 0);
}

TEST(ModelSelection, AScoreThatIsNotFiniteLoses) {
  const SelectionRule by_loss{.metric = {.name = "loss", .higher_is_better = false}};
  EXPECT_TRUE(is_better(entry_with(2, 0, 9), entry_with(1, 0, NAN), by_loss));
  EXPECT_FALSE(is_better(entry_with(1, 0, NAN), entry_with(2, 0, 9), by_loss));
}

TEST(ModelSelection, ScoresOfAnEarlierReleaseStayButDoNotDecide) {
  const EvalEntry old = entry_with(2, 1, 1, /*scorer=*/"");
  FoundSelection found{.step = 4, .history = {old}, .weights = {{.step = 2, .scores = old, .place = Place::kBest}}};
  const SelectionPlan unchanged = plan_selection(found, kNow, kByAccuracy);
  EXPECT_EQ(lines_of(unchanged.history), std::vector{old.line});
  ASSERT_EQ(unchanged.candidates.size(), 1U);
  EXPECT_FALSE(unchanged.candidates.front().scores.has_value());
  found.scoring_changed = true;
  EXPECT_EQ(lines_of(plan_selection(found, kNow, kByAccuracy).earlier_history), std::vector{old.line});
}

TEST(ModelSelection, ARollbackAbandonsLaterWeights) {
  const EvalEntry later = entry_with(6, 1, 1);
  FoundSelection found{.step = 4, .history = {later}, .weights = {{.step = 6, .scores = later, .place = Place::kBest}}};
  EXPECT_EQ(plan_selection(found, kNow, kByAccuracy).candidates.size(), 1U) << "after a kill, they still compete";
  found.is_rolled_back = true;
  const SelectionPlan plan = plan_selection(found, kNow, kByAccuracy);
  EXPECT_TRUE(plan.candidates.empty() && plan.history.empty());
  EXPECT_EQ(plan.discarded.size(), 1U);
}

TEST(ModelSelection, ARollbackToTheBestStepKeepsItsWeightsAndScores) {
  const EvalEntry best = entry_with(4, 1, 1);
  FoundSelection found{.step = 4, .history = {best}, .weights = {{.step = 4, .scores = best, .place = Place::kBest}}};
  found.is_rolled_back = true;
  const SelectionPlan plan = plan_selection(found, kNow, kByAccuracy);
  EXPECT_EQ(plan.candidates.size(), 1U);
  EXPECT_EQ(lines_of(plan.history), std::vector{best.line});
  EXPECT_TRUE(plan.discarded.empty());
}

}  // namespace
}  // namespace rhea
