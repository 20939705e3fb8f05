// Makes a record's prompt from the columns and the template that the model was trained with.
#pragma once

#include "rhea/data/pictures/unreadable_pictures.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/serve/predict/prompt_rows.h"
#include "rhea/serve/predict/trained_task.h"

namespace rhea {

class PromptReader {
 public:
  // Chooses the columns by the first record and by `header`, which has those of all rows, and logs them. Throws UsageError if one
  // is missing, or if it cannot tell which holds the prompt.
  PromptReader(const PredictConfig& config, TrainedTask task, const JsonView& first, const JsonView& header);

  // The text of a prompt template becomes the only message. `warnings` gets those about its pictures.
  [[nodiscard]] PromptRow read(const JsonView& record, std::set<std::string>* warnings = nullptr) const;

  [[nodiscard]] const TrainedTask& task() const { return task_; }
  [[nodiscard]] const std::vector<std::string>& inputs() const { return inputs_; }
  // A table run answers chats with its plain response.
  [[nodiscard]] bool fills_table() const { return task_.is_table() && !inputs_.empty(); }

  void add_unreadable_pictures(const JsonView& record, UnreadablePictures& unreadable) const;

 private:
  void choose_template(const PredictConfig& config, const JsonView& first);
  void choose_inputs(const PredictConfig& config, const JsonView& header);
  void choose_chat(const PredictConfig& config, const JsonView& first, const JsonView& header);
  [[nodiscard]] ChatRecord read_chat(const JsonView& record) const;
  [[nodiscard]] ChatRecord read_tagged_chat(const JsonView& record) const;

  TrainedTask task_;
  std::string system_;
  std::vector<std::string> column_map_;
  std::vector<std::string> inputs_;               // as the rows call them
  std::vector<std::string> input_names_;          // as the prompt does
  std::shared_ptr<const SampleFormat> template_;  // null for chats
};

// Appends a member, whose value is JSON, to the text of an object.
std::string with_json_member(std::string_view object, std::string_view name, std::string_view value);

}  // namespace rhea
