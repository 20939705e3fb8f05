// A run, resolved once: settings, the saved run, the model's header, the data and the world go in. A plan rejects what cannot
// be trained before any weight is loaded, and the builders take their parts from it.
#pragma once

#include "rhea/config/rules/features.h"
#include "rhea/models/model.h"
#include "rhea/optim/named_tensor.h"
#include "rhea/train/build.h"
#include "rhea/train/run/prepare_model.h"
#include "rhea/train/run_folder.h"

namespace rhea {

struct DryRun;
struct ReplayPlan;

// Installs the handlers of stop signals, and joins the other ranks.
World build_world(const TrainConfig& config);

// The config and the world must outlive the plan, and the plan all that is built from it. The constructors are collectives.
class TrainingPlan {
 public:
  [[nodiscard]] const TrainConfig& config() const { return *config_; }
  [[nodiscard]] bool has(RunFeature feature) const { return features_.has(feature); }
  [[nodiscard]] ValueOrigin origin(const std::string& key) const;
  [[nodiscard]] const World& world() const { return *world_; }
  [[nodiscard]] const Mesh& mesh() const { return mesh_; }
  [[nodiscard]] BatchDimInfo batch_dim() const { return batch_dim_; }
  [[nodiscard]] RunFolder& folder() const { return *folder_; }  // locked, with the checkpoint to resume from
  [[nodiscard]] const Tokenizer& tokenizer() const { return *tokenizer_; }
  [[nodiscard]] const Dataset& dataset() const { return dataset_; }
  // Returns what each checkpoint records of the plan, by file name.
  [[nodiscard]] const std::map<std::string, std::string>& checkpoint_files() const { return checkpoint_files_; }
  [[nodiscard]] const ReplayPlan* replay() const { return replay_.get(); }  // of adapter.replay; null: none

  // A run saves one model, and checks that no other Module of its plan is trained in vain. These are their trainable parameters.
  void note_module(const Model& module) const;
  [[nodiscard]] const std::vector<NamedTensor>& module_parameters() const { return module_parameters_; }

 protected:
  TrainingPlan(const TrainConfig& config, const World& world, const DryRun* dry_run);
  void check_model(const Model& shapes);

  // Makes the dataset these indices.
  void plan_indices(std::int64_t examples, std::uint64_t content_hash);

  const TrainConfig* config_;
  const World* world_;
  RunFeatures features_;
  Mesh mesh_;
  BatchDimInfo batch_dim_;
  std::unique_ptr<RunFolder> folder_;
  std::unique_ptr<Tokenizer> tokenizer_;
  Dataset dataset_;
  std::map<std::string, std::string> checkpoint_files_;
  std::shared_ptr<const ReplayPlan> replay_;
  mutable std::vector<NamedTensor> module_parameters_;
};

class PretrainPlan : public TrainingPlan {
 public:
  PretrainPlan(const PretrainConfig& config, const World& world, const DryRun* dry_run = nullptr);
  PretrainPlan(const PretrainConfig&, World&&) = delete;
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method)
  [[nodiscard]] const PretrainConfig& config() const { return static_cast<const PretrainConfig&>(*config_); }
};

class DataLoaders {
 public:
  // Reads these slices of the training and validation batches.
  DataLoaders(const TrainingPlan& plan, const BatchDimInfo& training, const BatchDimInfo& validation);
  [[nodiscard]] DataLoader& training() const { return *training_; }
  [[nodiscard]] DataLoader* validation() const { return validation_.get(); }  // null: none

 private:
  std::unique_ptr<DataLoader> training_;
  std::unique_ptr<DataLoader> validation_;
};

// A model that has its weights, with the precision and the layout that it is trained in.
class TrainableModel {
 public:
  TrainableModel(std::unique_ptr<Model> model, PreparedModel prepared)
      : model_(std::move(model)), prepared_(std::move(prepared)) {
    model_->note_trainable();
  }
  Model& operator*() const { return *model_; }
  Model* operator->() const { return model_.get(); }
  MixedPrecision& precision() { return prepared_.precision; }
  Layout& layout() { return prepared_.layout; }

 private:
  std::unique_ptr<Model> model_;
  PreparedModel prepared_;
};

// Returns this rank's loaders.
DataLoaders build_loaders(const TrainingPlan& plan);

// Builds the model on the meta device, then shards and initializes it: over the plan's mesh, or over groups of the caller's.
TrainableModel build_model(const PretrainPlan& plan);
TrainableModel build_model(const PretrainPlan& plan, const ParallelGroups& groups);

}  // namespace rhea
