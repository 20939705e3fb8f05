// The model, the batch and the rates that suit an amount of work (scaling_laws.h). Keys that are given stay.
#pragma once

#include <cstdint>

namespace rhea {

class KeyTable;
struct PretrainConfig;

struct ShapeLimits {
  std::int64_t batch_ranks = 1;
  double corpus_bytes = 0;          // 0: not known
  std::int64_t tokenizer_size = 0;  // 0: the run trains a tokenizer
};

void choose_shape(PretrainConfig& config, const KeyTable& keys, double work, const ShapeLimits& limits);

// The rest needs a shape.
void choose_rates(PretrainConfig& config, const KeyTable& keys, double steps, const ShapeLimits& limits);

double tokens_of_step(const PretrainConfig& config, const ShapeLimits& limits);
double flops_of_step(const PretrainConfig& config, const ShapeLimits& limits);
double work_of_step(const PretrainConfig& config, const ShapeLimits& limits);

// Returns an estimate, since the corpus has no tokenizer yet; infinity if its size is not known.
double steps_of_pass(const PretrainConfig& config, const ShapeLimits& limits);

}  // namespace rhea
