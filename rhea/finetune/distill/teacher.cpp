// The loss is the KL divergence per target token, without a cross entropy term or a factor of the temperature squared. It equals
// generalized_jsd_loss of TRL's GKDTrainer with beta=0 (forward_kl) or beta=1 (reverse_kl). Both models see the student's chat
// template. If their embeddings are padded differently, the distributions are over the smaller size. Evaluation uses temperature
// 1.
#include "rhea/finetune/distill/teacher.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/storage.h"
#include "rhea/data/loader/batch.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/teacher_kl.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/shared_conversions.h"
#include "rhea/hub/hub.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/parallel/sharding.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/quantization/quantize_model.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/build.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/memory/finetune_plan.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/run/protect_inputs.h"
#include "rhea/train/run_folder.h"

#include <algorithm>

namespace rhea {
namespace {

void set_up_teacher(Model& teacher, const DistillConfig& config, const Pretrained& source, at::Device device) {
  const MixedPrecision precision(config.training.mixed_precision_param, teacher, device);
  log_info("teacher {}: {} parameters", source.name, with_thousands(teacher.num_parameters()));
}

std::unique_ptr<Model> load_teacher_on_host(const DistillConfig& config, const Pretrained& source, const World& world) {
  auto teacher = build_model(source, config.training.seq_len);
  load_weights(*teacher, with_shared_conversions(source, *teacher, world, config.dataset.cache_folder), at::kCPU);
  load_adapter(*teacher, source);
  quantize_as_trained(*teacher, source);
  return teacher;
}

std::string pinned_teacher(const std::string& name, const DatasetConfig& dataset) {
  const auto commits = spec_of(dataset).hub_commits;
  return commits.contains(name) ? model_at_commit(name, commits.at(name)) : name;
}

}  // namespace

void require_same_teacher(const std::string& name, const std::filesystem::path& checkpoint, const std::string& fingerprint) {
  constexpr std::uint64_t kMostBytes = 1024;
  const std::filesystem::path saved = checkpoint / kTeacherFingerprintName;
  if (std::filesystem::exists(saved) && read_file(saved, kMostBytes) != fingerprint) {
    fail_usage(
        "distill.teacher = {0} has other weights than when this run began. Restore them, or name them, as in {0}/earlier-1. For "
        "a new run, choose another job.dump_folder",
        name);
  }
}

std::string teacher_of_run(const std::string& name, const Description& run) {
  std::string pinned = name.empty() ? name : pinned_teacher(name, run.dataset);
  if (!name.empty() && !run.run.empty()) {
    const std::filesystem::path checkpoints = run.run / read_finetune_config(run.run).checkpoint.folder;
    const std::vector<std::int64_t> steps = list_complete_steps(checkpoints);
    const std::filesystem::path newest = steps.empty() ? run.run : checkpoints / step_folder_name(steps.back());
    require_same_teacher(name, newest, weights_fingerprint(open_pretrained(pinned), /*with_adapter=*/true));
  }
  return pinned;
}

Pretrained open_teacher(const FinetuneConfig& config, const Tokenizer& tokenizer, bool needs_weights) {
  const std::string name = config.teacher();
  if (is_same_file(name, config.job.dump_folder)) {
    fail_usage("distill.teacher and job.dump_folder are the same folder. Choose another job.dump_folder");
  }
  require_input_survives(config, "distill.teacher", name);
  const std::string pinned = pinned_teacher(name, config.dataset);
  const auto runs = saved_runs_of(config.job);
  Pretrained source = needs_weights ? open_pretrained(pinned, *runs) : open_model_header(pinned, /*needs_tokenizer=*/true, *runs);
  source.name = name;
  const auto vocab_size = [](const auto& args) { return args.vocab_size; };
  const std::int64_t size =
      std::max(std::visit(vocab_size, source.args), std::visit(vocab_size, read_model_args(config.model.path)));
  require_same_vocabulary(name, *load_tokenizer(source.tokenizer), config.model.path, tokenizer, size);
  return source;
}

std::unique_ptr<Model> build_teacher(const FinetunePlan& plan, DistillConfig& config) {
  const World& world = plan.world();
  const bool is_sharded =
      world.size() > plan.mesh().size(kDataParallelReplicate) && shards_frozen_weights(config, world.device());
  auto teacher = is_sharded ? load_teacher_on_host(config, plan.teacher(), world)
                            : load_for_inference(plan.teacher(), config.training.mixed_precision_param, world.device(),
                                                 config.training.seq_len);
  set_up_teacher(*teacher, config, plan.teacher(), world.device());
  require_embeddings(plan.dataset(), plan.tokenizer(), *teacher);
  plan_teacher_memory(*teacher, config);
  if (is_sharded) {
    world.wait_for_all();
    // FSDP over all ranks of a copy of the student suits any family and any number of heads.
    ProcessGroup& shards = plan.mesh().flattened_group({kDataParallelShard, kExpertParallel, kContextParallel, kTensorParallel});
    shard_frozen_model(*teacher, {world.group(), shards, plan.mesh().group(kDataParallelReplicate)}, world.device());
    freeze_adapter(*teacher);
  }
  return teacher;
}

void plan_teacher_memory(const Model& teacher, FinetuneConfig& config) {
  constexpr std::int64_t kHalf = 2, kLogitBytesPerEntry = 256 * sizeof(float);
  std::int64_t bytes = kLogitBytesPerEntry * teacher.shape().vocab_size;
  for (const Parameter& parameter : teacher.parameters()) {
    bytes += parameter.tensor.is_meta() ? parameter.numel() * kHalf : static_cast<std::int64_t>(parameter.tensor.nbytes());
  }
  config.extra_weight_bytes = bytes;
  config.extra_gathered_bytes = gathered_at_once(teacher, config.extra_weight_bytes);
}

Objective distillation_objective(const DistillationConfig& config, Model& teacher) {
  const ops::KlOptions options{.is_reverse = config.loss == "reverse_kl", .temperature = config.temperature};
  Objective objective{.metric_names = {"kl", "reverse_kl"}};
  objective.evaluate = [&teacher, options](Model& student, const Microbatch& batch) {
    student.skip_auxiliary_loss();
    const at::Tensor is_target = ops::to_device(ops::on_host(batch.labels).ne(kIgnoredLabel), batch.labels.device());
    const ops::KlDivergence kl = kl_divergence(student, teacher, batch.inputs, is_target, options);
    return ObjectiveSums{.loss = kl.loss, .metrics = {kl.forward.sum(), kl.reverse.sum()}};
  };
  return objective;
}

RecipeMetric teacher_kl_metric(Model& teacher) {
  RecipeMetric metric{.name = "kl", .higher_is_better = false, .is_fixed_by_keys = true};  // the plan keeps the teacher the same
  metric.score = [&teacher](Model& student, Scoring scoring) {
    scoring.options.teacher = &teacher;
    return scoring.run(student);
  };
  return metric;
}

}  // namespace rhea
