// How the rows of a data set become samples: dataset.format.
//
//   instruct    one sample a row: a prompt that a template makes of the row's fields, and the field "output"
//   chat        the conversation that chat_record.h reads, rendered by the tokenizer's chat template. It is one sample, unless
//   the
//               template drops the reasoning of earlier responses
//   prompt      as chat, but a row may lack the last response, which is then empty
//   preference  two samples a row: the chats that end with the fields "chosen" and "rejected", in this order
//   preference_text  the same as plain text: the field "prompt" followed by each of the two
//
// Text (one field of each row, or whole files) needs no format: document_reader.h.
#pragma once

#include "rhea/chat/targets.h"
#include "rhea/core/json_view.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/tokenizers/tokenizer.h"

#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

// The bodies of a logged call.
struct Envelopes {
  bool request = false;
  bool reply = false;
};

// All that tokenizing needs of a record, from one reading of it.
struct RecordSamples {
  std::vector<Sample> samples = {};
  PromptHashes hashes = {};
  std::vector<PromptHashes> sample_hashes = {};  // where the samples are pieces of a chat
  bool is_skipped = false;                       // a warning of its only sample says why
  Envelopes envelopes = {};                      // that its prompt and response were taken out of
  Envelopes missing_envelopes = {};              // where its bare text may be what a failed call has left
};

inline RecordSamples skipped_record(const std::string& defect) {
  return {.samples = {{.text = "", .warnings = {"skipped, because " + defect}}}, .is_skipped = true};
}

class SampleFormat {
 public:
  // `description`: everything that the samples depend on, except the rows.
  explicit SampleFormat(std::string description) : description_(std::move(description)) {}
  virtual ~SampleFormat() = default;

  // Any thread may call it. Throws Error beginning with the row's place, which is the view's file.
  [[nodiscard]] virtual RecordSamples read_samples(const JsonView& row) const = 0;
  [[nodiscard]] virtual PromptHashes hash_prompt(const JsonView& row) const { return read_samples(row).hashes; }
  // Returns the columns that the user has named, by which a table's header is told from its title.
  [[nodiscard]] virtual std::vector<std::string> named_columns() const { return {}; }
  // Returns those that a template reads. They choose no header, but are read even if they are hidden.
  [[nodiscard]] virtual std::vector<std::string> template_columns() const { return {}; }
  const std::string& description() const { return description_; }

 private:
  std::string description_;
};

struct FormatOptions {
  std::string name = "text";  // a value of dataset.format
  TrainOn train_on = TrainOn::kAssistant;
  std::string prompt_template = "alpaca";    // of instruct: "alpaca", a Jinja text or the path of one (.jinja)
  std::vector<std::string> column_map = {};  // "output=answer": the field that is called output here is answer in the files
  std::string chat_template = {};            // the path of one, or the name of one of the tokenizer's; empty: its default
  std::string chat_date = "2024-07-26";      // what templates take for today (strftime_now): bits do not depend on the day
  std::string thinking = "verbatim";         // a value of dataset.thinking other than auto
  std::string system_prompt = {};            // for chats without a system message
  std::string chat_template_kwargs = {};     // a JSON object of template variables
  std::string tools = {};                    // a JSON array, for chats without tools
};

}  // namespace rhea
