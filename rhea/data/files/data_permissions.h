// Applies limit_readers() to what is derived from a dataset. Datasets on the hub do not count as private.
#pragma once

#include "rhea/data/files/find_sources.h"

#include <span>

namespace rhea {

void limit_readers_to(std::span<const SourceFile> files, const std::filesystem::path& output);
void limit_readers_to(std::span<const std::string> dataset_paths, const std::filesystem::path& output);

}  // namespace rhea
