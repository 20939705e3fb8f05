// model.flavor=auto: chooses a pre-training run's shape, batch, rates and steps for its corpus and budget. A key that is given
// stays, and the others follow it. Nothing here opens a file; finetune/plan/resolve_run.cpp gathers the facts.
#pragma once

#include <cstdint>
#include <functional>

namespace rhea {

class KeyTable;
struct LoadedRun;
struct PretrainConfig;
struct RunSpec;
struct TrainConfig;

bool has_auto_flavor(const TrainConfig& config);
bool has_auto_flavor(const RunSpec& saved);

// The functions are called only if they are needed.
struct AutoFacts {
  std::int64_t batch_ranks = 1;                                // the data-parallel ones
  std::function<double()> corpus_bytes;                        // of text; 0: not known
  std::function<std::int64_t()> tokenizer_size;                // of tokenizer.path
  std::function<double()> flops_per_second;                    // of all ranks, roughly
  std::function<double(double seconds)> measure_step_seconds;  // of the config as it is then, taking about that long
};

// A budget of seconds becomes training.steps, so that the saved config repeats the run. A run that resumes keeps its choices, and
// its steps follow a changed budget.
void choose_auto_settings(PretrainConfig& config, const KeyTable& keys, const LoadedRun& loaded, const AutoFacts& facts);

}  // namespace rhea
