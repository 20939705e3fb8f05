// The prompt of a classifier, which is its chat template, and the tokens of its labels.
#pragma once

#include "rhea/finetune/classifier/label_table.h"

#include <span>

namespace rhea {

struct Pretrained;

// Draws up to `most` rows with different texts, as evenly from the labels as it can. Rows that are added or corrected later
// seldom change the draw.
std::vector<LabelledRow> draw_prompt_rows(std::span<const LabelledRow> rows, std::int64_t most, std::uint64_t seed);

// Returns up to `most` invented rows of many tasks. They show the model the form of the task, without any text of the user's.
std::vector<LabelledRow> builtin_prompt_rows(std::int64_t most);

// Returns the text that precedes every row. Long rows are shortened in it.
std::string prompt_of_rows(std::span<const LabelledRow> rows);

// Returns a label as the prompt spells it.
std::string label_in_words(std::string label);

// Gives the model a tokenizer with a token per label, and a chat template that puts the last user message behind the prompt.
// Returns the first of those tokens.
std::int64_t adopt_label_prompt(Pretrained& source, const std::string& prompt, std::span<const std::string> labels,
                                const std::filesystem::path& cache_folder);

}  // namespace rhea
