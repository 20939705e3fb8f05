#include "rhea/finetune/grpo/rewards.h"

#include "rhea/core/error.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"
#include "rhea/finetune/grpo/reward_program.h"
#include "rhea/tokenizers/text/regex.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kMapAdvice = "If its column has another name, add dataset.column_map=answer=COLUMN";

// Returns digits that are equal for equal numbers: "1,250.50" gives "1250.5". Doubles would confuse long integers.
std::optional<std::string> last_number(const Regex& pattern, std::string text) {
  constexpr std::string_view kUnicodeMinus = "\u2212";
  for (std::size_t at = text.find(kUnicodeMinus); at != std::string::npos; at = text.find(kUnicodeMinus, at)) {
    text.replace(at, kUnicodeMinus.size(), "-");
  }
  std::vector<std::string> numbers = pattern.capture_all(text);
  if (numbers.empty()) {
    return std::nullopt;
  }
  std::string digits = std::move(numbers.back());
  const bool is_negative = std::erase(digits, '-') > 0;
  std::erase(digits, ',');
  digits += digits.find('.') == std::string::npos ? "." : "";
  digits = std::string(trimmed(digits, "0"));
  return (is_negative && digits != "." ? "-" : "") + digits;
}

Reward number_reward() {
  const Regex pattern(R"((?:(?<![\w)])-)?(?:(?:[0-9]{1,3}(?:,[0-9]{3})+(?![0-9])|[0-9]+)(?:\.[0-9]+)?|(?<![\w.])\.[0-9]+))");
  Reward reward = reward_from([pattern](const Rollout& rollout) {
    return last_number(pattern, rollout.response) == last_number(pattern, rollout.reference) ? 1.0 : 0.0;
  });
  // Of 1/2, 3:45, 1.2E+03, 1234,5, \frac{1}{2}, 2^{10} or 2\pi only the last digits would count.
  const Regex compound(R"((?:[0-9](?:[/:^]|[eE][+-]?|,(?![0-9]{3}(?![0-9])))[0-9]+)"
                       R"(|(?:\\[dt]?frac|\\sqrt|\^\{)\S*[0-9]|[0-9] ?\\(?:pi|sqrt))[^0-9]*$)");
  reward.check_reference = [pattern, compound](const std::string& reference) -> std::string {
    if (compound.find(reference, 0)) {
      return "grpo.rewards=number reads only integers and decimals, such as -1,250.5. Rewrite it, or use exact_match";
    }
    return last_number(pattern, reference) ? "" : fmt::format("grpo.rewards=number needs a number as the answer. {}", kMapAdvice);
  };
  return reward;
}

Reward exact_match_reward() {
  Reward reward = reward_from([](const Rollout& rollout) { return rollout.response == rollout.reference ? 1.0 : 0.0; });
  reward.check_reference = [](const std::string& reference) {
    return reference.empty() ? fmt::format("grpo.rewards=exact_match needs an answer. {}", kMapAdvice) : "";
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
    const auto program =
        std::make_shared<RewardProgram>(config.reward_command, config.reward_timeout_seconds, config.reward_directory);
    return {.score = [program](std::span<const Rollout> rollouts) { return program->score(rollouts); }};
  }
  if (name == "json") {
    return reward_from(score_json);
  }
  return name == "number" ? number_reward() : exact_match_reward();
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
  parts.reserve(config.rewards.size());
  for (const std::string& name : config.rewards) {
    parts.push_back(named_reward(name, config));
  }
  const auto score = [parts, weights = config.reward_weights](std::span<const Rollout> rollouts) {
    std::vector<double> sums(rollouts.size());
    for (std::size_t i = 0; i < parts.size(); ++i) {
      const double weight = weights.empty() ? 1 : weights[i];
      std::ranges::transform(sums, parts[i].score(rollouts), sums.begin(),
                             [=](double sum, double x) { return sum + (weight * x); });
    }
    return sums;
  };
  const auto check_reference = [parts](const std::string& reference) {
    for (const Reward& part : parts) {
      if (std::string problem = part.check_reference(reference); !problem.empty()) {
        return problem;
      }
    }
    return std::string();
  };
  return {.score = score, .check_reference = check_reference};
}

void compute_advantages(std::span<Rollout> rollouts, bool scales) {
  constexpr double kEpsilon = 1e-4;  // TRL's
  for (const std::span<Rollout> group : groups_of(rollouts)) {
    const auto size = static_cast<double>(group.size());
    const double offset = group.front().reward;  // makes the mean of equal rewards exact
    double mean = 0, squares = 0;
    for (const Rollout& rollout : group) {
      mean += (rollout.reward - offset) / size;
    }
    for (Rollout& rollout : group) {
      rollout.advantage = rollout.reward - offset - mean;
      squares += rollout.advantage * rollout.advantage;
    }
    for (Rollout& rollout : group) {
      rollout.advantage /= scales && squares > 0 ? std::sqrt(squares / (size - 1)) + kEpsilon : 1;
    }
  }
}

}  // namespace rhea
