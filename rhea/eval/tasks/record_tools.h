// Finds the tools that a response was offered. Their schemas tell the string "3" from the number where a format writes both
// alike, and the token cache does not hold them.
#pragma once

#include "rhea/chat/tool_calls.h"
#include "rhea/config/dataset_config.h"
#include "rhea/eval/tasks/task.h"

#include <unordered_map>

namespace rhea {

// Takes a list of tools or of bare functions, or None.
TextParameters text_parameters_of(const jinja::Value& tools);

// Returns a response in the common form. Asks for the tools only if it has calls that need them.
std::string in_common_form(std::string_view response, const std::shared_ptr<const ResponseFormat>& format,
                           const FindTools& tools);

// Reads the records at the first call, since most datasets have no tool calls. One thread at a time.
class RecordTools {
 public:
  // The tokenizer must outlive the object.
  RecordTools(DatasetConfig dataset, const Tokenizer& tokenizer) : dataset_(std::move(dataset)), tokenizer_(&tokenizer) {}

  // Returns those of the document's record, or else dataset.tools.
  jinja::Value of_document(const TokenCorpus& corpus, std::int64_t document);

 private:
  void read_records();

  DatasetConfig dataset_;
  const Tokenizer* tokenizer_;
  bool is_read_ = false;
  std::unordered_map<std::uint64_t, jinja::Value> by_record_;
};

}  // namespace rhea
