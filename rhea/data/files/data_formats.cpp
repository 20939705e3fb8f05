#include "rhea/data/files/data_formats.h"

#include "rhea/core/lower_case.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string_view>

namespace rhea {
namespace {

namespace fs = std::filesystem;

struct DataExtension {
  std::string_view suffix;
  std::string_view format;
  SourceKind kind = SourceKind::kText;
};

// The first wins a tie. Formats that Rhea cannot read are listed so that they are rejected, not passed over for a stray file.
constexpr auto kDataExtensions = std::to_array<DataExtension>({
    {".parquet", "parquet", SourceKind::kParquet},
    {".arrow", "arrow", SourceKind::kArrow},
    {".jsonl", "json", SourceKind::kJsonLines},
    {".json", "json", SourceKind::kJson},
    {".csv", "csv", SourceKind::kCsv},
    {".zip", "zip"},
    {".xml", "xml"},
    {".txt", "text"},
    {".tsv", "csv", SourceKind::kTsv},
    {".tar", "tar"},
    {".pdf", "pdf"},
    {".ndjson", "json", SourceKind::kJsonLines},
    {".bin", "tokens", SourceKind::kTokenShard},
    {".xlsx", "xlsx", SourceKind::kXlsx},
    {".xlsm", "xlsx", SourceKind::kXlsx},
    {".md", "markdown"},
});

// Returns the last one in the name, which a compression's may follow, or null.
const DataExtension* data_extension_of(const fs::path& file) {
  for (fs::path name = file.filename(); name.has_extension(); name = name.stem()) {
    const auto found = std::ranges::find(kDataExtensions, format_suffix(name), &DataExtension::suffix);
    if (found != kDataExtensions.end()) {
      return &*found;
    }
  }
  return nullptr;
}

}  // namespace

std::string format_suffix(const fs::path& file) {
  const std::string suffix = lower_case(file.extension().string());
  return suffix.find("-of-") == std::string::npos ? suffix : suffix.substr(0, suffix.find('-'));
}

SourceKind kind_of_suffix(std::string_view suffix) {
  const auto found = std::ranges::find(kDataExtensions, suffix, &DataExtension::suffix);
  return found == kDataExtensions.end() ? SourceKind::kText : found->kind;
}

void keep_data_formats(std::vector<fs::path>& files) {
  if (std::ranges::any_of(files, has_data_format)) {
    std::erase_if(files, std::not_fn(has_data_format));
  }
}

void keep_main_format(std::vector<fs::path>& files) {
  keep_data_formats(files);
  std::array<std::size_t, kDataExtensions.size()> counts{};
  for (const fs::path& file : files) {
    const DataExtension* extension = data_extension_of(file);
    if (extension != nullptr && file.stem() != "metadata") {
      ++counts.at(extension - kDataExtensions.data());
    }
  }
  const auto most = std::ranges::max_element(counts);
  if (*most == 0) {
    return;
  }
  const std::string_view main_format = kDataExtensions.at(most - counts.begin()).format;
  std::erase_if(files, [main_format](const fs::path& file) {
    const std::string_view format = data_extension_of(file)->format;
    return format != main_format && format != "zip";  // an archive may hold more of the same
  });
}

bool has_data_format(const fs::path& file) {
  return data_extension_of(file) != nullptr;
}

bool has_record_format(const fs::path& file) {
  const DataExtension* extension = data_extension_of(file);
  return extension != nullptr && is_records(extension->kind);
}

}  // namespace rhea
