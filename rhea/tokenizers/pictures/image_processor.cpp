#include "rhea/tokenizers/pictures/image_processor.h"

#include "rhea/core/json_view.h"
#include "rhea/core/storage.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

constexpr int kPillowLanczos = 1;
constexpr int kPillowBicubic = 3;

int processor_count(const JsonView& object, std::string_view name, int otherwise) {
  return object.has(name) ? static_cast<int>(object[name].integer(0, INT32_MAX)) : otherwise;
}

bool read_channels(const JsonView& settings, std::string_view name, std::array<float, 3>& channels) {
  const std::vector<JsonView> items = settings.has(name) ? settings[name].items() : std::vector<JsonView>();
  if (items.size() != channels.size()) {
    return false;
  }
  std::ranges::transform(items, channels.begin(), &JsonView::number);
  return true;
}

bool read_tile_settings(const JsonView& settings, int tile_tokens, ImageProcessor& processor) {
  processor.cell_pixels = static_cast<int>(settings["max_image_size"]["longest_edge"].integer(1, kLongestPictureSide));
  processor.cell_tokens = tile_tokens;
  if (settings.boolean("do_image_splitting", true)) {
    const auto edge = static_cast<int>(settings["size"]["longest_edge"].integer(1, kLongestPictureSide));
    if (edge % processor.cell_pixels != 0 || !settings.boolean("do_resize", true)) {
      return false;
    }
    processor.tiles_per_edge = edge / processor.cell_pixels;
  }
  return tile_tokens >= kFewestPictureTokens && tile_tokens <= kLongestPictureSide &&
         processor_count(settings, "resample", kPillowLanczos) == kPillowLanczos;
}

bool read_patch_settings(const JsonView& settings, ImageProcessor& processor) {
  const JsonView size = settings.has("size") ? settings["size"] : settings;
  processor.kind = ImageProcessor::Kind::kPatches;
  processor.cell_pixels = static_cast<int>(settings["patch_size"].integer(1, 256) * settings["merge_size"].integer(1, 16));
  processor.fewest_pixels = processor_count(settings, "min_pixels", processor_count(size, "shortest_edge", 0));
  processor.most_pixels = processor_count(settings, "max_pixels", processor_count(size, "longest_edge", 0));
  return processor.most_pixels > 0 && settings.boolean("do_resize", true) &&
         processor_count(settings, "resample", kPillowBicubic) == kPillowBicubic;
}

std::shared_ptr<const ImageProcessor> processor_of_settings(const JsonView& settings, int tile_tokens) {
  const std::string_view type = settings.string("image_processor_type", "");
  ImageProcessor processor;
  const bool is_known = (type.starts_with("Idefics3") && read_tile_settings(settings, tile_tokens, processor)) ||
                        (type.starts_with("Qwen2VL") && read_patch_settings(settings, processor));
  if (!is_known || !settings.boolean("do_normalize", true) || !settings.boolean("do_rescale", true) ||
      !read_channels(settings, "image_mean", processor.mean) || !read_channels(settings, "image_std", processor.deviation)) {
    return nullptr;
  }
  processor.trained_tokens = processor_count(settings, kTrainedImageTokensKey, 0);
  return std::make_shared<const ImageProcessor>(processor);
}

// Returns the shorter side of a picture whose longer side becomes `edge`, rounded as transformers does.
int shorter_side_at(PixelSize size, int edge) {
  const double aspect = static_cast<double>(size.width) / size.height;
  return static_cast<int>(size.width >= size.height ? edge / aspect : edge * aspect);
}

TiledPicture grid_of_tiles(const ImageProcessor& processor, const Picture& picture) {
  const int edge = processor.tiles_per_edge * processor.cell_pixels;
  const PixelSize scaled = with_longest_edge(picture, edge);
  const int fewer = std::max(1, (shorter_side_at(scaled, edge) + processor.cell_pixels - 1) / processor.cell_pixels);
  if (scaled.width >= scaled.height) {
    return {.picture = picture, .rows = fewer, .columns = processor.tiles_per_edge};
  }
  return {.picture = picture, .rows = processor.tiles_per_edge, .columns = fewer};
}

TiledPicture grid_of_patches(const ImageProcessor& processor, const Picture& picture) {
  const double cell = processor.cell_pixels;
  const double pixels = static_cast<double>(picture.width) * picture.height;
  const double fewest = std::max(processor.fewest_pixels, kFewestPictureTokens * cell * cell);
  double rows = std::nearbyint(picture.height / cell);
  double columns = std::nearbyint(picture.width / cell);
  if (rows * columns * cell * cell > processor.most_pixels) {
    const double shrinkage = std::sqrt(pixels / processor.most_pixels);
    rows = std::max(1.0, std::floor(picture.height / shrinkage / cell));
    columns = std::max(1.0, std::floor(picture.width / shrinkage / cell));
  } else if (rows * columns * cell * cell < fewest) {
    const double growth = std::sqrt(fewest / pixels);
    rows = std::ceil(picture.height * growth / cell);
    columns = std::ceil(picture.width * growth / cell);
  }
  return {.picture = picture, .rows = static_cast<int>(rows), .columns = static_cast<int>(columns)};
}

std::string repeated_token(std::string_view token, int count) {
  std::string text;
  for (int i = 0; i < count; ++i) {
    text += token;
  }
  return text;
}

}  // namespace

PixelSize with_longest_edge(const Picture& picture, int edge) {
  const int shorter = shorter_side_at({picture.width, picture.height}, edge);
  const int even = std::max(1, shorter + (shorter % 2));
  return picture.width >= picture.height ? PixelSize{edge, even} : PixelSize{even, edge};
}

TiledPicture ImageProcessor::tile(const Picture& picture) const {
  return kind == Kind::kTiles ? grid_of_tiles(*this, picture) : grid_of_patches(*this, picture);
}

std::string ImageProcessor::expand(const TiledPicture& picture) const {
  if (kind == Kind::kPatches) {
    return fmt::format("<|vision_start|>{}<|vision_end|>", repeated_token(pad_token(), picture.rows * picture.columns));
  }
  const std::string pads = repeated_token(pad_token(), cell_tokens);
  std::string text;
  if (picture.rows * picture.columns > 1) {
    for (int row = 1; row <= picture.rows; ++row) {
      for (int column = 1; column <= picture.columns; ++column) {
        text += fmt::format("<fake_token_around_image><row_{}_col_{}>{}", row, column, pads);
      }
      text += '\n';
    }
    text += '\n';
  }
  return text + fmt::format("<fake_token_around_image><global-img>{}<fake_token_around_image>", pads);
}

std::string_view ImageProcessor::pad_token() const {
  return kind == Kind::kTiles ? "<image>" : "<|image_pad|>";
}

std::string_view ImageProcessor::mark() const {
  return kind == Kind::kTiles ? "<image>" : "<|vision_start|><|image_pad|><|vision_end|>";
}

std::shared_ptr<const ImageProcessor> read_image_processor(const std::filesystem::path& folder) {
  int tile_tokens = 0;
  if (path_exists(folder / kProcessorName)) {
    const JsonFile whole(folder / kProcessorName);
    tile_tokens = processor_count(whole.top(), "image_seq_len", 0);
    if (whole.top().has("image_processor")) {
      return processor_of_settings(whole.top()["image_processor"], tile_tokens);
    }
  }
  if (!path_exists(folder / kImageProcessorName)) {
    return nullptr;
  }
  return processor_of_settings(JsonFile(folder / kImageProcessorName).top(), tile_tokens);
}

}  // namespace rhea
