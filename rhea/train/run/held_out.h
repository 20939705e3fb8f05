// Keeps the validation set of a run free of examples that its model was trained on earlier.
#pragma once

namespace rhea {

class Checkpointer;
class DataLoader;
class Tokenizer;
struct TrainConfig;

// Takes those examples out of a held-out `validation` loader, with a warning, and has every checkpoint record what was trained
// on. Returns `validation`, or null if no example is left. Call it after Checkpointer::load().
DataLoader* protect_held_out(const TrainConfig& config, const Tokenizer& tokenizer, const DataLoader& training,
                             DataLoader* validation, Checkpointer& checkpointer);

}  // namespace rhea
