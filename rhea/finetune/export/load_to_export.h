// A model for an export, whose weights need not fit into memory.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <filesystem>
#include <memory>

namespace rhea {

// As load_model() in fp32 on the CPU. Weights that are not mapped from their files, such as those of a checkpoint or of
// a base that is quantized on load, wait in temporary files on the disk of `destination`.
std::unique_ptr<Model> load_to_export(const Pretrained& source, const std::filesystem::path& destination);

}  // namespace rhea
