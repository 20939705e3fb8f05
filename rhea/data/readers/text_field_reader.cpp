// Documents of a file of rows: the field of each row that holds the text, or the whole row if a format makes samples of it.
#include "rhea/core/json_view.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/readers/field_advice.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/kept_columns.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/sample_formats/sample_format.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace rhea {
namespace {

// All structs of an Arrow list share one schema, so each tool call gains the arguments of all other tools as nulls. Removes the
// null members of structs inside lists from a record without white space.
std::string without_schema_nulls(std::string_view json) {
  constexpr std::string_view kNull = ":null";
  std::string result;
  std::size_t last_string = 0;
  int lists = 0;
  for (std::size_t i = 0; i < json.size();) {
    std::size_t end = i + 1;
    if (lists > 0 && json.substr(i).starts_with(kNull)) {
      const bool is_first = result[last_string - 1] == '{';
      result.resize(is_first ? last_string : last_string - 1);
      i += kNull.size() + (is_first && json[i + kNull.size()] == ',' ? 1 : 0);
      continue;
    }
    if (json[i] == '"') {
      last_string = result.size();
      while (json[end] != '"') {
        end += json[end] == '\\' ? 2 : 1;
      }
      ++end;
    }
    lists += json[i] == '[' ? 1 : json[i] == ']' ? -1 : 0;
    result += json.substr(i, end - i);
    i = end;
  }
  return result;
}

// The records lack these columns, so nothing else can find them.
void reject_media_columns(const SourceFile& file, const RecordReader& records) {
  for (const std::string& name : records.binary_columns()) {
    if (names_media(name)) {
      fail_usage(
          "{}: the column {:?} holds pictures or other media, which the model would not see. To train without them, add "
          "dataset.read_pictures=false",
          file.path.string(), name);
    }
  }
}

class TextFieldReader : public DocumentReader {
 public:
  TextFieldReader(const SourceFile& file, const SourceOptions& options, const ReadOptions& rules, const OpenRecords& open)
      : options_(options),
        takes_rows_(options.format != nullptr),
        is_arrow_(file.kind == SourceKind::kParquet || file.kind == SourceKind::kArrow) {
    try {
      records_ = open(takes_rows_ || keeps_columns(options) ? "" : options_.text_field);
    } catch (const MissingColumn& missing) {
      const auto column = std::ranges::find(missing.columns(), canonical_field_name(options_.text_field), canonical_field_name);
      if (column == missing.columns().end()) {
        fail("{}{}", missing.what(), text_field_advice(missing.columns(), options_.text_field_option));
      }
      records_ = open(*column);
    }
    if (takes_rows_ && rules.checks_media && options.format->named_columns().empty()) {
      reject_media_columns(file, *records_);
    }
  }

  bool next(DocumentPart& part) override {
    if (!next_record(part)) {
      return false;
    }
    if (takes_rows_) {
      std::swap(part.text, json_);
    } else {
      part.text = text_of(parser_.parse(part.place, json_));
    }
    return true;
  }

  std::vector<std::string> warnings() const override {
    std::vector<std::string> all = records_->warnings();
    if (left_out_ > 0) {
      all.push_back(
          fmt::format("{} records are left out: they have the weight 0. One of them is {}", left_out_, first_left_out_));
    }
    return all;
  }

 private:
  // Skips records with the weight 0, so that they take no room in a batch.
  bool next_record(DocumentPart& part) {
    while (records_->next(json_)) {
      part = {.text = std::move(part.text), .place = records_->place()};
      if (keeps_columns(options_)) {
        std::string copy = is_arrow_ ? without_schema_nulls(records_->stored(json_)) : json_;
        const JsonView record = parser_.parse(part.place, copy);
        part.columns = kept_columns(record, options_);
        part.weight = weight_of(record);
      }
      if (part.weight > 0) {
        return true;
      }
      if (left_out_++ == 0) {
        first_left_out_ = part.place;
      }
    }
    if (!has_weights_ && !first_unweighted_.empty()) {
      fail_usage("{}", first_unweighted_);
    }
    return false;
  }

  // A weight is optional, but a column that no record has is a typo.
  double weight_of(const JsonView& record) {
    const std::string& column = options_.weight_column;
    if (column.empty() || !record.is_object() || find_field(record, column)) {
      has_weights_ = true;
      return record_weight(record, column);
    }
    if (first_unweighted_.empty()) {
      first_unweighted_ = fmt::format("{}: the record has no column {:?} (dataset.weight_column); it has {}", record.file(),
                                      column, list_fields(record));
    }
    return 1;
  }

  std::string_view text_of(const JsonView& row) const {
    if (!row.is_object()) {
      fail("{}: expected a JSON object with the field \"{}\"", row.file(), options_.text_field);
    }
    const auto text = find_field(row, options_.text_field);
    if (!text) {
      const std::string layout = layout_advice(row);
      const std::vector<std::string_view> names = row.names();
      fail("{}: the object has no field \"{}\"; it has {}{}", row.file(), options_.text_field, list_fields(row),
           layout.empty() ? text_field_advice(std::vector<std::string>(names.begin(), names.end()), options_.text_field_option)
                          : layout);
    }
    if (!text->is_string()) {
      fail("{}: the field \"{}\" is not a string", row.file(), options_.text_field);
    }
    return text->string();
  }

  SourceOptions options_;
  bool takes_rows_, is_arrow_;
  std::unique_ptr<RecordReader> records_;
  std::string json_;
  JsonParser parser_;
  std::int64_t left_out_ = 0;
  std::string first_left_out_;
  bool has_weights_ = false;
  std::string first_unweighted_;
};

}  // namespace

TableOptions table_options_of(const SourceOptions& options) {
  TableOptions table{.other_names = options.columns};
  if (options.format) {
    table.names = options.format->named_columns();
    std::ranges::move(options.format->template_columns(), std::back_inserter(table.other_names));
  }
  return table;
}

std::unique_ptr<DocumentReader> open_text_field(const SourceFile& file, const SourceOptions& options, const ReadOptions& rules,
                                                const OpenRecords& open) {
  return std::make_unique<TextFieldReader>(file, options, rules, open);
}

}  // namespace rhea
