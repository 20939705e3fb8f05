// A cache of what the engine has returned for a task, so that a model is not run on the same examples again. Files are named by
// content, and are for their owner alone. They hold no scores: saved responses are judged again.
#pragma once

#include "rhea/eval/scores/judge.h"

#include <filesystem>

namespace rhea {

struct Pretrained;

// Returns RunTaskOptions::saved_as for a model that was loaded from `source`, in its present precision and with this build of
// Rhea. Empty if the cache cannot be used.
std::string place_of_saved_results(const std::filesystem::path& cache_folder, Model& model, const Pretrained& source);

// Returns all that a decoder's requests depend on.
std::string describe_requests(const RowDecoder& decoder);

std::string line_of_results(const ExampleResults& results);
// Does nothing if the file cannot be written.
void save_results(const std::filesystem::path& path, std::span<const std::string> lines);
// Returns none if the file is missing or corrupt.
std::vector<ExampleResults> read_saved_results(const std::filesystem::path& path);

}  // namespace rhea
