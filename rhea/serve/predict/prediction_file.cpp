#include "rhea/serve/predict/prediction_file.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/config/spec/migrate.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/model_address.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/core/storage.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/readers/tables/csv_text.h"
#include "rhea/eval/hosted/saved_replies.h"
#include "rhea/serve/predict/prompt_reader.h"
#include "rhea/serve/predict/table_copy.h"
#include "rhea/serve/predict/unfinished_output.h"

#include <fcntl.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <fstream>
#include <limits>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kRowsName = "rows.unfinished";
constexpr const char* kOutputsName = ".outputs";  // lists the versions of the output that lack a hosted model's replies
constexpr std::int64_t kWarnedRows = 5;

std::string file_version(const fs::path& path) {
  return fmt::format("{} {} {}", fs::canonical(path).string(), fs::file_size(path),
                     fs::last_write_time(path).time_since_epoch().count());
}

// Returns the versions of a local model's weight files, or the name of one on the hub.
std::vector<std::string> model_version(const fs::path& model) {
  if (!fs::is_directory(model)) {
    return {fs::exists(model) ? file_version(model) : model.string()};
  }
  std::vector<std::string> versions;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(model)) {
    if (entry.is_regular_file() && entry.path().extension() == ".safetensors") {
      versions.push_back(file_version(entry.path()));
    }
  }
  std::ranges::sort(versions);
  return versions;
}

std::vector<std::string> input_versions(const PromptRows& rows) {
  std::vector<std::string> versions;
  for (const SourceFile& file : rows.files()) {
    versions.push_back(file_version(file.path) + file.sheet);
  }
  return versions;
}

void add_picture_versions(const PromptRows& rows, std::vector<std::string>& versions) {
  rows.for_each_batch(0, 1, [&versions](const std::vector<PromptRow>& batch) {
    for (const jinja::Value& message : batch.front().messages) {
      std::ranges::transform(pictures_in(content_text(message)), std::back_inserter(versions), &Picture::tag);
    }
    return true;
  });
}

std::string fingerprint_of(const PredictConfig& config, const std::string& json_schema, const PromptRows& rows,
                           const TrainedTask& task) {
  std::vector<std::string> versions = model_version(config.model);
  std::ranges::copy(input_versions(rows), std::back_inserter(versions));
  if (task.takes_pictures) {
    add_picture_versions(rows, versions);
  }
  std::vector<std::string> texts = {config.column, json_schema, config.system, config.dtype};
  if (!config.inputs.empty() || config.per_file || task.has_confidence) {
    texts.push_back(fmt::format("{} {} {} {}", config.inputs, config.per_file, task.has_confidence, task.calibration.json()));
  }
  if (!config.extra_body.empty()) {
    texts.push_back(config.extra_body);
  }
  texts.insert(texts.end(), task.decoder.copied.begin(), task.decoder.copied.end());
  const std::string all =
      fmt::format("{} {} {} {} {} {}", versions, texts, config.column_map,
                  task.decoder.max_new_tokens(/*prompt_tokens=*/0, task.limit), config.temperature, config.seed);
  return fmt::format("{:016x}", xxh64(all));
}

void write_at(const fs::path& path, std::int64_t offset, std::string_view text) {
  const Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0666));  // NOLINT(*-vararg)
  bool is_written = file && ::ftruncate(file.get(), offset) == 0;
  while (is_written && !text.empty()) {
    const ssize_t bytes = ::pwrite(file.get(), text.data(), text.size(), offset);
    is_written = bytes > 0;
    text.remove_prefix(std::max<ssize_t>(bytes, 0));
    offset += bytes;
  }
  if (!is_written || ::fsync(file.get()) != 0) {
    const int code = errno;
    fail_io(code, fmt::format("cannot write {}: {}", path.string(), std::generic_category().message(code)));
  }
}

using AddedCells = std::vector<std::optional<std::string>>;

// The row's own text stays as it is.
std::string jsonl_line(const PromptRow& row, const AddedColumns& added, const AddedCells& cells) {
  std::string line = row.json;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const std::optional<std::string>& cell = cells[i];
    line = with_json_member(line, added.names()[i], cell ? cell_json(added.type(i), *cell) : "null");
  }
  std::ranges::replace_if(line, [](char byte) { return byte == '\n' || byte == '\r'; }, ' ');  // none is inside a string
  return line + "\n";
}

std::string csv_header(std::vector<std::string> columns, const AddedColumns& added) {
  columns.insert(columns.end(), added.names().begin(), added.names().end());
  for (std::string& column : columns) {
    column = csv_cell(as_text_cell(column));
  }
  return fmt::format("{}\r\n", fmt::join(columns, ","));
}

// Ends with a comma.
std::string csv_record(const PromptRow& row, std::span<const std::string> columns) {
  JsonParser parser;
  std::string json = row.json;
  const JsonView record = parser.parse(row.place, json);
  std::string line;
  for (const std::string& column : columns) {
    if (record.has(column)) {
      const JsonView value = record[column];
      line += csv_cell(value.is_string() ? as_text_cell(std::string(value.string())) : value.to_json());
    }
    line += ',';
  }
  return line;
}

std::string listed_outputs(const fs::path& folder) {
  return fs::exists(folder / kOutputsName) ? read_file(folder / kOutputsName) : "";
}

std::string output_version(const fs::path& path, const std::string& fingerprint) {
  const MappedFile file(path);
  Xxh64 hash;
  hash.update(file.bytes().data(), file.bytes().size());
  return fmt::format("{} {:016x}\n", fingerprint, hash.digest());
}

// Only the same command may replace an output, if that lacks replies and nobody has edited it.
void require_free_output(const fs::path& path, const fs::path& folder, const std::string& fingerprint) {
  if (!fs::exists(fs::symlink_status(path))) {
    return;
  }
  const std::string listed = listed_outputs(folder);
  if (listed.empty()) {
    fail_usage("{} exists already, and rhea predict never overwrites. Name a new file", path.string());
  }
  if (listed.find(output_version(path, fingerprint)) == std::string::npos) {
    fail_usage(
        "{} exists already, and it, the input or the settings have changed. Move it away, and this command asks only for the "
        "replies that {} lacks",
        path.string(), folder.string());
  }
}

// Leaves a hosted model's replies, from which the next command writes all rows again.
void discard_rows(const fs::path& folder) {
  fs::remove(folder / kPredictionProgressName);
  fs::remove(folder / kRowsName);
  take_incomplete_mark(saved_replies_in(folder));
}

bool has_stale_rows(const fs::path& folder, const std::string& fingerprint) {
  if (!fs::exists(folder / kPredictionProgressName)) {
    return true;
  }
  const JsonFile progress(folder / kPredictionProgressName);
  return progress.top()["fingerprint"].string() != fingerprint || progress.top()["unanswered"].number() > 0;
}

// On NFS and FUSE, a folder cannot be removed while a file in it is open.
void close_folder(const fs::path& folder, std::unique_ptr<FileLock> lock, bool keeps_replies) {
  if (keeps_replies) {
    discard_rows(folder);
    return;
  }
  lock.reset();
  std::error_code error;
  fs::remove_all(folder, error);
  if (error) {
    log_warning("cannot remove {}: {}", folder.string(), error.message());
  }
}

std::vector<fs::path> private_inputs_of(const PromptRows& rows, const TrainedTask& task) {
  std::vector<fs::path> inputs = local_files_of(rows.files());
  if (task.takes_pictures && path_exists(picture_cache_folder())) {
    inputs.push_back(picture_cache_folder());  // pictures count as the user's alone
  }
  return inputs;
}

}  // namespace

PredictionFile::PredictionFile(const PredictConfig& config, const std::string& json_schema, const PromptRows& rows)
    : path_(config.output),
      folder_(unfinished_folder_of(config.output)),
      fingerprint_(fingerprint_of(config, json_schema, rows, rows.reader().task())),
      input_versions_(input_versions(rows)),
      rows_(&rows),
      added_(std::make_shared<const AddedColumns>(config, rows)) {
  require_free_output(path_, folder_, fingerprint_);
  if (const SourceKind kind = kind_of(path_); rows.copies_sheet() || kind == SourceKind::kXlsx || kind == SourceKind::kTsv) {
    table_ = std::make_shared<const TableCopy>(rows, *added_, kind);
  }
  require_writable_folder(folder_, "predict.output");
  limit_readers(folder_, private_inputs_of(rows, rows.reader().task()));
  lock_ = FileLock::try_lock(folder_ / ".lock");
  if (!lock_) {
    fail_usage("another process is writing {}", path_.string());
  }
  if (is_model_address(config.model) && fs::exists(saved_replies_in(folder_)) && has_stale_rows(folder_, fingerprint_)) {
    discard_rows(folder_);
  }
  const fs::path progress = folder_ / kPredictionProgressName;
  if (fs::exists(progress) && !can_continue_prediction(JsonFile(progress).top())) {
    log_info("{} holds rows in another layout, so they are predicted again", folder_.string());
    discard_rows(folder_);
  }
  if (fs::exists(progress)) {
    resume();
  }
}

void PredictionFile::resume() {
  const JsonFile file(folder_ / kPredictionProgressName);
  if (file.top()["fingerprint"].string() != fingerprint_) {
    fail_usage("{} holds responses of another model, input or settings. Remove it to start again, or name another output",
               folder_.string());
  }
  const auto read = [&file](std::string_view name) {
    return file.top()[name].integer(0, std::numeric_limits<std::int64_t>::max());
  };
  progress_ = {.rows = read("rows"), .bytes = read("bytes"), .unanswered = read("unanswered"), .cut_off = read("cut_off")};
  if (!fs::exists(folder_ / kRowsName) || std::cmp_less(fs::file_size(folder_ / kRowsName), progress_.bytes)) {
    fail_usage("{} has lost rows. Remove it to start again", folder_.string());
  }
  log_info("resuming after {} of {} rows", progress_.rows, rows_->size());
}

void PredictionFile::count(const PromptRow& row, const Prediction& prediction) {
  ++progress_.rows;
  const bool is_blank = row.json == "{}";  // it only keeps its place
  if (!prediction.problem.empty() && !is_blank && ++progress_.unanswered <= kWarnedRows) {
    log_warning("{}: no response: {}", row.place, prediction.problem);
  }
  if (prediction.is_cut_off && ++progress_.cut_off <= kWarnedRows) {
    log_warning("{}: the response is cut off", row.place);
  }
}

std::string PredictionFile::line_of(const PromptRow& row, const Prediction& prediction) const {
  const AddedCells cells = added_->cells(prediction);
  if (path_.string().ends_with(".jsonl")) {
    return jsonl_line(row, *added_, cells);
  }
  std::vector<std::string> texts;
  for (const std::optional<std::string>& cell : cells) {
    texts.push_back(table_ ? json_string(cell.value_or("")) : csv_cell(without_formula(cell.value_or(""))));
  }
  if (table_) {
    return fmt::format("[{}]\n", fmt::join(texts, ","));
  }
  const std::string header = progress_.rows == 0 ? csv_header(rows_->columns(), *added_) : "";
  return fmt::format("{}{}{}\r\n", header, csv_record(row, rows_->columns()), fmt::join(texts, ","));
}

void PredictionFile::append_scored(const std::vector<PromptRow>& rows, const std::vector<Prediction>& predictions) {
  std::string text;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    text += line_of(rows[i], predictions[i]);
    count(rows[i], predictions[i]);
  }
  commit(text);
}

void PredictionFile::commit(const std::string& text) {
  retry_storage([&] { write_at(folder_ / kRowsName, progress_.bytes, text); });
  progress_.bytes += std::ssize(text);
  write_file_atomically(
      folder_ / kPredictionProgressName,
      fmt::format(R"({{"version":{},"fingerprint":"{}","rows":{},"bytes":{},"unanswered":{},"cut_off":{}}})", kFormatVersion,
                  fingerprint_, progress_.rows, progress_.bytes, progress_.unanswered, progress_.cut_off));
}

fs::path PredictionFile::write_table() const {
  fs::path table = folder_ / "table.unfinished";
  const std::string name = (folder_ / kRowsName).string();
  std::ifstream saved(name, std::ios::binary);
  JsonParser parser;
  const auto require_same_input = [this] {
    if (input_versions(*rows_) != input_versions_) {
      fail("the input has changed since it was read. Remove {} to start again", folder_.string());
    }
  };
  require_same_input();
  table_->write(table, [&] {
    std::string line;
    if (!saved.is_open() || std::getline(saved, line).bad()) {
      throw StorageError(fmt::format("{}: cannot read the saved responses", name), EIO);
    }
    TableCopy::Cells cells;
    for (const JsonView& cell : parser.parse(name, line).items()) {
      cells.emplace_back(cell.string());
    }
    if (cells.size() != added_->names().size()) {
      fail("{} is corrupt. Remove it to start again", folder_.string());
    }
    return cells;
  });
  require_same_input();
  write_at(table, static_cast<std::int64_t>(fs::file_size(table)), "");  // flushes it to the disk
  return table;
}

void PredictionFile::finish() {
  if (progress_.unanswered == progress_.rows) {
    close_folder(folder_, std::move(lock_), /*keeps_replies=*/!read_saved_replies(saved_replies_in(folder_)).empty());
    fail("none of the {} rows got a response", progress_.rows);
  }
  fs::path finished = folder_ / kRowsName;
  if (table_) {
    retry_storage([&] { finished = write_table(); });
  }
  require_free_output(path_, folder_, fingerprint_);
  const bool lacks_replies = take_incomplete_mark(saved_replies_in(folder_)) && progress_.unanswered > 0;
  if (lacks_replies) {
    write_file_atomically(folder_ / kOutputsName, listed_outputs(folder_) + output_version(finished, fingerprint_));
  }
  rename_path(finished, path_);
  limit_readers(path_, private_inputs_of(*rows_, rows_->reader().task()));
  sync_folder(fs::absolute(path_).parent_path());
  close_folder(folder_, std::move(lock_), lacks_replies);
  if (progress_.cut_off > 0) {
    log_warning("{} of {} responses are cut off at predict.max_new_tokens or the context", progress_.cut_off, progress_.rows);
  }
  if (progress_.unanswered > 0) {
    fail("{} of {} rows have no response. {} has the others{}", progress_.unanswered, progress_.rows, path_.string(),
         lacks_replies ? ". The same command asks again only for those that failed" : "");
  }
  log_info("wrote {} rows to {}", progress_.rows, path_.string());
}

}  // namespace rhea
