#include "rhea/tokenizers/training/train_bpe.h"

#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/core/process/cpus.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/pattern.h"
#include "rhea/tokenizers/training/bpe_learner.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <future>
#include <mutex>
#include <set>

namespace rhea {
namespace {

using Json = nlohmann::ordered_json;

using Counts = std::unordered_map<std::string, std::int64_t>;

// Hands documents to threads in bundles: one lock a bundle, not one a document.
class Bundles {
 public:
  explicit Bundles(const NextText& next_text) : next_text_(next_text) {}

  std::vector<std::string> next() {
    constexpr std::size_t kBundleBytes = 256 << 10;
    std::vector<std::string> bundle;
    const std::lock_guard lock(mutex_);
    std::string text;
    for (std::size_t bytes = 0; !done_ && bytes < kBundleBytes;) {
      done_ = true;  // stays so if next_text_ throws
      done_ = !next_text_(text);
      if (!done_) {
        bytes += text.size() + 1;
        bundle.push_back(std::move(text));
      }
    }
    return bundle;
  }

 private:
  const NextText& next_text_;
  std::mutex mutex_;
  bool done_ = false;
};

Counts count_bundles(Bundles& bundles, const Pattern& pattern) {
  Counts counts;
  std::string word;
  const auto count_word = [&](std::string_view part, bool) {
    if (!part.empty()) {
      ++counts[word.assign(part)];
    }
  };
  for (auto bundle = bundles.next(); !bundle.empty(); bundle = bundles.next()) {
    for (const std::string& text : bundle) {
      pattern(text, std::ref(count_word));
    }
  }
  return counts;
}

// The pieces that the regular expression cuts the documents into, sorted, so that the result does not depend on the threads.
std::vector<WordCount> count_words(const NextText& next_text, std::string_view regex, int threads) {
  const Pattern pattern = regex_pattern(regex);
  Bundles bundles(next_text);
  std::vector<std::future<Counts>> counting;
  for (int i = 0; i < threads; ++i) {
    counting.push_back(std::async(std::launch::async, [&] { return count_bundles(bundles, pattern); }));
  }
  Counts total;
  for (std::future<Counts>& counted : counting) {
    Counts counts = counted.get();
    total.merge(counts);  // leaves the words that are there already
    for (const auto& [word, count] : counts) {
      total[word] += count;
    }
  }
  std::vector<WordCount> words;
  for (const auto& [word, count] : total) {
    words.push_back({word, count});
  }
  std::sort(words.begin(), words.end(), [](const WordCount& a, const WordCount& b) { return a.word < b.word; });
  return words;
}

void check(const BpeTrainOptions& options) {
  constexpr std::int64_t kMaxVocabSize = 1 << 24;
  const std::int64_t least = 256 + static_cast<std::int64_t>(options.special_tokens.size());
  if (options.vocab_size < least || options.vocab_size > kMaxVocabSize) {
    fail_usage(
        "cannot train a tokenizer with vocabulary size {}: expected at least {} (256 bytes and {} special tokens) and at most "
        "{}. Change tokenizer.vocab_size, or model.vocab_size if that is not set",
        options.vocab_size, least, options.special_tokens.size(), kMaxVocabSize);
  }
  std::set<std::string> seen;
  for (const std::string& token : options.special_tokens) {
    if (!seen.insert(token).second) {
      fail_usage("special token \"{}\" is listed twice", token);
    }
    if (token.size() < 2 || valid_utf8_prefix(token) != token.size()) {
      fail_usage("special token \"{}\": expected at least two bytes of UTF-8 text", token);
    }
  }
}

// Everything but what is learned.
constexpr const char* kTemplate = R"({
  "version": "1.0", "truncation": null, "padding": null, "added_tokens": [], "normalizer": null,
  "pre_tokenizer": {"type": "Sequence", "pretokenizers": [
    {"type": "Split", "pattern": {}, "behavior": "Isolated", "invert": false},
    {"type": "ByteLevel", "add_prefix_space": false, "trim_offsets": true, "use_regex": false}]},
  "post_processor": null,
  "decoder": {"type": "ByteLevel", "add_prefix_space": true, "trim_offsets": true, "use_regex": true},
  "model": {"type": "BPE", "dropout": null, "unk_token": null, "continuing_subword_prefix": null, "end_of_word_suffix": null,
            "fuse_unk": false, "byte_fallback": false, "ignore_merges": false, "vocab": {}, "merges": []}
})";

std::string to_json(const BpeTrainOptions& options, const BpeLearner& learner) {
  Json file = parse_ordered_json(kTemplate);
  file["pre_tokenizer"]["pretokenizers"][0]["pattern"]["Regex"] = options.pattern;
  Json added =
      parse_ordered_json(R"({"id": 0, "content": "", "single_word": false, "lstrip": false, "rstrip": false, "normalized": false,
                               "special": true})");
  for (const std::string& token : options.special_tokens) {
    added["id"] = file["added_tokens"].size();
    added["content"] = token;
    file["added_tokens"].push_back(added);
  }
  // push_back on ordered_json's own list: operator[] would look for the key first, which is quadratic.
  auto& vocab = file["model"]["vocab"].get_ref<Json::object_t&>();
  for (const std::string& token : learner.tokens()) {
    vocab.push_back({token, vocab.size()});
  }
  for (const auto [left, right] : learner.merges()) {
    file["model"]["merges"].push_back({learner.tokens()[left], learner.tokens()[right]});
  }
  return dump_json(file, 1) + "\n";
}

}  // namespace

std::string train_bpe(const NextText& next_text, const BpeTrainOptions& options) {
  check(options);
  BpeLearner learner(options.special_tokens,
                     count_words(next_text, options.pattern, options.threads > 0 ? options.threads : num_usable_cpus()));
  learner.learn(options.vocab_size);
  const auto learned = static_cast<std::int64_t>(learner.tokens().size());
  if (learned < options.vocab_size) {
    log_warning(
        "the text is too small for a tokenizer with vocabulary size {}, so the tokenizer has only {}. The smaller tokenizer "
        "works; to get the full size, use more text",
        options.vocab_size, learned);
  }
  return to_json(options, learner);
}

}  // namespace rhea
