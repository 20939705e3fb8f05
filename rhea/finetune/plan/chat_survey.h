// What a new run must know of all its chats before it reads them.
#pragma once

#include "rhea/config/finetune_config.h"

namespace rhea {

// Throws UsageError for a response that is a list of texts, unless dataset.column_map says what the list means.
void reject_listed_responses(const DatasetConfig& dataset);

// Sets dataset.chat_template=with_tools if a chat has tools, and the model's own template has none.
void add_tools_if_needed(FinetuneConfig& config, const KeyTable& keys);

}  // namespace rhea
