#include "rhea/config/rules/rules.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"

#include <fmt/ranges.h>

namespace rhea {
namespace {

std::string_view subject_name(const FeatureRule& rule, const RunFeatures& features) {
  const auto* feature = std::get_if<RunFeature>(&rule.subject);
  return feature != nullptr ? features.name(*feature) : std::get<std::string_view>(rule.subject);
}

std::string_view first_excluded(const FeatureRule& rule, const RunFeatures& features) {
  for (const RunFeature feature : rule.excluded) {
    if (features.has(feature)) {
      return features.name(feature);
    }
  }
  return {};
}

}  // namespace

const FeatureRules& training_rules() {
  using enum RunFeature;
  static const FeatureRules rules = {
      {"pre-training", {kInt16, kInt8}, "that applies to frozen weights, and there are none. Use auto"},
      {"pre-training", {kLoraPlus}, "it has no LoRA adapter"},
      {"fine-tuning", {kStreaming}, "streaming is for pre-training on plain text"},
      {"rhea dpo", {kExampleWeights}, "repeat or remove records instead"},
      {"rhea dpo", {kFindLength}, "only finetune trains on the held-out loss. Use eval.patience"},
      {"rhea dpo", {kInt8}, "its rounding would hide the difference from the reference model. Use auto"},
      {"rhea dpo", {kPictures}, "only rhea finetune trains on them. dataset.read_pictures=false takes the text alone"},
      {"rhea distill", {kExampleWeights}, "repeat or remove records instead"},
      {"rhea distill", {kFindLength}, "only finetune trains on the held-out loss. Use eval.patience"},
      {"rhea distill", {kPipelineParallelism}, "use FSDP or tensor parallelism"},
      {"rhea distill", {kPictures}, "only rhea finetune trains on them. dataset.read_pictures=false takes the text alone"},
      {"rhea grpo", {kExampleWeights}, "it weights completions by their rewards"},
      {"rhea grpo", {kFindLength, kAutoEpochs, kTargetLoss}, "its loss shows no progress. Use training.steps or eval.patience"},
      {"rhea grpo", {kPictures}, "only rhea finetune trains on them. dataset.read_pictures=false takes the text alone"},
      {"rhea grpo", {kReplay}, "grpo.beta keeps its policy near the base"},
      {"rhea grpo", {kDropout, kInt8}, "it must train the same policy that it samples from"},
      {"rhea grpo", {kPipelineParallelism, kContextParallelism, kExpertParallelism}, "use FSDP or tensor parallelism"},

      {kBf16Weights, {kMuon, kSgd}, "it needs stochastic rounding. Use AdamW or AdamW8bit"},
      {kBf16Weights, {kFloat16}, "loss scaling needs fp32 gradients. Set training.mixed_precision_param=auto"},
      {kExpertParallelism, {kReplicatedBase}, "it splits the experts"},
      {kRequeueing, {kNoCheckpoints}, "each start would begin at step 0. Add checkpoint.enable=true"},
      {kStreaming, {kColumns, kExampleWeights}, "a stream keeps no columns"},
      {kStreaming, {kAutoEpochs}, "a stream does not know the size of the data. Give a number, or 0"},
      {kStreaming,
       {kHoldOut},
       "it cannot hold out documents. Set validation.path or validation.split, or add validation.enable=false"},

      {kQat,
       {kDora, kBf16Weights, kDropout, kHalfResult, kExpertParallelism, kFsdp, kTensorParallelism, kPipelineParallelism,
        kContextParallelism},
       "it quantizes whole, merged fp32 weights. Leave out one of them"},
      {kInt8, {kDora, kDropout, kQat, kTensorParallelism}, "such layers have no int8 matmuls. Use auto"},
      {kBf16Weights, {kAdapter}, "an adapter is always float32. Leave it out, or add adapter.kind=none"},
      {kDropout, {kTensorParallelism, kPipelineParallelism, kContextParallelism}, "set it to 0"},
      {kReplay, {kFullFinetune, kPipelineParallelism}, "it needs a frozen head on every rank. Set it to 0"},
      {kReplay, {kPictures}, "its general chats have none. Leave it out"},
      {kPictures,
       {kTensorParallelism, kPipelineParallelism, kContextParallelism, kExpertParallelism, kQat},
       "use FSDP, and quantize in the export"},
      {kPictures, {kExpertAdapters}, "no mixture of experts sees pictures in Rhea"},
      {kDora, {kTensorParallelism}, "DoRA needs the norms of full weight rows"},
      {kExpertAdapters, {kDora, kDropout, kQat}, "experts take only plain LoRA. Leave out one of them"},
      {kFullFinetune,
       {kDropout, kAdapterOptions, kExpertAdapters, kLoraPlus, kMergedModel},
       "it trains all weights, and has no adapter"},
      {kFullFinetune, {kQuantizedBase, kInt16, kInt8}, "that applies to frozen weights, and there are none"},
      {kSelection, {kNoEvaluation, kNoValidation, kNoCheckpoints}, "it scores and saves weights"},
      {kFindLength, {kEpochs, kFixedSchedule, kSelection, kNoEvaluation, kNoValidation}, "leave out one of them"},
      {kFindLength, {kRestartedData}, "a length belongs to the data that it was found on. Give dataset.epochs instead"},

      {kExampleWeights, {kAuxiliaryLoss}, "repeat or remove records instead"},
      {kEmbeddingLr, {kFrozenEmbeddings}, "it has no effect there"},
      {kAdamW8bit, {kCutMomentBlocks}, "its moments share a scale per block. Use AdamW, or FSDP"},
      {kQuantizedBase, {kCutQuantizedBlocks}, "use another parallelism.tensor_parallel_degree, or FSDP"},
  };
  return rules;
}

void check_rules(const RunFeatures& features, std::string_view recipe, const FeatureRules& rules) {
  for (const FeatureRule& rule : rules) {
    const auto* feature = std::get_if<RunFeature>(&rule.subject);
    const bool applies = feature != nullptr ? features.has(*feature) : subject_name(rule, features) == recipe;
    const std::string_view obstacle = first_excluded(rule, features);
    if (applies && !obstacle.empty()) {
      fail_usage("{} cannot be used with {}: {}", subject_name(rule, features), obstacle, rule.reason);
    }
  }
}

std::string_view obstacle_to(RunFeature subject, const RunFeatures& features) {
  for (const FeatureRule& rule : training_rules()) {
    const std::string_view obstacle = first_excluded(rule, features);
    if (subject_name(rule, features) == features.name(subject) && !obstacle.empty()) {
      return obstacle;
    }
  }
  return {};
}

std::string rules_markdown(const FeatureRules& rules) {
  const RunFeatures features{FinetuneConfig()};
  std::string text;
  for (const FeatureRule& rule : rules) {
    std::vector<std::string_view> names;
    for (const RunFeature feature : rule.excluded) {
      names.push_back(features.name(feature));
    }
    text += fmt::format("| {} | {} | {} |\n", subject_name(rule, features), fmt::join(names, "<br>"), rule.reason);
  }
  return text;
}

}  // namespace rhea
