// The part of a fine-tune's plan that only tables have.
#pragma once

#include <string>

namespace rhea {

class RunFolder;
class Tokenizer;
struct Dataset;
struct FinetuneConfig;

// Narrows the spec's table to the training rows, logs it and writes it into the run's folder. Throws UsageError if the validation
// file lacks a column.
void plan_table(const FinetuneConfig& config, const RunFolder& folder, const Dataset& dataset, const Tokenizer& tokenizer);

// Fits the constraints of the table that a run on pairs or prompts has inherited, if any, to its responses.
void plan_refined_table(const FinetuneConfig& config, const RunFolder& folder, const Tokenizer& tokenizer);

}  // namespace rhea
