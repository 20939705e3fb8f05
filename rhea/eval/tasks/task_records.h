// A dataset's records, rendered by the templates of [task]. Nothing here depends on a model.
#pragma once

#include "rhea/config/eval_config.h"

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

struct TaskRecord {
  std::string description = {}, prompt = {}, answer = {};  // a text's document is its prompt
  std::vector<std::string> choices = {};
  std::int64_t gold = -1;
  std::string answer_list = {};  // the JSON text of several right answers, of which `answer` is the first
  bool operator==(const TaskRecord&) const = default;
};

// Reads all records, but skips with a warning those whose prompt or answer comes from empty cells alone. Throws Error naming the
// record that a template does not fit.
std::vector<TaskRecord> read_task_records(const DatasetConfig& dataset, const TaskConfig& task);

}  // namespace rhea
