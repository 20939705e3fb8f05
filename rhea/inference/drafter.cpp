#include "rhea/inference/drafter.h"

#include "rhea/inference/engine.h"
#include "rhea/inference/grammar/schema_examples.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kLongestProposal = 11;  // with the last token, a whole number of the matmuls' tiles
constexpr int kLongestLookup = 6;
constexpr int kLongestContext = 6;
constexpr int kLongestStreak = 7;
constexpr std::size_t kMostFollowers = 50'000;
constexpr int kRememberedTrials = 200;

// A proposed token costs as much as any other, and if it is right saves its request's share of reading the weights.
double least_probability(std::int64_t running) {
  constexpr double kTokensPerReading = 6;
  const auto requests = static_cast<double>(running);
  return std::max(0.25, requests / (requests + kTokensPerReading));
}

struct Lookup {
  int matched = 0;
  std::int32_t next = 0;
};

// Finds the latest of the longest earlier occurrences of the last tokens.
Lookup look_up_suffix(std::span<const std::int32_t> tokens) {
  Lookup best;
  for (std::int64_t next = std::ssize(tokens) - 1; next > 0 && best.matched < kLongestLookup; --next) {
    const std::int64_t longest = std::min<std::int64_t>(next, kLongestLookup);
    int matched = 0;
    while (matched < longest && tokens[next - 1 - matched] == tokens[tokens.size() - 1 - matched]) {
      ++matched;
    }
    if (matched > best.matched) {
      best = {.matched = matched, .next = tokens[next]};
    }
  }
  return best;
}

std::uint64_t extend_hash(std::uint64_t hash, std::int64_t value) {
  return (hash + static_cast<std::uint64_t>(value) + 1) * 0x9E3779B97F4A7C15U;
}

const SchemaExamples* examples_of(const Request& request) {
  return request.grammar ? request.grammar->examples() : nullptr;
}

}  // namespace

struct Drafter::Text {
  std::span<const std::int32_t> tokens;
  std::size_t prompt = 0;
  const SchemaExamples* schema = nullptr;
};

// Context i is the number of JSON keys so far with the last i tokens. The list ends with the first that is new.
std::vector<std::uint64_t> Drafter::contexts(const Text& text) const {
  if (text.schema == nullptr) {
    return {};
  }
  const std::span<const std::int32_t> output = text.tokens.subspan(text.prompt);
  const auto keys = std::ranges::count_if(output, [&](std::int32_t token) { return text.schema->key_ends.contains(token); });
  std::vector<std::uint64_t> hashes = {extend_hash(text.schema->id, keys)};
  for (int i = 1; i <= kLongestContext && (i == 1 || followers_.contains(hashes.back())); ++i) {
    hashes.push_back(extend_hash(hashes.back(), i <= std::ssize(output) ? output[output.size() - i] : -1));
  }
  return hashes;
}

std::vector<Drafter::Guess> Drafter::guesses(const Text& text) const {
  using enum Evidence::Source;
  std::vector<Guess> guesses;
  const std::vector<std::uint64_t> hashes = contexts(text);
  for (auto i = static_cast<int>(hashes.size()) - 1; i > 0 || (i == 0 && guesses.empty()); --i) {
    if (const auto found = followers_.find(hashes[i]); found != followers_.end()) {
      const auto [token, streak] = found->second;
      guesses.push_back({.token = token, .evidence = {.source = kResponses, .matched = i, .streak = streak}});
    }
  }
  if (const auto [matched, next] = look_up_suffix(text.tokens); matched > 0) {
    const auto source = text.schema != nullptr ? kConstrainedSequence : kSequence;
    guesses.push_back({.token = next, .evidence = {.source = source, .matched = matched}});
  }
  return guesses;
}

void Drafter::learn(const Text& text, std::int32_t next) {
  for (const Guess& guess : guesses(text)) {
    HitRate& rate = rates_[guess.evidence];
    rate.trials = std::min(rate.trials + 1, kRememberedTrials);
    rate.value += ((guess.token == next ? 1 : 0) - rate.value) / rate.trials;
  }
  const std::vector<std::uint64_t> hashes = contexts(text);
  const bool is_after_new_token = hashes.size() == 2;  // only then does the context without tokens apply
  for (std::size_t i = is_after_new_token ? 0 : 1; i < hashes.size(); ++i) {
    Follower& follower = followers_.try_emplace(hashes[i], Follower{.token = -1}).first->second;
    if (follower.token == next) {
      follower.streak = std::min(follower.streak + 1, kLongestStreak);
    } else if (follower.streak > 0) {
      follower.streak = 0;
    } else {
      follower.token = next;
    }
  }
}

void Drafter::learn_examples(const SchemaExamples& schema) {
  if (followers_.size() > kMostFollowers) {
    followers_.clear();
    known_schemas_.clear();
  }
  if (!known_schemas_.insert(schema.id).second) {
    return;
  }
  for (const std::span<const std::int32_t> response : schema.responses) {
    for (std::size_t i = 0; i < response.size(); ++i) {
      learn({.tokens = response.first(i), .schema = &schema}, response[i]);
    }
  }
}

void Drafter::observe(const Request& request, std::span<const std::int32_t> tokens, std::int32_t next) {
  learn({.tokens = tokens, .prompt = request.prompt.size(), .schema = examples_of(request)}, next);
}

std::vector<std::int32_t> Drafter::propose(const Request& request, std::span<const std::int32_t> tokens, std::int64_t most,
                                           std::int64_t running) {
  const SchemaExamples* schema = examples_of(request);
  if (schema != nullptr) {
    learn_examples(*schema);
  } else if (tokens.size() == request.prompt.size()) {
    return {};  // a response rarely begins as an earlier message did
  }
  const auto rate_of = [this](const Guess& guess) { return rates_[guess.evidence].value; };
  std::vector<std::int32_t> text(tokens.begin(), tokens.end());
  double probability = 1;
  for (std::int64_t i = 0; i < std::min(most, kLongestProposal); ++i) {
    const std::vector<Guess> all = guesses({.tokens = text, .prompt = request.prompt.size(), .schema = schema});
    if (all.empty()) {
      break;
    }
    const Guess best = std::ranges::max(all, {}, rate_of);
    probability *= rate_of(best);
    if (probability < least_probability(running) || std::ranges::count(request.end_tokens, best.token) > 0) {
      break;
    }
    text.push_back(best.token);
  }
  return {text.begin() + std::ssize(tokens), text.end()};
}

}  // namespace rhea
