// How far a run may go, and whether it has reached its end.
#pragma once

#include <cstdint>
#include <string>

namespace rhea {

struct Progress;

// Limits; 0 means none. Training ends with the first that is reached.
struct Budget {
  std::int64_t steps = 0;
  std::int64_t tokens = 0;
  double flops = 0.0;
  double seconds = 0.0;
  double target_loss = 0.0;
  // What one step takes of it, of all ranks; 0: not known.
  std::int64_t step_tokens = 0;
  double step_flops = 0.0;
  bool finds_length = false;  // Progress::found_last_step is a limit too
};

// True while no limit is reached and nobody has asked to stop. All ranks must give the same progress.
bool should_continue_training(const Progress& progress, const Budget& budget);

struct ReachedLimit {
  std::string key;   // the setting that would let the run continue
  std::string text;  // for people; it names the key: "training.steps = 100"
};

// Both members are empty if no limit is reached. reason_to_stop() returns the text alone.
ReachedLimit reached_limit(const Progress& progress, const Budget& budget);
std::string reason_to_stop(const Progress& progress, const Budget& budget);

// Whether the budget of seconds has become a number of steps: progress.last_step.
bool has_last_step(const Progress& progress, const Budget& budget);

// The share of the nearest limit that is used up, 0 to 1; for progress bars.
double share_done(const Progress& progress, const Budget& budget);

}  // namespace rhea
