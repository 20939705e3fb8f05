#include "rhea/finetune/grpo/rewards.h"

#include "rhea/core/error.h"
#include "rhea/core/json_view.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/grpo/reward_program.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/tokenizers/text/regex.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kMapAdvice =
    "Correct or remove the record. If its column has another name, add answer=COLUMN to dataset.column_map";

// Only a reward program can take the answer out of an object such as verl's.
std::string check_wrapped_reference(const std::string& reference) {
  if (!reference.starts_with('{') || !has_key_text(reference, "ground_truth")) {
    return {};
  }
  return "only a reward program can use a whole object. Name its field with the answer, as in "
         "dataset.column_map=answer=reward_model.ground_truth";
}

std::string check_number_reference(const std::string& reference) {
  if (std::string problem = check_wrapped_reference(reference); !problem.empty()) {
    return problem;
  }
  if (reference.starts_with("{\"") && reference.ends_with('}')) {
    return "grpo.rewards=number cannot use a whole object. Name its field with the answer in dataset.column_map";
  }
  const bool is_list = reference.starts_with('[') && reference.ends_with(']') && reference.find(',') != std::string::npos;
  if (is_list && listed_answers(reference).empty()) {
    return R"(grpo.rewards=number needs one number, or alternatives as a list of strings, such as ["3", "4"])";
  }
  if (has_final_number(reference)) {
    return {};
  }
  if (reference.find_first_of("0123456789") == std::string::npos) {
    return fmt::format("grpo.rewards=number needs a number as the answer. {}", kMapAdvice);
  }
  return "grpo.rewards=number reads only one integer, decimal or fraction, such as -1,250.5 or 3/4. Rewrite it, or use "
         "grpo.rewards=exact_match";
}

Reward number_reward() {
  Reward reward =
      reward_from([](const Rollout& rollout) { return matches_number(rollout.response, rollout.reference) ? 1.0 : 0.0; });
  reward.check_reference = check_number_reference;
  reward.check_dataset = find_ambiguous_number;
  return reward;
}

std::optional<ReferenceProblem> find_worked_solution(std::span<const std::string> references) {
  const auto found = std::ranges::find_if(references, is_worked_solution);
  if (found == references.end()) {
    return std::nullopt;
  }
  return ReferenceProblem{.index = static_cast<std::size_t>(found - references.begin()),
                          .text =
                              "the reward exact_match pays only for all of this text. To compare the final numbers, set "
                              "grpo.rewards=number",
                          .is_error = false};
}

Reward exact_match_reward() {
  Reward reward = reward_from([matcher = AnswerMatcher(TaskConfig())](const Rollout& rollout) {
    return matcher.matches(rollout.response, rollout.reference) ? 1.0 : 0.0;
  });
  reward.check_dataset = find_worked_solution;
  reward.check_reference = [](const std::string& reference) {
    return reference.empty() ? fmt::format("grpo.rewards=exact_match needs an answer. {}", kMapAdvice)
                             : check_wrapped_reference(reference);
  };
  return reward;
}

double score_json(const Rollout& rollout) {
  const std::string name = "response";
  std::string text = rollout.response;
  try {
    JsonParser parser;
    const JsonView value = parser.parse(name, text, /*has_long_integers=*/true);
    return value.is_object() || value.is_array() ? 1 : 0;
  } catch (const Error&) {
    return 0;
  }
}

Reward named_reward(const std::string& name, const GrpoSection& config) {
  if (name == "regex") {
    return reward_from(
        [pattern = Regex(config.regex)](const Rollout& rollout) { return pattern.find(rollout.completion, 0) ? 1.0 : 0.0; });
  }
  if (name == "program") {
    return {.score = nullptr};
  }
  if (name == "json") {
    return reward_from(score_json);
  }
  return name == "number" ? number_reward() : exact_match_reward();
}

// Returns an error rather than a warning.
std::optional<ReferenceProblem> worst_problem(const std::vector<Reward>& parts, std::span<const std::string> references) {
  std::optional<ReferenceProblem> worst;
  for (const Reward& part : parts) {
    const std::optional<ReferenceProblem> problem = part.check_dataset ? part.check_dataset(references) : std::nullopt;
    if (problem && (!worst || problem->is_error)) {
      worst = problem;
    }
  }
  return worst;
}

void set_advantages(std::span<Rollout* const> group, bool scales) {
  constexpr double kEpsilon = 1e-4;  // TRL's
  const auto size = static_cast<double>(group.size());
  const double offset = group.front()->reward;  // makes the mean of equal rewards exact
  double mean = 0;
  double squares = 0;
  for (const Rollout* rollout : group) {
    mean += (rollout->reward - offset) / size;
  }
  for (Rollout* rollout : group) {
    rollout->advantage = rollout->reward - offset - mean;
    squares += rollout->advantage * rollout->advantage;
  }
  for (Rollout* rollout : group) {
    rollout->advantage /= scales && squares > 0 ? std::sqrt(squares / (size - 1)) + kEpsilon : 1;
  }
}

}  // namespace

Reward reward_from(std::function<double(const Rollout&)> score) {
  return {.score = [score = std::move(score)](std::span<const Rollout> rollouts) {
    std::vector<double> rewards(rollouts.size());
    std::ranges::transform(rollouts, rewards.begin(), score);
    return rewards;
  }};
}

Reward build_reward(const GrpoSection& config) {
  std::vector<Reward> parts;
  RewardSum sum{.max_turns = config.max_turns, .turn_timeout_seconds = config.turn_timeout_seconds};
  sum.definition = fmt::format("{} {} {:?} {:?} {}", config.rewards, config.reward_weights, config.regex, config.reward_command,
                               hash_of_scripts(config));
  for (const std::string& name : config.rewards) {
    const double weight = config.reward_weights.empty() ? 1 : config.reward_weights[parts.size()];
    sum.parts.push_back({.name = name, .weight = weight, .reward = parts.emplace_back(named_reward(name, config))});
  }
  if (std::ranges::count(config.rewards, "program") > 0) {
    sum.program = std::make_shared<RewardProgram>(config.reward_command, config.reward_timeout_seconds, config.reward_directory);
  }
  const auto check_reference = [parts](const std::string& reference) {
    for (const Reward& part : parts) {
      if (std::string problem = part.check_reference(reference); !problem.empty()) {
        return problem;
      }
    }
    return std::string();
  };
  const auto check_dataset = [parts](std::span<const std::string> references) { return worst_problem(parts, references); };
  return {.score = std::move(sum), .check_reference = check_reference, .check_dataset = check_dataset};
}

void compute_advantages(std::span<Rollout> rollouts, bool scales) {
  for (const std::span<Rollout> group : groups_of(rollouts)) {
    std::vector<Rollout*> scored;
    for (Rollout& rollout : group) {
      rollout.advantage = 0;
      if (!std::isnan(rollout.reward)) {
        scored.push_back(&rollout);
      }
    }
    if (!scored.empty()) {
      set_advantages(scored, scales);
    }
  }
}

}  // namespace rhea
