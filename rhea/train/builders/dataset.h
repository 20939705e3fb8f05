// The options for reading the files of a [dataset] section, which the builders share.
#pragma once

#include "rhea/data/files/find_sources.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/train/build.h"

namespace rhea {

// Tells whether dataset.format=auto finds chats in some paths and plain text in others. resolve_format() then describes the chats
// alone.
bool mixes_chats_and_text(const DatasetConfig& dataset);

// Returns the tools that all chats have, of their own or from dataset.tools, as a JSON array. Empty if there are none such.
std::string common_tools(const DatasetConfig& config);

// Returns the records of a chat dataset that list several right answers.
std::vector<AnswerList> answer_lists_of(const DatasetConfig& dataset);

// Returns what compares the prompts of a dataset by their text. Null for plain text.
std::shared_ptr<const PromptTexts> prompt_texts_of(const DatasetConfig& config, const Dataset& dataset,
                                                   const Tokenizer& tokenizer);

// Returns the epochs for dataset.epochs=-1 without eval.find_length.
std::int64_t epochs_by_size(const DatasetConfig& dataset, const Corpora& corpora, const DataLoaderOptions& options);

// Returns validation.share, lowered to validation.max_examples.
double held_out_share(const ValidationConfig& validation, const Corpora& corpora, bool has_pairs);

SourceOptions source_options(const DatasetConfig& dataset, const std::vector<std::string>& paths,
                             std::shared_ptr<const SampleFormat> format = nullptr);

SourceOptions framed_sources(const DatasetConfig& dataset, const std::vector<std::string>& paths, const Tokenizer& tokenizer,
                             const std::shared_ptr<const SampleFormat>& format);

}  // namespace rhea
