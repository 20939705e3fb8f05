#include "rhea/tokenizers/overlap/near_copies.h"

#include "rhea/core/hash.h"
#include "rhea/tokenizers/overlap/shingles.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>
#include <bitset>
#include <span>

namespace rhea {
namespace {

constexpr std::size_t kFewestSampledShingles = 32;
constexpr std::int64_t kMostAgree = 80;  // percent
constexpr std::int64_t kNearlyAllAgree = 95;

using HashedWords = std::bitset<2048>;

HashedWords hashed_words(std::string_view text) {
  HashedWords words;
  std::string word;
  for (std::size_t i = 0; i <= text.size(); ++i) {
    if (i < text.size() && word_byte(text[i]) != 0) {
      word += word_byte(text[i]);
    } else if (!word.empty()) {
      words.set(xxh64(word) % words.size());
      word.clear();
    }
  }
  return words;
}

// Ignores case and white space. Punctuation tells 3 + 4 from 3 - 4.
std::uint64_t hash_of_wording(std::string_view text) {
  std::string wording;
  for (const char byte : text) {
    if (static_cast<unsigned char>(byte) > ' ') {
      wording += word_byte(byte) != 0 ? word_byte(byte) : byte;
    }
  }
  return xxh64(wording);
}

// Hashes the letters of the sentences that end in a question mark.
std::uint64_t hash_of_questions(std::string_view text) {
  std::string questions;
  std::string sentence;
  for (; !text.empty(); text.remove_prefix(1)) {
    const char byte = text.front();
    if (byte == '?' || text.starts_with("\uFF1F")) {
      questions += sentence;
      sentence.clear();
    } else if (byte == '.' || byte == '!' || byte == ':' || byte == '\n') {
      sentence.clear();
    } else if (static_cast<unsigned char>(word_byte(byte)) > '9') {
      sentence += word_byte(byte);
    }
  }
  return xxh64(questions);
}

std::string without_clocks(const std::string& text) {
  static const Regex clock(R"(\d{4}-\d\d-\d\d(?:T[\d:.]+)?|\d\d?:\d\d(?::\d\d(?:\.\d+)?)?)");
  return clock.replace_all(to_valid_text(text), "");
}

// The marks within a number stay, and so does a factorial.
std::string without_sentence_marks(const std::string& text) {
  static const Regex marks(R"((?:[.,?\x{3002}\x{FF01}\x{FF0C}\x{FF1F}]|(?<![0-9])!)+(?![0-9]))");
  return marks.replace_all(text, "");
}

struct ExchangeDigest {
  explicit ExchangeDigest(const ExchangeText& text)
      : system(xxh64(text.system)),
        turns(hash_of_wording(text.turns)),
        undated(hash_of_wording(without_sentence_marks(without_clocks(text.turns)))),
        questions(hash_of_questions(text.turns)),
        response(hash_of_wording(text.response)),
        system_words(hashed_words(text.system)),
        response_words(hashed_words(text.response)) {}

  [[nodiscard]] bool has_prose() const {
    constexpr std::size_t kFewestWords = 16;
    return response_words.count() >= kFewestWords;
  }

  [[nodiscard]] bool has_response_of(const ExchangeDigest& other) const {
    if (response == other.response) {
      return true;
    }
    return has_prose() && 8 * (response_words ^ other.response_words).count() <= response_words.count();
  }

  // A system prompt that differs more holds the subject, such as a passage.
  [[nodiscard]] bool has_system_of(const ExchangeDigest& other) const {
    constexpr std::size_t kMostOtherWords = 24;  // of both
    return (system_words ^ other.system_words).count() <= kMostOtherWords;
  }

  std::uint64_t system, turns, undated, questions, response;
  HashedWords system_words, response_words;
};

class TrainedExchanges {
 public:
  explicit TrainedExchanges(ShingleIndex& index) : index_(&index) {}

  void add(const ExchangeText& text) {
    index_->add_trained(text.turns);
    const auto number = static_cast<std::int32_t>(digests_.size());
    by_turns_[digests_.emplace_back(text).undated].push_back(number);
  }

  [[nodiscard]] bool has_same_turns(const ExchangeDigest& scored) const {
    const auto found = by_turns_.find(scored.undated);
    if (found == by_turns_.end()) {
      return false;
    }
    const std::vector<std::int32_t>& twins = found->second;
    const auto is_equal = [&](std::int32_t i) {
      return digests_[i].turns == scored.turns && digests_[i].system == scored.system && digests_[i].response == scored.response;
    };
    if (scored.response_words.any() && std::ranges::any_of(twins, is_equal)) {
      return true;
    }
    const bool is_common = index_->is_boilerplate(std::ssize(twins));
    if (is_common && 3 * twins.size() > 2 * digests_.size()) {
      return false;  // an instruction, whose subject is elsewhere
    }
    const bool may_be_reworded = scored.has_prose() && !is_common;
    // A date, a time or a question mark may decide a rare label, so requests that differ in one must nearly all agree.
    const bool has_same_clock = std::ranges::any_of(twins, [&](std::int32_t i) { return digests_[i].turns == scored.turns; });
    return std::ranges::any_of(twins, [&](std::int32_t i) { return scored.has_system_of(digests_[i]); }) &&
           (may_be_reworded || agree_with(twins, scored, has_same_clock ? kMostAgree : kNearlyAllAgree));
  }

  [[nodiscard]] bool has_similar_turns(const ExchangeDigest& scored, const ShingleIndex::Sample& phrases) const {
    constexpr double kFewestDistinctive = 20;  // shingles, which span about eight words
    const ShingleIndex::Sample sample = index_->without_boilerplate(phrases);
    const std::vector<std::int32_t> neighbors = neighbors_of(sample);
    // Requests that are put together from stock phrases have neighbors too, but many others share each of their phrases.
    const auto is_distinctive = [&neighbors](const ShingleIndex::Postings* shingle) {
      return 2 * shingle->count <= 3 * std::ssize(neighbors) &&
             std::ranges::any_of(shingle->texts, [&](std::int32_t i) { return std::ranges::binary_search(neighbors, i); });
    };
    const std::int64_t distinctive = std::ranges::count_if(sample.shingles, is_distinctive);
    const std::int64_t trained = std::ranges::count_if(sample.shingles, [](const auto* shingle) { return shingle->count > 0; });
    if (static_cast<double>(distinctive) * sample.weight < kFewestDistinctive || 3 * distinctive < 2 * trained) {
      return false;
    }
    const auto asks_the_same = [&](std::int32_t i) {
      return digests_[i].questions == scored.questions && scored.has_system_of(digests_[i]);
    };
    return std::ranges::any_of(neighbors, asks_the_same) && agree_with(neighbors, scored, kMostAgree);
  }

 private:
  // Returns the training exchanges that have most of these shingles, in ascending order.
  [[nodiscard]] std::vector<std::int32_t> neighbors_of(const ShingleIndex::Sample& sample) const {
    const std::int64_t needed = (std::ssize(sample.shingles) / 2) + 1;
    std::vector<std::int32_t> shared(digests_.size());
    std::vector<std::int32_t> neighbors;
    for (const ShingleIndex::Postings* shingle : sample.shingles) {
      for (const std::int32_t i : shingle->texts) {
        if (++shared[i] == needed) {
          neighbors.push_back(i);
        }
      }
    }
    std::ranges::sort(neighbors);
    return neighbors;
  }

  // Where similar requests get different responses, what differs between them is the task.
  [[nodiscard]] bool agree_with(std::span<const std::int32_t> trained, const ExchangeDigest& scored, std::int64_t percent) const {
    const auto agreeing = std::ranges::count_if(trained, [&](std::int32_t i) { return scored.has_response_of(digests_[i]); });
    return 100 * agreeing >= percent * std::ssize(trained);
  }

  ShingleIndex* index_;
  std::vector<ExchangeDigest> digests_;
  std::unordered_map<std::uint64_t, std::vector<std::int32_t>> by_turns_;
};

}  // namespace

std::vector<bool> find_copied_texts(const ItemSource<std::string>& trained, const ItemSource<std::string>& scored) {
  ShingleIndex index(ShingleKind::kSentence, kFewestSampledShingles);
  std::vector<ShingleIndex::Sample> samples;
  std::unordered_map<std::uint64_t, std::vector<std::size_t>> by_text;
  scored([&](const std::string& text) {
    by_text[xxh64(text)].push_back(samples.size());
    samples.push_back(index.add_scored(text));
  });
  std::vector<bool> is_copy(samples.size());
  trained([&](const std::string& text) {
    index.add_trained(text);
    if (const auto equal = by_text.extract(xxh64(text))) {
      for (const std::size_t i : equal.mapped()) {
        is_copy[i] = true;
      }
    }
  });
  const auto is_trained = [&index](const auto* shingle) { return shingle->count > 0 && !index.is_boilerplate(shingle->count); };
  for (std::size_t i = 0; i < samples.size(); ++i) {
    is_copy[i] = is_copy[i] || 2 * std::ranges::count_if(samples[i].shingles, is_trained) > std::ssize(samples[i].shingles);
  }
  return is_copy;
}

std::vector<bool> find_copied_exchanges(const ItemSource<ExchangeText>& trained, const ItemSource<ExchangeText>& scored,
                                        std::size_t num_scored) {
  constexpr std::size_t kShingleBudget = 500'000;
  ShingleIndex index(ShingleKind::kPhrase, std::max(kFewestSampledShingles, kShingleBudget / (num_scored + 1)));
  std::vector<ExchangeDigest> digests;
  std::vector<ShingleIndex::Sample> samples;
  scored([&](const ExchangeText& text) {
    digests.emplace_back(text);
    samples.push_back(index.add_scored(text.turns));
  });
  TrainedExchanges training(index);
  trained([&training](const ExchangeText& text) { training.add(text); });
  std::vector<bool> is_copy(digests.size());
  for (std::size_t i = 0; i < digests.size(); ++i) {
    is_copy[i] = training.has_same_turns(digests[i]) || training.has_similar_turns(digests[i], samples[i]);
  }
  return is_copy;
}

}  // namespace rhea
