#include "rhea/serve/predict/prompt_rows.h"

#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/files/text_encoding.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/serve/predict/prompt_reader.h"

#include <algorithm>

namespace rhea {
namespace {

// Gets the row's text and its parsed form, and returns false to stop.
using VisitRow = std::function<bool(const std::string& json, const JsonView& record)>;

// A text file as rows with the one column "prompt".
class LineRecords : public RecordReader {
 public:
  explicit LineRecords(const SourceFile& file) : path_(file.path.string()), input_(open_utf8_stream(file.path)) {
    input_.skip_byte_order_mark();
  }

  bool next(std::string& json) override {
    for (std::string line; read_line(line);) {
      ++line_;
      if (!trimmed(line).empty()) {
        json = "{\"prompt\":" + json_string(trimmed(line, "\r\n")) + "}";
        return true;
      }
    }
    return false;
  }

  [[nodiscard]] std::string place() const override { return fmt::format("{}:{}", path_, line_); }

 private:
  bool read_line(std::string& line) {
    line.clear();
    while (input_.refill() && !line.ends_with('\n')) {
      const std::string_view rest = input_.rest();
      const std::string_view piece = rest.substr(0, std::min(rest.find('\n'), rest.size() - 1) + 1);
      line += piece;
      input_.use(piece.size());
    }
    return !line.empty();
  }

  std::string path_;
  InputBuffer input_;
  std::int64_t line_ = 0;
};

std::unique_ptr<RecordReader> open_rows(const SourceFile& file) {
  if (file.kind == SourceKind::kTokenShard) {
    fail_usage("{}: token shards hold no prompts. Name the files that they were made from", file.path.string());
  }
  if (is_records(file.kind)) {
    return open_records(file);
  }
  return std::make_unique<LineRecords>(file);
}

// Returns the readers' warnings.
std::vector<std::string> visit_rows(const std::vector<SourceFile>& files, const VisitRow& visit) {
  JsonParser parser;
  std::vector<std::string> warnings;
  for (const SourceFile& file : files) {
    const std::unique_ptr<RecordReader> records = open_rows(file);
    for (std::string json; records->next(json);) {
      const std::string place = records->place();
      std::string padded = json;
      if (!visit(json, parser.parse(place, padded))) {
        return warnings;
      }
    }
    std::ranges::move(records->warnings(), std::back_inserter(warnings));
  }
  return warnings;
}

}  // namespace

PromptRows::PromptRows(const PredictConfig& config)
    : files_(find_sources({.paths = config.paths, .split = config.split, .subset = config.subset})) {
  const std::vector<std::string> warnings = visit_rows(files_, [&](const std::string& /*json*/, const JsonView& record) {
    add_columns(record.names());
    if (!reader_) {
      reader_ = std::make_shared<const PromptReader>(config, record);
    }
    (void)reader_->read(record);  // throws for a malformed row
    ++size_;
    return true;
  });
  for (const std::string& warning : warnings) {
    log_warning("{}", warning);
  }
  if (size_ == 0) {
    fail_usage("{} has no rows", config.paths.front());
  }
  const std::string wanted = canonical_field_name(config.column);
  if (std::ranges::count(columns_, wanted, canonical_field_name) > 0) {
    fail_usage("the rows have a column {:?} already. Name another, as in predict.column=prediction", config.column);
  }
}

void PromptRows::add_columns(const std::vector<std::string_view>& names) {
  constexpr std::size_t kMaxColumns = 4096;
  for (const std::string_view name : names) {
    if (std::ranges::find(columns_, name) == columns_.end()) {
      columns_.emplace_back(name);
    }
    if (columns_.size() > kMaxColumns) {
      fail_usage("the rows have more than {} different columns", kMaxColumns);
    }
  }
}

void PromptRows::for_each_batch(std::int64_t first, std::int64_t size,
                                const std::function<bool(const std::vector<PromptRow>&)>& use) const {
  std::vector<PromptRow> batch;
  std::int64_t index = -1;
  bool is_stopped = false;
  visit_rows(files_, [&](const std::string& json, const JsonView& record) {
    if (++index < first) {
      return true;
    }
    PromptRow& row = batch.emplace_back(reader_->read(record));
    row.index = index;
    row.json = json;
    if (std::ssize(batch) == size || index + 1 == size_) {
      is_stopped = !use(batch);
      batch.clear();
    }
    return !is_stopped;
  });
  if (!is_stopped && index + 1 != size_) {
    fail("the input has changed while it was read: it had {} rows, and now has {}", size_, index + 1);
  }
}

}  // namespace rhea
