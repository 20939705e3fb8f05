#include "rhea/tokenizers/training/train_bpe.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/training/bpe_learner.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>
#include <thread>

namespace rhea {
namespace {

using Json = nlohmann::ordered_json;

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
  Json file = Json::parse(kTemplate);
  file["pre_tokenizer"]["pretokenizers"][0]["pattern"]["Regex"] = options.pattern;
  Json added =
      Json::parse(R"({"id": 0, "content": "", "single_word": false, "lstrip": false, "rstrip": false, "normalized": false,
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
  return file.dump(1) + "\n";
}

}  // namespace

std::string train_bpe(const NextText& next_text, const BpeTrainOptions& options) {
  check(options);
  const int machine_threads = static_cast<int>(std::max(1U, std::thread::hardware_concurrency()));
  BpeLearner learner(options.special_tokens,
                     count_words(next_text, options.pattern, options.threads > 0 ? options.threads : machine_threads));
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
