// What a pre-training run says of itself, and which weights it keeps.
#pragma once

#include <cstdint>

namespace rhea {

class DataLoader;
struct RunContext;
struct ValidationResult;

// Returns how often so many tokens go through the corpus: of a mixture, the one that is repeated most; 0 for a stream.
double count_passes(const DataLoader& loader, std::int64_t tokens);

// Call it before the result is logged. With model.flavor=auto it saves the weights in best/ if their loss is the lowest so far.
// A collective.
void note_pretraining_validation(RunContext& run, const ValidationResult& result);

// Logs the bits per byte and the passes over the corpus, and warns of overfitting. Call it once the metrics are closed.
void report_pretraining(const RunContext& run);

}  // namespace rhea
