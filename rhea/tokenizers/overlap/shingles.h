// Measures the overlap of texts by their shingles: the hashes of all runs of a fixed number of letters (Broder, 1997). Case,
// white space and punctuation do not count. Only the scored texts are indexed, so the training texts may be of any size.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace rhea {

enum class ShingleKind : std::uint8_t {
  kSentence,  // 64 letters and digits, or about 13 words
  kPhrase     // 16 letters within a line, skipping digits
};

// Returns the byte in lower case if it is part of a letter or a digit, and else 0.
char word_byte(char byte);

class ShingleIndex {
 public:
  // The training texts that have a shingle.
  struct Postings {
    std::int64_t count = 0;
    std::int64_t latest = -1;
    std::vector<std::int32_t> texts = {};  // only of phrases, and incomplete for boilerplate
  };

  // The shingles of a scored text, or a random sample of them.
  struct Sample {
    std::vector<const Postings*> shingles = {};
    std::vector<std::int64_t> places = {};  // of each, in letters
    double weight = 1;                      // how many each stands for
  };

  ShingleIndex(ShingleKind kind, std::size_t sample_size);

  // All scored texts must come before the training texts. A sample is valid as long as the index.
  Sample add_scored(std::string_view text);
  void add_trained(std::string_view text);

  // Tells whether what this many training texts have is boilerplate, such as an instruction or a template.
  [[nodiscard]] bool is_boilerplate(std::int64_t texts) const;

  // Drops the phrases that overlap boilerplate. Else a single word in a template would count for as much as a sentence.
  [[nodiscard]] Sample without_boilerplate(const Sample& phrases) const;

 private:
  ShingleKind kind_;
  std::size_t sample_size_;
  std::unordered_map<std::uint64_t, Postings> postings_;
  std::vector<bool> filter_;  // a Bloom filter of their keys
  std::int64_t trained_ = 0;
};

}  // namespace rhea
