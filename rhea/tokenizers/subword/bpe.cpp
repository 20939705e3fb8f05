// Byte-pair encoding of one piece (Sennrich et al., 2016).
//
// A piece starts as one token for each byte, or for each character. Of all neighbouring pairs the one that was learned first
// merges (the leftmost of equals), until no pair is known. SentencePiece's own files have theirs in sentencepiece/bpe.cpp.
#include "rhea/core/json_element.h"
#include "rhea/core/log.h"
#include "rhea/tokenizers/stages/byte_level.h"
#include "rhea/tokenizers/subword/merges.h"
#include "rhea/tokenizers/subword/subword_model.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <numeric>

namespace rhea {
namespace {

std::vector<std::string> spelled(std::vector<std::string> tokens) {
  for (std::string& token : tokens) {
    token = spell_bytes(token);
  }
  return tokens;
}

// All but control characters, and bytes of UTF-8 that no character has. Published vocabularies lack some of those.
bool occurs_in_text(int byte) {
  const bool is_control = (byte < 0x20 && byte != '\t' && byte != '\n' && byte != '\r') || byte == 0x7F;
  return !is_control && byte != 0xC0 && byte != 0xC1 && byte != 0xF1 && byte != 0xF2 && byte < 0xF5;
}

class Bpe : public SubwordModel {
 public:
  Bpe(const JsonView& model, bool takes_bytes, bool ignore_merges)
      : SubwordModel(Vocabulary::read_map(model["vocab"])), takes_bytes_(takes_bytes) {
    if (model.has("dropout") && model["dropout"].number() != 0) {
      model["dropout"].refuse("is not supported; it must be null: the same text always gives the same ids");
    }
    subword_prefix_ = model.string("continuing_subword_prefix", "");
    word_suffix_ = model.string("end_of_word_suffix", "");
    ignore_merges_ = ignore_merges;
    fuse_unknown_ = model.boolean("fuse_unk", false);
    unknown_id_ = read_unknown_token(model, vocabulary());
    if (takes_bytes_ && (!subword_prefix_.empty() || !word_suffix_.empty())) {
      model.refuse("continuing_subword_prefix and end_of_word_suffix are not supported together with \"ByteLevel\"");
    }
    read_merges(model["merges"]);
    if (takes_bytes_) {
      find_bytes();
      check_bytes(model["vocab"]);
    } else if (model.boolean("byte_fallback", false)) {
      byte_ids_ = find_byte_tokens(vocabulary());
    }
  }

  Bpe(const std::string& file, const std::vector<std::string>& tokens)
      : SubwordModel(Vocabulary(spelled(tokens))), takes_bytes_(true), ignore_merges_(true) {
    std::vector<std::int32_t> ranks(tokens.size());
    std::iota(ranks.begin(), ranks.end(), 0);
    merges_ = merges_into(vocabulary().tokens(), ranks, [this](std::string_view token) { return vocabulary().id_of(token); });
    find_bytes();
    if (const auto missing = std::find(byte_ids_.begin(), byte_ids_.end(), -1); missing != byte_ids_.end()) {
      fail("{}: the byte 0x{:02x} has no token", file, missing - byte_ids_.begin());
    }
  }

 protected:
  void encode_uncached(std::string_view piece, std::vector<std::int32_t>& ids) const override {
    if (ignore_merges_) {
      if (const auto whole = vocabulary().id_of(takes_bytes_ ? spell_bytes(piece) : std::string(piece))) {
        ids.push_back(*whole);
        return;
      }
    }
    std::vector<std::int32_t> symbols = first_symbols(piece);
    merges_.apply(symbols, ids);
  }

 private:
  // What has no token is dropped if there is no unk_token, as Hugging Face does.
  std::vector<std::int32_t> first_symbols(std::string_view piece) const {
    std::vector<std::int32_t> symbols;
    symbols.reserve(piece.size());
    std::string text;
    bool unknown = false;  // one is held back: more may fuse with it
    for (std::string_view left = piece; !left.empty();) {
      std::int32_t id = -1;
      if (takes_bytes_) {
        id = byte_ids_[static_cast<unsigned char>(left.front())];
        left.remove_prefix(1);
      } else {
        const std::string_view character = first_character(left).bytes;
        text.assign(left.data() == piece.data() ? "" : subword_prefix_).append(character);
        left.remove_prefix(character.size());
        text += left.empty() ? word_suffix_ : "";
        id = vocabulary().id_of(text).value_or(-1);
        if (id < 0 && append_bytes(text, symbols)) {
          continue;
        }
      }
      if (unknown && (id >= 0 || !fuse_unknown_)) {
        symbols.push_back(unknown_id_);
        unknown = false;
      }
      if (id >= 0) {
        symbols.push_back(id);
      } else {
        unknown = unknown_id_ >= 0;
      }
    }
    if (unknown) {
      symbols.push_back(unknown_id_);
    }
    return symbols;
  }

  void read_merges(const JsonView& list) {
    std::vector<Merges::Merge> merges;
    words_stand_alone_ = !takes_bytes_ && !ignore_merges_ && subword_prefix_.empty() && word_suffix_.empty() &&
                         vocabulary().id_of(kSpaceMark).has_value();
    std::string whole;
    for (const simdjson::dom::element item : array_of(list)) {
      const auto rank = static_cast<std::int32_t>(merges.size());
      std::string_view text, left, right;
      if (!item.get(text)) {  // "a b"
        const std::size_t space = text.find(' ');
        if (space == std::string_view::npos) {
          list.refuse("entry {} (\"{}\") must be two tokens with a space between", rank, text);
        }
        left = text.substr(0, space);
        right = text.substr(space + 1);
      } else if (item.at(0).get(left) || item.at(1).get(right) || !item.at(2).error()) {  // ["a", "b"]
        list.refuse("entry {} must be \"left right\" or [\"left\", \"right\"]", rank);
      }
      whole.assign(left).append(right.substr(std::min(right.size(), subword_prefix_.size())));
      const auto left_id = vocabulary().id_of(left), right_id = vocabulary().id_of(right), id = vocabulary().id_of(whole);
      if (!left_id || !right_id || !id) {
        list.refuse("entry {}: \"{}\" is not in vocab", rank, !left_id ? left : !right_id ? right : whole);
      }
      merges.push_back({*left_id, *right_id, rank, *id});
      words_stand_alone_ = words_stand_alone_ && !holds_inner_mark(whole);
    }
    merges_ = Merges(merges);
  }

  void find_bytes() {
    for (int byte = 0; byte < 256; ++byte) {
      const char c = static_cast<char>(byte);
      byte_ids_.push_back(vocabulary().id_of(spell_bytes({&c, 1})).value_or(-1));
    }
  }

  void check_bytes(const JsonView& vocab) const {
    const auto missing = std::count(byte_ids_.begin(), byte_ids_.end(), -1);
    if (missing == 256) {
      vocab.refuse("no byte has a token: this is not a byte-level vocabulary");
    }
    for (int byte = 0; byte < 256; ++byte) {
      if (byte_ids_[static_cast<std::size_t>(byte)] < 0 && occurs_in_text(byte)) {
        log_warning("{}: {}: {} of 256 bytes have no token (0x{:02x} is one). Rhea drops them from text, as transformers does",
                    vocab.file(), vocab.key(), missing, byte);
        return;
      }
    }
  }

  bool takes_bytes_;
  Merges merges_;
  std::string subword_prefix_, word_suffix_;
  bool fuse_unknown_ = false;
  bool ignore_merges_ = false;  // a piece that is itself a token is that token
};

}  // namespace

std::unique_ptr<const SubwordModel> read_bpe(const JsonView& model, bool takes_bytes) {
  return std::make_unique<Bpe>(model, takes_bytes, model.boolean("ignore_merges", false));
}

std::unique_ptr<const SubwordModel> read_bpe_merges(const JsonView& model) {
  return std::make_unique<Bpe>(model, /*takes_bytes=*/false, /*ignore_merges=*/false);
}

std::unique_ptr<const SubwordModel> make_ranked_bpe(const std::string& file, const std::vector<std::string>& tokens) {
  return std::make_unique<Bpe>(file, tokens);
}

}  // namespace rhea
