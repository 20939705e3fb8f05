// Makes a record's prompt from the columns and the template that the model was trained with.
#pragma once

#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/serve/predict/prompt_rows.h"

namespace rhea {

class PromptReader {
 public:
  // Chooses the columns by the first record, and logs them. Throws UsageError if it cannot tell which holds the prompt.
  PromptReader(const PredictConfig& config, const JsonView& first);

  // The text of a prompt template becomes the only message.
  [[nodiscard]] PromptRow read(const JsonView& record) const;

 private:
  std::string system_;
  std::vector<std::string> column_map_;
  std::shared_ptr<const SampleFormat> template_;  // null for chats
};

// Appends a member, whose value is JSON, to the text of an object.
std::string with_json_member(std::string_view object, std::string_view name, std::string_view value);

}  // namespace rhea
