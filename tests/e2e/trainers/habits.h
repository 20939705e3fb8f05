// What a generated trainer does. Each habit is drawn from the seed and its own name, so a new habit changes no other.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace trainers {

// draw_habits() lists the values of each text.
struct Habits {
  std::uint64_t seed = 0;
  std::string description;  // those that are not plain, in the form of draw_habits()' `fixed`

  bool is_language = false;
  bool is_wide = false;  // some of the model's matrices have 131,000 elements
  std::string tie;
  std::string unused;  // what leaves the Module's optional block out

  std::string added;  // a parameter of the recipe
  bool is_added_large = false;
  bool is_added_early = false;  // before the model is sharded
  std::string added_in;
  std::string added_for;

  std::int64_t examples = 0;
  bool has_last_batch = false;  // the epochs end within a step
  bool filters = false;         // some examples do not count
  bool validates = false;
  bool gets_worse = false;

  std::string load;
  bool loads_late = false;  // after the TrainingRun is made, unless that resumes
  std::string probe;        // a pass before or after loading

  std::string frozen;  // the prefix of parameters that are never trained
  std::string staged;  // and of those that are trained in some steps
  std::string stages;
  std::int64_t stage_step = 0;
  bool stages_early = false;  // they are frozen before the optimizer is built
  bool stages_in_update = false;
  std::string freeze_by;
  std::string thaw_by;

  std::string token_loss;
  std::string towers;
  bool has_noise = false;
  std::string teacher;          // targets from a pass without gradients
  std::string penalty;          // the objective reads a layer's matrix
  bool gathers_shards = false;  // with their gradients, where FSDP rejects the read of a matrix
  std::string collective;

  std::string optimizer;
  bool optimizes_all = false;  // the optimizer also gets frozen parameters
  bool clips = false;
  bool is_sam = false;
  bool edits_gradients = false;
  bool logs_gradients = false;

  std::string average;
  std::string samples;  // a pass between steps
  bool reads_gathered = false;

  [[nodiscard]] bool is_frozen_at_start(const std::string& name) const;
  [[nodiscard]] bool is_staged(const std::string& name) const;
  [[nodiscard]] bool is_trained(const std::string& name, std::int64_t step) const;
};

inline constexpr std::int64_t kBatch = 12;  // which 2, 3 and 4 ranks divide
inline constexpr std::int64_t kValidationFreq = 3;
inline constexpr std::int64_t kSampleFreq = 4;
inline constexpr double kWeightDecay = 0.1;
inline constexpr double kMomentum = 0.8;
inline constexpr double kBeta2 = 0.95;
inline constexpr double kAdamEps = 0.01;  // so large that Adam does not magnify the rounding of a gradient near zero
inline constexpr double kMaxNorm = 0.7;
inline constexpr double kSamRadius = 0.05;
inline constexpr double kAverageRate = 0.3;

// `fixed` overrides the seed, as in "load=tensor,sam=no". With "plain" among its items, all other habits are off.
Habits draw_habits(std::uint64_t seed, const std::string& fixed);

// Returns the config's keys that follow from the habits. `data` is a folder with texts-N.jsonl for each number of examples.
std::vector<std::string> settings_of(const Habits& habits, const std::string& data);

}  // namespace trainers
