// Finds the pictures that data names, but does not show to the model.
#pragma once

#include "rhea/config/dataset_config.h"

namespace rhea {

// Looks at the first records, and tells whether it has warned. Only a file that exists is evidence.
bool warn_of_unseen_pictures(const DatasetConfig& dataset, bool model_sees_pictures);

// Throws UsageError if each file is a text beside a picture of its name, since that picture would not be shown.
void reject_captions_beside_pictures(const DatasetConfig& dataset);

}  // namespace rhea
