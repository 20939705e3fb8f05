// The table of a classifier: any inputs, and one column of labels.
#pragma once

#include "rhea/config/recipes/classifier_config.h"

namespace rhea {

class Tokenizer;

struct LabelledRow {
  std::string text;  // the user message
  std::string label;
};

// Chooses the columns if they are not given, and surveys the table. Throws UsageError for other data, with the command for it.
void resolve_label_table(ClassifierConfig& config, const KeyTable& keys);

// Returns the usable rows of a dataset that has its table.
std::vector<LabelledRow> read_labelled_rows(DatasetConfig dataset, const Tokenizer& tokenizer);

// Returns the same for texts that differ only in case, spaces and punctuation.
std::uint64_t hash_of_words(const std::string& text);

}  // namespace rhea
