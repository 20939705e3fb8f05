// Traces of the ops from libtorch's profiler. Its headers are costly, and most are those of autograd, which this module includes.
#pragma once

#include <filesystem>

namespace rhea::ops {

void start_kineto_trace();

// Each of these ends the running trace, even if it throws.
void discard_kineto_trace();
void save_kineto_trace(const std::filesystem::path& path);  // creates the file's folder

}  // namespace rhea::ops
