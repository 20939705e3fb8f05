// From generated tokens to an answer, and its comparison with the reference.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/task_config.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/tokenizer.h"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

struct ValidationConfig;

// Returns the last user message of a rendered prompt, without the chat template around it.
std::string last_user_message(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt);

// Decodes a response as valid UTF-8: without its end token, its reasoning and surrounding white space. An unfinished thought
// stays, behind its opening mark. `opening` is that mark if the prompt has written it (thought_opened_by).
// With a format, the result is in the common form.
std::string response_text(const Tokenizer& tokenizer, std::span<const std::int32_t> tokens,
                          std::span<const std::int32_t> end_tokens, std::string_view opening = {},
                          const std::shared_ptr<const ResponseFormat>& format = {}, const FindTools& tools = {});

// Has the format of the dataset's chat template, if it uses one, and the tools of its records, or of those of `validation`.
DocumentScoring document_scoring(const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                 const ValidationConfig* validation = nullptr);

// Returns SQuAD's F1 over words, ignoring case, English articles, and punctuation that is not part of a number. In scripts
// without spaces, each character counts as a word.
double token_f1(std::string_view answer, std::string_view reference);

// Returns the words that token_f1() compares.
std::vector<std::string> sorted_words(std::string_view raw);

// Returns the runs of letters and digits in lower case, or single characters in scripts without spaces.
std::vector<std::string> words_of(std::string_view text);

// Applies the matching keys of [task] as lm-eval's regex filter and exact_match do.
class AnswerMatcher {
 public:
  explicit AnswerMatcher(const TaskConfig& config);  // throws UsageError for a bad regular expression

  // Returns where the first stop string begins, or npos. Reasoning, and the white space after it, is not searched.
  [[nodiscard]] std::size_t find_stop(std::string_view response) const;

  // Returns the answer by extract, then that by extract_last, as far as they are set; else the response itself. Nothing stands
  // for a pattern without a match.
  [[nodiscard]] std::vector<std::optional<std::string>> extract(const std::string& response) const;

  // Returns comparable_text() without what task.ignore and task.ignore_case remove.
  [[nodiscard]] std::string normalized(std::string text) const;

  // Tells whether the answer is one of the reference's accepted_answers(), after normalizing both.
  [[nodiscard]] bool matches(const std::string& answer, std::string_view reference) const;

  // Returns the highest token_f1() over the same.
  [[nodiscard]] double best_token_f1(const std::string& answer, std::string_view reference) const;

 private:
  std::vector<std::string> stop_;
  std::optional<Regex> first_, last_;
  std::vector<Regex> ignore_;
  bool ignores_case_;
};

// Chat templates whose responses end with plain text, because the tokenizer has no token for their end marker.
// Stops the task's responses at `end`, and takes it off its references and labels. An empty one changes nothing.
void end_responses_with_text(Task& task, const std::string& end);

// Gives the examples of a chat dataset all the answers that their records list. The tokenized chats have only the first.
// Returns the task on `dataset` with each list as its example's reference. Without any list, a reference that is a JSON array
// stands for itself: the model has to write it.
Task with_answer_lists(Task task, const DatasetConfig& dataset);

}  // namespace rhea
