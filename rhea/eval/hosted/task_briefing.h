// Tells a hosted model what a fine-tuned one has learned from its examples: a table's columns, or the labels to choose from.
#pragma once

#include "rhea/eval/asked_chat.h"
#include "rhea/eval/tasks/task.h"

#include <span>

namespace rhea {

// Returns the schema of a table with several outputs, and else an empty text.
std::string schema_of_table_rows(const Task& task);

// Sets the instruction, and the schema or the labels. Chats that have a schema or tools stay as they are, and so do the prompts
// of templates.
void add_task_briefing(const Task& task, std::span<AskedChat> chats);

// The schema of a table also allows "" for an empty cell and "7" for 7. Writes the same cells as the references spell them.
void respell_table_rows(const Task& task, std::span<ChatReply> replies);

}  // namespace rhea
