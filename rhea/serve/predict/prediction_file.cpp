#include "rhea/serve/predict/prediction_file.h"

#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/serve/predict/prompt_reader.h"

#include <fcntl.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kRowsName = "rows.unfinished";
constexpr const char* kProgressName = ".progress.json";  // hidden, so that no dataset includes it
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

std::string fingerprint_of(const PredictConfig& config, const std::string& json_schema, const PromptRows& rows) {
  std::vector<std::string> versions = model_version(config.model);
  for (const SourceFile& file : rows.files()) {
    versions.push_back(file_version(file.path) + file.sheet);
  }
  const std::vector<std::string> texts = {config.column, json_schema, config.system, config.dtype};
  const std::string all = fmt::format("{} {} {} {} {} {}", versions, texts, config.column_map, config.max_new_tokens,
                                      config.temperature, config.seed);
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
    fail("cannot write {}: {}", path.string(), std::generic_category().message(errno));
  }
}

// Semicolons and tabs are quoted too: they separate cells in some spreadsheets, where a formula could follow them.
std::string csv_cell(std::string_view text) {
  if (text.find_first_of(",;\t\"\r\n") == std::string_view::npos && text == trimmed(text)) {
    return std::string(text);
  }
  std::string quoted = "\"";
  for (const char byte : text) {
    quoted.append(byte == '"' ? 2 : 1, byte);
  }
  return quoted + "\"";
}

// A response that a spreadsheet would run as a formula gets an apostrophe in front.
std::string without_formula(const std::string& text) {
  const bool is_formula = trimmed(text).find_first_of("=+-@") == 0;
  const bool is_number = text.find_first_not_of("+-.0123456789") == std::string::npos && parse_number<double>(text);
  return is_formula && !is_number ? "'" + text : text;
}

// The row's own text stays as it is.
std::string jsonl_line(const PromptRow& row, const std::string& column, const Prediction& prediction) {
  std::string line = with_json_member(row.json, column, prediction.problem.empty() ? json_string(prediction.response) : "null");
  std::ranges::replace_if(line, [](char byte) { return byte == '\n' || byte == '\r'; }, ' ');  // none is inside a string
  return line + "\n";
}

std::string csv_header(std::span<const std::string> columns, const std::string& response_column) {
  std::string header;
  for (const std::string& column : columns) {
    header += csv_cell(column) + ",";
  }
  return header + csv_cell(response_column) + "\r\n";
}

std::string csv_record(const PromptRow& row, std::span<const std::string> columns, const Prediction& prediction) {
  JsonParser parser;
  std::string json = row.json;
  const JsonView record = parser.parse(row.place, json);
  std::string line;
  for (const std::string& column : columns) {
    if (record.has(column)) {
      const JsonView value = record[column];
      line += csv_cell(value.is_string() ? std::string(value.string()) : value.to_json());
    }
    line += ',';
  }
  return line + csv_cell(without_formula(prediction.response)) + "\r\n";
}

void require_absent(const fs::path& path) {
  if (fs::exists(fs::symlink_status(path))) {
    fail_usage("{} exists already, and rhea predict never overwrites. Name a new file", path.string());
  }
}

}  // namespace

PredictionFile::PredictionFile(const PredictConfig& config, const std::string& json_schema, const PromptRows& rows)
    : path_(config.output),
      folder_(config.output + ".unfinished"),
      column_(config.column),
      fingerprint_(fingerprint_of(config, json_schema, rows)),
      rows_(&rows) {
  require_absent(path_);
  require_writable_folder(folder_, "predict.output");
  lock_ = FileLock::try_lock(folder_ / ".lock");
  if (!lock_) {
    fail_usage("another process is writing {}", path_.string());
  }
  if (fs::exists(folder_ / kProgressName)) {
    resume();
  }
}

void PredictionFile::resume() {
  const JsonFile file(folder_ / kProgressName);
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
  if (!prediction.problem.empty() && ++progress_.unanswered <= kWarnedRows) {
    log_warning("{}: no response: {}", row.place, prediction.problem);
  }
  if (prediction.is_cut_off && ++progress_.cut_off <= kWarnedRows) {
    log_warning("{}: the response is cut off", row.place);
  }
}

void PredictionFile::append(const std::vector<PromptRow>& rows, const std::vector<Prediction>& predictions) {
  const bool is_csv = path_.extension() == ".csv";
  std::string text = is_csv && progress_.rows == 0 ? csv_header(rows_->columns(), column_) : "";
  for (std::size_t i = 0; i < rows.size(); ++i) {
    text += is_csv ? csv_record(rows[i], rows_->columns(), predictions[i]) : jsonl_line(rows[i], column_, predictions[i]);
    count(rows[i], predictions[i]);
  }
  commit(text);
}

void PredictionFile::commit(const std::string& text) {
  write_at(folder_ / kRowsName, progress_.bytes, text);
  progress_.bytes += std::ssize(text);
  write_file_atomically(folder_ / kProgressName,
                        fmt::format(R"({{"fingerprint":"{}","rows":{},"bytes":{},"unanswered":{},"cut_off":{}}})", fingerprint_,
                                    progress_.rows, progress_.bytes, progress_.unanswered, progress_.cut_off));
}

void PredictionFile::finish() {
  if (progress_.unanswered == progress_.rows) {
    fs::remove_all(folder_);
    fail("none of the {} rows got a response", progress_.rows);
  }
  require_absent(path_);
  fs::rename(folder_ / kRowsName, path_);
  sync_folder(fs::absolute(path_).parent_path());
  fs::remove_all(folder_);
  if (progress_.unanswered > 0) {
    log_warning("{} of {} rows have no response", progress_.unanswered, progress_.rows);
  }
  if (progress_.cut_off > 0) {
    log_warning("{} of {} responses are cut off at predict.max_new_tokens or the context", progress_.cut_off, progress_.rows);
  }
  log_info("wrote {} rows to {}", progress_.rows, path_.string());
}

}  // namespace rhea
