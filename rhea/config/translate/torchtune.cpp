// torchtune's YAML configs. Where one leaves a setting out, torchtune's or PyTorch's default is written.

#include "rhea/config/translate/translation.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>
#include <cstdlib>

namespace rhea {
namespace {

// Returns the value of OmegaConf's ${name} or ${oc.env:NAME,default}.
std::optional<std::string> referenced_value(const std::string& reference, const ForeignValues& values) {
  constexpr std::string_view kEnvironment = "oc.env:";
  if (!reference.starts_with(kEnvironment)) {
    const auto found = values.find(reference);
    return found != values.end() && found->second.size() == 1 ? std::optional(found->second.front()) : std::nullopt;
  }
  const std::size_t comma = reference.find(',');
  if (const char* value = std::getenv(reference.substr(0, comma).substr(kEnvironment.size()).c_str())) {
    return value;
  }
  return comma == std::string::npos ? std::nullopt : std::optional<std::string>(trimmed(reference.substr(comma + 1), " '\""));
}

void interpolate_text(std::string& text, const ForeignValues& values) {
  constexpr int kMostReferences = 32;
  constexpr std::size_t kLongest = 1 << 16;
  for (int i = 0; i < kMostReferences && text.size() < kLongest; ++i) {
    const std::size_t begin = text.rfind("${");
    const std::size_t end = text.find('}', begin);
    const auto value =
        end == std::string::npos ? std::nullopt : referenced_value(text.substr(begin + 2, end - begin - 2), values);
    if (!value) {
      return;
    }
    text.replace(begin, end + 1 - begin, *value);
  }
}

ForeignValues interpolated(const ForeignValues& values) {
  ForeignValues result = values;
  for (auto& [name, texts] : result) {
    for (std::string& text : texts) {
      interpolate_text(text, values);
    }
  }
  return result;
}

// Returns the word after each `marker`. The comments of a config say how to download its model and how to launch it.
std::vector<std::string> words_after(const std::string& text, const std::string& marker) {
  std::vector<std::string> words;
  for (std::size_t at = text.find(marker); at != std::string::npos; at = text.find(marker, at + 1)) {
    const std::size_t begin = std::min(text.find_first_not_of(" =", at + marker.size()), text.size());
    words.push_back(text.substr(begin, text.find_first_of(kSpaces, begin) - begin));
  }
  return words;
}

// Returns the folder, or else the name on the hub that would be downloaded into it.
std::string take_model_path(Translation& t, const std::string& section, const std::string& text) {
  const std::string format = take_component(t, section);
  std::string folder = t.take(section + ".checkpoint_dir");
  if (format != "FullModelHFCheckpointer" || folder.empty()) {
    t.needs_edit(fmt::format("{} ({}): name a Hugging Face folder, a GGUF file or a model on the hub", section, format));
  }
  for (const std::string& file : t.take_list(section + ".checkpoint_files")) {
    if (file.find('/') != std::string::npos ||
        !(file.starts_with("model.") || file.starts_with("model-0") || file.starts_with("pytorch_model"))) {
      t.needs_edit(
          fmt::format("{}.checkpoint_files = {}: Rhea reads the model.safetensors of a folder, or its shards", section, file));
    }
  }
  t.skip(fmt::format("{0}.checkpoint_files {0}.model_type {0}.output_dir {0}.safe_serialization", section));
  const std::filesystem::path path = folder.substr(0, folder.find_last_not_of('/') + 1);
  if (std::error_code ignored; std::filesystem::exists(path, ignored)) {
    return folder;
  }
  for (const std::string& name : words_after(text, "tune download")) {
    if (path.parent_path() == "/tmp" && std::filesystem::path(name).filename() == path.filename()) {
      return name;
    }
  }
  t.differs(fmt::format("{} does not exist here: put the model there, or give its name on the hub", folder));
  return folder;
}

void translate_tune_lora(Translation& t, bool is_qlora) {
  std::vector<std::string> targets = t.take_list("model.lora_attn_modules");
  std::ranges::replace(targets, std::string("output_proj"), std::string("o_proj"));
  if (t.take_flag("model.apply_lora_to_mlp")) {
    targets.insert(targets.end(), {"gate_proj", "up_proj", "down_proj"});
  }
  if (t.take_flag("model.apply_lora_to_output")) {
    t.needs_edit("model.apply_lora_to_output: the head gets no adapter. adapter.train_tokens trains chosen rows of it");
  }
  if (targets.empty()) {
    t.needs_edit("model.lora_attn_modules names no layer: set adapter.targets");
  }
  t.set("adapter.kind", t.take_flag("model.use_dora") ? "dora" : "lora");
  t.set_value("adapter.targets", targets);
  t.carry("model.lora_rank", "adapter.rank", "8");
  t.carry("model.lora_alpha", "adapter.alpha", "16");
  t.carry("model.lora_dropout", "adapter.dropout");
  if (t.take_flag("model.quantize_base", is_qlora)) {
    t.set("model.quantize", "q4_0");
    t.differs("the base is quantized to GGUF's q4_0 instead of NF4");
  }
}

void translate_tune_model(Translation& t, const std::string& text) {
  const std::string builder = take_component(t, "model");
  const auto mentions = [&builder](const char* word) { return builder.find(word) != std::string::npos; };
  if (builder.empty() || std::ranges::any_of(std::array{".", "gemma", "llama4", "vision", "reward", "classifier"}, mentions)) {
    t.needs_edit(fmt::format("model ({}): this is not among the families of docs/models.md", builder));
  }
  const std::string path = take_model_path(t, "checkpointer", text);
  t.set("model.path", path);
  if (t.has("ref_checkpointer.checkpoint_dir") && take_model_path(t, "ref_checkpointer", text) != path) {
    t.needs_edit("ref_checkpointer: the reference model is always model.path");
  }
  t.set("adapter.train_tokens", "none");
  if (mentions("lora_") || t.has("model.lora_attn_modules")) {
    translate_tune_lora(t, mentions("qlora_"));
  } else {
    t.set("adapter.kind", "none");
  }
  if (t.has("quantizer._component_")) {
    t.differs(fmt::format("quantization-aware training is for GGUF's q4_0 instead of {}, and without FSDP",
                          take_component(t, "quantizer")));
    t.set("model.qat", "q4_0");
    t.skip("quantizer");
  }
  if (const std::string adapter = t.take("checkpointer.adapter_checkpoint");
      t.take_flag("resume_from_checkpoint") || !adapter.empty()) {
    t.needs_edit(
        "resume_from_checkpoint or adapter_checkpoint: Rhea cannot read torchtune's optimizer state. Give its last weights as "
        "model.path");
  }
}

void translate_tune_loss(Translation& t, const std::string& text) {
  const std::string loss = take_component(t, "loss");
  if (loss == "DPOLoss") {
    t.set("dpo.loss", "sigmoid");
    t.carry("loss.beta", "dpo.beta", "0.1");
  } else if (loss != "LinearCrossEntropyLoss" && loss != "CEWithChunkedOutputLoss" && loss != "CrossEntropyLoss" &&
             !loss.empty()) {
    t.needs_edit(fmt::format("loss ({}): see docs/post_training.md for Rhea's losses, or write it in a recipe", loss));
  }
  if (parse_number<double>(t.take("loss.label_smoothing", "0")) != 0.0) {
    t.needs_edit("loss.label_smoothing needs a loss of your own (docs/recipes.md)");
  }
  if (t.recipe() == "distill") {
    t.set("distill.teacher", take_model_path(t, "teacher_checkpointer", text));
    t.set("distill.loss", take_component(t, "kd_loss").starts_with("Reverse") ? "reverse_kl" : "forward_kl");
    if (parse_number<double>(t.take("kd_ratio", "0.5")) != 1.0) {
      t.needs_edit("kd_ratio: the loss is one KL divergence, without cross entropy");
    }
    t.skip("teacher_model");
  }
}

void translate_tune_optimizer(Translation& t) {
  std::string name = t.take("optimizer._component_");
  name.erase(0, name.rfind('.') + 1);
  if (name.starts_with("Paged")) {
    t.differs("the optimizer's state is not paged to the CPU");
    name.erase(0, std::string_view("Paged").size());
  }
  const std::string decay = t.take("optimizer.weight_decay", name.starts_with("AdamW") ? "0.01" : "0");
  t.set("optimizer.name", (name == "Adam" && parse_number<double>(decay) == 0.0) || name == "AdamW32bit" ? "AdamW" : name);
  t.set("optimizer.weight_decay", decay);
  t.carry("optimizer.lr", "optimizer.lr", "1e-3");
  if (t.take_flag("optimizer.amsgrad") || t.take_flag("optimizer.nesterov")) {
    t.needs_edit("optimizer: AMSGrad and Nesterov momentum need an optimizer of your own (docs/library.md)");
  }
  t.carry("optimizer.eps", "optimizer.eps");
  t.carry("optimizer.momentum", "optimizer.momentum");
  const std::vector<std::string> betas = t.take_list("optimizer.betas");
  if (name != "SGD") {
    t.set("optimizer.beta1", betas.empty() ? "0.9" : betas.front());
    t.set("optimizer.beta2", betas.empty() ? "0.999" : betas.back());
  }
  const std::string max_norm = t.take("clip_grad_norm", "0");
  t.set("training.max_norm", max_norm.ends_with("inf") ? "0" : max_norm);
}

void translate_tune_schedule(Translation& t) {
  constexpr std::int64_t kNoLimit = 1'000'000'000;
  const std::string name = take_component(t, "lr_scheduler");
  t.carry("lr_scheduler.num_warmup_steps", "lr_scheduler.warmup_steps", "0");
  t.set("lr_scheduler.decay_ratio", name.empty() ? "0" : "-1");
  if (name == "get_cosine_schedule_with_warmup" && t.take("lr_scheduler.num_cycles", "0.5") == "0.5") {
    t.set("lr_scheduler.decay_type", "cosine");
    t.set("lr_scheduler.warmup_from_zero", "true");
  } else if (!name.empty()) {
    t.needs_edit(fmt::format("lr_scheduler ({}): Rhea has a warmup, a constant rate and one decay", name));
  }
  const std::int64_t epochs = t.take_count("epochs", 1);
  const std::int64_t steps = t.take_count("max_steps_per_epoch", 0);
  t.set_value("dataset.epochs", epochs);
  if (epochs > 1) {
    t.differs("only the last model is written, not one per epoch: see checkpoint.interval and checkpoint.keep_latest_k");
  }
  t.set_value("training.steps", steps > 0 ? steps * epochs : kNoLimit);
  if (steps > 0 && epochs > 1) {
    t.differs("max_steps_per_epoch limits the whole run: the data goes on where torchtune would start it again");
  }
  t.differs("the examples that do not fill the last step of an epoch are trained on, where torchtune drops them");
}

std::int64_t launched_count(const std::string& text, const std::string& option) {
  const std::vector<std::string> words = words_after(text, option);
  return std::clamp(words.empty() ? 1 : parse_number<int>(words.front()).value_or(1), 1, 256);
}

void translate_tune_batch(Translation& t, const std::string& text, bool has_qat) {
  const std::int64_t ranks = launched_count(text, "--nnodes") *
                             std::max(launched_count(text, "--nproc_per_node"), launched_count(text, "--nproc-per-node"));
  const std::int64_t tensor = t.take_count("tensor_parallel_dim", 1);
  const std::int64_t context = t.take_count("context_parallel_dim", 1);
  const std::int64_t batch = t.take_count("batch_size", 1);
  const std::int64_t each = batch * t.take_count("gradient_accumulation_steps", 1);
  const std::int64_t batch_ranks = std::max<std::int64_t>(1, ranks / tensor / context);
  t.set_value("training.local_batch_size", batch);
  t.set_value("training.global_batch_size", each * batch_ranks);
  t.differs(fmt::format("the global batch is {} on any number of ranks, as torchtune's is {}", each * batch_ranks,
                        ranks == 1 ? "on one" : fmt::format("on the {} of this file's launch command", ranks)));
  if (!has_qat) {
    t.carry("data_parallel_replicate_dim", "parallelism.data_parallel_replicate_degree", "1");
    t.carry("data_parallel_shard_dim", "parallelism.data_parallel_shard_degree", "-1");
  }
  if (ranks < tensor * context) {
    t.needs_edit("the file does not tell its number of ranks: multiply training.global_batch_size by the data-parallel ones");
  }
  if (tensor * context > 1) {
    t.set_value("parallelism.tensor_parallel_degree", tensor);
    t.set_value("parallelism.context_parallel_degree", context);
  }
}

// Rhea takes the tokenizer of the model's folder.
void translate_tune_tokenizer(Translation& t, const ForeignValues& values) {
  const auto text_of = [&values](const char* name) { return values.contains(name) ? values.at(name).front() : std::string(); };
  if (const std::string builder = text_of("tokenizer._component_"); !builder.empty() && !builder.starts_with("torchtune.")) {
    t.needs_edit(fmt::format("tokenizer ({}) is defined in Python: save it into the model's folder", builder));
  }
  const std::string path = text_of("tokenizer.path");
  const auto holds_it = [&](const char* folder) {
    const std::filesystem::path inside = std::filesystem::path(path).lexically_normal().lexically_relative(
        (std::filesystem::path(text_of(folder)) / ".").lexically_normal().parent_path());
    return !text_of(folder).empty() && !inside.empty() && *inside.begin() != "..";
  };
  if (!path.empty() && !holds_it("checkpointer.checkpoint_dir") && !holds_it("teacher_checkpointer.checkpoint_dir")) {
    t.needs_edit(fmt::format(
        "tokenizer.path = {} is outside the model's folder. If it differs from the model's, set tokenizer.path", path));
  }
}

// W&B reads these settings from the environment.
void translate_tune_wandb(Translation& t) {
  if (const std::string mode = t.take("metric_logger.mode", "online"); mode != "online") {
    t.needs_edit(fmt::format("metric_logger.mode = {0}: export WANDB_MODE={0} before you train, or the run is uploaded", mode));
  }
  constexpr auto kVariables = std::to_array<std::pair<const char*, const char*>>(
      {{"project", "WANDB_PROJECT"}, {"entity", "WANDB_ENTITY"}, {"group", "WANDB_RUN_GROUP"}, {"name", "WANDB_NAME"}});
  for (const auto& [name, variable] : kVariables) {
    if (const std::string value = t.take(fmt::format("metric_logger.{}", name)); !value.empty()) {
      t.differs(fmt::format("metric_logger.{} = {} belongs in the environment, as {}", name, value, variable));
    }
  }
}

void translate_tune_job(Translation& t) {
  t.carry("output_dir", "job.dump_folder");
  t.carry("seed", "debug.seed");
  const std::string device = t.take("device");
  t.set("job.device", device.starts_with("cuda") ? "auto" : device);
  const std::string dtype = t.take("dtype", "fp32");
  const std::map<std::string, std::string> dtypes = {{"bf16", "bfloat16"}, {"fp32", "float32"}, {"fp16", "float16"}};
  t.set("training.mixed_precision_param", dtypes.contains(dtype) ? dtypes.at(dtype) : dtype);
  if (dtype == "bf16") {
    t.differs("dtype = bf16: trained weights stay in fp32. On a CPU, training.mixed_precision_param=auto may be much faster");
  }
  t.set("activation_checkpoint.mode", t.take_flag("enable_activation_checkpointing") ? "full" : "");
  t.carry("save_every_n_steps", "checkpoint.interval");
  t.carry("checkpointer.keep_last_n_checkpoints", "checkpoint.keep_latest_k");
  t.carry("log_every_n_steps", "metrics.log_freq", "1");
  t.set("profiling.enable_profiling", t.take_flag("profiler.enabled") ? "true" : "");
  const std::map<std::string, std::string> loggers = {
      {"WandBLogger", "wandb"}, {"TensorBoardLogger", "tensorboard"}, {"MLFlowLogger", "mlflow"}};
  if (const std::string logger = take_component(t, "metric_logger"); loggers.contains(logger)) {
    t.set("metrics.enable_" + loggers.at(logger), "true");
    if (logger == "WandBLogger") {
      translate_tune_wandb(t);
    }
    if (const std::string address = t.take("metric_logger.tracking_uri"); !address.empty()) {
      t.needs_edit(fmt::format("metric_logger.tracking_uri = {}: export it as MLFLOW_TRACKING_URI before you train", address));
    }
  } else if (logger != "DiskLogger" && logger != "StdoutLogger" && !logger.empty()) {
    t.differs(fmt::format("metric_logger ({}) has no counterpart: the metrics are in metrics.jsonl", logger));
  }
  t.skip(
      "profiler metric_logger.log_dir log_level log_peak_memory_stats optimizer.fused optimizer.foreach loss.num_output_chunks "
      "save_adapter_weights_only custom_sharded_layers tensor_parallel_plan");
  t.leave_out(
      "compile metric_logger optimizer_in_bwd enable_activation_offloading activation_offloading_use_streams fsdp_cpu_offload "
      "fsdp.cpu_offload fsdp_reshard_after_forward memory_efficient_fsdp_wrap low_cpu_ram ac_mode ac_option "
      "cudnn_deterministic_mode "
      "enable_async_checkpointing save_last_epoch_only epochs_to_save checkpointer.recipe_checkpoint");
}

std::string recipe_of_torchtune(const ForeignValues& values) {
  if (values.contains("teacher_checkpointer.checkpoint_dir")) {
    return "distill";
  }
  const auto loss = values.find("loss._component_");
  return loss != values.end() && loss->second.front().ends_with("DPOLoss") ? "dpo" : "finetune";
}

}  // namespace

std::string take_component(Translation& t, const std::string& section) {
  const std::string path = t.take(section + "._component_");
  return path.starts_with("torchtune.") || path.starts_with("torch.") ? path.substr(path.rfind('.') + 1) : path;
}

TranslatedConfig translate_torchtune(const ConfigFile& file) {
  const ForeignValues values = interpolated(flatten_yaml(file.path.string(), file.text));
  if (!values.contains("optimizer._component_")) {
    fail_usage("{} has no optimizer, and only torchtune's training configs are translated. See rhea eval, generate and export",
               file.path.string());
  }
  Translation t("torchtune", recipe_of_torchtune(values), values);
  translate_tune_model(t, file.text);
  translate_tune_tokenizer(t, values);
  translate_tune_loss(t, file.text);
  translate_torchtune_data(t);
  translate_tune_batch(t, file.text, /*has_qat=*/values.contains("quantizer._component_"));
  translate_tune_optimizer(t);
  translate_tune_schedule(t);
  translate_tune_job(t);
  return t.finish();
}

}  // namespace rhea
