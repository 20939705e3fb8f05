// Prompts and answers: a template makes the prompt of a row's fields, and the field "output" is the answer.
#include "rhea/chat/chat_template.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/record_marks.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/sample_formats/template_variables.h"

#include <fmt/ranges.h>
#include <algorithm>

namespace rhea {
namespace {

// The prompt of Stanford Alpaca, for which most data sets with these fields were made.
constexpr std::string_view kAlpaca =
    "{% if input %}"
    "Below is an instruction that describes a task, paired with an input that provides further context. "
    "Write a response that appropriately completes the request.\n\n"
    "### Instruction:\n{{ instruction }}\n\n### Input:\n{{ input }}\n\n### Response:\n"
    "{% else %}"
    "Below is an instruction that describes a task. Write a response that appropriately completes the request.\n\n"
    "### Instruction:\n{{ instruction }}\n\n### Response:\n"
    "{% endif %}";

class InstructFormat : public SampleFormat {
 public:
  InstructFormat(const FormatOptions& options, ChatTemplate prompt)
      : SampleFormat(fmt::format("instruct, columns {}, train on {}, prompt template {:016x}", fmt::join(options.column_map, " "),
                                 name_of(options.train_on), prompt.hash())),
        train_on_(options.train_on),
        columns_(options.column_map),
        prompt_(std::move(prompt)),
        variables_(names_in_tags(prompt_.source())) {
    variables_.erase("output");
  }

  [[nodiscard]] std::vector<std::string> template_columns() const override {
    std::vector<std::string> names;
    for (const std::string& name : variables_) {
      names.emplace_back(columns_.column_of(name));
    }
    names.emplace_back(columns_.column_of("output"));
    return names;
  }

  [[nodiscard]] RecordSamples read_samples(const JsonView& row) const override {
    const auto cell = find_field(row, columns_.column_of("output"));
    const std::string_view output = cell && cell->is_null() ? "" : columns_.require(row, "output").string();
    Sample sample{.text = ""};
    for (const std::string_view name : row.names()) {
      if (row.has(name) && !uses_field(row, name)) {
        sample.unused_fields.emplace_back(name);
      }
    }
    if (!output.empty()) {  // a row to predict has none
      std::string defect = response_defect(std::string(output));
      defect = defect.empty() ? marked_defect(row, sample.unused_fields, columns_, {}) : defect;
      if (!defect.empty()) {
        return skipped_record(defect);
      }
    }
    try {
      sample.text = render_prompt(row);
    } catch (const Error& error) {
      throw PromptTemplateError(row, error);
    }
    if (train_on_ != TrainOn::kAll || output.empty()) {  // an empty output leaves no target
      // A last space joins a word, but is a token of its own before a digit. Prompts end before it, so the model must write it.
      const std::size_t space = sample.text.ends_with(' ') && !output.empty() ? 1 : 0;
      sample.targets = {{sample.text.size() - space, sample.text.size() + output.size()}};
    }
    sample.text += output;
    return {.samples = {std::move(sample)}, .hashes = hash_exchange(prompt_cells(row), output)};
  }

 private:
  [[nodiscard]] std::string prompt_cells(const JsonView& row) const {
    std::string prompt;
    for (const std::string& name : variables_) {
      if (const auto field = columns_.find(row, name)) {
        prompt += field->is_string() ? std::string(field->string()) : field->to_json();
      }
    }
    return prompt;
  }

  // A null is undefined, for `default` and `is defined`. If the template needs its value, it is empty like a cell of a table.
  std::string render_prompt(const JsonView& row) const {
    TemplateVariables variables = template_variables(row, columns_);
    for (auto& [name, value] : variables) {
      if (name == "input" && value.is_string()) {
        value = without_missing_value(*value.string());
      }
    }
    try {
      return prompt_.render_prompt(variables);
    } catch (const Error&) {
      const auto has_value = [&](const std::string& name) { return columns_.find(row, name).has_value(); };
      if (std::ranges::none_of(variables_, has_value)) {
        throw;
      }
    }
    for (const std::string& name : variables_) {
      if (const auto field = find_field(row, columns_.column_of(name)); field && field->is_null()) {
        variables.emplace_back(name, "");
      }
    }
    return prompt_.render_prompt(variables);
  }

  bool uses_field(const JsonView& row, std::string_view field) const {
    const auto is_read = [&](const std::string& name) { return name == "output" || variables_.contains(name); };
    const auto maps_it = [&](const auto& entry) { return is_read(entry.first) && root_field(row, entry.second) == field; };
    return is_read(std::string(field)) || is_read(canonical_field_name(field)) ||
           std::ranges::any_of(columns_.entries(), maps_it);
  }

  TrainOn train_on_;
  ColumnMap columns_;
  ChatTemplate prompt_;
  std::set<std::string> variables_;  // of the prompt
};

}  // namespace

ChatTemplate read_prompt_template(const std::string& asked) {
  constexpr std::uint64_t kMostBytes = std::uint64_t{1} << 20;
  if (asked == "alpaca") {
    return {"prompt template alpaca", kAlpaca};
  }
  const bool is_file = std::filesystem::path(asked).extension() == ".jinja";
  std::string source = is_file ? read_file(asked, kMostBytes) : asked;
  if (source.find("{{") == std::string::npos) {
    fail_usage("dataset.prompt_template = \"{}\": expected alpaca, a .jinja file, or a text with fields in it, like {}", asked,
               "\"Question: {{ question }} Answer: \"");
  }
  if (source.ends_with('\n')) {
    source += '\n';  // Jinja removes one from the end of a template
  }
  return {is_file ? asked : "dataset.prompt_template", source};
}

std::shared_ptr<const SampleFormat> build_instruct_format(const FormatOptions& options) {
  return std::make_shared<InstructFormat>(options, read_prompt_template(options.prompt_template));
}

}  // namespace rhea
