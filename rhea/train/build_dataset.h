// The builders of build.h that read only the [dataset] section, which evaluation shares.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/tokenizers/tokenizer.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

class SampleFormat;

// Documents as tokens, and what stands around each.
struct Dataset {
  Corpora corpora;  // what is trained on, documents held out for validation included
  FramingOptions framing;
  std::shared_ptr<const SampleFormat> format;                   // null: text
  std::vector<std::shared_ptr<const FileStream>> streams = {};  // with dataset.streaming, in place of the corpora
};
// Tokenised once, then mapped from a cache. With dataset.streaming, the tokenizer must outlive the dataset and its loader.
Dataset build_dataset(const DatasetConfig& config, const Tokenizer& tokenizer);

// Returns the config with dataset.format=auto replaced by the detected format. Throws UsageError for unknown columns, and for
// settings that the detected format does not use.
DatasetConfig resolve_format(const DatasetConfig& config);

// For a config whose format is resolved.
bool uses_chat_template(const DatasetConfig& config);

// Tells whether the first record has a chosen and a rejected response.
bool has_preference_pairs(const DatasetConfig& config);

// Returns the system prompt that all examples have in common. Stops reading at the first example without it.
std::optional<std::string> common_system_prompt(const DatasetConfig& config);

}  // namespace rhea
