#include "rhea/serve/predict/kept_model.h"

#include "rhea/config/parse.h"
#include "rhea/core/error.h"
#include "rhea/core/model_address.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/pretrained/described_model.h"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>

namespace rhea {
namespace {

std::string stamp_of_file(const std::filesystem::path& path) {
  std::error_code is_gone;
  return fmt::format("{} {} {}\n", path.string(), std::filesystem::file_size(path, is_gone),
                     std::filesystem::last_write_time(path, is_gone).time_since_epoch().count());
}

template <class Files>
std::string stamp_of_files(const std::filesystem::path& path) {
  std::string stamp = stamp_of_file(path);
  std::error_code error;
  for (Files file(path, error); file != Files(); file.increment(error)) {
    stamp += stamp_of_file(file->path());
  }
  return stamp;
}

std::string version_of_model(const PredictConfig& config) {
  return config.dtype + config.device + stamp_of_files<std::filesystem::recursive_directory_iterator>(config.model);
}

std::string version_of_base(const DescribedModel& model) {
  return stamp_of_files<std::filesystem::directory_iterator>(model.source.pinned_base);
}

// Returns no words if none come in time.
std::vector<std::string> read_next_call(double seconds) {
  std::vector<std::string> words;
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  if (write(STDIN_FILENO, "\n", 1) == 1 && poll(&input, 1, static_cast<int>(1000 * seconds)) == 1) {
    for (std::string word; std::getline(std::cin, word, '\0') && !word.empty();) {
      words.push_back(word);
    }
  }
  return std::cin.good() ? words : std::vector<std::string>();
}

const char* seconds_to_keep() {
  return std::getenv("RHEA_KEEP_SECONDS");
}

}  // namespace

const DescribedModel& KeptModel::describe(const PredictConfig& config) {
  if (described_ == nullptr) {
    version_ = seconds_to_keep() != nullptr ? version_of_model(config) : "";
    described_ = std::make_shared<const DescribedModel>(is_model_address(config.model) ? DescribedModel()
                                                                                       : open_described_model(config.model));
    version_ += seconds_to_keep() != nullptr ? version_of_base(*described_) : "";
  }
  return *described_;
}

bool KeptModel::await_next(PredictConfig& config) {
  if (seconds_to_keep() == nullptr || stop_requested()) {
    return false;
  }
  reset_stop_signals();
  const std::vector<std::string> words = read_next_call(std::strtod(seconds_to_keep(), nullptr));
  if (words.empty()) {
    std::_Exit(kExitDone);  // the last call's outcome file is gone
  }
  setenv("RHEA_OUTCOME_FILE", words.front().c_str(), /*overwrite=*/1);
  begin_program();
  config = {};
  KeyTable keys = key_table_of(config);
  if (!parse_arguments(keys, {"predict", ""}, std::span(words).subspan(1)) ||
      version_of_model(config) + version_of_base(*described_) != version_) {
    std::_Exit(kExitDone);
  }
  check(config);
  return true;
}

}  // namespace rhea
