// `rhea data inspect RUN --step N`.
#pragma once

#include <rhea/data/loader/inspect.h>

#include <filesystem>

namespace rhea::cli {

// Prints the sequences of all ranks in that step, with the settings that the run had then. Throws Error if it cannot know them.
void print_step(const std::filesystem::path& run, std::int64_t step, const ShowOptions& options);

}  // namespace rhea::cli
