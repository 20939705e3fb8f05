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
    constexpr float kMasked = -std::numeric_limits<float>::infinity();
    if (inner_ != nullptr) {
      inner_->mask(logits);
    }
    std::vector<float> narrowed(logits.begin(), logits.end());
    Scanner trial = scanner_;
    for (std::int32_t token = 0; token < std::ssize(logits); ++token) {
      if (narrowed[token] == kMasked) {
        continue;
      }
      trial = scanner_;
      if (!advance(trial, token)) {
        narrowed[token] = kMasked;
      }
    }
    if (rules_->yields && std::ranges::count(narrowed, kMasked) == std::ssize(narrowed)) {
      is_released_ = true;
    } else {
      std::ranges::copy(narrowed, logits.begin());
    }
  }

 private:
  bool advance(Scanner& scanner, std::int32_t token) const {
    const auto& [texts, end_tokens] = *rules_->vocabulary;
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
