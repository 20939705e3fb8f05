// What a fine-tune takes from the run whose checkpoint it loads: its own, or that of checkpoint.initial_load_path.
#pragma once

#include "rhea/config/finetune_config.h"

namespace rhea {

// The settings under which a data position was saved, and under which alone it holds.
struct PositionSettings {
  DatasetConfig dataset;
  std::int64_t seq_len = 0;
};

// `saved` is the resumed_config(). Returns nothing if the run loads no data position.
std::optional<PositionSettings> settings_of_loaded_position(const FinetuneConfig& config,
                                                            const std::optional<FinetuneConfig>& saved);

// Returns the table schema of the loaded weights as JSON; empty if there is none.
std::string table_schema_of_loaded_weights(const FinetuneConfig& config, const std::optional<FinetuneConfig>& saved);

}  // namespace rhea
