// What a pre-training run says of itself, and which weights it keeps.
#pragma once

namespace rhea {

struct RunContext;
struct ValidationResult;

// Call it before the result is logged. With model.flavor=auto it saves the weights in best/ if their loss is the lowest so far.
// A collective.
void note_pretraining_validation(RunContext& run, const ValidationResult& result);

// Logs the bits per byte and the passes over the corpus, and warns of overfitting. Call it once the metrics are closed.
void report_pretraining(const RunContext& run);

}  // namespace rhea
