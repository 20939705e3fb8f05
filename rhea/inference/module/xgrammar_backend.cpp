#include "rhea/inference/grammar/grammar_backend.h"
#include "rhea/inference/module/unique_keys.h"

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
  XGrammarState(const xgrammar::CompiledGrammar& grammar, bool checks_keys)
      : matcher_(grammar),
        vocabulary_(grammar.GetTokenizerInfo()),
        vocab_size_(vocabulary_.GetVocabSize()),
        checks_keys_(checks_keys) {}

  bool accept(std::int32_t token) override {
    Utf8State next = text_;
    if (token >= vocab_size_ || !next.append(vocabulary_.GetDecodedVocab()[token]) || !keeps_keys_unique(token) ||
        !matcher_.AcceptToken(token)) {
      return false;
    }
    text_ = next;
    if (checks_keys_) {
      keys_.append(vocabulary_.GetDecodedVocab()[token]);
    }
    return true;
  }

  void mask(std::span<float> logits) override {
    const std::vector<std::uint32_t> allowed = allowed_tokens();
    const std::vector<std::string>& tokens = vocabulary_.GetDecodedVocab();
    for (std::size_t id = 0; id < logits.size(); ++id) {
      const bool fits_grammar = id < tokens.size() && ((allowed[id / 32] >> (id % 32)) & 1U) != 0;
      if (!fits_grammar || !Utf8State(text_).append(tokens[id]) || !keeps_keys_unique(id)) {
        logits[id] = -std::numeric_limits<float>::infinity();
      }
    }
  }

 private:
  // Also rejects a token after which the grammar would leave no choice but to repeat a key.
  bool keeps_keys_unique(std::size_t token) {
    if (!checks_keys_) {
      return true;
    }
    const std::string& bytes = vocabulary_.GetDecodedVocab()[token];
    if (bytes.empty() || !keys_.concerns(bytes)) {
      return true;
    }
    rhea::UniqueKeys keys = keys_;
    if (!keys.append(bytes)) {
      return false;
    }
    if (!keys.may_repeat()) {
      return true;
    }
    if (!keys.key().empty()) {
      return leads_to_new_key(bytes, keys.key(), keys);
    }
    // The object around a tool call's arguments must have a space after its comma.
    return leads_to_new_key(bytes + "\"", "\"", keys) || leads_to_new_key(bytes + " \"", "\"", keys);
  }

  // Returns whether the grammar allows `bytes`, which end in `key`, and then a key that the object does not have yet.
  bool leads_to_new_key(const std::string& bytes, const std::string& key, const rhea::UniqueKeys& keys) {
    if (!matcher_.AcceptString(bytes)) {
      return false;
    }
    bool is_found = !keys.begins_earlier_key(key);
    const bool is_repeated = keys.is_earlier_key(key);
    for (int offset = 0; offset < 256 && !is_found && !is_repeated; ++offset) {
      const std::string next(1, static_cast<char>('a' + offset));  // the likeliest bytes first
      is_found = leads_to_new_key(next, key + next, keys);
    }
    matcher_.Rollback();
    return is_found;
  }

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
  bool checks_keys_;
  Utf8State text_;
  rhea::UniqueKeys keys_;
};

class XGrammar : public rhea::Grammar {
 public:
  XGrammar(xgrammar::CompiledGrammar grammar, bool checks_keys) : grammar_(std::move(grammar)), checks_keys_(checks_keys) {}

  [[nodiscard]] std::unique_ptr<rhea::GrammarState> start() const override {
    return std::make_unique<XGrammarState>(grammar_, checks_keys_);
  }

 private:
  xgrammar::CompiledGrammar grammar_;
  bool checks_keys_;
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
    const bool checks_keys = structural_tag.find(R"("any_order":true)") != std::string::npos;
    auto grammar = std::make_shared<const XGrammar>(compiler.CompileStructuralTag(structural_tag), checks_keys);
    if (!last_warning().empty()) {
      throw std::runtime_error(last_warning().substr(0, last_warning().find("; ")));  // the rest names a fallback
    }
    return grammar;
  };
}
