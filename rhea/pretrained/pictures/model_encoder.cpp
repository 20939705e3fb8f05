#include "rhea/pretrained/pictures/model_encoder.h"

#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/hf/hf_folder.h"
#include "rhea/pretrained/tokenizer_files.h"
#include "rhea/pretrained/vocabulary/edit_json.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

std::filesystem::path encoder_folder_of(const Pretrained& source) {
  return source.weights != nullptr ? source.weights->encoder_folder() : "";
}

void require_image_tokens(std::int64_t tokens, std::int64_t fewest) {
  if (tokens < fewest) {
    fail_usage("model.image_tokens = {}: this model needs at least {}", tokens, fewest);
  }
}

// Several tiles come with an overview. A single one is scaled in one step, which keeps the most detail.
void limit_tiles(const ImageProcessor& processor, std::int64_t tokens, nlohmann::ordered_json& settings) {
  constexpr std::int64_t kMostPerEdge = 6;  // the vocabulary names no further rows
  require_image_tokens(tokens, processor.cell_tokens);
  std::int64_t edge = kMostPerEdge;
  while (edge > 1 && ((edge * edge) + 1) * processor.cell_tokens > tokens) {
    --edge;
  }
  settings["size"] = {{"longest_edge", edge * processor.cell_pixels}};
  settings["do_resize"] = edge > 1;
  settings["do_image_splitting"] = edge > 1;
}

// Small pictures are rounded up, which must not exceed the limit.
void limit_patches(const ImageProcessor& processor, std::int64_t tokens, nlohmann::ordered_json& settings) {
  constexpr std::int64_t kHeadroom = 4;
  require_image_tokens(tokens, kHeadroom * kFewestPictureTokens);
  const std::int64_t token_pixels = std::int64_t{processor.cell_pixels} * processor.cell_pixels;
  const std::int64_t most = tokens * token_pixels;
  const auto fewest =
      std::clamp(static_cast<std::int64_t>(processor.fewest_pixels), kFewestPictureTokens * token_pixels, most / kHeadroom);
  settings.erase("min_pixels");
  settings.erase("max_pixels");
  settings["size"] = {{"shortest_edge", fewest}, {"longest_edge", most}};
}

void limit_image_tokens(const ImageProcessor& processor, std::int64_t tokens, nlohmann::ordered_json& settings) {
  const bool has_tiles = processor.kind == ImageProcessor::Kind::kTiles;
  if (tokens == 0) {
    tokens = has_tiles ? processor.cell_tokens : kUsualPatchTokens;
  }
  if (has_tiles) {
    limit_tiles(processor, tokens, settings);
  } else {
    limit_patches(processor, tokens, settings);
  }
  settings[kTrainedImageTokensKey] = tokens;
}

}  // namespace

std::shared_ptr<FeatureCache> open_image_encoder(const Pretrained& source) {
  const std::filesystem::path folder = encoder_folder_of(source);
  if (folder.empty()) {
    return nullptr;
  }
  return std::make_shared<FeatureCache>([folder] { return EncoderWeights(folder, weight_files_in(folder)); });
}

bool has_image_encoder(const std::filesystem::path& config) {
  const JsonFile file(config);
  return file.top().has("text_config") && family_of_config(file.top()).hf.has_image_encoder;
}

bool is_trained_on_pictures(const Pretrained& source) {
  const auto processor = encoder_folder_of(source).empty() ? nullptr : read_image_processor(source.tokenizer);
  return processor != nullptr && processor->trained_tokens > 0;
}

std::optional<EncoderWeights> exported_encoder(const Pretrained& source) {
  const std::filesystem::path folder = encoder_folder_of(source);
  if (folder.empty() || source.multimodal_folder.empty() || read_image_processor(folder) == nullptr ||
      gguf_family(source, source.args).model_type != source.family) {
    return std::nullopt;
  }
  return EncoderWeights(folder, weight_files_in(folder));
}

void set_image_tokens(Pretrained& source, std::int64_t tokens, const std::filesystem::path& cache_folder) {
  const auto processor = read_image_processor(source.tokenizer);
  if (processor == nullptr || (source.weights != nullptr && encoder_folder_of(source).empty())) {
    fail_usage("{}: {}", source.name, kSeesNoPictures);
  }
  if (source.weights != nullptr && source.multimodal_folder.empty()) {  // see has_trained_encoder()
    fail_usage("{} also adapts the image encoder, which Rhea cannot apply. To train on pictures, merge it with PEFT first",
               source.name);
  }
  if (tokens == 0 && processor->trained_tokens > 0) {
    return;
  }
  std::map<std::string, std::string> files = tokenizer_files(source.tokenizer, /*chat_template=*/"");
  edit_json(files, kImageProcessorName, [&](TokenizerJson& json) { limit_image_tokens(*processor, tokens, json); });
  edit_json(files, kProcessorName, [&](TokenizerJson& json) {
    if (json.contains("image_processor")) {
      limit_image_tokens(*processor, tokens, json["image_processor"]);
    }
  });
  source.tokenizer = store_tokenizer_files(files, cache_folder);
}

}  // namespace rhea
