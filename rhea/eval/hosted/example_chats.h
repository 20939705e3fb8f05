// The messages behind a task's examples, for a hosted model and a judge, which cannot read another model's tokens.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/eval/asked_chat.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

// The dataset's format must be resolved.
ChatRecord read_chat_record(const JsonView& record, const DatasetConfig& dataset);

// Returns each example's chat up to the response that is scored. The prompt of a template or of a preference pair is one user
// message, which holds its whole text. Throws Error if a record is no longer there.
std::vector<AskedChat> chats_of_examples(const Task& task, const Tokenizer& tokenizer);

}  // namespace rhea
