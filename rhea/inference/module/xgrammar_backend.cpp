#include "rhea/inference/grammar/grammar_backend.h"

#include <xgrammar/xgrammar.h>

#include <algorithm>
#include <bit>
#include <limits>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace {

// XGrammar reports what it ignores through a free function that must not throw.
std::string& last_warning() {
  thread_local std::string warning;
  return warning;
}

// XGrammar counts an overlong sequence or a surrogate as one character, but a client gets one U+FFFD for each of its bytes.
class Utf8State {
 public:
  // Returns false if the text so far cannot become valid UTF-8.
  bool append(std::string_view bytes) {
    return std::ranges::all_of(bytes, [this](unsigned char byte) { return missing_ == 0 ? begin(byte) : extend(byte); });
  }

 private:
  bool begin(unsigned char byte) {
    if (byte < 0x80) {
      return true;
    }
    missing_ = std::countl_one(byte) - 1;
    switch (byte) {
      case 0xE0: lowest_ = 0xA0; break;
      case 0xED: highest_ = 0x9F; break;
      case 0xF0: lowest_ = 0x90; break;
      case 0xF4: highest_ = 0x8F; break;
      default: break;
    }
    return byte >= 0xC2 && byte <= 0xF4;
  }

  bool extend(unsigned char byte) {
    const bool fits = lowest_ <= byte && byte <= highest_;
    --missing_;
    lowest_ = 0x80;
    highest_ = 0xBF;
    return fits;
  }

  int missing_ = 0;
  unsigned char lowest_ = 0x80;  // of the next byte, if one is missing
  unsigned char highest_ = 0xBF;
};

class XGrammarState : public rhea::GrammarState {
 public:
  explicit XGrammarState(const xgrammar::CompiledGrammar& grammar)
      : matcher_(grammar), vocabulary_(grammar.GetTokenizerInfo()), vocab_size_(vocabulary_.GetVocabSize()) {}

  bool accept(std::int32_t token) override {
    Utf8State next = text_;
    if (token >= vocab_size_ || !next.append(vocabulary_.GetDecodedVocab()[token]) || !matcher_.AcceptToken(token)) {
      return false;
    }
    text_ = next;
    return true;
  }

  void mask(std::span<float> logits) override {
    const std::vector<std::uint32_t> allowed = allowed_tokens();
    const std::vector<std::string>& tokens = vocabulary_.GetDecodedVocab();
    for (std::size_t id = 0; id < logits.size(); ++id) {
      const bool fits_grammar = id < tokens.size() && ((allowed[id / 32] >> (id % 32)) & 1U) != 0;
      if (!fits_grammar || !Utf8State(text_).append(tokens[id])) {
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
  xgrammar::TokenizerInfo vocabulary_;
  int vocab_size_;
  Utf8State text_;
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
