// Finds the pictures that data names, but does not show to the model.
#pragma once

#include "rhea/config/dataset_config.h"

namespace rhea {

struct UnseenFinding {
  std::string text = {};    // with its place and what to do; empty: there is none
  bool is_certain = false;  // the model needs that picture, and its record shows none

  // Throws UsageError for a certain finding if `may_stop`, with `otherwise` as its last sentence. Warns of any other.
  void report(bool may_stop, std::string_view otherwise) const;
};

// Searches all records, and returns the first certain finding or else the first. Only a file that exists is evidence.
// With `only_inputs`, a dataset that names its inputs is searched in those alone.
UnseenFinding find_unseen_picture(const DatasetConfig& dataset, bool model_sees_pictures, bool only_inputs = false);

// Throws UsageError if a folder of the dataset has pictures.
void reject_folder_of_pictures(const DatasetConfig& dataset);

// Throws UsageError if each file is a text beside a picture of its name, since that picture would not be shown.
void reject_captions_beside_pictures(const DatasetConfig& dataset);

}  // namespace rhea
