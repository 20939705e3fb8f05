// How a picture stands among text and among token ids. Both forms hold the hash of its content, so every cache, split and
// fingerprint of texts or tokens tells pictures apart, and code that knows no pictures fails on an id outside the vocabulary.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

inline constexpr int kLongestPictureSide = (1 << 14) - 1;

struct Picture {
  std::uint64_t hash = 0;  // hash_of_picture()
  int width = 0;           // in pixels, upright
  int height = 0;

  // Returns its placeholder in a text: <|picture:HASH:WIDTHxHEIGHT|>.
  [[nodiscard]] std::string tag() const;
  auto operator<=>(const Picture&) const = default;
};

// Returns 58 bits of a hash of the file's bytes.
std::uint64_t hash_of_picture(std::string_view bytes);

// Visits the tags, and the stretches of text between them that are not empty.
void split_at_pictures(std::string_view text, const std::function<void(std::string_view)>& on_text,
                       const std::function<void(const Picture&)>& on_picture);
std::vector<Picture> pictures_in(std::string_view text);
bool has_picture(std::string_view text);
std::string replace_pictures(std::string_view text, const std::function<std::string(const Picture&)>& replacement);

// A picture with the grid into which a model divides it: of tiles for SmolVLM, and of tokens for Qwen.
struct TiledPicture {
  Picture picture;
  int rows = 0;
  int columns = 0;

  auto operator<=>(const TiledPicture&) const = default;
};

// A picture has one id from this one on for each row of its features. The first four describe it, and the rest are this one.
inline constexpr std::int32_t kPictureToken = 1 << 30;
inline constexpr int kFewestPictureTokens = 4;

inline bool is_picture_token(std::int64_t id) {
  return id >= kPictureToken;
}

std::int32_t picture_token(const TiledPicture& picture, std::int64_t index);

struct PictureInTokens {
  TiledPicture tiled;
  std::vector<std::int64_t> positions = {};  // of its ids, which text may separate between tiles
};

void add_pictures_of(std::span<const std::int32_t> ids, std::set<TiledPicture>& pictures);

// Leaves out a picture whose first ids are cut off.
std::vector<PictureInTokens> pictures_in(std::span<const std::int32_t> ids);

}  // namespace rhea
