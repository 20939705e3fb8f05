// Runs a task's examples through the inference engine and judges each response.
#pragma once

#include "rhea/eval/tasks/task.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

class Model;
class ProcessGroup;

// A field of a JSON answer or an argument of a tool call. Values are JSON text; an empty one stands for a field that is absent.
struct FieldOutcome {
  std::string name, expected, predicted;
};

// What one model did with one example.
struct Outcome {
  std::int64_t index = 0;
  std::string question = {}, reference = {};  // as in Example
  std::vector<std::string> choices = {};
  std::int64_t bytes = 0, words = 0;
  std::string text = {};                      // the response, or the likeliest choice
  std::string answer = {};                    // extracted from the response
  std::map<std::string, double> scores = {};  // by metric
  bool correct = false;
  double logprob = 0;  // of the reference, or of the full text
  std::int64_t tokens = 0;
  std::vector<double> choice_logprobs = {};
  bool is_truncated = false;                 // the prompt lost its beginning to fit the context
  bool is_cut_off = false;                   // the response reached max_new_tokens
  std::vector<std::int32_t> generated = {};  // the response's tokens, with its reasoning and end token
  std::vector<FieldOutcome> fields = {};     // of a structured answer
};

struct RunTaskOptions {
  std::int64_t batch_size = 32;
  std::int64_t cache_tokens = 0;                 // as in EngineOptions
  bool generates = true;                         // false: only score the references
  std::string title = {};                        // for the progress display
  Model* teacher = nullptr;                      // for the scores kl and reverse_kl; null: none
  std::function<void(double)> on_progress = {};  // gets the fraction that is done; empty: run_task() shows it
  std::string json_schema = {};                  // constrains the responses; empty: none
  std::string saved_as = {};                     // the model's place in the cache of results, on a single rank; empty: none
};

// Returns the outcomes of all examples in order, on every rank; nothing if a rank was asked to stop. A collective: each rank runs
// its share on its own unsharded model, and an Error on one rank is thrown on all.
std::optional<std::vector<Outcome>> run_task(Model& model, const Tokenizer& tokenizer, const Task& task, ProcessGroup& ranks,
                                             const RunTaskOptions& options);

// Is among Outcome::scores, as 1, if the request failed or the reward was null. A verdict draws no gain from such an example.
inline constexpr const char* kUnscored = "unscored";

}  // namespace rhea
