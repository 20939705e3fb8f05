// The names that other trainers give to our keys, so that people who come from one are told the key.
//
// They are those of transformers' TrainingArguments, TRL, torchtune, torchtitan, axolotl, mlx-lm, llama.cpp, nanoGPT and llm.c.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace rhea {

struct ForeignNames {
  // "section.key=" if the value is written in the same way, "section.key=VALUE" if it is always this one, "section.key" if it has
  // another meaning.
  std::string_view setting;
  std::string_view names;  // separated by spaces
  std::string_view key() const { return setting.substr(0, setting.find('=')); }
};

std::span<const ForeignNames> foreign_names();

// The entries with that name, however it is written (learning-rate, Learning_Rate). The likeliest comes first: "model" is
// model.path in fine-tuning, and model.flavor in pre-training.
std::vector<const ForeignNames*> find_foreign_names(std::string_view name);

}  // namespace rhea
