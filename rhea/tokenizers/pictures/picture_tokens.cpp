#include "rhea/tokenizers/pictures/picture_tokens.h"

#include "rhea/core/error.h"
#include "rhea/tokenizers/pictures/image_processor.h"

#include <algorithm>

namespace rhea {
namespace {

struct ExpandedPicture {
  TiledPicture tiled;
  TextSpan expansion;
  TextSpan tag;  // in the original text
};

struct ExpandedText {
  std::string text;
  std::vector<ExpandedPicture> pictures;
};

// A chat template writes its mark before a tag. The text is expanded as a whole, because the line breaks of tiles merge.
ExpandedText expand_pictures(const ImageProcessor& processor, std::string_view original) {
  ExpandedText expanded;
  std::size_t read = 0;
  const auto add_text = [&](std::string_view part) {
    expanded.text += part;
    read += part.size();
  };
  split_at_pictures(original, add_text, [&](const Picture& picture) {
    const std::size_t mark = original.substr(0, read).ends_with(processor.mark()) ? processor.mark().size() : 0;
    const std::size_t begin = expanded.text.size() - mark;
    const TiledPicture tiled = processor.tile(picture);
    expanded.text.replace(begin, mark, processor.expand(tiled));
    expanded.pictures.push_back({tiled, {begin, expanded.text.size()}, {read - mark, read + picture.tag().size()}});
    read = expanded.pictures.back().tag.end;
  });
  return expanded;
}

}  // namespace

std::vector<LocatedToken> encode_with_pictures(const Tokenizer& tokenizer, std::string_view text) {
  const ImageProcessor* processor = tokenizer.image_processor();
  if (processor == nullptr) {
    fail_usage("{}", kSeesNoPictures);
  }
  const ExpandedText expanded = expand_pictures(*processor, text);
  const std::optional<std::int32_t> pad = tokenizer.id_of(processor->pad_token());
  std::vector<LocatedToken> tokens = tokenizer.encode_located(expanded.text);
  auto next = expanded.pictures.begin();
  const ExpandedPicture* last = nullptr;
  std::int64_t index = 0;
  for (LocatedToken& token : tokens) {
    if (next != expanded.pictures.end() && token.span.begin >= next->expansion.begin) {
      last = &*next++;
      index = 0;
    }
    if (last == nullptr) {
      continue;
    }
    if (token.span.begin >= last->expansion.end) {
      token.span = {token.span.begin - last->expansion.end + last->tag.end, token.span.end - last->expansion.end + last->tag.end};
      continue;
    }
    token.span = last->tag;
    if (token.id == pad) {
      token.id = picture_token(last->tiled, index++);
    }
  }
  return tokens;
}

std::string decode_with_pictures(const Tokenizer& tokenizer, std::span<const std::int32_t> ids, bool skip_special_tokens) {
  const ImageProcessor& processor = *tokenizer.image_processor();
  std::vector<std::int32_t> padded(ids.begin(), ids.end());
  std::ranges::replace_if(padded, is_picture_token, tokenizer.id_of(processor.pad_token()).value());
  std::string text = tokenizer.decode(padded, skip_special_tokens);
  for (const PictureInTokens& found : pictures_in(ids)) {
    const std::string expansion = processor.expand(found.tiled);
    if (const std::size_t at = text.find(expansion); at != std::string::npos) {
      text.replace(at, expansion.size(), found.tiled.picture.tag());
    }
  }
  return text;
}

std::int64_t end_of_ids(const Tokenizer& tokenizer) {
  return tokenizer.image_processor() != nullptr ? std::int64_t{INT32_MAX} + 1 : tokenizer.vocab_size();
}

bool lacks_picture(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt) {
  const ImageProcessor* processor = tokenizer.image_processor();
  return processor != nullptr && processor->trained_tokens > 0 && std::ranges::none_of(prompt, is_picture_token);
}

}  // namespace rhea
