// A table's response as lines of "name: value" (dataset.response_form=lines). A value then begins with the space that it has in
// the prompt, so the model copies the tokens that it has read. Trained models depend on this layout.
//
// Only the model reads and writes lines. They stand for the JSON object of table_response(), which everything else gets.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/tokenizers/text_span.h"

#include <memory>

namespace rhea {

struct DatasetConfig;

inline constexpr std::string_view kHowToReadLines =
    "The model answers with a line of `name: value` for each cell. Split its response at each `\\n`, and each line at the "
    "colon after the name. Decode a name or a value that is a JSON string, in double quotes. A cell without a value or without a "
    "line is empty. Of several lines with one name, keep the first. Discard a response that was cut off.";

struct NamedCell {
  std::string name;
  std::string text;
};

struct ResponseLine {
  NamedCell cell;
  TextSpan key;         // with its colon
  std::size_t end = 0;  // of its value
};

// These return the text as it is, or as a JSON string if it could be misread. A key ends with its colon.
std::string line_key(std::string_view name);
std::string line_value(const std::string& text);

// A row without cells gets an empty line for the table's first output.
std::string write_lines(const TableSpec& table, std::span<const NamedCell> cells);
// Skips blank lines. Returns nothing if there is no other line, or one has no key.
std::optional<std::vector<ResponseLine>> read_lines(std::string_view text);

// Returns the response's JSON object. A response stays as it is if it is not lines, or if a name is repeated or is no output.
// Never give it a response that was cut off, which would pass for a row with fewer cells.
std::string json_of_lines(const TableSpec& table, const std::string& response);
// Does the reverse. A response stays as it is unless it is a JSON object.
std::string lines_of_json(const TableSpec& table, const std::string& response);

// Returns the table of the model that is trained or scored on this dataset, if it writes lines; else null.
std::shared_ptr<const TableSpec> table_of_lines(const DatasetConfig& dataset);

// Rewrites the JSON responses of chats and pairs for a table model that writes lines. Its users see only JSON, so their data has
// it.
struct ChatLines {
  std::shared_ptr<const TableSpec> table = {};  // null: nothing is rewritten

  // Returns what this adds to the description of a SampleFormat.
  [[nodiscard]] std::string describe() const;
  // Rewrites the last message if it is a JSON object.
  void rewrite_response(std::vector<jinja::Value>& messages) const;
  // Does so only if the lines give that object again, since a reward may read any kind of reference.
  void rewrite_reference(std::vector<jinja::Value>& messages) const;
};

// Returns the text without the code fence that other models put around JSON.
std::string json_in_response(const jinja::Value& message);

}  // namespace rhea
