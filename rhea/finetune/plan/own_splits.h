// Lets a new run keep to the splits that the user's local data already has.
#pragma once

#include "rhea/config/train_config.h"

namespace rhea {

// Validates on a folder's validation file. Of a file with a column "split", trains on the rows marked train and validates on
// those marked validation. Logs how many rows of each split are not trained on. Returns whether dataset.split has changed. Throws
// UsageError if validation rows, rows marked test, or a file such as chats_test.jsonl beside chats.jsonl would be trained on.
bool adopt_own_splits(TrainConfig& config, const KeyTable& keys, bool may_choose_validation);

}  // namespace rhea
