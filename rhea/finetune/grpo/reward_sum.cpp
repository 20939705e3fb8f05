#include "rhea/finetune/grpo/reward_sum.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/storage.h"
#include "rhea/finetune/grpo/reward_program.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace rhea {
namespace {

std::vector<EpisodeScore> unnamed_scores(const std::vector<double>& rewards) {
  std::vector<EpisodeScore> scores(rewards.size());
  std::ranges::transform(rewards, scores.begin(), [](double reward) { return EpisodeScore{.reward = reward}; });
  return scores;
}

// Splits at spaces outside of quotes, and drops the quotes.
std::vector<std::string> words_of_command(std::string_view command) {
  std::vector<std::string> words(1);
  char quote = 0;
  for (const char c : command) {
    if (quote != 0 && c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '\'' || c == '"')) {
      quote = c;
    } else if (quote != 0 || (c != ' ' && c != '\t' && c != '\n')) {
      words.back() += c;
    } else if (!words.back().empty()) {
      words.emplace_back();
    }
  }
  return words;
}

// Empty: it is no script. A first line with #! may name another interpreter on each machine.
std::string text_of_script(const std::filesystem::path& path) {
  if (file_type_of(path) != std::filesystem::file_type::regular) {
    return {};
  }
  if (const auto extension = path.extension(); extension == ".py" || extension == ".sh" || extension == ".js") {
    return read_file(path);
  }
  if (read_beginning(path, 2) != "#!") {
    return {};
  }
  const std::string text = read_file(path);
  return text.substr(std::min(text.find('\n'), text.size()));
}

}  // namespace

std::uint64_t hash_of_scripts(const GrpoSection& config) {
  constexpr std::size_t kLongestName = 255;  // a longer word is a program's text, as after -c
  const std::filesystem::path folder = config.reward_directory;
  std::string text;
  bool is_module = false;
  for (std::string word : words_of_command(config.reward_command)) {
    if (std::exchange(is_module, word == "-m")) {
      std::ranges::replace(word, '.', '/');
      text += text_of_script(folder / (word + ".py")) + text_of_script(folder / word / "__main__.py");
    } else if (std::filesystem::path(word).filename().native().size() <= kLongestName) {
      text += text_of_script(folder / word);
    }
  }
  return xxh64(text);
}

std::string reward_fingerprint(const Reward& reward) {
  const RewardSum& sum = *reward.score.target<RewardSum>();
  return fmt::format("{:016x}", xxh64(fmt::format("{} {}", sum.definition, sum.max_turns)));
}

std::vector<EpisodeScore> RewardSum::scores(std::span<const Rollout> batch) const {
  std::vector<EpisodeScore> sums(batch.size());
  for (const Part& part : parts) {
    const auto own = part.reward.score ? unnamed_scores(part.reward.score(batch)) : program->score(batch);
    for (std::size_t i = 0; i < sums.size(); ++i) {
      sums[i].reward = add_reward(sums[i].reward, part.weight * own[i].reward);
      sums[i].parts.insert(sums[i].parts.end(), own[i].parts.begin(), own[i].parts.end());
      if (own[i].parts.empty() && parts.size() > 1) {
        sums[i].parts.emplace_back(part.name, own[i].reward);
      }
    }
  }
  return sums;
}

std::vector<double> RewardSum::operator()(std::span<const Rollout> rollouts) const {
  std::vector<double> rewards(rollouts.size());
  std::ranges::transform(scores(rollouts), rewards.begin(), &EpisodeScore::reward);
  return rewards;
}

bool plays_episodes(const Reward& reward) {
  const auto* sum = reward.score.target<RewardSum>();
  return sum != nullptr && sum->max_turns > 1;
}

void score_batch(const Reward& reward, std::span<Rollout> batch) {
  const auto* sum = reward.score.target<RewardSum>();
  std::vector<EpisodeScore> scores;
  try {
    scores = sum != nullptr ? sum->scores(batch) : unnamed_scores(reward.score(batch));
  } catch (const std::exception& error) {
    fail("the reward function failed: {}", error.what());
  }
  const auto is_valid = [sum](const EpisodeScore& score) {
    return std::isfinite(score.reward) || (sum != nullptr && std::isnan(score.reward));
  };
  if (scores.size() != batch.size() || !std::ranges::all_of(scores, is_valid)) {
    fail("the reward function did not return one finite number per completion");
  }
  for (std::size_t i = 0; i < batch.size(); ++i) {
    batch[i].reward = scores[i].reward;
    batch[i].rewards = std::move(scores[i].parts);
  }
}

}  // namespace rhea
