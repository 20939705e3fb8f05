#pragma once

#include "rhea/pretrained/described_model.h"

#include <span>

namespace rhea {

// Decides for evaluation and prediction whether the pictures of the data are shown, to all models or to none. A fine-tune that
// has read such columns as text, or has left them out, gets them as in its training, unless another was trained on pictures.
bool shows_pictures_to(std::span<const DescribedModel> models, const DatasetConfig& data);

}  // namespace rhea
