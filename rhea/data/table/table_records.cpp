#include "rhea/data/table/table_records.h"

#include "rhea/data/readers/passages.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_map.h"

namespace rhea {
namespace {

constexpr std::int64_t kMostCopiedBytes = 128 << 20;

bool write_sized(std::FILE* file, const std::string& text, std::int64_t& offset) {
  const std::size_t size = text.size();
  offset += static_cast<std::int64_t>(sizeof(size) + size);
  return std::fwrite(&size, sizeof(size), 1, file) == 1 && std::fwrite(text.data(), 1, size, file) == size;
}

bool read_sized(std::FILE* file, std::string& text, std::int64_t& offset) {
  std::size_t size = 0;
  if (std::fread(&size, sizeof(size), 1, file) != 1) {
    return false;
  }
  text.resize(size);
  offset += static_cast<std::int64_t>(sizeof(size) + size);
  return std::fread(text.data(), 1, size, file) == size;
}

}  // namespace

TableRecords::TableRecords(const DatasetConfig& dataset, Reads reads)
    : files_(dataset_files(dataset, dataset.path)),
      header_(dataset.inputs.empty() ? mapped_columns(dataset.column_map) : dataset.inputs),
      rules_(read_options(dataset)) {
  header_.insert(header_.end(), dataset.outputs.begin(), dataset.outputs.end());
  std::erase(header_, "*");
  if (reads == Reads::kOnce && std::cmp_less_equal(total_bytes(files_), kMostCopiedBytes) && !write_copy()) {
    copy_.reset();
  }
}

bool TableRecords::write_copy() {
  copy_.reset(std::tmpfile());
  bool is_whole = copy_ != nullptr;
  std::int64_t offset = 0;
  for (std::size_t i = 0; is_whole && i < files_.size(); ++i) {
    const auto write = [&](const JsonView& record) {
      is_whole = write_sized(copy_.get(), record.file(), offset) && write_sized(copy_.get(), record.to_json(), offset) &&
                 offset <= kMostCopiedBytes;
      return is_whole;
    };
    visit_records(std::span(&files_[i], 1), header_, write, rules_);
    offsets_.push_back(offset);
  }
  return is_whole && std::fflush(copy_.get()) == 0;
}

void TableRecords::visit(const Visitor& visitor) const {
  bool wants_more = true;
  for (std::size_t i = 0; wants_more && i < files_.size(); ++i) {
    visit_file(i, [&](const JsonView& record) {
      wants_more = visitor(record);
      return wants_more;
    });
  }
}

void TableRecords::visit_file(std::size_t file, const Visitor& visitor) const {
  if (copy_ == nullptr || std::fseek(copy_.get(), offsets_[file], SEEK_SET) != 0) {
    visit_records(std::span(&files_[file], 1), header_, visitor, rules_);
    return;
  }
  JsonParser parser;
  std::string place;
  std::string json;
  for (std::int64_t offset = offsets_[file]; offset < offsets_[file + 1];) {
    if (!read_sized(copy_.get(), place, offset) || !read_sized(copy_.get(), json, offset)) {
      fail("{}: cannot read the temporary copy of its rows", files_[file].path.string());
    }
    if (!visitor(parser.parse(place, json))) {
      return;
    }
  }
}

std::shared_ptr<const TableRecords> table_records(const DatasetConfig& dataset) {
  if (const DatasetSpec* spec = current_spec(dataset); spec != nullptr && spec->rows != nullptr) {
    return spec->rows;
  }
  return std::make_shared<const TableRecords>(dataset, TableRecords::Reads::kEachTime);
}

}  // namespace rhea
