#include "rhea/data/readers/split_records.h"

#include "rhea/core/lower_case.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/hub/split_names.h"

namespace rhea {
namespace {

class SplitRecords : public RecordFilter {
 public:
  SplitRecords(SourceFile file, std::unique_ptr<RecordReader> records)
      : RecordFilter(std::move(records)), file_(std::move(file)) {}

  bool next(std::string& json) override {
    while (source().next(json)) {
      const std::string where = place();
      std::string padded = json;
      const JsonView record = parser_.parse(where, padded);
      if (is_in_split(record, file_.sheet)) {
        has_rows_ = true;
        return true;
      }
      ++other_splits_[split_of_record(record).value_or("")];
    }
    if (!has_rows_ && !is_training_split(file_.sheet)) {
      fail_usage(
          "{}: no sheet is called {:?}, and no row has that in a column {:?}. If there are no splits, leave out dataset.split={}",
          file_.path.string(), file_.sheet, kSplitColumn, file_.sheet);
    }
    return false;
  }

  [[nodiscard]] const std::map<std::string, std::int64_t>& other_splits() const { return other_splits_; }

 private:
  SourceFile file_;
  JsonParser parser_;
  std::map<std::string, std::int64_t> other_splits_;
  bool has_rows_ = false;
};

}  // namespace

std::optional<std::string> split_of_record(const JsonView& record) {
  const char* path = record.is_object() && find_field(record, kSplitColumn) ? kSplitColumn : "metadata.split";
  const auto cell = record.is_object() ? find_field(record, path) : std::nullopt;
  if (!cell) {
    return std::nullopt;
  }
  const std::string value = cell->is_string() ? std::string(trimmed(cell->string())) : cell->to_json();
  return cell->is_null() ? "" : lower_case(value);
}

bool is_training_split(const std::string& split) {
  return split_keyword(lower_case(split)) == "train";
}

bool is_in_split(const JsonView& record, const std::string& split) {
  const std::optional<std::string> own = split_of_record(record);
  const bool is_marked = own && !own->empty();
  return (is_marked && *own == lower_case(split)) || (is_training_split(split) && (!is_marked || *own == "training"));
}

std::unique_ptr<RecordReader> only_split(const SourceFile& file, std::unique_ptr<RecordReader> records) {
  return std::make_unique<SplitRecords>(file, std::move(records));
}

std::map<std::string, std::int64_t> count_other_splits(RecordReader& records) {
  auto* split = dynamic_cast<SplitRecords*>(&records);
  if (split == nullptr) {
    return {};
  }
  for (std::string json; split->next(json);) {
    throw_if_stop_requested();
  }
  return split->other_splits();
}

}  // namespace rhea
