#include "rhea/data/token_files/document_columns.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"

#include <charconv>

namespace rhea {

DocumentColumns::DocumentColumns(const std::filesystem::path& path, bool is_weighted)
    : file_(std::make_unique<const MappedFile>(path)), is_weighted_(is_weighted) {
  std::string_view rest(reinterpret_cast<const char*>(file_->bytes().data()), file_->bytes().size());
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    Entry entry;
    const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), entry.weight);
    entry.columns = line.substr(end - line.data());
    if (error != std::errc() || line.size() == rest.size() || !entry.columns.starts_with(" {") || !line.ends_with('}')) {
      fail("{}:{}: the line is corrupt", path.string(), entries_.size() + 1);
    }
    entry.columns.remove_prefix(1);
    entries_.push_back(entry);
    rest.remove_prefix(line.size() + 1);
  }
}

std::uint64_t DocumentColumns::hash_of_weights() const {
  std::vector<double> weights;
  weights.reserve(entries_.size());
  for (const Entry& entry : entries_) {
    weights.push_back(entry.weight);
  }
  return hash_name({reinterpret_cast<const char*>(weights.data()), weights.size() * sizeof(double)});
}

void DocumentColumnsWriter::add(std::string_view columns, double weight) {
  file_.write(fmt::format("{} {}\n", weight, columns));
}

void DocumentColumnsWriter::close() {
  file_.close();
}

}  // namespace rhea
