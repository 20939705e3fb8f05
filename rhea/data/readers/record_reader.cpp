#include "rhea/data/readers/record_reader.h"

#include "rhea/core/error.h"
#include "rhea/data/files/decode_stream.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/readers/record_input.h"
#include "rhea/data/readers/split_records.h"

namespace rhea {
namespace {

std::unique_ptr<RecordReader> open_sheet(const SourceFile& file, const std::string& column, const ReaderRules& rules,
                                         const TableOptions& options) {
  if (file.kind == SourceKind::kParquet || file.kind == SourceKind::kArrow) {
    return open_arrow_records(file, column, rules);
  }
  if (file.kind == SourceKind::kXlsx) {
    TableOptions with_own = options;
    for (const std::string& name : {column, file.weight_column}) {
      if (!name.empty()) {
        with_own.other_names.push_back(name);
      }
    }
    return open_xlsx(file.path.string(), file.sheet, rules, with_own);
  }
  TableOptions of_version = options;
  of_version.unguards_mistakes = rules.has(ReaderRule::kUnguardedMistakes);
  of_version.unguards_predictions = rules.has(ReaderRule::kUnguardedPredictions);
  return open_stored_records(file, open_plain_stream(file.path), of_version);
}

bool has_split_column(const SourceFile& file, const ReaderRules& rules, const TableOptions& options) {
  const std::string path = file.path.string();
  std::string json;
  try {
    return open_sheet(file, "", rules, {.names = options.names})->next(json) && split_of_record(JsonParser().parse(path, json));
  } catch (const InputError&) {
    return false;
  }
}

}  // namespace

std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column) {
  return open_records(file, column, ReaderRules());
}

std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column, const ReaderRules& rules) {
  return open_records(file, column, rules, TableOptions());
}

std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column, const ReaderRules& rules,
                                           const TableOptions& options) {
  if (file.sheet.empty()) {
    return open_sheet(file, column, rules, options);
  }
  SourceFile whole = file;
  whole.sheet.clear();
  try {
    if (file.kind == SourceKind::kXlsx) {
      return open_sheet(file, column, rules, options);
    }
  } catch (const UsageError&) {  // there is no such sheet
    if (!is_training_split(file.sheet) && !has_split_column(whole, rules, options)) {
      throw;
    }
  }
  if (options.on_row) {
    fail_usage("{}: this command reads whole sheets, and only folders have splits for it: leave out {:?}", file.path.string(),
               file.sheet);
  }
  return only_split(file, open_sheet(whole, "", rules, options), rules);
}

std::unique_ptr<RecordReader> open_stored_records(const SourceFile& file, std::unique_ptr<ByteStream> stored,
                                                  const TableOptions& options) {
  if (is_compressed_suffix(file.path.extension().string())) {
    stored = decompress_stream(file.path, std::move(stored));
  }
  InputBuffer input(convert_stream_to_utf8(file.path, std::move(stored)));
  input.skip_byte_order_mark();
  if (file.kind == SourceKind::kCsv || file.kind == SourceKind::kTsv) {
    return open_csv(file.path.string(), std::move(input), file.kind == SourceKind::kCsv ? ',' : '\t', options);
  }
  auto records = with_windows_1252_fallback(open_json(file.path.string(), std::move(input), /*may_be_array=*/true));
  return with_json_variants(std::move(records), /*may_be_wrapped=*/file.kind == SourceKind::kJson);
}

}  // namespace rhea
