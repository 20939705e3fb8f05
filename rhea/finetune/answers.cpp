#include "rhea/finetune/answers.h"

#include "rhea/chat/answer_stream.h"
#include "rhea/chat/harmony.h"
#include "rhea/chat/terminal_text.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/inference/cache_size.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>

namespace rhea {
namespace {

using Tokens = std::vector<std::int32_t>;

// The documents of one row: what lies before the first target of each.
void add_prompts(const Batch& batch, std::int64_t row, std::vector<Tokens>& prompts) {
  const std::int64_t begin = row * batch.seq_len;
  std::int64_t asked = -1;  // the document whose prompt was taken last
  for (std::int64_t i = begin; i < begin + batch.seq_len; ++i) {
    const std::int64_t document = batch.document_starts.empty() ? 0 : batch.document_starts[i];
    if (batch.labels[i] == kIgnoredLabel || document == asked) {
      continue;
    }
    asked = document;
    Tokens prompt(batch.tokens.begin() + begin + document, batch.tokens.begin() + i + 1);
    if (prompts.empty() || prompts.back() != prompt) {  // a preference pair has it twice
      prompts.push_back(std::move(prompt));
    }
  }
}

// The first `count` documents up to their first target: questions without their answers. Rewinds the loader.
std::vector<Tokens> held_out_prompts(DataLoader& validation, std::int64_t count) {
  std::vector<Tokens> prompts;
  validation.rewind();
  while (static_cast<std::int64_t>(prompts.size()) < count) {
    const auto step = validation.next_step();
    if (!step) {
      break;
    }
    for (const Batch& batch : *step) {
      for (std::int64_t row = 0; row < batch.rows; ++row) {
        add_prompts(batch, row, prompts);
      }
    }
  }
  validation.rewind();
  prompts.resize(std::min(prompts.size(), static_cast<std::size_t>(count)));
  return prompts;
}

Task prompts_task(std::vector<Tokens> prompts, const Tokens& end_tokens, std::int64_t max_new_tokens) {
  Task task{.kind = TaskKind::kGeneration, .size = std::ssize(prompts), .end_tokens = end_tokens, .keeps_prompts = true};
  task.example = [prompts = std::move(prompts), max_new_tokens](std::int64_t i, std::int64_t /*context*/) {
    return Example{.index = i, .prompt = prompts[i], .max_new_tokens = max_new_tokens};
  };
  return task;
}

// Returns the responses to the task's first prompts; fewer if a signal comes.
std::vector<Tokens> responses_of(EvaluatedModel evaluated, const Task& task, const std::vector<Tokens>& prompts,
                                 const Tokenizer& tokenizer, std::int64_t length) {
  const auto is_long_enough = [length](const Outcome& outcome) {
    return !outcome.is_cut_off || std::ssize(outcome.generated) >= length;
  };
  const auto evaluated_first = evaluated.outcomes.first(std::min(prompts.size(), evaluated.outcomes.size()));
  std::vector<Outcome> outcomes(evaluated_first.begin(), evaluated_first.end());
  if (outcomes.size() < prompts.size() || task.constrain || !std::ranges::all_of(outcomes, is_long_enough)) {
    const RunTaskOptions options{.cache_tokens = training_cache_tokens(evaluated.model, {}), .title = "answering"};
    outcomes = run_task(evaluated.model, tokenizer, prompts_task(prompts, task.end_tokens, length), *single_rank_group(), options)
                   .value_or(std::vector<Outcome>());
  }
  std::vector<Tokens> responses;
  for (Outcome& outcome : outcomes) {
    Tokens& response = responses.emplace_back(std::move(outcome.generated));
    response.erase(std::ranges::find_first_of(response, task.end_tokens), response.end());
    response.resize(std::min(std::ssize(response), length));
  }
  return responses;
}

// The headers of harmony's messages have words between their special tokens.
std::string without_markup(const Tokenizer& tokenizer, const Tokens& response) {
  if (!harmony::is_vocabulary(tokenizer)) {
    return to_valid_text(tokenizer.decode(response, /*skip_special_tokens=*/true));
  }
  std::string text = response_text(tokenizer, response, /*end_tokens=*/{});
  if (has_unfinished_reasoning(text)) {
    return "(still reasoning) " + thoughts_of(text);
  }
  if (const auto call = harmony::is_response(text) ? harmony::read_header(text) : std::nullopt) {
    return fmt::format("{}({})", call->tool, text.substr(call->size));
  }
  return text;
}

std::string one_line(const Task& task, const Tokenizer& tokenizer, const Tokens& response, std::int64_t limit) {
  std::string text = scored_response(task, without_markup(tokenizer, response), /*is_cut_off=*/std::ssize(response) >= limit);
  std::ranges::replace(text, '\n', ' ');
  return terminal_text(text);
}

}  // namespace

void print_answers(const ResultConfig& config, Model& before, Model& now, const Pretrained& base, const Tokenizer& tokenizer,
                   DataLoader& validation) {
  const Task task = prompts_task(held_out_prompts(validation, config.answers), base.end_tokens, config.answer_tokens);
  print_answers(config, task, tokenizer, {.model = before, .outcomes = {}}, {.model = now, .outcomes = {}});
}

void print_answers(const ResultConfig& config, const Task& task, const Tokenizer& tokenizer, EvaluatedModel before,
                   EvaluatedModel now) {
  std::vector<Tokens> prompts;
  for (std::int64_t i = 0; i < std::min(config.answers, task.size); ++i) {
    prompts.push_back(task.example(i, now.model.shape().max_seq_len).prompt);
  }
  if (prompts.empty()) {
    return;
  }
  print_wrapped("\nanswers to prompts of your data that the model was not trained on:\n");
  const std::vector<Tokens> old_responses = responses_of(before, task, prompts, tokenizer, config.answer_tokens);
  const std::vector<Tokens> new_responses = responses_of(now, task, prompts, tokenizer, config.answer_tokens);
  for (std::size_t i = 0; i < std::min(old_responses.size(), new_responses.size()); ++i) {
    print_wrapped(fmt::format("\n{}\n  before  {}\n  now     {}\n",
                              terminal_text(with_picture_names(last_user_message(tokenizer, prompts[i]))),
                              one_line(task, tokenizer, old_responses[i], config.answer_tokens),
                              one_line(task, tokenizer, new_responses[i], config.answer_tokens)));
  }
}

}  // namespace rhea
