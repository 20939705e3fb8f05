// A record's fields as the variables of a Jinja template: dataset.prompt_template, or those of [task].
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"
#include "rhea/data/sample_formats/column_map.h"

#include <set>

namespace rhea {

using TemplateVariables = std::vector<std::pair<std::string, jinja::Value>>;  // a later one of the same name wins

// Each field goes by its own name, by its canonical one ("Option A" is option_a), and by those of the column map. Null counts as
// missing.
TemplateVariables template_variables(const JsonView& record, const ColumnMap& columns);

// Returns the words between braces, which include every variable that the template reads.
std::set<std::string> names_in_tags(std::string_view source);

// Takes a value of dataset.prompt_template. Throws UsageError.
ChatTemplate read_prompt_template(const std::string& asked);

// A prompt template has failed on a record. The message adds the record's fields to the problem.
class PromptTemplateError : public InputError {
 public:
  PromptTemplateError(const JsonView& record, const Error& cause)
      : InputError(fmt::format("{}: {}; the record has {}", record.file(), cause.what(), list_fields(record))),
        problem_(fmt::format("{}: {}", printable(record.file()), cause.what())) {}

  [[nodiscard]] const char* problem() const { return problem_.what(); }

 private:
  std::runtime_error problem_;  // unlike a string, it is copied without throwing
};

}  // namespace rhea
