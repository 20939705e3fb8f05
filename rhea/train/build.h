// From a configuration's sections to the parts that a training recipe is made of. Each function reads its own sections and hands
// plain values to one part; whoever needs another part calls that one instead.
#pragma once

#include "rhea/config/pretrain_config.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/models/model.h"
#include "rhea/optim/lr_schedule.h"
#include "rhea/optim/optimizer.h"
#include "rhea/optim/outlier_guard.h"
#include "rhea/parallel/layout.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/budget.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/profiler.h"
#include "rhea/train/progress.h"

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

WorldOptions world_options(const TrainConfig& config);

// The ranks as copies of the model x shards of each.
struct DataParallelDegrees {
  int replicate = 1, shard = 1;
  int size() const { return replicate * shard; }  // the parts of the global batch
  // FSDP also shards over the context-parallel ranks.
  int fsdp_size(int context_degree) const { return shard * context_degree; }
};
// With the -1 of the configuration worked out for this many ranks. Throws UsageError if they cannot be shared out so.
DataParallelDegrees data_parallel_degrees(const ParallelismConfig& config, int all_ranks);
ModelParallelDegrees model_parallel_degrees(const ParallelismConfig& config);
Mesh build_mesh(const World& world, const ParallelismConfig& config);
ParallelOptions parallel_options(const TrainConfig& config);
bool shards_frozen_weights(const TrainConfig& config, at::Device device);  // resolves parallelism.frozen_weights

// Shapes only, checked against the tokenizer (no token id beyond the vocabulary). vocab_size <= 0: nothing to check.
std::unique_ptr<Model> build_model(const PretrainConfig& config, std::int64_t tokenizer_vocab_size);

// Which layers are computed again in backward: 0 none, 1 all, n every n-th.
std::int64_t recompute_every(const ActivationCheckpointConfig& config);

// How many microbatches of local_batch_size rows a rank makes a step. Throws UsageError with the numbers when
// global_batch_size does not divide.
std::int64_t microbatches_per_step(const TrainingConfig& config, int batch_dim_size);
// "2 ranks x 1 microbatch x 4 sequences x 256 tokens = 2,048 tokens per step"
std::string describe_batch(const TrainingConfig& config, int batch_dim_size);

// `of_model` is the tokenizer of the model to train on, if there is one: it is used, and a tokenizer.path that is another one is
// refused. Else tokenizer.path, or a new tokenizer with as many entries as the model, trained on the data set once and cached.
std::unique_ptr<Tokenizer> build_tokenizer(const PretrainConfig& config, const std::filesystem::path& of_model = {});
std::unique_ptr<Tokenizer> build_tokenizer(const TokenizerConfig& config, const std::filesystem::path& of_model);

// A published tokenizer may have entries for which the model has no embedding. Throws UsageError if the data use one.
void require_embeddings(const Dataset& dataset, const Tokenizer& tokenizer, const Model& model);

// This rank's part of the batch. Logs an example with its loss mask, and the fraction of truncated targets.
// A pre-training run that goes on in the data of a checkpoint passes the `stream` of its DataPosition. If one of its datasets is
// read again, the run holds out the same documents, whatever the size of the others and validation.path.
std::unique_ptr<DataLoader> build_dataloader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                             const BatchDimInfo& batch_dim, std::string_view stream = {});
// Null without [validation] enable.
std::unique_ptr<DataLoader> build_validation_loader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                                    const BatchDimInfo& batch_dim, std::string_view stream = {});

// What can be told of the data without reading them.
struct DataPlan {
  std::size_t files = 0;
  std::uint64_t bytes = 0;             // as they lie on the disk
  std::int64_t tokenizer_entries = 0;  // 0: the run trains one
};
// Looks for the files and loads the tokenizer, its templates included. Throws what building the parts would throw for them.
DataPlan plan_data(const TrainConfig& config);

std::unique_ptr<Optimizer> build_optimizer(const OptimizerConfig& config, std::vector<NamedTensor> parameters);
LrSchedule build_lr_schedule(const LrSchedulerConfig& config, std::int64_t training_steps);
std::unique_ptr<OutlierGuard> build_outlier_guard(const OptimizerConfig& config);
ProfilerOptions profiler_options(const TrainConfig& config);
Budget build_budget(const TrainingConfig& config);                                          // the limits
Budget build_budget(const TrainingConfig& config, const Model& model, int batch_dim_size);  // and what a step takes of them

// The p of a p-norm: 2 or infinity. A distinct type, so that clip_gradients() cannot mistake it for the norm itself.
struct NormType {
  double p;
  operator double() const { return p; }
  friend double format_as(NormType type) { return type.p; }
};
NormType norm_type(const TrainingConfig& config);

}  // namespace rhea
