#include "rhea/serve/pictures/uploads.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/models/model.h"
#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"

namespace rhea::serve {

bool sees_pictures(const ServedModel& model) {
  return model.tokenizer->image_processor() != nullptr && model.model->image_encoder() != nullptr;
}

std::string Uploads::add(std::string_view url) {
  if (!sees_pictures(*model_)) {
    fail("{}", kSeesNoPictures);
  }
  std::optional<std::string> bytes = url.find(";base64,") != std::string_view::npos ? inline_picture_bytes(url) : std::nullopt;
  if (!bytes) {
    fail("send the picture as a data URL, data:image/png;base64,...: the server reads no path and fetches no URL");
  }
  const Picture picture = identify_picture(*bytes);
  files_[picture] = std::move(*bytes);
  return picture.tag();
}

void Uploads::encode(std::span<const Request> sequences) {
  for (const Request& sequence : sequences) {
    if (lacks_picture(*model_->tokenizer, sequence.prompt)) {
      log_warning("{}: {}", model_->name, kLacksPicture);
    }
    for (const PictureInTokens& found : pictures_in(sequence.prompt)) {
      if (!files_.contains(found.tiled.picture)) {
        fail("the prompt names a picture that the request does not have. Send it as a content part");
      }
      const Model& model = *model_->model;
      features_.push_back(model.image_encoder()->upload(found.tiled, files_.at(found.tiled.picture), model.device()));
    }
  }
  files_.clear();
}

}  // namespace rhea::serve
