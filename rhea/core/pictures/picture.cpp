#include "rhea/core/pictures/picture.h"

#include "rhea/core/hash.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

namespace rhea {
namespace {

constexpr std::string_view kPictureTagBegin = "<|picture:";
constexpr int kPayloadBits = 29;
constexpr int kSideBits = 14;
constexpr std::int32_t kPayloadMask = (1 << kPayloadBits) - 1;
constexpr std::int32_t kFirstOfPicture = kPictureToken | (1 << kPayloadBits);

std::optional<Picture> picture_at_start_of(std::string_view text) {
  const char* next = text.data() + kPictureTagBegin.size();
  const char* const end = text.data() + text.size();
  const auto read = [&](auto& number, int base) {
    next = std::from_chars(next, end, number, base).ptr;
    next += next == end ? 0 : 1;
  };
  Picture picture;
  read(picture.hash, 16);
  read(picture.width, 10);
  read(picture.height, 10);
  const auto is_side = [](int pixels) { return pixels > 0 && pixels <= kLongestPictureSide; };
  if (!is_side(picture.width) || !is_side(picture.height) || picture.hash >> (2 * kPayloadBits) != 0 ||
      !text.starts_with(picture.tag())) {
    return std::nullopt;
  }
  return picture;
}

TiledPicture picture_of_tokens(std::span<const std::int32_t> ids) {
  const auto payload = [ids](std::size_t index) { return ids[index] & kPayloadMask; };
  return {.picture = {.hash = (static_cast<std::uint64_t>(payload(0)) << kPayloadBits) | static_cast<std::uint64_t>(payload(1)),
                      .width = payload(2) >> kSideBits,
                      .height = payload(2) & kLongestPictureSide},
          .rows = payload(3) >> kSideBits,
          .columns = payload(3) & kLongestPictureSide};
}

}  // namespace

std::string Picture::tag() const {
  return fmt::format("{}{:015x}:{}x{}|>", kPictureTagBegin, hash, width, height);
}

std::uint64_t hash_of_picture(std::string_view bytes) {
  return xxh64(bytes) >> (64 - (2 * kPayloadBits));
}

void split_at_pictures(std::string_view text, const std::function<void(std::string_view)>& on_text,
                       const std::function<void(const Picture&)>& on_picture) {
  std::size_t done = 0;
  for (std::size_t at = text.find(kPictureTagBegin); at != std::string_view::npos; at = text.find(kPictureTagBegin, at + 1)) {
    if (const std::optional<Picture> picture = picture_at_start_of(text.substr(at))) {
      if (at > done) {
        on_text(text.substr(done, at - done));
      }
      on_picture(*picture);
      done = at + picture->tag().size();
    }
  }
  if (done < text.size()) {
    on_text(text.substr(done));
  }
}

std::vector<Picture> pictures_in(std::string_view text) {
  std::vector<Picture> pictures;
  split_at_pictures(text, [](std::string_view /*text*/) {}, [&pictures](const Picture& picture) { pictures.push_back(picture); });
  return pictures;
}

bool has_picture(std::string_view text) {
  return text.find(kPictureTagBegin) != std::string_view::npos && !pictures_in(text).empty();
}

std::string replace_pictures(std::string_view text, const std::function<std::string(const Picture&)>& replacement) {
  std::string replaced;
  split_at_pictures(
      text, [&](std::string_view part) { replaced += part; }, [&](const Picture& picture) { replaced += replacement(picture); });
  return replaced;
}

std::int32_t picture_token(const TiledPicture& picture, std::int64_t index) {
  const auto& [hash, width, height] = picture.picture;
  switch (index) {
    case 0: return kFirstOfPicture | static_cast<std::int32_t>(hash >> kPayloadBits);
    case 1: return kPictureToken | static_cast<std::int32_t>(hash & kPayloadMask);
    case 2: return kPictureToken | (width << kSideBits) | height;
    case 3: return kPictureToken | (picture.rows << kSideBits) | picture.columns;
    default: return kPictureToken;
  }
}

std::vector<PictureInTokens> pictures_in(std::span<const std::int32_t> ids) {
  std::vector<PictureInTokens> pictures;
  for (std::int64_t i = 0; i < std::ssize(ids); ++i) {
    if (ids[i] >= kFirstOfPicture) {
      if (i + kFewestPictureTokens > std::ssize(ids)) {
        break;
      }
      pictures.push_back({.tiled = picture_of_tokens(ids.subspan(i))});
    }
    if (is_picture_token(ids[i]) && !pictures.empty()) {
      pictures.back().positions.push_back(i);
    }
  }
  return pictures;
}

void add_pictures_of(std::span<const std::int32_t> ids, std::set<TiledPicture>& pictures) {
  std::ranges::transform(pictures_in(ids), std::inserter(pictures, pictures.end()), &PictureInTokens::tiled);
}

}  // namespace rhea
