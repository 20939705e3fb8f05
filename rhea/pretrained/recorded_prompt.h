// A run's prompt settings: chosen for its data, taken over by evaluation, and written into and read from exports.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/tokenizers/tokenizer.h"

#include <filesystem>
#include <string>

namespace rhea {

struct DatasetConfig;

// Copies the members of PromptSettings, which Pretrained, Provenance and DatasetConfig have too.
template <class From, class To>
void copy_prompt_settings(const From& from, To& to) {
  to.system_prompt = from.system_prompt;
  to.chat_date = from.chat_date;
  to.thinking = from.thinking;
  to.chat_template_kwargs = from.chat_template_kwargs;
  to.tools = from.tools;
}

bool has_thinking_template(const std::filesystem::path& tokenizer);

// Resolves dataset.thinking=auto for data in a chat format. Thinking is on if the template renders reasoning for one of the first
// records. Prompts have no responses, so they keep the mode of the fine-tune that `tokenizer` belongs to, else the template's.
std::string choose_thinking(const DatasetConfig& dataset, const Tokenizer& tokenizer);

// Returns the mode to record for a run on data in a chat format: as above, and for verbatim chats whether they have reasoning.
std::string trained_thinking(const DatasetConfig& dataset, const Tokenizer& tokenizer);

// For a run without a record of its thinking mode, finds that from the run's config and data. Data that is gone counts as having
// no reasoning. Does nothing if `source` has a record.
void infer_prompt_settings(const DatasetConfig& trained, Pretrained& source);

// Takes the settings that an export wrote into the chat template, if there are any.
void adopt_embedded_prompt_settings(Pretrained& source);

// Returns `dataset` with the settings of `source` wherever the user has given none.
DatasetConfig with_recorded_prompt(DatasetConfig dataset, const Pretrained& source);

// Writes the chat templates of `source`, with its settings, into a folder that holds a copy of its tokenizer files.
void write_chat_templates(const std::filesystem::path& folder, const Pretrained& source);

}  // namespace rhea
