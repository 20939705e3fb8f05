// The input of `rhea predict`: the rows of any data files, each with the chat that asks for its response.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/config/read_options.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/data/files/find_sources.h"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

class JsonView;
class KeptModel;
class PromptReader;
class RecordReader;
struct TableRow;
struct TrainedTask;
enum class RowRole : std::uint8_t;

struct PromptRow {
  std::int64_t index = 0;
  std::string place;                   // in its file, for messages
  std::string json;                    // the row as an object
  std::vector<jinja::Value> messages;  // without a final response
  jinja::Value tools;
  TemplateVariables variables = {};
  std::string defect;  // why the row has no messages
};

class PromptRows {
 public:
  // Checks all rows. Throws Error for one that cannot be read, and if there is none. `kept` spares later rows
  // and their Predictor the loading of the model.
  explicit PromptRows(const PredictConfig& config, std::shared_ptr<KeptModel> kept = nullptr);

  // Calls `use` with each batch of `size` rows from the row `first` on, until it returns false.
  void for_each_batch(std::int64_t first, std::int64_t size, const std::function<bool(const std::vector<PromptRow>&)>& use) const;

  [[nodiscard]] std::int64_t size() const { return size_; }
  [[nodiscard]] const std::vector<std::string>& columns() const { return columns_; }  // of all rows, as they first appear
  [[nodiscard]] const std::vector<SourceFile>& files() const { return files_; }

 private:
  friend class AddedColumns;
  friend class PredictionFile;
  friend class Predictor;
  friend class TableCopy;

  // Gets the row's text and its parsed form, and returns false to stop.
  using VisitRow = std::function<bool(const std::string& json, const JsonView& record)>;

  [[nodiscard]] const PromptReader& reader() const { return *reader_; }
  [[nodiscard]] bool copies_sheet() const { return copies_sheet_; }
  [[nodiscard]] std::unique_ptr<RecordReader> open(const SourceFile& file,
                                                   const std::function<void(const TableRow&, RowRole)>& on_row) const;
  void visit_rows(const VisitRow& visit, bool warns = false) const;
  void choose_files(const PredictConfig& config, const TrainedTask& task);
  void require_readable_pictures() const;
  void require_inputs_in(const SourceFile& file) const;
  void check_rows(const std::string& system) const;
  void add_columns(const std::vector<std::string_view>& names);

  std::shared_ptr<KeptModel> kept_;
  bool per_file_ = false;
  bool copies_sheet_ = false;  // with its title and blank rows
  ReadOptions rules_;
  std::string picture_column_;  // empty: the files are no pictures
  std::vector<std::string> named_columns_;
  std::vector<SourceFile> files_;
  std::shared_ptr<const PromptReader> reader_;
  std::int64_t size_ = 0;
  std::vector<std::string> columns_;
  std::vector<std::string> hidden_columns_;  // that the output keeps
};

}  // namespace rhea
