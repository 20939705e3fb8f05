// The features of a run: what its resolved settings and its model amount to. The rules of rules.h read nothing else.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace rhea {

struct TrainConfig;

enum class RunFeature : std::uint8_t {
  // Parallelism
  kFsdp,
  kTensorParallelism,
  kPipelineParallelism,
  kContextParallelism,
  kExpertParallelism,
  kReplicatedBase,
  // Precision and optimizer
  kBf16Weights,
  kFloat16,
  kInt16,
  kAdamW8bit,
  kMuon,
  kSgd,
  kLoraPlus,
  kEmbeddingLr,
  kMatrixDecay,
  kOutlierGuard,
  // Data
  kStreaming,
  kColumns,
  kExampleWeights,
  kEpochs,
  kAutoEpochs,
  kRestartedData,
  // Length, validation and checkpoints
  kBudget,
  kTargetLoss,
  kFixedSchedule,
  kFindLength,
  kValidationFile,
  kHoldOut,
  kNoValidation,
  kNoCheckpoints,
  kRequeueing,
  // Fine-tuning
  kFullFinetune,
  kAdapter,
  kDora,
  kDropout,
  kAdapterOptions,
  kExpertAdapters,
  kQuantizedBase,
  kQat,
  kMergedModel,
  kHalfResult,
  kSelection,
  kNoEvaluation,
  // Of the model, which a plan adds
  kAuxiliaryLoss,
  kFrozenEmbeddings,
  kCutMomentBlocks,
  kCutQuantizedBlocks,
  // Appended, so that the others keep their values
  kInt8,
  kReplay,
  kPictures,
};

class RunFeatures {
 public:
  // Resolves those that the settings decide.
  explicit RunFeatures(const TrainConfig& config);

  void add(RunFeature feature, std::string_view name, bool is_on = false) { states_[feature] = {name, is_on}; }
  void set(RunFeature feature, bool is_on) { states_.at(feature).is_on = is_on; }
  [[nodiscard]] bool has(RunFeature feature) const { return states_.contains(feature) && states_.at(feature).is_on; }
  // Returns the setting that a user knows the feature by.
  [[nodiscard]] std::string_view name(RunFeature feature) const { return states_.at(feature).name; }

 private:
  struct State {
    std::string_view name;
    bool is_on = false;
  };

  void add_compute(const TrainConfig& config);
  void add_data_and_length(const TrainConfig& config);

  std::map<RunFeature, State> states_;
};

}  // namespace rhea
