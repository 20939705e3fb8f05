#include "rhea/data/pictures/picture_datasets.h"

#include "rhea/core/hash.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_input.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_records.h"

#include <algorithm>

namespace rhea {
namespace {

bool holds_picture(const JsonView& record, const std::string& column) {
  const auto cell = find_field(record, column);
  return cell && (!picture_references(*cell).empty() || has_picture(cell->to_json()));
}

// A column of texts may have a file's name now and then.
bool is_picture_column(const TableRecords& rows, const std::string& column) {
  std::int64_t balance = 0;
  rows.visit([&](const JsonView& record) {
    if (const std::string text = field_text(record, column); !trimmed(text).empty() && text != "[]") {
      balance += holds_picture(record, column) ? 9 : -1;
    }
    return true;
  });
  return balance > 0;
}

void check_picture_column(const TableRecords& rows, const std::string& column) {
  std::vector<std::string> empty;
  rows.visit([&](const JsonView& record) {
    require_picture_cell(record, column);
    if (!holds_picture(record, column)) {
      empty.push_back(record.file());
    }
    return true;
  });
  if (!empty.empty()) {
    warn_about("data", "{} rows have no picture in {:?} (see {})", empty.size(), column, empty.front());
  }
}

bool record_refers_to_pictures(const JsonView& record, const DatasetConfig& dataset) {
  const auto is_picture = std::bind_front(holds_picture, record);
  if (!dataset.inputs.empty()) {
    return std::ranges::any_of(dataset.inputs, is_picture);
  }
  std::vector<std::string> columns = mapped_columns(dataset.column_map);
  for (const auto& [name, field] : record.fields()) {
    if (is_picture_field(field)) {
      columns.emplace_back(name);
    }
  }
  bool has_part = false;
  with_tagged_parts(record, [&has_part](std::string_view /*reference*/) {
    has_part = true;
    return std::string();
  });
  return has_part || std::ranges::any_of(columns, is_picture);
}

}  // namespace

bool refers_to_pictures(const DatasetConfig& dataset) {
  JsonParser parser;
  for (const SourceFile& file : dataset_files(dataset, dataset.path)) {
    if (!is_records(file.kind)) {
      continue;
    }
    const auto records = open_records(file, "", ReaderVersion::kWithPictures, {.names = dataset.inputs});
    for (std::string json; records->next(json);) {
      const std::string place = records->place();
      if (record_refers_to_pictures(parser.parse(place, json), dataset)) {
        return true;
      }
    }
  }
  return false;
}

std::vector<std::string> checked_picture_columns(const DatasetConfig& dataset) {
  const TableSpec table = table_spec_of(dataset);
  const TableSchema in_file = with_file_columns(table, dataset);
  const auto rows = table_records(dataset);
  const std::vector<std::string> trained = spec_of(dataset).picture_columns;
  std::vector<std::string> columns;
  for (std::size_t i = 0; i < table.inputs.size(); ++i) {
    if (std::ranges::count(trained, table.inputs[i]) > 0 || is_picture_column(*rows, in_file.inputs[i])) {
      check_picture_column(*rows, in_file.inputs[i]);
      columns.push_back(table.inputs[i]);
    }
  }
  rows->visit([outputs = in_file.output_names()](const JsonView& record) {
    for (const std::string& output : outputs) {
      if (has_picture(field_text(record, output))) {
        record.refuse("the output {:?} is a picture, which a model cannot write", output);
      }
    }
    return true;
  });
  return columns;
}

std::uint64_t hash_with_pictures(std::span<const SourceFile> files, const std::vector<std::string>& columns) {
  Xxh64 hash;
  const auto add = [&hash](const JsonView& record) {
    const std::string json = record.to_json();
    hash.update(json.data(), json.size());
    return true;
  };
  visit_records(files, columns, add, ReaderVersion::kWithPictures);
  return hash.digest();
}

std::vector<PictureInTokens> pictures_of_document(const TokenCorpus& corpus, std::int64_t document) {
  const TokenSpan tokens = corpus.tokens(document);
  const auto* wide = std::get_if<std::span<const std::uint32_t>>(&tokens.ids());
  if (wide == nullptr || !is_picture_token(corpus.vocab_size())) {
    return {};
  }
  return pictures_in(std::span(reinterpret_cast<const std::int32_t*>(wide->data()), wide->size()));
}

}  // namespace rhea
