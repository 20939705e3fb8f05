// Lets a new run keep to the splits that the user's local data already has.
#pragma once

#include "rhea/config/train_config.h"

namespace rhea {

// Validates on a folder's validation file. Of a file with a column "split", trains on the rows marked train and validates on
// those marked validation. Logs how many rows of each split are not trained on. Returns whether dataset.split has changed. Throws
// UsageError if validation.split names rows that would be trained on.
bool adopt_own_splits(TrainConfig& config, const KeyTable& keys, bool may_choose_validation);

// Throws UsageError if a folder or a pattern would have a file such as test.csv or chats_test.jsonl trained on with other
// records.
void reject_held_out_files(const DatasetConfig& dataset);

}  // namespace rhea
