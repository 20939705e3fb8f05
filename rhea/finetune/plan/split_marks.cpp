#include "rhea/finetune/plan/split_marks.h"

#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/files/dataset_splits.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/passages.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_records.h"
#include "rhea/hub/bodies/members.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/split_names.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Looks at the names of the file and of those of its folders that not all files share. Texts have titles such as
// "blood-test.txt", and sources have folders of tests, so there only a whole name beside "train" counts.
bool is_named_as_held_out(const SourceFile& file, const std::filesystem::path& shared, bool has_training_name) {
  const auto holds_out = [&](const std::filesystem::path& name) {
    const std::string split =
        has_training_name && split_named_by(name).empty() ? split_of(lower_case(name)) : split_named_by(name);
    return split == "test" || split == "validation";
  };
  std::filesystem::path own = file.path.lexically_relative(shared);
  own = (is_compressed_suffix(own.extension().string()) ? own.replace_extension() : own).replace_extension();
  if (!is_records(file.kind)) {
    return has_training_name && singular_words(own.filename().string()).size() == 1 && holds_out(own.filename());
  }
  return std::ranges::any_of(own, holds_out);
}

void reject_held_out_files(const DatasetConfig& dataset, const std::string& path) {
  const std::vector<SourceFile> files = dataset_files(dataset, {path});
  std::filesystem::path shared = files.front().path.parent_path();
  for (const SourceFile& file : files) {
    while (shared.has_relative_path() && !file.path.string().starts_with(shared.string() + "/")) {
      shared = shared.parent_path();
    }
  }
  const bool has_training_name = std::ranges::any_of(files, [](const SourceFile& file) {
    const std::string name = lower_case(file.path.stem());
    return name == "train" || (is_records(file.kind) && name.ends_with("train"));
  });
  const auto is_held_out = [&](const SourceFile& file) { return is_named_as_held_out(file, shared, has_training_name); };
  if (const auto file = std::ranges::find_if(files, is_held_out);
      file != files.end() && !std::ranges::all_of(files, is_held_out)) {
    fail_usage(
        "{} includes {}, whose name says that it is held out. List the files to train on in dataset.path, with commas, or take "
        "all with an empty dataset.split=",
        path, file->path.string());
  }
}

std::vector<std::string> first_columns(const DatasetConfig& dataset, const SourceFile& file) {
  std::vector<std::string> names;
  const auto take_names = [&names](const JsonView& record) {
    std::ranges::transform(record.names(), std::back_inserter(names), canonical_field_name);
    return false;
  };
  failure_of([&] { visit_records({&file, 1}, dataset.inputs, take_names, read_options(dataset)); });
  return names;
}

// Of a folder with splits, only the training files are read. A further file with their columns may be meant as one.
void reject_unsplit_files_in(const DatasetConfig& dataset, const std::filesystem::path& folder) {
  const std::vector<SourceFile> trained = dataset_files(dataset, {folder});
  const SourceFile& first = trained.front();
  const std::filesystem::path first_name = first.path.lexically_relative(folder);
  if (!is_records(first.kind) || split_of(lower_case(first_name)) != "train" || !sharded_split(first_name).empty()) {
    return;
  }
  for (const std::string& name : names_in(folder)) {
    const SourceFile file{.path = folder / name, .kind = first.kind};
    const bool is_left_out = split_of(lower_case(name)).empty() && std::ranges::count(trained, file.path, &SourceFile::path) == 0;
    if (is_left_out && file.path.extension() == first.path.extension() &&
        first_columns(dataset, file) == first_columns(dataset, first)) {
      fail_usage(
          "{} belongs to no split of its folder. To train on it, list the files in dataset.path. To leave it out, add "
          "dataset.split=train",
          file.path.string());
    }
  }
}

// Returns the split that true stands for in a column such as "is_test"; empty for any other column.
std::string split_of_flag(const std::string& column) {
  const std::string name = canonical_field_name(column);
  return name.starts_with("is") ? split_named_by(fmt::to_string(fmt::join(singular_words(name.substr(2)), ""))) : "";
}

std::string split_in_flag(const std::string& split_if_true, const std::string& cell) {
  if (is_spelling_of(cell, {"false", "no", "0"})) {
    return split_if_true == "train" ? "test" : "train";
  }
  return is_spelling_of(cell, {"true", "yes", "1"}) ? split_if_true : "";
}

// "Test set" names a split, and "blood test" does not.
std::string split_in_cell(const std::string& cell) {
  constexpr std::size_t kLongest = 64;
  const std::size_t space = cell.find(' ');
  const bool is_name = space == std::string::npos || is_spelling_of(cell.substr(space + 1), {"set", "data", "split"});
  return is_name && cell.size() <= kLongest ? split_named_by(cell) : "";
}

struct SplitCells {
  explicit SplitCells(const std::string& column) : split_if_true(split_of_flag(column)) {}

  std::string split_if_true;
  std::set<std::string> splits;
  std::int64_t marks = 0;
  std::int64_t others = 0;

  void add(const std::string& cell) {
    if (cell.empty()) {
      return;
    }
    const std::string split = split_if_true.empty() ? split_in_cell(cell) : split_in_flag(split_if_true, cell);
    if (split.empty()) {
      ++others;
    } else {
      ++marks;
      splits.insert(split);
    }
  }

  [[nodiscard]] bool is_hopeless() const { return others > marks + 1000; }

  // Among nothing but marks, a row without one is a training row.
  [[nodiscard]] bool mark_test_rows(std::int64_t rows) const {
    return splits.contains("test") && marks > others && (splits.contains("train") || (marks < rows && others == 0));
  }
};

// The columns that no setting names, in whichever record they first appear.
class UnusedColumns {
 public:
  explicit UnusedColumns(const DatasetConfig& dataset) : used_(mapped_columns(dataset.column_map)) {
    used_.insert(used_.end(), dataset.inputs.begin(), dataset.inputs.end());
    used_.insert(used_.end(), dataset.outputs.begin(), dataset.outputs.end());
    used_.emplace_back(kSplitColumn);
  }

  // Unless it reads all, it stops once no column of the file's first record can hold splits.
  void read(const TableRecords& records, std::size_t file, bool reads_all) {
    const std::int64_t first_row = rows_;
    std::vector<const SplitCells*> of_first_row;
    records.visit_file(file, [&](const JsonView& record) {
      for (const auto& [name, value] : record.fields()) {
        SplitCells* cells = open_cells(std::string(name));
        if (cells == nullptr) {
          continue;
        }
        if (value.is_array() || value.is_object()) {
          ++cells->others;
        } else {
          cells->add(std::string(trimmed(field_text(record, name))));
        }
        if (rows_ == first_row) {
          of_first_row.push_back(cells);
        }
      }
      ++rows_;
      return reads_all || !std::ranges::all_of(of_first_row, &SplitCells::is_hopeless);
    });
  }

  [[nodiscard]] std::optional<std::string> find_test_marks() const {
    for (const auto& [name, cells] : columns_) {
      if (cells && cells->mark_test_rows(rows_)) {
        return name;
      }
    }
    return std::nullopt;
  }

 private:
  SplitCells* open_cells(const std::string& name) {
    const auto [entry, is_new] = columns_.try_emplace(name);
    std::optional<SplitCells>& cells = entry->second;
    if (is_new && !is_one_of_fields(name, kResponseNames) &&
        std::ranges::count(used_, canonical_field_name(name), canonical_field_name) == 0) {
      cells.emplace(name);
    }
    return cells && !cells->is_hopeless() ? &*cells : nullptr;
  }

  std::vector<std::string> used_;
  std::map<std::string, std::optional<SplitCells>> columns_;
  std::int64_t rows_ = 0;
};

}  // namespace

void reject_other_split_columns(const DatasetConfig& dataset) {
  const auto records = table_records(dataset);
  const bool is_small = can_decode_in_advance(records->files());
  UnusedColumns columns(dataset);
  for (std::size_t i = 0; i < records->files().size(); ++i) {
    const bool reads_all = is_small && holds_json(records->files()[i].kind);
    failure_of([&] { columns.read(*records, i, reads_all); });  // building the dataset reports a damaged record, with advice
  }
  if (const auto name = columns.find_test_marks()) {
    fail_usage(
        "the column {:?} marks rows as test data. To hold them out, write train or test in a column {:?} instead. To train on "
        "all, add an empty dataset.split=",
        *name, kSplitColumn);
  }
}

void reject_test_data(const DatasetConfig& dataset, const SplitColumn& column) {
  for (const std::string& path : dataset.path) {
    if (!is_hub_dataset(path) && !std::filesystem::is_regular_file(path)) {
      reject_held_out_files(dataset, path);
    }
  }
  for (const auto& [path, values] : column) {
    if (const std::string test = value_that_means(values, "test"); !test.empty()) {
      fail_usage(
          "{}: rows with {:?} in the column {:?} would be trained on. Name the training rows with dataset.split, or take all "
          "with an empty dataset.split=",
          path, test, kSplitColumn);
    }
  }
}

void reject_files_without_split(const DatasetConfig& dataset) {
  for (const std::string& path : dataset.path) {
    if (std::filesystem::is_directory(path)) {
      reject_unsplit_files_in(dataset, path);
    }
  }
}

}  // namespace rhea
