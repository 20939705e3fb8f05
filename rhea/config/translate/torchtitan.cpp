// torchtitan's TOML configs, up to its release 0.2.2. Most keys and defaults are Rhea's too.

#include "rhea/config/translate/translation.h"
#include "rhea/core/error.h"

namespace rhea {
namespace {

void rename_earlier_titan_keys(Translation& t) {
  for (const std::string name : {"data_parallel_replicate_degree", "data_parallel_shard_degree", "tensor_parallel_degree"}) {
    t.rename("training." + name, "parallelism." + name);
  }
  for (const std::string name : {"context_parallel_degree", "pipeline_parallel_degree", "pipeline_parallel_schedule"}) {
    t.rename("experimental." + name, "parallelism." + name);
  }
  t.rename("training.seed", "debug.seed");
  t.rename("training.batch_size", "training.local_batch_size");
  t.rename("training.warmup_steps", "lr_scheduler.warmup_steps");
  t.rename("lr_scheduler.lr_min", "lr_scheduler.min_lr_factor");
}

void translate_titan_model(Translation& t) {
  if (const std::string norm = t.take("model.norm_type", "rmsnorm"); !norm.ends_with("rmsnorm")) {
    t.needs_edit(fmt::format("model.norm_type = {}: these models have RMSNorm. For another norm, edit rhea cp llama", norm));
  }
  const std::string name = t.take("model.name", "llama3");
  if (name != "llama3" && name != "qwen3" && name != "deepseek_v3") {
    t.needs_edit(fmt::format(
        "model.name = {}: Rhea has torchtitan's llama3, qwen3 and deepseek_v3. model.config takes the families of docs/models.md",
        name));
  }
  t.set("model.name", name);
  const std::string flavor = t.take("model.flavor", "debugmodel");
  const std::size_t masked = std::min(flavor.find("_flex"), flavor.find("_varlen"));
  t.set("model.flavor", flavor.substr(0, masked));
  t.set_value("model.document_mask", masked != std::string::npos);
  if (flavor.ends_with("_moe") || flavor.find("B-A") != std::string::npos) {
    t.differs("Rhea balances the experts with an auxiliary loss instead of a bias of the router");
  }
  if (name == "deepseek_v3") {
    t.differs("Rhea's DeepSeek-V3 has a normalized sigmoid router in every size, as in torchtitan 0.5");
  }
  t.carry("model.tokenizer_path", "tokenizer.path", t.take("model.hf_assets_path", "./tests/assets/tokenizer"));
}

void translate_titan_data(Translation& t) {
  const std::string hub_c4 = "hf://datasets/allenai/c4/en/c4-";
  const std::string name = t.take("training.dataset", "c4_test");
  std::string path = t.take("training.dataset_path", name == "c4_test" ? "tests/assets/c4_test" : "");
  if (name == "c4" && (path.empty() || path == "allenai/c4")) {
    path = hub_c4 + "train.*";
  } else if (name != "c4" && name != "c4_test") {
    t.needs_edit(fmt::format("training.dataset = {} is defined in Python: check dataset.path and dataset.text_key", name));
  }
  t.set_value("dataset.path", path);
  t.set_value("dataset.streaming", name == "c4");
  t.set("dataset.shuffle", "false");
  if (!t.take_flag("validation.enable")) {
    t.skip("validation");
    return;
  }
  t.set("validation.enable", "true");
  t.carry("validation.freq", "validation.freq", "10");
  const std::string held_out = t.take("validation.dataset", "c4_validation");
  if (held_out != "c4_validation" && held_out != "c4_test" && !t.has("validation.dataset_path")) {
    t.needs_edit(fmt::format("validation.dataset = {} is defined in Python: set validation.path", held_out));
  }
  t.carry("validation.dataset_path", "validation.path", held_out == "c4_test" ? "tests/assets/c4_test" : hub_c4 + "validation.*");
}

void translate_titan_memory(Translation& t) {
  const std::string mode = t.take("activation_checkpoint.mode", "selective");
  const std::string option = t.take("activation_checkpoint.selective_ac_option", "2");
  t.set("activation_checkpoint.mode", mode == "memory_budget" ? "selective" : mode);
  if (mode == "memory_budget" || (mode == "selective" && option == "op")) {
    t.differs("activation checkpointing recomputes every second layer, since Rhea does not select operators");
  } else if (mode == "selective") {
    t.set("activation_checkpoint.selective_ac_option", option);
  }
  t.carry("parallelism.data_parallel_replicate_degree", "parallelism.data_parallel_replicate_degree", "1");
  t.carry("parallelism.data_parallel_shard_degree", "parallelism.data_parallel_shard_degree", "-1");
  if (t.take_count("parallelism.expert_tensor_parallel_degree", 1) > 1) {
    t.differs("parallelism.expert_tensor_parallel_degree was left out: experts are not split");
  }
}

// A pipeline's microbatches are parts of torchtitan's local batch, but each is a local batch in Rhea.
void translate_titan_pipeline(Translation& t) {
  const std::int64_t stages = t.take_count("parallelism.pipeline_parallel_degree", 1);
  if (stages == 1) {
    t.skip("parallelism.pipeline_parallel_schedule parallelism.pipeline_parallel_microbatch_size");
    return;
  }
  t.set_value("parallelism.pipeline_parallel_degree", stages);
  t.differs(
      "the pipeline does not split a local batch: lower training.local_batch_size and set training.global_batch_size to fill it");
}

void translate_titan_checkpoint(Translation& t) {
  if (!t.take_flag("checkpoint.enable", t.take_flag("checkpoint.enable_checkpoint"))) {
    t.differs("checkpoint.enable stays on, because the trained model would be lost otherwise");
    t.skip("checkpoint");
    return;
  }
  if (t.take("checkpoint.interval_type", "steps") != "steps") {
    t.needs_edit("checkpoint.interval_type: checkpoint.interval counts steps");
  }
  t.set("checkpoint.async_mode", t.take("checkpoint.async_mode", "disabled") == "disabled" ? "disabled" : "async");
  if (const std::string start = t.take("checkpoint.initial_load_path");
      !start.empty() || t.take_flag("checkpoint.initial_load_in_hf")) {
    t.needs_edit("checkpoint.initial_load_path: Rhea continues another trainer's model with rhea finetune (docs/migration.md)");
  }
}

}  // namespace

TranslatedConfig translate_torchtitan(const ConfigFile& file) {
  Translation t("torchtitan", "pretrain", flatten_toml(file.path.string(), file.text));
  rename_earlier_titan_keys(t);
  translate_titan_model(t);
  translate_titan_data(t);
  translate_titan_memory(t);
  translate_titan_pipeline(t);
  translate_titan_checkpoint(t);
  if (t.take_flag("fault_tolerance.enable")) {
    t.needs_edit("[fault_tolerance]: choose a recipe and its keys from docs/fault_tolerance.md");
  }
  t.skip("fault_tolerance quantize float8 compile.components optimizer.implementation profiling.save_memory_snapshot_folder");
  t.carry_equal_names();
  t.leave_out(
      "activation_checkpoint comm compile memory_estimation metrics profiling job.description job.print_args job.print_config "
      "job.save_config_file job.use_for_integration_test model.converters model.print_after_conversion optimizer.fused "
      "training.compile training.deterministic debug.deterministic debug.deterministic_warn_only training.enable_cpu_offload "
      "training.gc_debug training.gc_freq training.disable_loss_parallel training.enable_loss_parallel "
      "training.fsdp_reshard_after_forward parallelism.disable_loss_parallel parallelism.fsdp_reshard_after_forward "
      "parallelism.enable_async_tensor_parallel parallelism.enable_compiled_autograd experimental.enable_async_tensor_parallel "
      "experimental.enable_compiled_autograd parallelism.context_parallel_rotate_method parallelism.expert_parallel_comm_backend "
      "parallelism.pipeline_parallel_microbatch_size checkpoint.export_dtype checkpoint.model_weights_only "
      "checkpoint.last_save_model_only checkpoint.last_save_model_weights_only checkpoint.last_save_in_hf");
  return t.finish();
}

}  // namespace rhea
