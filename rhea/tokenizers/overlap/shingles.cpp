#include "rhea/tokenizers/overlap/shingles.h"

#include "rhea/core/hash.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

namespace rhea {
namespace {

constexpr std::size_t kShingleFilterBits = 1U << 23U;
constexpr std::int64_t kMostPostings = 500;
constexpr unsigned kPhraseLetters = 16;

// Has 0 for the bytes that do not count.
std::array<std::uint64_t, 256> gear_table() {
  std::array<std::uint64_t, 256> table{};
  for (std::size_t byte = 0; byte < table.size(); ++byte) {
    const char letter = word_byte(static_cast<char>(byte));
    table[byte] = letter == 0 ? 0 : xxh64({&letter, 1});
  }
  return table;
}

// The low bits of a gear hash depend only on its last letters.
std::uint64_t mix_gear_hash(std::uint64_t hash) {
  hash = (hash ^ (hash >> 32U)) * 0x9E3779B97F4A7C15U;
  return hash ^ (hash >> 32U);
}

// Rolls a gear hash, as FastCDC does: a letter leaves the window when it is shifted out.
void for_each_shingle(std::string_view text, ShingleKind kind, const auto& use) {
  static const std::array<std::uint64_t, 256> gears = gear_table();
  const bool is_phrase = kind == ShingleKind::kPhrase;
  const unsigned shift = is_phrase ? 64 / kPhraseLetters : 1;
  std::uint64_t hash = 0;
  std::uint64_t bits = 0;
  std::int64_t place = 0;
  for (const char byte : text) {
    if (is_phrase && (byte == '\n' || byte == '<')) {  // which begins the marks of chat templates
      bits = 0;
    }
    const std::uint64_t gear = gears[static_cast<unsigned char>(byte)];
    if (gear == 0 || (is_phrase && byte >= '0' && byte <= '9')) {
      continue;
    }
    hash = (hash << shift) + gear;
    bits += shift;
    ++place;
    if (bits >= 64) {
      use(mix_gear_hash(hash), place);
    }
  }
}

}  // namespace

char word_byte(char byte) {
  if (byte >= 'A' && byte <= 'Z') {
    return static_cast<char>(byte - 'A' + 'a');
  }
  const bool counts = (byte >= 'a' && byte <= 'z') || (byte >= '0' && byte <= '9') || static_cast<unsigned char>(byte) >= 0x80;
  return counts ? byte : '\0';
}

ShingleIndex::ShingleIndex(ShingleKind kind, std::size_t sample_size)
    : kind_(kind), sample_size_(sample_size), filter_(kShingleFilterBits) {}

ShingleIndex::Sample ShingleIndex::add_scored(std::string_view text) {
  std::map<std::uint64_t, std::int64_t> smallest;
  std::uint64_t bound = UINT64_MAX;
  for_each_shingle(text, kind_, [&](std::uint64_t shingle, std::int64_t place) {
    if (shingle < bound && smallest.try_emplace(shingle, place).second && smallest.size() > sample_size_) {
      bound = smallest.rbegin()->first;
      smallest.erase(bound);
    }
  });
  Sample sample{.weight = static_cast<double>(UINT64_MAX) / static_cast<double>(bound)};
  for (const auto& [shingle, place] : smallest) {
    filter_[shingle % kShingleFilterBits] = true;
    sample.shingles.push_back(&postings_[shingle]);
    sample.places.push_back(place);
  }
  return sample;
}

void ShingleIndex::add_trained(std::string_view text) {
  for_each_shingle(text, kind_, [this](std::uint64_t shingle, std::int64_t /*place*/) {
    const auto found = filter_[shingle % kShingleFilterBits] ? postings_.find(shingle) : postings_.end();
    if (found == postings_.end() || found->second.latest == trained_) {
      return;
    }
    Postings& postings = found->second;
    postings.latest = trained_;
    ++postings.count;
    if (kind_ == ShingleKind::kPhrase && postings.count <= kMostPostings) {
      postings.texts.push_back(static_cast<std::int32_t>(trained_));
    }
  });
  ++trained_;
}

bool ShingleIndex::is_boilerplate(std::int64_t texts) const {
  constexpr std::int64_t kFewCopies = 10;
  return texts > std::clamp(trained_ / 8, kFewCopies, kMostPostings);
}

ShingleIndex::Sample ShingleIndex::without_boilerplate(const Sample& phrases) const {
  std::set<std::int64_t> boilerplate;
  for (std::size_t i = 0; i < phrases.shingles.size(); ++i) {
    if (is_boilerplate(phrases.shingles[i]->count)) {
      boilerplate.insert(phrases.places[i]);
    }
  }
  Sample rest{.weight = phrases.weight};
  for (std::size_t i = 0; i < phrases.shingles.size(); ++i) {
    const std::int64_t place = phrases.places[i];
    if (boilerplate.upper_bound(place - kPhraseLetters) == boilerplate.lower_bound(place + kPhraseLetters)) {
      rest.shingles.push_back(phrases.shingles[i]);
      rest.places.push_back(place);
    }
  }
  return rest;
}

}  // namespace rhea
