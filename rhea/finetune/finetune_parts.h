// The parts of a fine-tuning run that its evaluator and its results use.
#pragma once

namespace rhea {

class Checkpointer;
class DataLoader;
class RunLog;
class Tokenizer;
class World;
struct Layout;
struct TrainingState;

// All must outlive whatever takes them.
struct FinetuneParts {
  const World& world;
  const Layout& layout;
  const Tokenizer& tokenizer;
  const TrainingState& state;
  DataLoader* validation;  // null: none
  Checkpointer& checkpointer;
  RunLog& log;
};

}  // namespace rhea
