// The rows of Parquet and Arrow IPC files, batch by batch, each as a JSON object.
#include "rhea/arrow/append_json.h"
#include "rhea/arrow/class_labels.h"
#include "rhea/arrow/open_batches.h"
#include "rhea/arrow/picture_cells.h"
#include "rhea/config/read_options.h"
#include "rhea/core/error.h"
#include "rhea/core/json_string.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/record_formats.h"

#include <arrow/array.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include <exception>

#include <cstring>

namespace rhea {
namespace {

// Arrow's exceptions keep the errno of a failed read only in their text.
void throw_if_storage_fault(const std::string& path, std::string_view message) {
  constexpr std::string_view kMark = "Detail: [errno ";
  const std::size_t at = message.find(kMark);
  if (at == std::string_view::npos) {
    return;
  }
  message.remove_prefix(at + kMark.size());
  const int code = parse_number<int>(message.substr(0, message.find(']'))).value_or(0);
  if (is_storage_fault(code)) {
    throw StorageError(fmt::format("{}: cannot read: {}", path, std::strerror(code)), code);
  }
}

class ArrowReader : public RecordReader {
 public:
  ArrowReader(const std::string& path, SourceKind kind, const std::string& column, const ParquetInput* input,
              const ReadOptions& rules)
      : path_(path) {
    const bool with_pictures = rules.reads_pictures;
    try {
      batches_ =
          kind == SourceKind::kParquet ? open_parquet(path, column, with_pictures, input) : open_ipc(path, column, with_pictures);
    } catch (const Error&) {
      throw;
    } catch (const std::exception& error) {
      throw_if_storage_fault(path_, error.what());
      fail("{}: not a valid {} file: {}", path_, kind == SourceKind::kParquet ? "Parquet" : "Arrow", error.what());
    }
    rows_ = batches_.rows_before;
    labels_ = read_class_labels(path, *batches_.full_schema);
    for (const std::string& name : batches_.schema->field_names()) {
      std::string& key = keys_.emplace_back(keys_.empty() ? "{" : ",");
      append_json_string(name, key);
      key += ':';
    }
    for (const auto& field : batches_.full_schema->fields()) {
      if (!has_json_form(*field->type()) && !(with_pictures && is_picture_type(*field->type()))) {
        binary_columns_.push_back(field->name());
        warnings_.push_back(
            fmt::format("{}: the binary column {:?} is left out. A text model cannot see pictures or other media; text must be "
                        "stored as a string",
                        path, field->name()));
      }
    }
  }

  bool next(std::string& json) override {
    if ((batch_ == nullptr || row_in_batch_ == batch_->num_rows()) && !next_batch()) {
      return false;
    }
    ++rows_;
    ++row_in_batch_;
    write_row(labels_, NullMembers::kDropInChats, json);
    return true;
  }

  [[nodiscard]] std::string stored(const std::string& /*json*/) const override {
    std::string json;
    write_row({}, NullMembers::kKeep, json);
    return json;
  }

  [[nodiscard]] std::vector<std::string> binary_columns() const override { return binary_columns_; }
  std::string place() const override { return fmt::format("{}: row {}", path_, rows_); }
  std::vector<std::string> warnings() const override { return warnings_; }

 private:
  void write_row(const ClassLabels& labels, NullMembers nulls, std::string& json) const {
    json.clear();
    for (std::size_t i = 0; i < keys_.size(); ++i) {
      const std::string& name = batch_->column_name(static_cast<int>(i));
      json += keys_[i];
      try {
        const auto column = batch_->column(static_cast<int>(i));
        if (is_picture_type(*column->type())) {
          append_picture_cell(*column, row_in_batch_ - 1, json);
          continue;
        }
        append_json(*column, row_in_batch_ - 1, json, {.labels = labels.find(name), .nulls = nulls});
      } catch (const std::exception& error) {
        fail("{}: column \"{}\": {}", place(), name, error.what());
      }
    }
    json += '}';
  }

  bool next_batch() {
    row_in_batch_ = 0;
    do {
      arrow::Status status;
      try {
        status = batches_.next().Value(&batch_);
        if (status.ok() && batch_ != nullptr) {
          status = check_structure(*batch_);
        }
      } catch (const std::exception& error) {
        status = arrow::Status::IOError(error.what());
      }
      if (status.IsOutOfMemory()) {
        fail(
            "{}: the row group or batch after row {} does not fit into memory ({}). Write the file again with smaller row groups "
            "or batches",
            path_, rows_, status.message());
      }
      if (!status.ok()) {
        throw_if_storage_fault(path_, status.ToString());
        fail("{}: the data after row {} is corrupt: {}", path_, rows_, status.message());
      }
    } while (batch_ != nullptr && batch_->num_rows() == 0);
    return batch_ != nullptr;
  }

  std::string path_;
  Batches batches_;
  ClassLabels labels_;
  std::vector<std::string> warnings_;
  std::vector<std::string> binary_columns_;
  std::vector<std::string> keys_;  // of each column, what stands before its value: {"a": or ,"b":
  std::shared_ptr<arrow::RecordBatch> batch_;
  std::int64_t row_in_batch_ = 0;  // of the next row
  std::int64_t rows_ = 0;          // returned so far, so the first is row 1
};

}  // namespace
}  // namespace rhea

// The only name that the module exports. rhea/data/readers/record_reader.cpp calls it, and the caller owns the reader.
extern "C" __attribute__((visibility("default"))) rhea::RecordReader* rhea_open_arrow_reader(const char* path,
                                                                                             rhea::SourceKind kind,
                                                                                             const std::string& column,
                                                                                             const rhea::ParquetInput* input,
                                                                                             const rhea::ReadOptions& rules) {
  return new rhea::ArrowReader(path, kind, column, input, rules);
}
