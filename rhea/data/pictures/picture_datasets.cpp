#include "rhea/data/pictures/picture_datasets.h"

#include "rhea/core/hash.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_input.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_records.h"

#include <algorithm>
#include <map>

namespace rhea {
namespace {

// kNamed may also be a text that ends in a file's name.
enum class PictureEvidence : std::uint8_t { kNone, kNamed, kAvailable };

PictureEvidence evidence_in_cell(const JsonView& record, const std::string& column) {
  const auto cell = find_field(record, column);
  if (!cell) {
    return PictureEvidence::kNone;
  }
  const std::vector<std::string> references = picture_references(*cell);
  const std::string_view text = cell->is_string() ? trimmed(cell->string()) : "";
  if (has_picture(text) || (!references.empty() && is_available_picture(references.front(), record))) {
    return PictureEvidence::kAvailable;
  }
  return !references.empty() || is_media_file(text) ? PictureEvidence::kNamed : PictureEvidence::kNone;
}

bool is_picture_column(const TableRecords& rows, const std::string& column) {
  std::map<PictureEvidence, std::int64_t> counts;
  rows.visit([&](const JsonView& record) {
    if (const std::string text = field_text(record, column); !trimmed(text).empty() && text != "[]") {
      ++counts[evidence_in_cell(record, column)];
    }
    return true;
  });
  constexpr std::int64_t kTextsPerPicture = 9;
  return (kTextsPerPicture * counts[PictureEvidence::kAvailable]) + counts[PictureEvidence::kNamed] >
         counts[PictureEvidence::kNone];
}

void check_picture_column(const TableRecords& rows, const std::string& column) {
  std::vector<std::string> empty;
  rows.visit([&](const JsonView& record) {
    require_picture_cell(record, column);
    if (!has_picture(field_text(record, column))) {
      empty.push_back(record.file());
    }
    return true;
  });
  if (!empty.empty()) {
    warn_about("data", "{} rows have no picture in {:?} (see {})", empty.size(), column, empty.front());
  }
}

// A text may name a file too, so only a picture that exists counts here.
bool has_picture_in_prompt(const JsonView& record, const DatasetConfig& dataset) {
  const auto holds_picture = [&record](std::string_view column) {
    return evidence_in_cell(record, std::string(column)) == PictureEvidence::kAvailable;
  };
  const auto maps_picture = [&](std::string_view entry) {
    const std::size_t mark = entry.find('=');
    return is_one_of_fields(entry.substr(0, mark), kPromptNames) && holds_picture(entry.substr(mark + 1));
  };
  return std::ranges::any_of(std::array{"prompt", "input", "context"}, holds_picture) ||
         std::ranges::any_of(dataset.column_map, maps_picture);
}

PictureEvidence evidence_in_record(const JsonView& record, const DatasetConfig& dataset) {
  PictureEvidence evidence = PictureEvidence::kNone;
  std::vector<std::string> columns = dataset.inputs;
  if (columns.empty() && has_picture_in_prompt(record, dataset)) {
    return PictureEvidence::kAvailable;
  }
  if (columns.empty()) {
    for (const auto& [name, field] : record.fields()) {
      if (is_picture_field(field) || std::ranges::count(dataset.column_map, fmt::format("prompt={}", name)) > 0) {
        columns.emplace_back(name);
      }
    }
    with_tagged_parts(record, [&](std::string_view reference) {
      evidence =
          std::max(evidence, is_available_picture(reference, record) ? PictureEvidence::kAvailable : PictureEvidence::kNamed);
      return std::string();
    });
  }
  for (const std::string& column : columns) {
    evidence = std::max(evidence, evidence_in_cell(record, column));
  }
  return evidence;
}

}  // namespace

bool refers_to_pictures(const DatasetConfig& dataset) {
  if (dataset.format == "text") {
    return false;
  }
  JsonParser parser;
  std::int64_t surplus_of_names = 0;
  for (const SourceFile& file : dataset_files(dataset, dataset.path)) {
    if (!is_records(file.kind)) {
      continue;
    }
    const auto records = open_records(file, "", ReaderVersion::kWithPictures, {.names = dataset.inputs});
    for (std::string json; records->next(json);) {
      const std::string place = records->place();
      const PictureEvidence evidence = evidence_in_record(parser.parse(place, json), dataset);
      if (evidence == PictureEvidence::kAvailable) {
        return true;
      }
      surplus_of_names += evidence == PictureEvidence::kNamed ? 1 : -1;
    }
  }
  return surplus_of_names > 0;
}

std::optional<PictureField> field_with_picture(const DatasetConfig& dataset) {
  std::optional<PictureField> found;
  const auto search = [&found](const JsonView& record) {
    for (const auto& [name, field] : record.fields()) {
      if (evidence_in_cell(record, std::string(name)) == PictureEvidence::kAvailable) {
        found = PictureField{.name = std::string(name), .failure = std::nullopt};
      } else if (const std::vector<std::string> references = picture_references(field); !found && !references.empty()) {
        found = PictureField{.name = std::string(name), .failure = picture_failure(references.front(), record)};
      }
    }
    return false;
  };
  visit_records(dataset_files(dataset, dataset.path), dataset.inputs, search, reader_version(dataset));
  return found;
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
