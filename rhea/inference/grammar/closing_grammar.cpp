#include "rhea/inference/grammar/closing_grammar.h"

#include <algorithm>
#include <limits>

namespace rhea {
namespace {

class ClosingState : public GrammarState {
 public:
  ClosingState(const Grammar& grammar, ClosingRule rule, std::shared_ptr<const CopyVocabulary> vocabulary)
      : inner_(grammar.start()), rule_(std::move(rule)), thought_(rule_.thought), vocabulary_(std::move(vocabulary)) {}

  bool accept(std::int32_t token) override {
    if ((is_closing() && !allows(token)) || !inner_->accept(token)) {
      return false;
    }
    ++written_;
    if (token < std::ssize(vocabulary_->texts)) {
      thought_.content_of(vocabulary_->texts[token]);
    }
    return true;
  }

  void mask(std::span<float> logits) override {
    inner_->mask(logits);
    if (!is_closing()) {
      return;
    }
    const std::size_t best = best_rank();
    for (std::int32_t token = 0; token < std::ssize(logits); ++token) {
      if (logits[token] != kForbidden && rank_of(token) > best) {
        logits[token] = kForbidden;
      }
    }
  }

 private:
  static constexpr float kForbidden = -std::numeric_limits<float>::infinity();
  static constexpr std::size_t kNoCloser = std::string::npos;

  [[nodiscard]] bool is_closing() const { return written_ >= rule_.free_tokens && thought_.is_in_content(); }

  [[nodiscard]] std::size_t rank_of(std::int32_t token) const {
    const auto& [texts, end_tokens, by_text] = *vocabulary_;
    if (std::ranges::count(end_tokens, token) > 0) {
      return 0;
    }
    const bool is_character = token < std::ssize(texts) && texts[token].size() == 1;
    const std::size_t place = is_character ? rule_.closers.find(texts[token]) : kNoCloser;
    return place == kNoCloser ? kNoCloser : place + 1;
  }

  std::size_t best_rank() {
    std::vector<float> logits(vocabulary_->texts.size());
    inner_->mask(logits);
    std::size_t best = kNoCloser;
    for (std::int32_t token = 0; token < std::ssize(logits); ++token) {
      if (logits[token] != kForbidden) {
        best = std::min(best, rank_of(token));
      }
    }
    return best;
  }

  bool allows(std::int32_t token) { return rank_of(token) <= best_rank(); }

  std::unique_ptr<GrammarState> inner_;
  ClosingRule rule_;
  ThoughtFilter thought_;
  std::shared_ptr<const CopyVocabulary> vocabulary_;
  std::int64_t written_ = 0;
};

class ClosingGrammar : public Grammar {
 public:
  ClosingGrammar(std::shared_ptr<const Grammar> grammar, ClosingRule rule, std::shared_ptr<const CopyVocabulary> vocabulary)
      : grammar_(std::move(grammar)), rule_(std::move(rule)), vocabulary_(std::move(vocabulary)) {}

  [[nodiscard]] std::unique_ptr<GrammarState> start() const override {
    return std::make_unique<ClosingState>(*grammar_, rule_, vocabulary_);
  }
  [[nodiscard]] const SchemaExamples* examples() const override { return grammar_->examples(); }

 private:
  std::shared_ptr<const Grammar> grammar_;
  ClosingRule rule_;
  std::shared_ptr<const CopyVocabulary> vocabulary_;
};

}  // namespace

std::shared_ptr<const Grammar> closing_grammar(std::shared_ptr<const Grammar> grammar, ClosingRule rule,
                                               std::shared_ptr<const CopyVocabulary> vocabulary) {
  return std::make_shared<ClosingGrammar>(std::move(grammar), std::move(rule), std::move(vocabulary));
}

}  // namespace rhea
