#include "rhea/serve/predict/prompt_rows.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/pictures/unreadable_pictures.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/serve/predict/added_columns.h"
#include "rhea/serve/predict/column_checks.h"
#include "rhea/serve/predict/kept_model.h"
#include "rhea/serve/predict/picture_rows.h"
#include "rhea/serve/predict/prompt_reader.h"
#include "rhea/serve/predict/xlsx_writer.h"

#include <algorithm>
#include <map>

namespace rhea {
namespace {

// A row is copied several times, so a huge one would run out of memory before it is found too long for the context.
void require_row_size(std::size_t bytes, std::string_view place) {
  constexpr std::size_t kMostMebibytes = 128;
  if (bytes > kMostMebibytes << 20U) {
    fail("{}: a row has more than {} MiB, which no prompt can hold. Split it or remove it", place, kMostMebibytes);
  }
}

// A text file as rows with the one column "prompt".
class LineRecords : public RecordReader {
 public:
  explicit LineRecords(const SourceFile& file) : path_(file.path.string()), input_(open_byte_stream(file.path)) {
    input_.skip_byte_order_mark(path_);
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
      if (line.ends_with('\r') && !rest.starts_with('\n')) {
        break;
      }
      const std::string_view piece = rest.substr(0, std::min(rest.find_first_of("\r\n"), rest.size() - 1) + 1);
      line += piece;
      require_row_size(line.size(), fmt::format("{}:{}", path_, line_ + 1));
      input_.use(piece.size());
    }
    return !line.empty();
  }

  std::string path_;
  InputBuffer input_;
  std::int64_t line_ = 0;
};

class SingleRecord : public RecordReader {
 public:
  SingleRecord(std::string place, std::string json) : place_(std::move(place)), json_(std::move(json)) {}

  bool next(std::string& json) override {
    json = std::exchange(json_, {});
    return !json.empty();
  }

  [[nodiscard]] std::string place() const override { return place_; }

 private:
  std::string place_;
  std::string json_;
};

// Returns a text file as one row with the columns "file" and "prompt".
std::string row_of_text_file(const std::string& path) {
  InputBuffer input(open_byte_stream(path));
  std::string text;
  for (input.skip_byte_order_mark(path); input.refill(); input.use(input.rest().size())) {
    text += input.rest();
    require_row_size(text.size(), path);
  }
  return fmt::format(R"({{"file":{},"prompt":{}}})", json_string(path), json_string(trimmed(text)));
}

// Counts the blank rows inside a table, which its reader skips. An empty line of CSV is a row only if there is one column.
struct BlankRows {
  bool has_one_column = false;
  std::string place = {};
  std::int64_t count = 0;
  std::uint32_t last_number = 0;

  void see(const TableRow& row, RowRole role) {
    if (role == RowRole::kHeader) {
      has_one_column = row.cells.size() == 1;
    }
    const bool is_row = has_one_column || row.number > 0 || !row.cells.empty();
    if (role == RowRole::kSkipped && is_row) {
      place = row.place;
      count += std::clamp<std::int64_t>(std::int64_t{row.number} - last_number, 1, kXlsxRows);
    }
    last_number = row.number;
  }
};

std::vector<std::string> columns_named_for(const PredictConfig& config, const TrainedTask& task) {
  if (!config.inputs.empty()) {
    return config.inputs;
  }
  if (!config.column_map.empty()) {
    return mapped_columns(config.column_map);
  }
  return task.is_table() ? task.table.inputs : mapped_columns(task.description.dataset.column_map);
}

void check_text_files(const std::vector<SourceFile>& files, bool per_file) {
  const auto texts = std::ranges::count(files, SourceKind::kText, &SourceFile::kind);
  if (per_file && texts == 0) {
    fail_usage("predict.per_file would have no effect: it needs text files, but {} has records", files.front().path.string());
  }
  if (!per_file && texts > 1) {
    log_warning("each line of these {} files is a prompt. For one response per file, add predict.per_file=true", texts);
  }
}

}  // namespace

PromptRows::PromptRows(const PredictConfig& config, std::shared_ptr<KeptModel> kept)
    : kept_(std::move(kept)), per_file_(config.per_file) {
  TrainedTask task(config, kept_ != nullptr ? kept_->describe(config) : KeptModel().describe(config));
  named_columns_ = columns_named_for(config, task);
  choose_files(config, task);
  copies_sheet_ = files_.size() == 1 && is_sheet(files_.front().kind) && !config.output.ends_with(".jsonl");
  if (copies_sheet_ && files_.front().kind == SourceKind::kXlsx && config.output.ends_with(".xlsx")) {
    (void)open(files_.front(),
               [this](const TableRow& row, RowRole /*role*/) { hidden_columns_ = row.hidden_cells; });  // up to the header
  }

  std::string first;
  std::string place;
  const auto count = [&](const std::string& json, const JsonView& record) {
    if (columns_.empty()) {
      first = json;
      place = record.file();
    }
    add_columns(record.names());
    ++size_;
    return true;
  };
  visit_rows(count, /*warns=*/true);
  if (size_ == 0) {
    fail_usage("{} has no rows", config.paths.front());
  }
  if (files_.front().kind == SourceKind::kText && !per_file_ && picture_column_.empty()) {
    reject_header_as_prompt(JsonParser().parse(place, first), task.table.inputs);
  }
  std::string header = "{}";
  for (const std::string& column : columns_) {
    header = with_json_member(header, column, "null");
  }
  reader_ = std::make_shared<const PromptReader>(config, std::move(task), JsonParser().parse(place, first),
                                                 JsonParser().parse(config.paths.front(), header));
  for (std::size_t i = 0; files_.size() > 1 && i < files_.size(); ++i) {
    require_inputs_in(files_[i]);
  }
  check_rows_pictures(config, reader_->task(), reader_->inputs());
  if (reader_->task().takes_pictures) {
    require_readable_pictures();
  }
  check_rows(config.system);
  (void)AddedColumns(config, *this);  // rejects a name before the model is loaded
}

void PromptRows::choose_files(const PredictConfig& config, const TrainedTask& task) {
  rules_ = task.takes_pictures ? task.rules : ReadOptions();
  if (!config.picture_folder.empty() && (!task.takes_pictures || !task.picture_files.empty())) {
    fail_usage("dataset.picture_folder would have no effect: it needs a table that names pictures, and a model that sees them");
  }
  if (task.picture_files.empty()) {
    files_ = find_sources({.paths = config.paths, .split = config.split, .subset = config.subset});
    check_text_files(files_, per_file_);
  } else {
    picture_column_ = column_of_picture_files(task);
    files_ = task.picture_files;
  }
}

void PromptRows::require_readable_pictures() const {
  UnreadablePictures unreadable(rules_);
  visit_rows([&](const std::string& /*json*/, const JsonView& record) {
    reader_->add_unreadable_pictures(record, unreadable);
    return true;
  });
  unreadable.require_none();
}

std::unique_ptr<RecordReader> PromptRows::open(const SourceFile& file,
                                               const std::function<void(const TableRow&, RowRole)>& on_row) const {
  if (file.kind == SourceKind::kTokenShard) {
    fail_usage("{}: token shards hold no prompts. Name the files that they were made from", file.path.string());
  }
  if (is_records(file.kind)) {
    return open_records(file, "", rules_, {.names = named_columns_, .on_row = on_row});
  }
  const std::string path = file.path.string();
  if (!picture_column_.empty()) {  // the place has no folder, so that the path starts in the working directory
    const std::string row = fmt::format("{{{}:{}}}", json_string(picture_column_), json_string(path));
    return std::make_unique<SingleRecord>(file.path.filename().string(), row);
  }
  if (per_file_) {
    return only_utf8(std::make_unique<SingleRecord>(path, row_of_text_file(path)));
  }
  return only_utf8(std::make_unique<LineRecords>(file));
}

void PromptRows::visit_rows(const VisitRow& visit, bool warns) const {
  JsonParser parser;
  const auto visit_json = [&](const std::string& json, const std::string& place) {
    require_row_size(json.size(), place);
    std::string padded = json;
    return visit(json, parser.parse(place, padded));
  };
  for (const SourceFile& file : files_) {
    BlankRows empty;
    const std::unique_ptr<RecordReader> records = open(file, std::bind_front(&BlankRows::see, &empty));
    for (std::string json; records->next(json);) {
      for (; empty.count > 0 && !copies_sheet_; --empty.count) {
        if (!visit_json("{}", empty.place)) {
          return;
        }
      }
      if (!visit_json(json, records->place())) {
        return;
      }
    }
    for (const std::string& warning : warns ? records->warnings() : std::vector<std::string>()) {
      log_warning("{}", warning);
    }
  }
}

void PromptRows::require_inputs_in(const SourceFile& file) const {
  std::vector<std::string> missing = reader_->inputs();
  const std::unique_ptr<RecordReader> records = open(file, {});
  const std::string path = file.path.string();
  JsonParser parser;
  bool has_rows = false;
  for (std::string json; !missing.empty() && records->next(json); has_rows = true) {
    const JsonView record = parser.parse(path, json);
    std::erase_if(missing, [&record](const std::string& name) { return find_field(record, name).has_value(); });
  }
  if (has_rows && !missing.empty()) {
    fail_usage("{} lacks the column {:?}, which the prompt is made of. Predict it on its own, with dataset.inputs", path,
               missing.front());
  }
}

// Throws for a malformed row.
void PromptRows::check_rows(const std::string& system) const {
  std::int64_t with_other_system = 0;
  std::map<std::string, std::pair<std::int64_t, std::string>> findings;  // their number and first place
  visit_rows([&](const std::string& /*json*/, const JsonView& record) {
    std::set<std::string> warnings;
    const PromptRow row = reader_->read(record, &warnings);
    for (const std::string& warning : warnings) {
      ++findings.try_emplace(warning, 0, record.file()).first->second.first;
    }
    with_other_system += !system.empty() && !row.messages.empty() && content_text(row.messages.front()) != system ? 1 : 0;
    return true;
  });
  for (const auto& [warning, found] : findings) {
    warn_about("data", "{} of {} rows: {} (see {})", found.first, size_, warning, found.second);
  }
  if (with_other_system > 0 && with_other_system == size_) {
    fail_usage(
        "predict.system would have no effect, since all rows have a system prompt of their own. If that column means something "
        "else, name the columns to read with dataset.inputs");
  }
  if (with_other_system > 0) {
    log_info("{} of {} rows keep their own system prompt instead of predict.system", with_other_system, size_);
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
  visit_rows([&](const std::string& json, const JsonView& record) {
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
