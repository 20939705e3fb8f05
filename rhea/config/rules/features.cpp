#include "rhea/config/rules/features.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"

#include <algorithm>

namespace rhea {

RunFeatures::RunFeatures(const TrainConfig& config) {
  using enum RunFeature;
  add_compute(config);
  add_data_and_length(config);
  config.add_features(*this);
  add(kAuxiliaryLoss, "a mixture of experts with load balancing");
  add(kFrozenEmbeddings, "a run that trains no embedding matrix");
  add(kCutMomentBlocks, "tensor parallelism that would cut blocks of 64 columns");
  add(kCutQuantizedBlocks, "tensor parallelism that would cut blocks of 32 columns");
}

void RunFeatures::add_compute(const TrainConfig& config) {
  using enum RunFeature;
  const ParallelismConfig& parallelism = config.parallelism;
  add(kTensorParallelism, "parallelism.tensor_parallel_degree", parallelism.tensor_parallel_degree > 1);
  add(kPipelineParallelism, "parallelism.pipeline_parallel_degree", parallelism.pipeline_parallel_degree > 1);
  add(kContextParallelism, "parallelism.context_parallel_degree", parallelism.context_parallel_degree > 1);
  add(kExpertParallelism, "parallelism.expert_parallel_degree", parallelism.expert_parallel_degree > 1);
  add(kFsdp, "parallelism.data_parallel_shard_degree", parallelism.data_parallel_shard_degree != 1 || has(kExpertParallelism));
  add(kReplicatedBase, "parallelism.frozen_weights=replicate", parallelism.frozen_weights == "replicate");

  add(kBf16Weights, "training.dtype=bfloat16", config.training.dtype == "bfloat16");
  add(kFloat16, "training.mixed_precision_param=float16", config.training.mixed_precision_param == "float16");
  add(kInt16, "training.mixed_precision_param=int16", config.training.mixed_precision_param == "int16");
  add(kInt8, "training.mixed_precision_param=int8", config.training.mixed_precision_param == "int8");

  const OptimizerConfig& optimizer = config.optimizer;
  add(kAdamW8bit, "optimizer.name=AdamW8bit", optimizer.name == "AdamW8bit");
  add(kMuon, "optimizer.name=Muon", optimizer.name == "Muon");
  add(kSgd, "optimizer.name=SGD", optimizer.name == "SGD");
  add(kLoraPlus, "optimizer.loraplus_lr_ratio", optimizer.loraplus_lr_ratio != 1);
  add(kEmbeddingLr, "optimizer.embedding_lr_ratio", optimizer.embedding_lr_ratio != 1);
  add(kMatrixDecay, "optimizer.decay_parameters=matrices", optimizer.decay_parameters != "all");
  add(kOutlierGuard, "optimizer.skip_loss_zscore or optimizer.skip_grad_norm_zscore",
      optimizer.skip_loss_zscore > 0 || optimizer.skip_grad_norm_zscore > 0);
}

void RunFeatures::add_data_and_length(const TrainConfig& config) {
  using enum RunFeature;
  const DatasetConfig& dataset = config.dataset;
  add(kPictures, "pictures", reads_pictures(config.dataset));
  add(kStreaming, "dataset.streaming", dataset.streaming);
  add(kColumns, "dataset.columns", !dataset.columns.empty());
  add(kExampleWeights, "dataset.weight_column", !dataset.weight_column.empty());
  add(kEpochs, "dataset.epochs", dataset.epochs > 0 || (dataset.epochs == 0 && !config.base_model().empty()));
  add(kAutoEpochs, "dataset.epochs=-1", dataset.epochs < 0);
  add(kRestartedData, "checkpoint.exclude_from_loading=data",
      std::ranges::count(config.checkpoint.exclude_from_loading, "data") > 0);

  const TrainingConfig& training = config.training;
  add(kBudget, "training.max_tokens, training.max_seconds or training.max_flops",
      training.max_tokens > 0 || training.max_seconds > 0 || training.max_flops > 0);
  add(kTargetLoss, "training.target_loss", training.target_loss != 0);
  add(kFixedSchedule, "lr_scheduler.total_steps", config.lr_scheduler.total_steps > 0);
  add(kFindLength, "eval.find_length", training.find_length);

  add(kHoldOut, "validation.enable on held-out examples", holds_out_examples(config.validation));
  add(kValidationFile, "validation.enable with validation.path", config.validation.enable && !has(kHoldOut));
  add(kNoValidation, "validation.enable=false", !config.validation.enable);
  add(kNoCheckpoints, "checkpoint.enable=false", !config.checkpoint.enable);
  const auto origin = config.job.origins.find("job.fail_if_unfinished");
  const bool asks_for_status = origin != config.job.origins.end() && origin->second == ValueOrigin::kCommandLine;
  add(kRequeueing, "job.fail_if_unfinished or checkpoint.interval_minutes",
      (asks_for_status && config.job.fail_if_unfinished) || config.checkpoint.interval_minutes > 0);
}

void FinetuneConfig::add_features(RunFeatures& features) const {
  using enum RunFeature;
  features.add(kFullFinetune, "adapter.kind=none", adapter.is_none());
  features.add(kAdapter, "an adapter", !adapter.is_none());
  features.add(kDora, "adapter.kind=dora", adapter.is_dora());
  features.add(kDropout, "adapter.dropout", adapter.dropout > 0);
  features.add(kAdapterOptions, "adapter.targets or adapter.rank_stabilized",
               !adapter.targets.empty() || adapter.rank_stabilized);
  const auto names_experts = [](const std::string& target) {
    return target == "experts" || target.find("experts.") != std::string::npos;
  };
  features.add(kExpertAdapters, "adapters on experts",
               adapter.expert_rank > 0 || std::ranges::any_of(adapter.targets, names_experts));
  features.add(kReplay, "adapter.replay", adapter.replay > 0);
  features.add(kQuantizedBase, "model.quantize", model.quantize != "none");
  features.add(kQat, "model.qat", model.qat != "none");
  features.add(kMergedModel, "result.merged_model=true", result.merged_model);
  features.add(kHalfResult, "a 16-bit result.dtype", result.dtype != "auto" && result.dtype != "float32");
  features.add(kSelection, "eval.keep_best or eval.patience", eval.keep_best || eval.patience > 0);
  features.add(kNoEvaluation, "eval.enable=false", !eval.enable);
}

}  // namespace rhea
