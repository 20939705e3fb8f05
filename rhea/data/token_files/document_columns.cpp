#include "rhea/data/token_files/document_columns.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/data/token_files/block_checksums.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>

namespace rhea {
namespace {

// Removes the number and the space after it from the front of `text`.
bool take_cell(std::string_view& text, auto& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(std::min<std::size_t>(end - text.data() + 1, text.size()));
  return error == std::errc();
}

}  // namespace

DocumentColumns::DocumentColumns(const std::filesystem::path& path, bool is_weighted)
    : file_(std::make_unique<const MappedFile>(path)), is_weighted_(is_weighted) {
  std::string_view rest(reinterpret_cast<const char*>(file_->bytes().data()), file_->bytes().size());
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    Entry entry;
    entry.columns = line;
    bool has_numbers = take_cell(entry.columns, entry.weight);
    for (std::uint64_t* hash : {&entry.hashes.system, &entry.hashes.prompt, &entry.hashes.turns, &entry.hashes.example,
                                &entry.hashes.row, &entry.hashes.inputs, &entry.hashes.text_key, &entry.hashes.record}) {
      has_numbers = has_numbers && take_cell(entry.columns, *hash);
    }
    while (has_numbers && !entry.columns.starts_with('{')) {
      has_numbers = take_cell(entry.columns, entry.hashes.exchanges.emplace_back());
    }
    if (!has_numbers || line.size() == rest.size() || !line.ends_with('}')) {
      fail("{}:{}: the line is corrupt", path.string(), entries_.size() + 1);
    }
    entries_.push_back(std::move(entry));
    rest.remove_prefix(line.size() + 1);
  }
  BlockVerifier(path, file_->bytes(), ChecksummedFile::kCached).verify_all();
}

std::uint64_t DocumentColumns::hash_of_weights() const {
  std::vector<double> weights(entries_.size());
  std::ranges::transform(entries_, weights.begin(), &Entry::weight);
  return hash_name({reinterpret_cast<const char*>(weights.data()), weights.size() * sizeof(double)});
}

void DocumentColumnsWriter::add(std::string_view columns, double weight, const PromptHashes& hashes) {
  std::vector numbers = {hashes.system, hashes.prompt, hashes.turns,    hashes.example,
                         hashes.row,    hashes.inputs, hashes.text_key, hashes.record};
  numbers.insert(numbers.end(), hashes.exchanges.begin(), hashes.exchanges.end());
  file_.write(fmt::format("{} {} {}\n", weight, fmt::join(numbers, " "), columns));
}

}  // namespace rhea
