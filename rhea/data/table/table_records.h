// The records of a dataset, for the passes that derive a table's schema and measure the examples.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/read_options.h"
#include "rhea/core/json_view.h"
#include "rhea/data/files/find_sources.h"

#include <cstdio>
#include <functional>

namespace rhea {

// One thread at a time.
class TableRecords {
 public:
  // kOnce decodes the files into an unnamed temporary one, unless they are too large for that or it cannot be written.
  enum class Reads : std::uint8_t { kOnce, kEachTime };
  using Visitor = std::function<bool(const JsonView&)>;

  TableRecords(const DatasetConfig& dataset, Reads reads);

  [[nodiscard]] const std::vector<SourceFile>& files() const { return files_; }

  // Both call `visitor` with each record, until it returns false.
  void visit(const Visitor& visitor) const;
  void visit_file(std::size_t file, const Visitor& visitor) const;

 private:
  bool write_copy();

  std::vector<SourceFile> files_;
  std::vector<std::string> header_;
  ReadOptions rules_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> copy_{nullptr, &std::fclose};
  std::vector<std::int64_t> offsets_ = {0};  // of each file in the copy, and its end
};

// Returns the rows that the survey has read, if they are this dataset's.
std::shared_ptr<const TableRecords> table_records(const DatasetConfig& dataset);

}  // namespace rhea
