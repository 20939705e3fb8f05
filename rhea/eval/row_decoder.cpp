#include "rhea/eval/row_decoder.h"

namespace rhea {

RowDecoder RowDecoder::of_table(const TableSpec& table, bool constrains_copies) {
  RowDecoder decoder{.schema = table_spec_response_schema(table),
                     .copied = constrains_copies ? table.copied : std::vector<std::string>()};
  if (table.outputs.size() > 1) {
    decoder.prose = table.outputs_of_kind(ColumnKind::kProse);
    decoder.fields = table.output_names();
    std::erase_if(decoder.fields, [&table](const std::string& name) { return table.rule(name).kind == ColumnKind::kProse; });
  }
  return decoder;
}

RowDecoder RowDecoder::with_schema(const std::string& given) const {
  return given.empty() ? *this : RowDecoder{.schema = given, .fields = fields, .prose = prose};
}

std::shared_ptr<const Grammar> RowDecoder::grammar(GrammarCompiler& compiler, std::string_view prompt,
                                                   std::string_view template_text, std::string_view row) const {
  if (!is_constrained()) {
    return nullptr;
  }
  return compiler.compile_with_copies({.json_schema = schema, .thought = thought_shape(prompt, template_text)}, copied, row);
}

Confidence RowDecoder::confidence(const Tokenizer& tokenizer, const Completion& completion) const {
  return raw_confidence(tokenizer, completion, fields, prose);
}

}  // namespace rhea
