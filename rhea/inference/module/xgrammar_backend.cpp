#include "rhea/inference/grammar/grammar_backend.h"

#include <xgrammar/xgrammar.h>

#include <algorithm>
#include <limits>
#include <stdexcept>
#include <utility>

namespace {

// XGrammar reports what it ignores through a free function that must not throw.
std::string& last_warning() {
  thread_local std::string warning;
  return warning;
}

class XGrammarState : public rhea::GrammarState {
 public:
  explicit XGrammarState(const xgrammar::CompiledGrammar& grammar)
      : matcher_(grammar), vocab_size_(grammar.GetTokenizerInfo().GetVocabSize()) {}

  bool accept(std::int32_t token) override { return matcher_.AcceptToken(token); }

  void mask(std::span<float> logits) override {
    const std::vector<std::uint32_t> allowed = allowed_tokens();
    for (std::size_t id = 0; id < logits.size(); ++id) {
      if (std::cmp_greater_equal(id, vocab_size_) || ((allowed[id / 32] >> (id % 32)) & 1U) == 0) {
        logits[id] = -std::numeric_limits<float>::infinity();
      }
    }
  }

 private:
  std::vector<std::uint32_t> allowed_tokens() {
    std::int64_t words = xgrammar::GetBitmaskSize(vocab_size_);
    std::vector<std::uint32_t> bits(words);
    DLTensor tensor{.data = bits.data(),
                    .device = {.device_type = kDLCPU, .device_id = 0},
                    .ndim = 1,
                    .dtype = xgrammar::GetBitmaskDLType(),
                    .shape = &words,
                    .strides = nullptr,
                    .byte_offset = 0};
    matcher_.FillNextTokenBitmask(&tensor);
    return bits;
  }

  xgrammar::GrammarMatcher matcher_;
  int vocab_size_;
};

class XGrammar : public rhea::Grammar {
 public:
  explicit XGrammar(xgrammar::CompiledGrammar grammar) : grammar_(std::move(grammar)) {}

  [[nodiscard]] std::unique_ptr<rhea::GrammarState> start() const override { return std::make_unique<XGrammarState>(grammar_); }

 private:
  xgrammar::CompiledGrammar grammar_;
};

}  // namespace

namespace xgrammar {

// NOLINTBEGIN(readability-identifier-naming,misc-use-internal-linkage): XGRAMMAR_LOG_CUSTOMIZE asks for these two
[[noreturn]] void LogFatalImpl(const std::string& /*file*/, int /*line*/, const std::string& message) {
  throw std::runtime_error(message);
}

void LogMessageImpl(const std::string& /*file*/, int /*line*/, int /*level*/, const std::string& message) {
  last_warning() = message;
}
// NOLINTEND(readability-identifier-naming,misc-use-internal-linkage)

}  // namespace xgrammar

// Token masks are computed when a sequence first needs them, so compiling takes milliseconds.
extern "C" __attribute__((visibility("default"))) void rhea_open_grammar_backend(const std::vector<std::string>& tokens,
                                                                                 const std::vector<std::int32_t>& end_tokens,
                                                                                 rhea::CompileGrammar& compile) {
  constexpr std::int64_t kCacheBytes = 64 << 20;
  const xgrammar::TokenizerInfo vocabulary(tokens, xgrammar::VocabType::RAW, static_cast<int>(tokens.size()), end_tokens);
  xgrammar::GrammarCompiler compiler(vocabulary, /*max_threads=*/1, /*cache_enabled=*/true, kCacheBytes,
                                     /*enable_dynamic_compilation=*/true);
  compile = [compiler](const std::string& structural_tag) mutable {
    last_warning().clear();
    auto grammar = std::make_shared<const XGrammar>(compiler.CompileStructuralTag(structural_tag));
    if (!last_warning().empty()) {
      throw std::runtime_error(last_warning());
    }
    return grammar;
  };
}
