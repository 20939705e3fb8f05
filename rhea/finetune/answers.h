// What a fine-tuned model answers to prompts that it was not trained on, beside what it answered before.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace rhea {

class DataLoader;
class Model;
class Tokenizer;
struct Dataset;
struct DatasetConfig;
struct Pretrained;
struct ResultConfig;

// The first `count` documents of a validation set up to their first target: questions without their answers. Rewinds the loader.
std::vector<std::vector<std::int32_t>> held_out_prompts(DataLoader& validation, std::int64_t count);

// The last question in a prompt, without the template around it.
std::string question_of(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt);

// Returns the base model as it was before training. It shares the frozen weights of a model with an adapter.
std::unique_ptr<Model> load_untuned(const Pretrained& base, const Model& tuned);

// To standard output: question, answer of the base, answer of the model. Without validation there is nothing to ask.
void print_answers(const ResultConfig& config, Model& model, const Pretrained& base, const Tokenizer& tokenizer,
                   DataLoader* validation);

// What ends the answers in the data will end those of the trained model: it joins base.end_tokens. Warns if none of these tokens
// ends an answer in the data, because the model would never stop.
void learn_answer_end(Pretrained& base, const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer);

}  // namespace rhea
