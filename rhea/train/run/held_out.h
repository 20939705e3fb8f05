// Keeps the validation set of a run free of examples that its model was trained on earlier.
#pragma once

#include <filesystem>
#include "rhea/data/loader/trained_examples.h"

namespace rhea {

class Checkpointer;
class DataLoader;
class SavedRuns;
class Tokenizer;
struct TrainConfig;

inline constexpr const char* kUncheckedHeldOut =
    "Earlier training of this model has no record that fits this data, so some held-out examples are not checked against it. If "
    "it saw them, scores and confidence are too optimistic: test on new examples.";

// Returns the newest checkpoint behind a run folder, its adapter/, model/ or best/; empty for any other model.
std::filesystem::path checkpoint_behind(const std::filesystem::path& model, SavedRuns& runs);

// Returns what that checkpoint has recorded, or a classifier in its eval/. Nothing if there is no record.
std::optional<TrainedExamples> recorded_examples(const std::filesystem::path& model, SavedRuns& runs);

// Takes those examples out of a held-out `validation` loader, with a warning, and has every checkpoint record what was trained
// on. Returns `validation`, or null if no example is left. Call it after Checkpointer::load().
DataLoader* protect_held_out(const TrainConfig& config, const Tokenizer& tokenizer, const DataLoader& training,
                             DataLoader* validation, Checkpointer& checkpointer);

}  // namespace rhea
