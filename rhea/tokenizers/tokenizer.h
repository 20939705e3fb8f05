// Text to token ids and back, with the tokenizer file of a published model: Hugging Face's tokenizer.json, SentencePiece's
// .model, OpenAI's .tiktoken, Mistral's tekken.json, or a GGUF file.
//
// The ids are those of the libraries that the files are made for (tokenizers, sentencepiece, tiktoken). Nothing is approximated:
// a file that needs something unsupported is refused by name. Any bytes can be encoded. Those that are not UTF-8 are kept if the
// tokenizer has tokens for bytes; SentencePiece turns them into U+FFFD. PCRE2 decides what is a letter or a digit: if its Unicode
// is older than a library's, new characters may be cut differently.
//
//   const auto tokenizer = load_tokenizer("assets/llama3");
//   std::vector<std::int32_t> ids = tokenizer->encode("Hello");
//   std::string text = tokenizer->decode(ids);
//
// A Tokenizer never changes: any number of threads may use it at once.
#pragma once

#include "rhea/tokenizers/text_span.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct ImageProcessor;     // pictures/image_processor.h
struct TokenizerPipeline;  // pipeline.h

// A token and the bytes of the text that it stands for: whole characters where the tokenizer changed them.
struct LocatedToken {
  std::int32_t id = 0;
  TextSpan span = {};
  bool exact = true;  // false: somewhere in the span, among characters that the tokenizer does not know
};

class Tokenizer {
 public:
  explicit Tokenizer(std::unique_ptr<const TokenizerPipeline> pipeline);
  Tokenizer(const Tokenizer&) = delete;
  Tokenizer& operator=(const Tokenizer&) = delete;
  ~Tokenizer();

  // Adds no BOS or EOS: whoever makes documents of the text does that.
  std::vector<std::int32_t> encode(std::string_view text) const;
  void encode(std::string_view text, std::vector<std::int32_t>& ids) const;  // appends

  // For a text in which special tokens are written out, as chat templates do. The ids differ from encode()'s for SentencePiece
  // only: control tokens (<s>) that are written out become tokens, and each stretch between them is encoded as a text of its own.
  std::vector<LocatedToken> encode_located(std::string_view text) const;

  // With what the file's post_processor puts around a text. Documents get BOS and EOS instead.
  std::vector<std::int32_t> encode_with_special_tokens(std::string_view text) const;

  // The bytes that the ids stand for. A part of a text's ids may end inside a character: see text_stream.h.
  // Throws Error for an id outside [0, vocab_size).
  std::string decode(std::span<const std::int32_t> ids, bool skip_special_tokens = false) const;

  std::int64_t vocab_size() const;  // 1 + the largest id
  std::optional<std::int32_t> bos_id() const;
  std::optional<std::int32_t> eos_id() const;
  bool adds_bos() const;                   // whether texts begin with BOS: if there is one, unless add_bos_token says otherwise
  bool published_adds_bos() const;         // whether they do in transformers: by add_bos_token, else by the post_processor
  bool is_special(std::int32_t id) const;  // decode() can leave it out
  [[nodiscard]] bool is_added(std::int32_t id) const;  // it is matched before the text is split, as all special tokens are
  std::optional<std::int32_t> unknown_id() const;      // for text that no other token stands for
  std::optional<std::int32_t> id_of(std::string_view token) const;  // the token as the file spells it: "Ġthe"
  std::string_view token(std::int32_t id) const;                    // empty for an id that no token has
  const std::string& file() const;                                  // that it was loaded from
  std::uint64_t hash() const;                                       // of everything that encode depends on

  // With one, encode_located() and decode() also convert pictures. Null: the model reads only text.
  [[nodiscard]] const ImageProcessor* image_processor() const;

 private:
  class Encoder;
  struct EncoderPool;  // one encoder for each thread at work
  template <class Use>
  void with_encoder(const Use& use) const;

  std::unique_ptr<const TokenizerPipeline> pipeline_;
  std::unique_ptr<EncoderPool> encoders_;
};

// Reads the file that find_tokenizer_file(path) returns. BOS and EOS are those that a tokenizer_config.json beside it names, else
// those of a .model, else the tokens with a usual name (<|begin_of_text|>, <s>, <|endoftext|>, ...), else none. Throws Error
// naming the file and what is wrong with it.
std::unique_ptr<Tokenizer> load_tokenizer(const std::filesystem::path& path);

// `path` itself, or the tokenizer's file in the folder `path` or in its folder tokenizer/, where runs keep theirs. Throws Error
// if there is none.
std::filesystem::path find_tokenizer_file(const std::filesystem::path& path);
// In this very folder; empty if there is none.
std::filesystem::path tokenizer_file_in(const std::filesystem::path& folder);

}  // namespace rhea
