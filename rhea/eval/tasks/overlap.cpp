#include "rhea/eval/tasks/overlap.h"

#include "rhea/eval/pictures/picture_task.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/chat_documents.h"
#include "rhea/tokenizers/overlap/near_copies.h"
#include "rhea/tokenizers/text_stream.h"

#include <map>
#include <set>

namespace rhea {
namespace {

// Reads the tokens, since tasks spell the same reference in different ways: as lines or JSON, or in a list of answers.
std::string trained_response(const Task& task, const Example& example, const Tokenizer& tokenizer) {
  static const Regex end_marks(R"((?:<\|\w+\|>\s*)+$)");
  if (example.scored.empty() || task.kind == TaskKind::kMultipleChoice) {
    return example.reference;
  }
  const auto& [tokens, score_from] = example.scored.front();
  return end_marks.replace_all(response_text(tokenizer, std::span(tokens).subspan(score_from), task.end_tokens), "");
}

ExchangeText exchange_of_example(const Task& task, std::int64_t i, const Tokenizer& tokenizer) {
  const Example example = task.example(i, kUnlimitedContext);
  ExchangeText exchange{.turns = example.question, .response = trained_response(task, example, tokenizer)};
  if (example.document_hash != 0 && !is_task_of_classifier(task)) {  // else the prompt may hold few-shot examples
    const std::string prompt = to_valid_text(tokenizer.decode(example.prompt));
    const std::size_t turns = find_first_user_message(prompt).value_or(0);
    exchange.system = prompt.substr(0, turns);
    exchange.turns = prompt.substr(turns);
  }
  return exchange;
}

std::string whole_text_of_example(const Task& task, std::int64_t i, const Tokenizer& tokenizer) {
  if (task.kind != TaskKind::kText) {
    const ExchangeText exchange = exchange_of_example(task, i, tokenizer);
    return exchange.turns + exchange.response;
  }
  std::string text;
  for (const auto& [tokens, score_from] : task.example(i, kUnlimitedContext).scored) {
    const std::int64_t first = score_from == 1 ? 0 : score_from;
    text += tokenizer.decode(std::span(tokens).subspan(first));
  }
  for (const auto frame : {tokenizer.bos_id(), tokenizer.eos_id()}) {  // which tasks add in different ways
    const std::string_view mark = frame ? tokenizer.token(*frame) : "";
    text.erase(0, text.starts_with(mark) ? mark.size() : 0);
    text.resize(text.size() - (text.ends_with(mark) ? mark.size() : 0));
  }
  return text;
}

template <class Item>
ItemSource<Item> items_of_task(const Task& task, const Tokenizer& tokenizer,
                               Item (*read)(const Task&, std::int64_t, const Tokenizer&)) {
  return [&task, &tokenizer, read](const auto& use) {
    for (std::int64_t i = 0; i < task.size; ++i) {
      use(read(task, i, tokenizer));
    }
  };
}

}  // namespace

std::vector<bool> find_near_copies(const Task& training, const Task& scored, const Tokenizer& tokenizer) {
  if (training.kind == TaskKind::kText || scored.kind == TaskKind::kText) {
    return find_copied_texts(items_of_task(training, tokenizer, whole_text_of_example),
                             items_of_task(scored, tokenizer, whole_text_of_example));
  }
  std::vector<bool> copies = find_copied_exchanges(items_of_task(training, tokenizer, exchange_of_example),
                                                   items_of_task(scored, tokenizer, exchange_of_example), scored.size);
  if (has_pictures(scored, tokenizer)) {
    mark_trained_pictures(training, scored, copies);
  }
  return copies;
}

// The prompt holds only the beginning of a long row, which gives nothing away if different texts share it.
void mark_rows_of_prompt(const Task& training, const Task& scored, std::vector<bool>& is_seen) {
  const std::string& prompt = scored.table->text_before_row;
  std::map<std::string, std::set<std::string>> texts_by_row;
  for (const Task* task : {&training, &scored}) {
    for (std::int64_t i = 0; i < task->size; ++i) {
      const std::string text = task->example(i, kUnlimitedContext).question;
      if (const std::string row = row_of_classifier_prompt(text); prompt.find(row) != std::string::npos) {
        texts_by_row[row].insert(text);
      }
    }
  }
  for (std::int64_t i = 0; i < scored.size; ++i) {
    if (texts_by_row[row_of_classifier_prompt(scored.example(i, kUnlimitedContext).question)].size() == 1) {
      is_seen[i] = true;
    }
  }
}

}  // namespace rhea
