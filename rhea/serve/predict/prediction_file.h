// The output of `rhea predict`, which appears only when it is complete. Until then the rows are in the folder OUTPUT.unfinished,
// from which the same command resumes after a kill. If requests to a hosted model have failed, the folder stays with the other
// replies, and the same command completes the output.
#pragma once

#include "rhea/core/file_lock.h"
#include "rhea/serve/predict/predictor.h"

#include <filesystem>
#include <memory>

namespace rhea {

class AddedColumns;
class TableCopy;

class PredictionFile {
 public:
  // Throws UsageError if the output exists, if another process writes it, or if its unfinished rows come from another model,
  // other input or other settings. `rows` must outlive this object.
  PredictionFile(const PredictConfig& config, const std::string& json_schema, const PromptRows& rows);

  [[nodiscard]] std::int64_t rows_done() const { return progress_.rows; }

  // The batch is on disk when this returns. Warns of the first rows whose response is missing or cut off.
  void append_scored(const std::vector<PromptRow>& rows, const std::vector<Prediction>& predictions);
  // Moves the file into place, and logs the totals. Throws Error if no row has a response.
  void finish();

 private:
  struct Progress {
    std::int64_t rows = 0, bytes = 0, unanswered = 0, cut_off = 0;
  };

  void resume();
  void count(const PromptRow& row, const Prediction& prediction);
  void commit(const std::string& text);
  [[nodiscard]] std::string line_of(const PromptRow& row, const Prediction& prediction) const;
  [[nodiscard]] std::filesystem::path write_table() const;

  std::filesystem::path path_, folder_;
  std::string fingerprint_;
  std::vector<std::string> input_versions_;
  const PromptRows* rows_;
  std::shared_ptr<const AddedColumns> added_;
  std::shared_ptr<const TableCopy> table_;  // joins the saved cells to the input at the end; null: whole rows are saved
  std::unique_ptr<FileLock> lock_;
  Progress progress_;
};

}  // namespace rhea
