#include "rhea/finetune/dpo/logprob_cache.h"

#include "rhea/core/hash.h"

#include <algorithm>
#include <array>
#include <bit>

namespace rhea {
namespace {

using CacheWord = std::array<char, 8>;

template <class T>
void append_word(std::string& bytes, T value) {
  const auto word = std::bit_cast<CacheWord>(value);
  bytes.append(word.begin(), word.end());
}

template <class T>
T word_at(std::string_view bytes, std::size_t offset) {
  CacheWord word{};
  std::ranges::copy(bytes.substr(offset, word.size()), word.begin());
  return std::bit_cast<T>(word);
}

}  // namespace

std::string serialize_logprobs(const LogprobTable& table) {
  std::string bytes;
  for (const auto& [key, logprob] : table) {
    append_word(bytes, key);
    append_word(bytes, logprob);
  }
  append_word(bytes, xxh64(bytes));
  return bytes;
}

LogprobTable parse_logprobs(std::string_view bytes) {
  constexpr std::size_t kWord = sizeof(CacheWord), kEntry = 2 * kWord;
  if (bytes.size() % kEntry != kWord) {
    return {};
  }
  const std::string_view entries = bytes.substr(0, bytes.size() - kWord);
  if (xxh64(entries) != word_at<std::uint64_t>(bytes, entries.size())) {
    return {};
  }
  LogprobTable table;
  for (std::size_t offset = 0; offset < entries.size(); offset += kEntry) {
    table.emplace(word_at<std::uint64_t>(entries, offset), word_at<double>(entries, offset + kWord));
  }
  return table;
}

}  // namespace rhea
