#include "rhea/data/pictures/picture_datasets.h"

#include "rhea/core/hash.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/pictures/unreadable_pictures.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_records.h"

#include <algorithm>
#include <map>

namespace rhea {
namespace {

// kNamed may also be a text that ends in a file's name.
enum class PictureEvidence : std::uint8_t { kNone, kNamed, kAvailable };

PictureEvidence evidence_in_cell(const JsonView& record, const std::string& column, const ReadOptions& rules) {
  const auto cell = find_field(record, column);
  if (!cell) {
    return PictureEvidence::kNone;
  }
  const std::vector<std::string> references = picture_references(*cell, rules);
  const std::string_view text = cell->is_string() ? trimmed(cell->string()) : "";
  if (has_picture(text) || (!references.empty() && is_available_picture(references.front(), record, rules))) {
    return PictureEvidence::kAvailable;
  }
  return !references.empty() || is_media_file(text) ? PictureEvidence::kNamed : PictureEvidence::kNone;
}

bool is_picture_column(const TableRecords& rows, const std::string& column, const ReadOptions& rules) {
  std::map<PictureEvidence, std::int64_t> counts;
  rows.visit([&](const JsonView& record) {
    if (const std::string text = field_text(record, column); !trimmed(text).empty() && text != "[]") {
      ++counts[evidence_in_cell(record, column, rules)];
    }
    return true;
  });
  constexpr std::int64_t kTextsPerPicture = 9;
  return (kTextsPerPicture * counts[PictureEvidence::kAvailable]) + counts[PictureEvidence::kNamed] >
         counts[PictureEvidence::kNone];
}

struct PictureInputs {
  std::vector<std::string> names;  // as the model knows them
  std::vector<std::string> in_file;
};

// Needs no survey of the table, which would take unreadable pictures for text.
PictureInputs picture_inputs(const DatasetConfig& dataset) {
  const std::optional<TableSpec> trained = trained_table(dataset);
  const std::vector<std::string> names = trained ? trained->inputs : dataset.inputs;
  const std::vector<std::string> in_file = trained ? with_file_columns(*trained, dataset).inputs : names;
  const std::vector<std::string> known = spec_of(dataset).picture_columns;
  PictureInputs inputs;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (std::ranges::count(known, names[i]) > 0 ||
        is_picture_column(*table_records(dataset), in_file[i], read_options(dataset))) {
      inputs.names.push_back(names[i]);
      inputs.in_file.push_back(in_file[i]);
    }
  }
  return inputs;
}

// Asking whether data has pictures takes the rules that would read them.
ReadOptions rules_with_pictures(const DatasetConfig& dataset) {
  ReadOptions rules = read_options(dataset);
  rules.reads_pictures = dataset.read_pictures;
  return rules;
}

void visit_untagged_records(const DatasetConfig& dataset, const std::function<bool(const JsonView&)>& visit) {
  JsonParser parser;
  for (const SourceFile& file : dataset_files(dataset, dataset.path)) {
    const auto records =
        is_records(file.kind) ? open_records(file, "", rules_with_pictures(dataset), {.names = dataset.inputs}) : nullptr;
    for (std::string json; records != nullptr && records->next(json);) {
      const std::string place = records->place();
      if (!visit(parser.parse(place, json))) {
        return;
      }
    }
  }
}

// A text may name a file too, so only a picture that exists counts here.
bool has_picture_in_prompt(const JsonView& record, const DatasetConfig& dataset, const ReadOptions& rules) {
  const auto holds_picture = [&](std::string_view column) {
    return evidence_in_cell(record, std::string(column), rules) == PictureEvidence::kAvailable;
  };
  const auto maps_picture = [&](std::string_view entry) {
    const std::size_t mark = entry.find('=');
    return is_one_of_fields(entry.substr(0, mark), kPromptNames) && holds_picture(entry.substr(mark + 1));
  };
  return std::ranges::any_of(std::array{"prompt", "input", "context"}, holds_picture) ||
         std::ranges::any_of(dataset.column_map, maps_picture);
}

PictureEvidence evidence_in_record(const JsonView& record, const DatasetConfig& dataset, const ReadOptions& rules) {
  PictureEvidence evidence = PictureEvidence::kNone;
  std::vector<std::string> columns = dataset.inputs;
  if (columns.empty() && has_picture_in_prompt(record, dataset, rules)) {
    return PictureEvidence::kAvailable;
  }
  if (columns.empty()) {
    for (const auto& [name, field] : record.fields()) {
      const bool is_file_as_prompt = name == "prompt" && field.is_string() && is_media_reference(field.string());
      if (is_picture_field(field) || is_file_as_prompt ||
          std::ranges::count(dataset.column_map, fmt::format("prompt={}", name)) > 0) {
        columns.emplace_back(name);
      }
    }
    with_tagged_parts(record, [&](std::string_view reference) {
      evidence = std::max(evidence,
                          is_available_picture(reference, record, rules) ? PictureEvidence::kAvailable : PictureEvidence::kNamed);
      return std::string();
    });
  }
  for (const std::string& column : columns) {
    evidence = std::max(evidence, evidence_in_cell(record, column, rules));
  }
  return evidence;
}

}  // namespace

bool refers_to_pictures(const DatasetConfig& dataset) {
  const ReadOptions rules = rules_with_pictures(dataset);
  if (dataset.format == "text" || !rules.reads_pictures) {
    return false;
  }
  PictureEvidence evidence = PictureEvidence::kNone;
  std::int64_t surplus_of_names = 0;
  visit_untagged_records(dataset, [&](const JsonView& record) {
    evidence = evidence_in_record(record, dataset, rules);
    surplus_of_names += evidence == PictureEvidence::kNamed ? 1 : -1;
    return evidence != PictureEvidence::kAvailable;
  });
  return evidence == PictureEvidence::kAvailable || surplus_of_names > 0;
}

std::vector<std::string> require_readable_pictures(const DatasetConfig& dataset) {
  UnreadablePictures unreadable(read_options(dataset));
  PictureInputs inputs;
  if (is_table(dataset)) {
    inputs = picture_inputs(dataset);
    table_records(dataset)->visit([&](const JsonView& record) {
      unreadable.add_row(record, inputs.in_file);
      return true;
    });
  } else {
    visit_untagged_records(dataset, [&unreadable](const JsonView& record) {
      unreadable.add_chat(record);
      return true;
    });
  }
  unreadable.require_none();
  return inputs.names;
}

void check_pictures(const DatasetConfig& dataset) {
  require_readable_pictures(dataset);
  if (!is_table(dataset)) {
    return;
  }
  const ReadOptions rules = read_options(dataset);
  const std::vector<std::string> inputs = picture_inputs(dataset).in_file;
  const std::vector<std::string> outputs = with_file_columns(table_spec_of(dataset), dataset).output_names();
  table_records(dataset)->visit([&](const JsonView& record) {
    for (const std::string& input : inputs) {
      require_picture_cell(record, input, rules);
    }
    for (const std::string& output : outputs) {
      if (has_picture(field_text(record, output))) {
        record.refuse("the output {:?} is a picture, which a model cannot write", output);
      }
    }
    return true;
  });
}

std::uint64_t hash_with_pictures(std::span<const SourceFile> files, const std::vector<std::string>& columns,
                                 const ReadOptions& rules) {
  Xxh64 hash;
  const auto add = [&hash](const JsonView& record) {
    const std::string json = record.to_json();
    hash.update(json.data(), json.size());
    return true;
  };
  visit_records(files, columns, add, rules);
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
