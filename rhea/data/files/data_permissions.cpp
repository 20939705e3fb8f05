#include "rhea/data/files/data_permissions.h"

#include "rhea/core/permissions.h"
#include "rhea/hub/settings.h"

namespace rhea {

void limit_readers_to(std::span<const SourceFile> files, const std::filesystem::path& output) {
  const std::string downloads = read_hub_settings().cache / "";
  std::vector<std::filesystem::path> paths;
  for (const SourceFile& file : files) {
    if (!file.path.string().starts_with(downloads)) {
      paths.push_back(file.path);
    }
  }
  limit_readers(output, paths);
}

void limit_readers_to(std::span<const std::string> dataset_paths, const std::filesystem::path& output) {
  limit_readers(output, local_files_of(dataset_paths));
}

}  // namespace rhea
