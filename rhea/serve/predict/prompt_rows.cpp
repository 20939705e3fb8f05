#include "rhea/serve/predict/prompt_rows.h"

#include "rhea/chat/messages.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/files/text_encoding.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/eval/run_settings.h"
#include "rhea/pretrained/finetune_run.h"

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

// Returns the entries of a fine-tuning run's column map that make the prompt.
std::vector<std::string> trained_prompt_columns(const std::string& model) {
  if (!is_finetune_run(model)) {
    return {};
  }
  const DatasetConfig trained = read_finetune_config(model).dataset;
  if (trained.format == "instruct") {
    fail_usage("{} was trained with dataset.prompt_template, but rhea predict builds prompts only with a chat template", model);
  }
  std::vector<std::string> entries = trained.column_map;
  std::erase_if(entries, [](const std::string& entry) {
    const std::string field = entry.substr(0, entry.find('='));
    return is_one_of_fields(field, kResponseNames) || field == "chosen" || field == "rejected";
  });
  return entries;
}

std::vector<std::string> column_map_for(const JsonView& record, const std::vector<std::string>& trained) {
  const auto is_there = [&record](const std::string& entry) { return find_field(record, entry.substr(entry.find('=') + 1)); };
  if (!trained.empty() && std::ranges::all_of(trained, [&](const std::string& entry) { return is_there(entry).has_value(); })) {
    return trained;
  }
  const bool is_known = ChatRecordReader({}, /*reads_prompts=*/true).find_schema(record).has_value();
  if (is_known) {
    return {};
  }
  if (record.names().size() != 1) {
    fail_usage("{}: which of the columns {} is the prompt? Add dataset.column_map=prompt=COLUMN", record.file(),
               list_fields(record));
  }
  return {fmt::format("prompt={}", record.names().front())};
}

bool has_prompt_columns(const ChatRecordReader& reader, const JsonView& record) {
  try {
    return reader.find_schema(record).has_value();
  } catch (const Error&) {  // a mapped column is missing
    return false;
  }
}

PromptRow read_prompt_row(const ChatRecordReader& reader, const JsonView& record, const std::string& system) {
  ChatRecord chat = has_prompt_columns(reader, record) ? reader.read(record) : ChatRecord();
  chat.messages.resize(chat.messages.size() - chat.reference_messages);
  const std::string* first_role = chat.messages.empty() ? nullptr : role_of(chat.messages.front());
  if (!system.empty() && first_role != nullptr && *first_role != "system") {
    chat.messages.insert(chat.messages.begin(), make_message("system", system));
  }
  if (chat.messages.empty() && chat.defect.empty()) {
    chat.defect = "it has no prompt";
  }
  return {.place = record.file(), .json = {}, .messages = std::move(chat.messages), .tools = chat.tools, .defect = chat.defect};
}

}  // namespace

PromptRows::PromptRows(const PredictConfig& config)
    : files_(find_sources({.paths = config.paths, .split = config.split, .subset = config.subset})),
      column_map_(config.column_map),
      system_(config.system) {
  const std::vector<std::string> trained = trained_prompt_columns(config.model);
  std::optional<ChatRecordReader> reader;
  const std::vector<std::string> warnings = visit_rows(files_, [&](const std::string& /*json*/, const JsonView& record) {
    if (!reader) {
      column_map_ = column_map_.empty() ? column_map_for(record, trained) : column_map_;
      reader.emplace(column_map_, /*reads_prompts=*/true).require_schema(record);
    }
    read_prompt_row(*reader, record, system_);
    add_columns(record.names());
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
  const ChatRecordReader reader(column_map_, /*reads_prompts=*/true);
  std::vector<PromptRow> batch;
  std::int64_t index = -1;
  bool is_stopped = false;
  visit_rows(files_, [&](const std::string& json, const JsonView& record) {
    if (++index < first) {
      return true;
    }
    PromptRow& row = batch.emplace_back(read_prompt_row(reader, record, system_));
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
