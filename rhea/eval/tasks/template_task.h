// Tasks whose prompts are templates over records: multiple choice, few-shot prompts and answer extraction, as in lm-eval.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/config/eval_config.h"
#include "rhea/eval/tasks/task.h"

#include <memory>

namespace rhea {

// How one model is prompted.
struct Prompter {
  const Tokenizer* tokenizer = nullptr;  // must outlive the task
  bool adds_bos = false;
  std::vector<std::int32_t> end_tokens = {};
  std::shared_ptr<const ChatTemplate> chat = nullptr;  // null: plain text
  ChatInput chat_input = {};                           // its variables and date
  FindTools tools = {};                                // that the template has by default
};

// Reads and checks all records of config.dataset. Throws Error naming the one that does not fit.
Task template_task(const EvalConfig& config, const Prompter& prompter);

}  // namespace rhea
