#include "rhea/data/readers/record_reader.h"

#include "rhea/core/error.h"
#include "rhea/core/module.h"
#include "rhea/core/utf8.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/readers/split_records.h"

#include <dlfcn.h>

namespace rhea {
namespace {

// No program can tell one code page from another, so only the user can convert a file.
class Utf8Records : public RecordFilter {
 public:
  using RecordFilter::RecordFilter;

  bool next(std::string& json) override {
    if (!source().next(json)) {
      return false;
    }
    if (valid_utf8_prefix(json) < json.size()) {
      reject_encoding(place());
    }
    return true;
  }
};

std::unique_ptr<RecordReader> open_sheet(const SourceFile& file, const std::string& column, const ReadOptions& rules,
                                         const TableOptions& options) {
  if (file.kind == SourceKind::kParquet || file.kind == SourceKind::kArrow) {
    return open_in_arrow_module(file, column, nullptr, rules);
  }
  if (file.kind == SourceKind::kXlsx) {
    TableOptions with_own = options;
    for (const std::string& name : {column, file.weight_column}) {
      if (!name.empty() && name != SourceOptions().text_field) {  // a default names no hidden column
        with_own.other_names.push_back(name);
      }
    }
    return open_xlsx(file.path.string(), file.sheet, with_own);
  }
  return open_stored_records(file, open_plain_stream(file.path), options);
}

bool has_split_column(const SourceFile& file, const ReadOptions& rules, const TableOptions& options) {
  const std::string path = file.path.string();
  std::string json;
  try {
    return open_sheet(file, "", rules, {.names = options.names})->next(json) && split_of_record(JsonParser().parse(path, json));
  } catch (const InputError&) {
    return false;
  }
}

}  // namespace

std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column, const ReadOptions& rules) {
  return open_records(file, column, rules, TableOptions());
}

std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column, const ReadOptions& rules,
                                           const TableOptions& options) {
  if (file.sheet.empty()) {
    return open_sheet(file, column, rules, options);
  }
  SourceFile whole = file;
  whole.sheet = file.sheet_of_rows;
  try {
    if (file.kind == SourceKind::kXlsx && (file.sheet_of_rows.empty() || !is_training_split(file.sheet))) {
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
  return only_split(file, open_sheet(whole, "", rules, options));
}

std::unique_ptr<RecordReader> open_stored_records(const SourceFile& file, std::unique_ptr<ByteStream> stored,
                                                  const TableOptions& options) {
  if (is_compressed_suffix(file.path.extension().string())) {
    stored = decompress_stream(file.path, std::move(stored));
  }
  InputBuffer input(std::move(stored));
  input.skip_byte_order_mark(file.path);
  if (file.kind == SourceKind::kCsv || file.kind == SourceKind::kTsv) {
    return only_utf8(open_csv(file.path.string(), std::move(input), file.kind == SourceKind::kCsv ? ',' : '\t', options));
  }
  auto records = only_utf8(open_json(file.path.string(), std::move(input)));
  return with_json_variants(std::move(records), /*may_be_wrapped=*/file.kind == SourceKind::kJson);
}

// librhea_arrow.so is loaded for the first such file. It lies beside the program, in ../lib of it, or beside librhea.so.
std::unique_ptr<RecordReader> open_in_arrow_module(const SourceFile& file, const std::string& column, const ParquetInput* input,
                                                   const ReadOptions& rules) {
  using Open = RecordReader*(const char* path, SourceKind kind, const std::string& column, const ParquetInput* input,
                             const ReadOptions& rules);  // arrow_reader.cpp
  static void* const module = load_module("arrow");
  if (module == nullptr) {
    fail(
        "{}: this build of Rhea cannot read Parquet and Arrow files, because it was built without Arrow. Run tools/setup.sh, "
        "then build in a new folder (or pass cmake -DRHEA_ARROW_DIR=FOLDER, the folder of the pyarrow package)",
        file.path.string());
  }
  static auto* const open = reinterpret_cast<Open*>(::dlsym(module, "rhea_open_arrow_reader"));
  if (open == nullptr) {
    fail("{}: librhea_arrow.so belongs to another version of Rhea; build Rhea again", file.path.string());
  }
  return std::unique_ptr<RecordReader>(open(file.path.c_str(), file.kind, column, input, rules));
}

std::unique_ptr<RecordReader> only_utf8(std::unique_ptr<RecordReader> records) {
  return std::make_unique<Utf8Records>(std::move(records));
}

}  // namespace rhea
