// What a run measures about the answers of the weights that it ships.
#pragma once

#include "rhea/eval/confidence/calibration.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

class HeldOutScorer;
class Model;
struct DatasetConfig;
struct FinetuneConfig;
struct FinetuneParts;
struct Pretrained;
struct ResultRecord;
struct TrainConfig;

// Among the settings of result.json: "true" or "false".
inline constexpr const char* kExactAnswersSetting = "measured.exact_answers";

struct ShippedAnswers {
  bool are_exact = false;
  std::string kind = "auto";  // as eval.kind
  std::string main_metric = {};
  Calibration calibration = {};
};

// Returns at most this many of the run's training examples; 0: all.
Task sample_of_training(const TrainConfig& training, const FinetuneParts& parts, const std::vector<std::int32_t>& end_tokens,
                        std::int64_t most);

// Returns the task of all training examples, whose kind says whether their responses are labels. It has no responses for a
// stream, pairs and prompts, which imitate none.
Task task_of_training(const TrainConfig& training, const FinetuneParts& parts, const std::vector<std::int32_t>& end_tokens);

// Measures the scorer's latest weights. A collective, whose result counts on rank 0.
ShippedAnswers measure_answers(HeldOutScorer& scorer, const Pretrained& base);

// Writes atomically what other programs open, and says how to use it: adapter/ and adapter.gguf, and model/ if all weights were
// trained or result.merged_model is set. Completes `record` for result.json, in which the caller lists the results that it writes
// afterwards: a resumed run writes all results again while one is missing. Exact answers get greedy decoding as their default.
void save_results(const FinetuneConfig& config, Model& model, const Pretrained& base, ResultRecord record,
                  const ShippedAnswers& answers, const DatasetConfig& trained_on);

}  // namespace rhea
