// Weights & Biases and MLflow. Their clients are Python, so another process (packaging/rhea_llm/trackers) follows the run's files
// and sends them. Training never waits for it.
#pragma once

#include "rhea/core/descriptor.h"

#include <filesystem>
#include <set>
#include <string>
#include <vector>

namespace rhea {

// Returns the command that runs the package's tracker module with these arguments. Of the settings that are text, it sends
// only those of `text_keys`.
std::vector<std::string> tracker_command(const std::set<std::string>& text_keys, const std::vector<std::string>& arguments);

class TrackerProcess {
 public:
  // trackers: "wandb", "mlflow". Throws UsageError if a client is not installed.
  TrackerProcess(const std::filesystem::path& run, const std::vector<std::string>& trackers,
                 const std::set<std::string>& text_keys);
  TrackerProcess(const TrackerProcess&) = delete;
  TrackerProcess& operator=(const TrackerProcess&) = delete;
  // Reports how the run ended, and waits about a minute at most for the rest to be sent.
  ~TrackerProcess();

  void mark_as_stopped() { is_stopped_ = true; }

 private:
  Descriptor lifeline_;  // the process's input; it closes without a word if this process is killed
  int process_ = -1;
  bool is_stopped_ = false;
};

}  // namespace rhea
