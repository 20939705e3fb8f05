// A user's program as the reward function. It runs once for the whole run, reads one JSON object per line,
//
//   {"prompt": "2 + 2?", "completion": "4", "response": "4", "reference": "4", "truncated": false, "tokens": [36, 2],
//    "columns": {}, "batch_size": 64}
//
// and answers each with one line, in order: a number, or an object with the member "reward".
//
// Each rank starts its own. "prompt" is the last user message, or the whole prompt if the template's turn markers are not special
// tokens. "response" is the completion without reasoning and surrounding white space. A reference that is not a string comes as
// JSON text. "columns" has those of dataset.columns, and "batch_size" counts the lines that come together.
#pragma once

#include "rhea/core/descriptor.h"
#include "rhea/finetune/grpo/rollouts.h"

#include <span>
#include <string>
#include <vector>

namespace rhea {

// Returns the members of a request line, without its braces.
std::string rollout_json_members(const Rollout& rollout);

class RewardProgram {
 public:
  // Starts `command` with /bin/sh, in its own process group: Ctrl-C must not end it before the step is saved.
  RewardProgram(std::string command, double timeout_seconds, const std::string& directory = ".");
  RewardProgram(const RewardProgram&) = delete;
  RewardProgram& operator=(const RewardProgram&) = delete;
  // Closes the program's input, and kills its group if it has not exited a second later.
  ~RewardProgram();

  // Throws Error if the program exits, prints anything else than the answers, or prints no line for timeout_seconds.
  std::vector<double> score(std::span<const Rollout> rollouts);

 private:
  void exchange(std::string_view& unsent, std::string& received, double deadline);
  [[nodiscard]] double parse_reward(std::string line) const;
  [[nodiscard]] std::string wait_for_exit() const;
  [[noreturn]] void report(const std::string& problem) const;

  std::string command_;
  double timeout_seconds_;
  int process_ = -1;
  Descriptor input_, output_;  // of the program
  // A shell in the program's group, which kills the group when lifeline_ closes: no destructor runs after SIGKILL.
  int watchdog_ = -1;
  Descriptor lifeline_;
};

}  // namespace rhea
