#include "rhea/inference/grammar/copy_grammar.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace rhea {
namespace {

struct CopyRules {
  std::shared_ptr<const Grammar> grammar;
  CopySource source;
  std::shared_ptr<const CopyVocabulary> vocabulary;
};

class CopyState : public GrammarState {
 public:
  explicit CopyState(std::shared_ptr<const CopyRules> rules)
      : rules_(std::move(rules)), inner_(rules_->grammar ? rules_->grammar->start() : nullptr), scanner_(rules_->source) {}

  bool accept(std::int32_t token) override {
    CopyScanner next = scanner_;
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
    CopyScanner trial = scanner_;
    for (std::int32_t token = 0; token < std::ssize(logits); ++token) {
      trial = scanner_;
      if (narrowed[token] != kMasked && !advance(trial, token)) {
        narrowed[token] = kMasked;
      }
    }
    if (std::ranges::count(narrowed, kMasked) == std::ssize(narrowed)) {
      is_released_ = true;
    } else {
      std::ranges::copy(narrowed, logits.begin());
    }
  }

 private:
  bool advance(CopyScanner& scanner, std::int32_t token) const {
    const auto& [texts, end_tokens] = *rules_->vocabulary;
    if (is_released_) {
      return true;
    }
    if (std::ranges::count(end_tokens, token) > 0) {
      return scanner.may_end();
    }
    return token < std::ssize(texts) && !texts[token].empty() && scanner.append(texts[token]);
  }

  std::shared_ptr<const CopyRules> rules_;
  std::unique_ptr<GrammarState> inner_;
  CopyScanner scanner_;
  bool is_released_ = false;
};

class CopyGrammar : public Grammar {
 public:
  explicit CopyGrammar(CopyRules rules) : rules_(std::make_shared<const CopyRules>(std::move(rules))) {}

  [[nodiscard]] std::unique_ptr<GrammarState> start() const override { return std::make_unique<CopyState>(rules_); }
  [[nodiscard]] const SchemaExamples* examples() const override {
    return rules_->grammar ? rules_->grammar->examples() : nullptr;
  }

 private:
  std::shared_ptr<const CopyRules> rules_;
};

}  // namespace

std::shared_ptr<const Grammar> with_copies(std::shared_ptr<const Grammar> grammar, CopySource source,
                                           std::shared_ptr<const CopyVocabulary> vocabulary) {
  return std::make_shared<CopyGrammar>(
      CopyRules{.grammar = std::move(grammar), .source = std::move(source), .vocabulary = std::move(vocabulary)});
}

}  // namespace rhea
