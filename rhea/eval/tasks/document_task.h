// Builds the tasks of runs and of `rhea eval` from tokenized documents.
#pragma once

#include "rhea/eval/tasks/task.h"

namespace rhea {

class RecordTools;

enum class TextFraming : std::uint8_t { kLmEval, kLoader };

// kLast is for prompts, whose earlier responses are only context, and not for pairs. With kTrained:
//   - Each response of a chat is an example, with the chat's index and document_hash. max_examples counts these.
//   - A pair's Example::scored has its chosen and rejected responses in turn, beginning with the first that differ. Empty ones
//     pad the shorter chat.
enum class ScoredResponses : std::uint8_t { kLast, kTrained };

struct DocumentScoring {
  TextFraming framing = TextFraming::kLoader;
  ScoredResponses responses = ScoredResponses::kTrained;
  std::shared_ptr<const ResponseFormat> format = {};  // as in Task
  std::shared_ptr<RecordTools> tools = {};            // null: the calls of that format need none
};

// Builds a task from tokenized documents, split and framed as `options` says. Documents
// without a loss mask are texts; with options.pairs, the two responses of a pair are choices, of which the first is right. The
// tokenizer must outlive the task. Logs nothing.
Task document_task(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                   const ScoringConfig& config, std::vector<std::int32_t> end_tokens, DocumentScoring scoring);

// Says how many pairs document_task() leaves out.
void log_identical_pairs(const Corpora& corpora, const DataLoaderOptions& options);

// Has the plain texts that document_task() leaves out of a mixture.
Task mixed_in_texts_task(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                         const ScoringConfig& config);

// Tells for each example whether the next one is a later response of the same chat.
std::vector<bool> find_continued_examples(const Task& task);

}  // namespace rhea
