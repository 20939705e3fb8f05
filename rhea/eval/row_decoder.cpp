#include "rhea/eval/row_decoder.h"

#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/eval/table_lines.h"
#include "rhea/inference/grammar/closing_grammar.h"
#include "rhea/tokenizers/tokenizer.h"

#include <algorithm>

namespace rhea {
namespace {

// In bytes, which are at least as many as the tokens.
std::int64_t longest_labels(const TableSpec& table) {
  constexpr std::int64_t kMost = 64;
  std::int64_t bytes = 0;
  for (const OutputColumn& column : table.outputs) {
    bytes += column.values.empty() ? 0 : std::ssize(std::ranges::max(column.values, {}, &std::string::size));
    for (const std::string& label : table.rule(column.name).labels) {
      bytes += std::ssize(label) + 2;
    }
  }
  return std::min(bytes, kMost);
}

// Has room for each key and two of its labels, byte by byte. Returns 0 if a column allows more than labels.
std::int64_t tokens_to_close(const TableSpec& table) {
  constexpr std::int64_t kSyntaxBytes = 64;  // of a column, with the white space that the grammar of JSON allows
  std::int64_t bytes = 0;
  for (const LineField& field : lines_shape_of(table).fields) {
    if (field.choices.empty()) {
      return 0;
    }
    std::int64_t longest = 0;
    for (const std::string& label : field.choices.front().labels) {
      longest = std::max<std::int64_t>(longest, std::ssize(json_string(label)));
    }
    bytes += std::ssize(json_string(field.name)) + (2 * longest) + kSyntaxBytes;
  }
  return bytes;
}

}  // namespace

RowDecoder RowDecoder::of_table(const TableSpec& table, bool constrains_copies, const DatasetSpec& spec) {
  RowDecoder decoder{.schema = table_spec_response_schema(table),
                     .copied = constrains_copies ? table.copied : std::vector<std::string>(),
                     .greedy = {.columns = table.output_names()},
                     .longest = spec.longest,
                     .label_tokens = table.rules.empty() ? 0 : longest_labels(table),
                     .closing_tokens = tokens_to_close(table)};
  if (table.outputs.size() > 1) {
    for (const std::string& name : table.output_names()) {
      const ColumnRule& rule = table.rule(name);
      if (rule.kind == ColumnKind::kProse && (rule.is_declared || spec.rates_guessed_kinds)) {
        decoder.prose.push_back(name);
      } else {
        decoder.fields.push_back(name);
      }
    }
  }
  if (table.writes_lines) {
    decoder.lines = std::make_shared<const TableSpec>(table);
    decoder.lines_shape = std::make_shared<const LinesShape>(lines_shape_of(table));
  }
  return decoder;
}

RowDecoder RowDecoder::of_model(const DatasetConfig& trained) {
  const std::optional<TableSpec> table = trained_table(trained);
  return table ? of_table(*table, trained.constrain_copies, spec_of(trained)) : RowDecoder();
}

RowDecoder RowDecoder::with_schema(const std::string& given) const {
  return given.empty() ? *this : RowDecoder{.schema = given, .fields = fields, .prose = prose, .greedy = greedy};
}

// A response may grow with its row, as a translation does.
std::int64_t RowDecoder::max_new_tokens(std::int64_t prompt_tokens, TokenLimit limit) const {
  constexpr std::int64_t kSpareTokens = 8;
  if (limit.is_given || longest.response == 0) {
    return limit.tokens;
  }
  const std::int64_t growth = std::max<std::int64_t>(0, prompt_tokens - longest.prompt);
  return (2 * (longest.response + growth)) + label_tokens + kSpareTokens;
}

Request RowDecoder::request(const RowPrompt& prompt, GrammarCompiler& compiler, TokenLimit limit, Request request) const {
  request.prompt = prompt.tokens;
  request.max_new_tokens = max_new_tokens(std::ssize(prompt.tokens), limit);
  if (!is_constrained()) {
    return request;
  }
  const ThoughtShape thought = thought_shape(prompt.text, prompt.template_text);
  request.grammar = lines_shape != nullptr
                        ? compiler.compile_lines(lines_shape, thought, copied, prompt.row)
                        : compiler.compile_with_copies({.json_schema = schema, .thought = thought}, copied, prompt.row);
  // No limit would do: a weak model spells labels byte by byte, pads JSON with white space, and repeats the labels of a set.
  if (closing_tokens > 0 && (!limit.is_given || limit.is_of_task)) {
    request.max_new_tokens = std::min(request.max_new_tokens, max_new_tokens(0, {.tokens = limit.tokens}));  // labels do not grow
    const ClosingRule rule{
        .free_tokens = request.max_new_tokens, .closers = lines_shape != nullptr ? "\n]\"" : "}]\":,", .thought = thought};
    request.grammar = compiler.with_closing(std::move(request.grammar), rule);
    request.max_new_tokens += closing_tokens;
  }
  return request;
}

std::string RowDecoder::response(std::string_view decoded, bool is_cut_off) const {
  const std::string text(trimmed(decoded));
  return lines == nullptr || is_cut_off ? text : json_of_lines(*lines, text);
}

Confidence RowDecoder::confidence(const Tokenizer& tokenizer, const Completion& completion, bool is_greedy) const {
  return raw_confidence(tokenizer, completion, fields, prose, is_greedy ? greedy : GreedyRow(),
                        lines != nullptr ? ResponseForm::kLines : ResponseForm::kJson);
}

void check_schema_fits_table(const DatasetConfig& trained, const std::string& schema, std::string_view key) {
  const std::optional<TableSpec> table = trained_table(trained);
  if (table && table->is_of_classifier() && !schema.empty()) {  // it would spell the same label for every row
    fail_usage("a classifier can write only its labels, and no JSON: leave out {}", key);
  }
  if (table && table->writes_lines && !schema.empty()) {
    log_warning("{} makes the model write JSON, but it has learned lines, so it may answer much worse", key);
  }
}

bool is_hidden_token(const Tokenizer& tokenizer, std::int32_t id, const ResponseFormat& format, bool parses_thoughts,
                     bool parses_calls) {
  if (!tokenizer.is_special(id)) {
    return false;
  }
  const std::string_view token = tokenizer.token(id);
  return !(parses_thoughts && format.is_thought_mark(tokenizer, token)) && !(parses_calls && format.is_call_mark(token));
}

}  // namespace rhea
