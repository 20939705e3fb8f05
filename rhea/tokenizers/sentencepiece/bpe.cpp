// BPE as SentencePiece has it (sentencepiece/src/bpe_model.cc): no list of merges. Two neighbours merge where a piece is both of
// them, the piece with the highest score first.
#include "rhea/tokenizers/sentencepiece/sentencepiece.h"
#include "rhea/tokenizers/subword/byte_trie.h"
#include "rhea/tokenizers/subword/merges.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <unordered_map>

namespace rhea {
namespace {

using PieceType = SentencePieceFile::Type;

// The place of each score among all scores, the highest first; equal scores have equal places.
std::vector<std::int32_t> ranks_of(const SentencePieceFile& file) {
  std::vector<float> scores;
  for (const auto& piece : file.pieces) {
    scores.push_back(piece.score);
  }
  std::sort(scores.begin(), scores.end(), std::greater<>());
  scores.erase(std::unique(scores.begin(), scores.end()), scores.end());
  std::vector<std::int32_t> ranks;
  for (const auto& piece : file.pieces) {
    const auto place = std::lower_bound(scores.begin(), scores.end(), piece.score, std::greater<>());
    ranks.push_back(static_cast<std::int32_t>(place - scores.begin()));
  }
  return ranks;
}

class SentencePieceBpe : public SentencePieceModel {
 public:
  explicit SentencePieceBpe(const SentencePieceFile& file) : SentencePieceModel(file) {
    words_stand_alone_ = vocabulary().id_of(kSpaceMark).has_value();
    std::vector<std::string> merged(file.pieces.size());
    for (std::size_t id = 0; id < file.pieces.size(); ++id) {
      const auto& [text, score, type] = file.pieces[id];
      const auto symbol = static_cast<std::int32_t>(id);
      if (type == PieceType::kNormal) {
        merged[id] = text;
        symbols_.emplace(text, symbol);
      } else if (type == PieceType::kUserDefined) {
        user_defined_[text] = symbol;
      }
      words_stand_alone_ &= !(type == PieceType::kNormal || type == PieceType::kUserDefined) || !holds_inner_mark(text);
    }
    // Characters of pieces that are none themselves follow the pieces.
    auto next = static_cast<std::int32_t>(file.pieces.size());
    for (const std::string& piece : merged) {
      for_each_character(piece,
                         [&](const Character& character) { next += symbols_.emplace(character.bytes, next).second ? 1 : 0; });
    }
    merges_ = merges_into(merged, ranks_of(file), [this](std::string_view text) { return find(text); });
  }

 protected:
  void encode_uncached(std::string_view piece, std::vector<std::int32_t>& ids) const override {
    std::vector<std::int32_t> symbols = first_symbols(piece), merged;
    merges_.apply(symbols, merged);
    const std::size_t first = ids.size();
    const auto& tokens = vocabulary().tokens();
    for (const std::int32_t symbol : merged) {
      if (static_cast<std::size_t>(symbol) < tokens.size()) {
        ids.push_back(symbol);
        piece.remove_prefix(tokens[symbol].size());
      } else {
        const std::string_view character = first_character(piece).bytes;
        append_unknown(character, first, ids);
        piece.remove_prefix(character.size());
      }
    }
  }

 private:
  std::optional<std::int32_t> find(std::string_view text) const {
    const auto found = symbols_.find(std::string(text));
    return found == symbols_.end() ? std::nullopt : std::optional(found->second);
  }

  // User-defined pieces stay whole: no merge has their ids.
  std::vector<std::int32_t> first_symbols(std::string_view piece) const {
    constexpr std::int32_t kForeign = INT32_MAX;  // a character that no piece contains
    std::vector<std::int32_t> symbols;
    while (!piece.empty()) {
      std::string_view text = first_character(piece).bytes;
      std::int32_t user_defined = -1;
      user_defined_.for_each_prefix(piece, [&](std::size_t length, std::int32_t id) {
        text = piece.substr(0, length);
        user_defined = id;
      });
      symbols.push_back(user_defined >= 0 ? user_defined : find(text).value_or(kForeign));
      piece.remove_prefix(text.size());
    }
    return symbols;
  }

  std::unordered_map<std::string, std::int32_t> symbols_;  // what merging works with
  Merges merges_;
  ByteTrie user_defined_;
};

}  // namespace

std::unique_ptr<const SubwordModel> make_sentencepiece_bpe(const SentencePieceFile& file) {
  return std::make_unique<SentencePieceBpe>(file);
}

}  // namespace rhea
