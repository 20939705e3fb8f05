// What a Tokenizer is made of: the stages in the order in which text passes them, named as in Hugging Face's tokenizers library.
// Each kind of tokenizer file has a reader that turns it into these stages.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/tokenizers/added_tokens.h"
#include "rhea/tokenizers/pictures/image_processor.h"
#include "rhea/tokenizers/subword/subword_model.h"
#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Rewrites the text: Unicode normal forms, lower case, accents, spaces.
struct Normalizer {
  using Step = std::function<void(std::string& text)>;
  std::vector<Step> steps;
  bool keeps_ascii = true;  // text with only ASCII characters stays as it is

  // The rewritten text; `storage` keeps it if it is not the text itself. Bytes that are not UTF-8 stay.
  std::string_view apply(std::string_view text, std::string& storage) const;
};

// Cuts the text into the pieces that the model encodes one by one.
struct PreTokenizer {
  // A piece is not empty and lives until the call returns. at_start: it is the start of the whole text.
  using OnPiece = std::function<void(std::string_view piece, bool at_start)>;
  using Step = std::function<void(std::string_view text, bool at_start, const OnPiece& on_piece)>;
  std::vector<Step> steps;
  bool gives_bytes = false;  // to the model, where "ByteLevel" would spell them as characters (byte_level.h)

  void split(std::string_view text, bool at_start, const OnPiece& on_piece, std::size_t step = 0) const;
};

// Ids around a text, where asked for: [CLS] ... [SEP], <s> ... and the like.
struct PostProcessor {
  std::vector<std::int32_t> before, after;
};

// The way back, from the texts of tokens to text. Bytes that are not UTF-8 stay.
struct Decoder {
  using Tokens = std::vector<std::string>;
  using Step = std::function<void(Tokens& tokens)>;
  std::vector<Step> steps;           // without any, tokens are joined by spaces
  bool only_unspells_bytes = false;  // append_unspelled() (byte_level.h) for each token does the same, and is faster

  std::string decode(Tokens tokens) const;
};

// Steps for tokenizers whose files do not list them. The first makes pieces of the matches of a regular expression and of what
// lies between them, the second cuts before each run of kSpaceMark.
PreTokenizer::Step cut_at_regex(std::string_view regex);
void cut_before_marks(std::string_view text, bool at_start, const PreTokenizer::OnPiece& on_piece);

// The byte that a token such as "<0x41>" stands for.
std::optional<char> spelled_byte(std::string_view token);

// From the stages that a tokenizer.json lists. They throw Error naming the key that is wrong or not supported.
Normalizer read_normalizer(const std::vector<JsonView>& stages);
PreTokenizer read_pre_tokenizer(const std::vector<JsonView>& stages, bool for_bpe);
PostProcessor read_post_processor(const std::vector<JsonView>& stages);
Decoder read_decoder(const std::vector<JsonView>& stages);

struct TokenizerPipeline {
  AddedTokenFinder control_tokens;            // 0. for encode_located() only: tokens that encode() does not look for in text
  AddedTokenFinder raw_tokens;                // 1. in the text as it came
  Normalizer normalizer;                      // 2. for what lies between them
  AddedTokenFinder normalized_tokens;         // 3. in the normalized text
  PreTokenizer pre_tokenizer;                 // 4. into pieces
  std::unique_ptr<const SubwordModel> model;  // 5. for each piece
  PostProcessor post_processor;               // 6. around all ids
  Decoder decoder;
  std::shared_ptr<const ImageProcessor> image_processor;

  std::optional<std::int32_t> bos_id, eos_id;
  std::optional<bool> adds_bos;  // what tokenizer_config.json says
  std::uint64_t hash = 0;
  std::string file;  // that it was read from, for messages

  void add_token(const AddedToken& token, AddedTokenFinder& finder);
  const AddedToken* added_token(std::int32_t id) const;  // null: the id is the model's
  std::optional<std::int32_t> id_of(std::string_view token) const;
  std::string_view token(std::int32_t id) const;  // what decoding writes; empty for an id that no token has
  std::int64_t vocab_size() const;

 private:
  std::vector<AddedToken> added_;
  std::vector<std::int32_t> added_by_id_;  // index into added_, or -1
};

// One reader for each kind of file. They throw Error naming the file, and what is broken in it or not supported.
std::unique_ptr<TokenizerPipeline> read_tokenizer_json(const JsonView& top);
std::unique_ptr<TokenizerPipeline> read_tekken(const JsonView& top);
std::unique_ptr<TokenizerPipeline> read_sentencepiece(const std::string& file, std::string_view contents);
std::unique_ptr<TokenizerPipeline> read_tiktoken(const std::string& file, std::string_view contents);
bool is_tiktoken(std::string_view contents);
// Returns the tokens of a tiktoken file by rank, with an empty one for each rank that it skips.
std::vector<std::string> read_ranks(const std::string& file, std::string_view contents);

// Sets the span (with `offset` added) and `exact` of all tokens of a text.
void locate_tokens(const TokenizerPipeline& pipeline, std::string_view text, std::size_t offset, std::span<LocatedToken> tokens);

}  // namespace rhea
