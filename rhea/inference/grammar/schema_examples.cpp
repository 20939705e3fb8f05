#include "rhea/inference/grammar/schema_examples.h"

#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_text.h"
#include "rhea/inference/grammar/lines_shape.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr std::size_t kSchemaExamples = 12;
constexpr std::size_t kMostExampleBytes = 1024;

// Free values differ in each example, so that none is expected again.
std::string example_value(const nlohmann::ordered_json& schema, std::size_t number) {
  const auto has_list = [&schema](const char* name) {
    return schema.contains(name) && schema[name].is_array() && !schema[name].empty();
  };
  if (has_list("anyOf")) {
    const nlohmann::ordered_json& options = schema["anyOf"];
    return example_value(options[number % options.size()], number / options.size());
  }
  if (has_list("enum")) {
    return dump_json(schema["enum"][number % schema["enum"].size()]);
  }
  const nlohmann::ordered_json type = schema.contains("type") ? schema["type"] : nlohmann::ordered_json();
  if (type == "null") {
    return "null";
  }
  if (type == "boolean") {
    return number % 2 == 0 ? "true" : "false";
  }
  if (type == "integer" || type == "number") {
    return std::to_string(number);
  }
  return json_string(std::string(1, static_cast<char>('a' + number)));
}

std::string example_object(const nlohmann::ordered_json& properties, std::size_t number) {
  std::vector<std::string> members;
  std::size_t bytes = 0;
  for (const auto& [name, schema] : properties.items()) {
    std::string member = json_string(name) + ": " + example_value(schema, number);
    bytes += member.size();
    if (bytes > kMostExampleBytes) {
      break;
    }
    members.push_back(std::move(member));
  }
  return fmt::format("{{{}}}", fmt::join(members, ", "));
}

void add_key_ends(const std::vector<std::int32_t>& tokens, const Tokenizer& tokenizer, SchemaExamples& examples) {
  for (const std::int32_t token : tokens) {
    if (tokenizer.token(token).find(':') != std::string_view::npos) {
      examples.key_ends.insert(token);
    }
  }
}

class GrammarWithExamples : public Grammar {
 public:
  GrammarWithExamples(std::shared_ptr<const Grammar> grammar, SchemaExamples examples)
      : grammar_(std::move(grammar)), examples_(std::move(examples)) {}

  [[nodiscard]] std::unique_ptr<GrammarState> start() const override { return grammar_->start(); }
  [[nodiscard]] const SchemaExamples* examples() const override { return &examples_; }

 private:
  std::shared_ptr<const Grammar> grammar_;
  SchemaExamples examples_;
};

}  // namespace

std::shared_ptr<const Grammar> with_examples(std::shared_ptr<const Grammar> grammar, const std::string& schema,
                                             const Tokenizer& tokenizer) {
  const nlohmann::ordered_json parsed = parse_ordered_json(schema.empty() ? "{}" : schema);
  if (!parsed.contains("properties")) {
    return grammar;
  }
  SchemaExamples examples{.id = xxh64(schema)};
  for (std::size_t number = 0; number < kSchemaExamples; ++number) {
    examples.responses.push_back(tokenizer.encode(example_object(parsed["properties"], number)));
    add_key_ends(examples.responses.back(), tokenizer, examples);
  }
  return std::make_shared<GrammarWithExamples>(std::move(grammar), std::move(examples));
}

std::shared_ptr<const Grammar> with_examples(std::shared_ptr<const Grammar> grammar, const LinesShape& lines,
                                             const Tokenizer& tokenizer) {
  std::string keys;
  for (const LineField& field : lines.fields) {
    keys += field.key;
  }
  SchemaExamples examples{.id = xxh64(keys)};
  add_key_ends(tokenizer.encode("a:\nb: c"), tokenizer, examples);
  return std::make_shared<GrammarWithExamples>(std::move(grammar), std::move(examples));
}

}  // namespace rhea
