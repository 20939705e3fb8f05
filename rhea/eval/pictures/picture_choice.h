#pragma once

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/pretrained/described_model.h"

#include <span>

namespace rhea {

// Decides for evaluation and prediction whether the pictures of the data are shown, to all models or to none. A fine-tune that
// has read such columns as text, or has left them out, gets them as in its training, unless another was trained on pictures.
bool shows_pictures_to(std::span<const DescribedModel> models, const DatasetConfig& data);

// Tells whether a model that can see pictures has not been fine-tuned to do without them.
inline bool may_need_pictures(const Description& trained) {
  return !trained.is_finetune() || reads_pictures(trained.dataset);
}

}  // namespace rhea
