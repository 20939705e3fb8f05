// The pictures of one request. They come only as data URLs, stay in memory, and are encoded by the request's own thread.
#pragma once

#include "rhea/core/pictures/picture.h"
#include "rhea/serve/served_model.h"

#include <ATen/core/Tensor.h>

#include <map>

namespace rhea::serve {

bool sees_pictures(const ServedModel& model);

class Uploads {
 public:
  explicit Uploads(const ServedModel& model) : model_(&model) {}

  // Returns its tag. Throws Error for anything but the data URL of a valid picture.
  std::string add(std::string_view url);

  // Encodes the pictures of the prompts, which the engine then finds as long as this lives. Throws Error for a tag that was
  // written out.
  void encode(std::span<const Request> sequences);

 private:
  const ServedModel* model_;
  std::map<Picture, std::string> files_;
  std::vector<std::shared_ptr<const at::Tensor>> features_;
};

}  // namespace rhea::serve
