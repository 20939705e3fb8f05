// An evaluation task: examples as token ids for one model, and how their responses are judged.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/config/task_config.h"
#include "rhea/data/loader/data_loader_options.h"
#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

class LoggedSchemas;
struct ResponseFormat;
struct TableTask;
struct TaskOrigin;

enum class TaskKind { kText, kGeneration, kLabels, kMultipleChoice, kCompletion, kPreference };
std::string_view name_of(TaskKind kind);

// Tokens whose log-likelihood is summed from score_from on.
struct Continuation {
  std::vector<std::int32_t> tokens;
  std::int64_t score_from = 1;
};

// Returns the tools that a response was offered, which may take reading the dataset. Empty: none are known.
using FindTools = std::function<jinja::Value()>;

struct Example {
  std::int64_t index = 0;  // in the dataset
  std::string question = {}, reference = {};
  std::vector<std::string> choices = {};
  std::int64_t gold = -1;                 // index into choices
  std::vector<Continuation> scored = {};  // one per choice, the windows of a text, or the reference after its prompt
  std::vector<std::int32_t> prompt = {};  // to generate from, if max_new_tokens > 0
  std::int64_t max_new_tokens = 0;
  std::int64_t bytes = 0, words = 0;  // of a text
  std::uint64_t document_hash = 0;    // of its tokenized document; 0: it is made from templates
  std::string columns = "{}";         // of its record, as dataset.columns keeps them
  FindTools tools = {};
};

struct Task {
  TaskKind kind = TaskKind::kText;
  std::string dataset = {};  // for people
  std::int64_t size = 0;
  // Builds example i < size on demand. context: the most tokens that the model sees, which is the window of a text.
  std::function<Example(std::int64_t i, std::int64_t context)> example = {};
  std::map<std::string, std::vector<std::int32_t>> labels = {};  // each with its tokens, up to and including an end token
  bool constrain = false;                                        // decoding to these labels
  std::vector<std::int32_t> end_tokens = {};
  TaskConfig matching = {};                     // only stop, extract* and ignore* are read
  bool keeps_prompts = false;                   // where both do not fit the context, the response is cut instead of the prompt
  std::map<std::string, bool> own_scores = {};  // that a recipe adds to each outcome, and whether higher is better
  bool has_literal_references = false;          // else one that is a JSON array of strings accepts any of them
  std::string response_schema = {};             // the JSON schema under which a table run decodes
  std::shared_ptr<const TableTask> table = {};
  std::shared_ptr<const TaskOrigin> origin = {};
  std::shared_ptr<LoggedSchemas> schemas = {};
  std::shared_ptr<const ResponseFormat> format = {};  // of the chat template; null: none
};

// For Task::example() where no model will see the example.
inline constexpr std::int64_t kUnlimitedContext = 1 << 20;

inline bool has_responses(const Task& task) {
  return task.kind == TaskKind::kGeneration || task.kind == TaskKind::kLabels;
}

// The rest is for code that builds tasks.

// Copies of a task share its table and origin. Replaces one by a copy, or null by `otherwise`, and returns that for changes.
template <class Part>
Part& own_copy(std::shared_ptr<const Part>& shared, const Part& otherwise = {}) {
  const auto own = std::make_shared<Part>(shared != nullptr ? *shared : otherwise);
  shared = own;
  return *own;
}

// Returns `most` of the indices below `size` in ascending order: always the same random sample. 0: all.
std::vector<std::int64_t> sample_indices(std::int64_t size, std::int64_t most);

// Makes a text's example, with lm-eval's rolling windows: every token is scored once, the first after BOS (or EOS without one).
// Bytes and words are those of `text`.
Example text_example(std::string_view text, std::vector<std::int32_t> tokens, const Tokenizer& tokenizer, std::int64_t context);

// Does the same for tokens that are framed already: the first is not scored.
Example framed_text_example(std::string_view text, const std::vector<std::int32_t>& tokens, std::int64_t context);

// Decides between generation and labels by eval.kind and the references. Returns the labels' first examples; none for generation.
std::map<std::string, std::int64_t> find_labels(const ScoringConfig& config, std::int64_t size,
                                                const std::function<std::string(std::int64_t)>& reference);

// Throws UsageError if the config has settings for generation that a task of this kind would ignore.
void check_generation_settings(const Task& task, const ScoringConfig& config);

}  // namespace rhea
