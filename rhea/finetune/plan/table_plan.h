// The part of a fine-tune's plan that only tables have.
#pragma once

#include <string>

namespace rhea {

class RunFolder;
class Tokenizer;
class World;
struct Dataset;
struct FinetuneConfig;

// Derives the schema, logs it and writes it into the run's folder. Throws UsageError if the validation file lacks a column.
void plan_table(const FinetuneConfig& config, const RunFolder& folder, const Dataset& dataset, const Tokenizer& tokenizer);

// Returns what plan_table() wrote; empty for other data than a table. A collective.
std::string planned_table_schema(const FinetuneConfig& config, const World& world);

}  // namespace rhea
