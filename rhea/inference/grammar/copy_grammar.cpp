#include "rhea/inference/grammar/copy_grammar.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace rhea {
namespace {

template <class Source>
struct ScanRules {
  std::shared_ptr<const Grammar> grammar;
  Source source;
  std::shared_ptr<const CopyVocabulary> vocabulary;
  bool yields = true;  // where it would leave no token
};

template <class Source, class Scanner>
class ScanState : public GrammarState {
 public:
  explicit ScanState(std::shared_ptr<const ScanRules<Source>> rules)
      : rules_(std::move(rules)), inner_(rules_->grammar ? rules_->grammar->start() : nullptr), scanner_(rules_->source) {}

  bool accept(std::int32_t token) override {
    Scanner next = scanner_;
    if (!advance(next, token) || (inner_ != nullptr && !inner_->accept(token))) {
      return false;
    }
    scanner_ = std::move(next);
    return true;
  }

  void mask(std::span<float> logits) override {
    // The stricter goes first, and spares the other its work. A scanner of lines knows all rules; that of JSON only the copies.
    constexpr bool kScansFirst = std::is_same_v<Scanner, LinesScanner>;
    std::vector<float> narrowed(logits.begin(), logits.end());
    if (kScansFirst) {
      narrowed = allowed_among(narrowed);
    }
    mask_by_inner(narrowed);
    if (!kScansFirst) {
      narrowed = allowed_among(narrowed);
    }
    if (rules_->yields && std::ranges::all_of(narrowed, [](float logit) { return logit == kMasked; })) {
      is_released_ = true;
      mask_by_inner(logits);
    } else {
      std::ranges::copy(narrowed, logits.begin());
    }
  }

 private:
  static constexpr float kMasked = -std::numeric_limits<float>::infinity();

  void mask_by_inner(std::span<float> logits) {
    if (inner_ != nullptr) {
      inner_->mask(logits);
    }
  }

  // Walks the tokens in the order of their texts, and skips all that share a rejected beginning.
  [[nodiscard]] std::vector<float> allowed_among(const std::vector<float>& logits) const {
    if (is_released_) {
      return logits;
    }
    const CopyVocabulary& vocabulary = *rules_->vocabulary;
    std::vector<float> allowed(logits.size(), kMasked);
    Scanner trial = scanner_;
    for (auto next = vocabulary.by_text.begin(); next != vocabulary.by_text.end();) {
      const std::int32_t token = *next++;
      if (token >= std::ssize(logits) || logits[token] == kMasked) {
        continue;
      }
      const std::string_view text = vocabulary.texts[token];
      trial = scanner_;
      if (trial.append(text)) {
        allowed[token] = logits[token];
        continue;
      }
      trial = scanner_;
      std::size_t length = 1;
      while (length < text.size() && trial.append(text.substr(length - 1, 1))) {
        ++length;
      }
      const auto is_rejected = [&](std::int32_t other) { return vocabulary.texts[other].starts_with(text.substr(0, length)); };
      next = std::partition_point(next, vocabulary.by_text.end(), is_rejected);
    }
    for (const std::int32_t token : vocabulary.end_tokens) {
      if (token < std::ssize(logits)) {
        allowed[token] = scanner_.may_end() ? logits[token] : kMasked;
      }
    }
    return allowed;
  }

  bool advance(Scanner& scanner, std::int32_t token) const {
    const auto& [texts, end_tokens, by_text] = *rules_->vocabulary;
    if (is_released_) {
      return true;
    }
    if (std::ranges::count(end_tokens, token) > 0) {
      return scanner.may_end();
    }
    return token < std::ssize(texts) && !texts[token].empty() && scanner.append(texts[token]);
  }

  std::shared_ptr<const ScanRules<Source>> rules_;
  std::unique_ptr<GrammarState> inner_;
  Scanner scanner_;
  bool is_released_ = false;
};

template <class Source, class Scanner>
class ScanGrammar : public Grammar {
 public:
  explicit ScanGrammar(ScanRules<Source> rules) : rules_(std::make_shared<const ScanRules<Source>>(std::move(rules))) {}

  [[nodiscard]] std::unique_ptr<GrammarState> start() const override {
    return std::make_unique<ScanState<Source, Scanner>>(rules_);
  }
  [[nodiscard]] const SchemaExamples* examples() const override {
    return rules_->grammar ? rules_->grammar->examples() : nullptr;
  }

 private:
  std::shared_ptr<const ScanRules<Source>> rules_;
};

}  // namespace

CopyVocabulary::CopyVocabulary(std::vector<std::string> token_texts, std::vector<std::int32_t> ends)
    : texts(std::move(token_texts)), end_tokens(std::move(ends)) {
  for (std::int32_t token = 0; token < std::ssize(texts); ++token) {
    if (!texts[token].empty()) {
      by_text.push_back(token);
    }
  }
  std::ranges::sort(by_text, {}, [this](std::int32_t token) { return std::string_view(texts[token]); });
}

std::shared_ptr<const Grammar> with_copies(std::shared_ptr<const Grammar> grammar, CopySource source,
                                           std::shared_ptr<const CopyVocabulary> vocabulary) {
  return std::make_shared<ScanGrammar<CopySource, CopyScanner>>(
      ScanRules<CopySource>{.grammar = std::move(grammar), .source = std::move(source), .vocabulary = std::move(vocabulary)});
}

std::shared_ptr<const Grammar> with_copies(std::shared_ptr<const Grammar> grammar, LinesSource source,
                                           std::shared_ptr<const CopyVocabulary> vocabulary) {
  return std::make_shared<ScanGrammar<LinesSource, LinesScanner>>(
      ScanRules<LinesSource>{.grammar = std::move(grammar), .source = std::move(source), .vocabulary = std::move(vocabulary)});
}

std::shared_ptr<const Grammar> lines_grammar(LinesSource source, std::shared_ptr<const CopyVocabulary> vocabulary) {
  return std::make_shared<ScanGrammar<LinesSource, LinesScanner>>(ScanRules<LinesSource>{
      .grammar = nullptr, .source = std::move(source), .vocabulary = std::move(vocabulary), .yields = false});
}

}  // namespace rhea
