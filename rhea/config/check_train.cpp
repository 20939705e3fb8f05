#include "rhea/config/rules/rules.h"
#include "rhea/config/run_config.h"
#include "rhea/config/scaling/auto_settings.h"
#include "rhea/config/spec/column_kind.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"

namespace rhea {
namespace {

void check_folders(const TrainConfig& config) {
  const std::string& dump_folder = config.job.dump_folder;
  if (dump_folder.empty()) {
    fail_usage("job.dump_folder is empty: name a folder for the run");
  }
  for (const std::string& path : config.dataset.path) {
    if (is_same_file(path, dump_folder)) {
      fail_usage(
          "job.dump_folder = {} is also in dataset.path, so the run would read its own output. Choose another job.dump_folder",
          dump_folder);
    }
  }
  if (config.dataset.cache_folder.empty()) {
    fail_usage("dataset.cache_folder is empty: name a folder for tokenized data");
  }
}

void check_batch(const TrainConfig& config) {
  const TrainingConfig& training = config.training;
  const ParallelismConfig& parallelism = config.parallelism;
  const std::int64_t global = training.global_batch_size, local = training.local_batch_size;
  if (global == 0) {
    fail_usage("training.global_batch_size = 0: expected at least 1, or -1 for local_batch_size times the number of ranks");
  }
  if (global > 0 && global % local != 0 && !has_auto_flavor(config)) {  // which may still choose the local one
    fail_usage("training.global_batch_size = {} is not a multiple of training.local_batch_size = {}", global, local);
  }
  if (parallelism.data_parallel_replicate_degree == 0) {
    fail_usage("parallelism.data_parallel_replicate_degree = 0: expected at least 1, or -1 for as many as there are ranks for");
  }
  if (parallelism.data_parallel_shard_degree == 0) {
    fail_usage("parallelism.data_parallel_shard_degree = 0: expected at least 1, or -1 for all ranks");
  }
  const ParallelismConfig usual;
  const bool has_pipeline_keys =
      parallelism.pipeline_parallel_schedule != usual.pipeline_parallel_schedule ||
      parallelism.pipeline_parallel_layers_per_stage != usual.pipeline_parallel_layers_per_stage ||
      parallelism.pipeline_parallel_first_stage_less_layers != usual.pipeline_parallel_first_stage_less_layers ||
      parallelism.pipeline_parallel_last_stage_less_layers != usual.pipeline_parallel_last_stage_less_layers;
  if (has_pipeline_keys && parallelism.pipeline_parallel_degree == 1) {
    log_warning("the parallelism.pipeline_parallel_* settings have no effect with parallelism.pipeline_parallel_degree=1");
  }
}

void check_optimizer(const OptimizerConfig& optimizer) {
  const bool is_muon = optimizer.name == "Muon";
  if (optimizer.name != "SGD" && optimizer.momentum != 0) {
    fail_usage("optimizer.momentum = {} has no effect with optimizer.name={}: leave it out ({} has optimizer.{} instead)",
               optimizer.momentum, optimizer.name, optimizer.name, is_muon ? "muon_momentum" : "beta1");
  }
}

void check_streaming(const DatasetConfig& dataset) {
  if (dataset.streaming && dataset.format != "text") {
    fail_usage("dataset.streaming is for pre-training on plain text: leave it out");
  }
  if (!dataset.streaming && dataset.streaming_window_mb != DatasetConfig().streaming_window_mb) {
    log_warning("dataset.streaming_window_mb has no effect without dataset.streaming");
  }
}

// Refuses a setting that the other settings would make useless.
void check_choices(const TrainConfig& config) {
  check_optimizer(config.optimizer);
  check_rules(RunFeatures(config), config.base_model().empty() ? "" : "fine-tuning");
  check_streaming(config.dataset);
  if (!config.validation.enable && !(config.validation.split.empty() && config.validation.path.empty())) {
    log_warning("validation.{} has no effect without validation.enable=true", config.validation.split.empty() ? "path" : "split");
  }
  if (config.validation.steps == 0) {
    fail_usage("validation.steps = 0: expected at least 1, or -1 for the whole set (validation.enable=false turns it off)");
  }
  const CheckpointConfig& checkpoint = config.checkpoint;
  if (!checkpoint.enable && checkpoint.load_step >= 0) {
    fail_usage("checkpoint.load_step = {} needs checkpoint.enable=true", checkpoint.load_step);
  }
  if (!checkpoint.enable && !checkpoint.initial_load_path.empty()) {
    fail_usage("checkpoint.initial_load_path = \"{}\" needs checkpoint.enable=true", checkpoint.initial_load_path);
  }
  const ProfilingConfig& profiling = config.profiling;
  if (profiling.enable_profiling && profiling.profiler_warmup + profiling.profiler_active > profiling.profile_freq) {
    fail_usage(
        "profiling.profiler_warmup = {} and profiling.profiler_active = {} together are more steps than profiling.profile_freq = "
        "{}",
        profiling.profiler_warmup, profiling.profiler_active, profiling.profile_freq);
  }
}

void check_table_keys(const DatasetConfig& dataset) {
  if (dataset.inputs.empty() != dataset.outputs.empty()) {
    fail_usage("a table needs both its inputs and its outputs, as in dataset.inputs=subject,body dataset.outputs=team");
  }
  if (dataset.inputs.empty()) {
    return;
  }
  if ((!dataset.column_map.empty() && !maps_only_mark(dataset)) || dataset.prompt_template != DatasetConfig().prompt_template) {
    fail_usage("dataset.inputs and dataset.outputs replace dataset.column_map and dataset.prompt_template: leave those out");
  }
  if (dataset.format != "auto" && dataset.format != "chat") {
    fail_usage("dataset.inputs and dataset.outputs work only with dataset.format=chat, but the format is {}", dataset.format);
  }
}

// Refuses settings that the data's format does not use.
void check_format(const DatasetConfig& dataset, bool has_tokenizer) {
  check_table_keys(dataset);
  if (dataset.format == "auto") {
    return;  // checked once the format is detected
  }
  const DatasetConfig defaults;
  const auto refuse_unused = [&](bool is_set, std::string_view key, std::string_view users) {
    if (is_set) {
      fail_usage("dataset.{} works only with dataset.format={}, but the format is {}", key, users, dataset.format);
    }
  };
  const bool is_text = dataset.format == "text", is_instruct = dataset.format == "instruct";
  const bool is_chat = !is_text && !is_instruct && !dataset.format.starts_with("preference_text");
  refuse_unused(!is_text && dataset.text_key != defaults.text_key, "text_key", "text");
  refuse_unused(!is_text && !dataset.document_start.empty(), "document_start", "text");
  refuse_unused(is_text && !dataset.column_map.empty(), "column_map", "instruct, chat or preference");
  refuse_unused(is_text && dataset.train_on != defaults.train_on, "train_on", "instruct, chat or preference");
  refuse_unused(!is_instruct && dataset.prompt_template != defaults.prompt_template, "prompt_template", "instruct");
  refuse_unused(!is_chat && !dataset.chat_template.empty(), "chat_template", "chat or preference");
  refuse_unused(!is_chat && dataset.chat_date != defaults.chat_date, "chat_date", "chat or preference");
  refuse_unused(!is_chat && !dataset.system_prompt.empty(), "system_prompt", "chat or preference");
  refuse_unused(!is_chat && !dataset.tools.empty(), "tools", "chat or preference");
  refuse_unused(!is_chat && !dataset.chat_template_kwargs.empty(), "chat_template_kwargs", "chat or preference");
  refuse_unused(!is_chat && dataset.thinking != "auto" && dataset.thinking != "verbatim", "thinking", "chat or preference");
  if (!is_text && !has_tokenizer) {
    fail_usage("dataset.format={} needs tokenizer.path: a tokenizer can only be trained on plain text", dataset.format);
  }
}

void check_rows(const DatasetConfig& dataset) {
  const bool whole_documents = dataset.packing != "concat";
  if (whole_documents && !dataset.document_mask) {
    fail_usage(
        "dataset.packing = \"{}\" packs whole documents, which must not see each other: set model.document_mask=true, or "
        "use dataset.packing=concat",
        dataset.packing);
  }
  if (!whole_documents && dataset.overlong != "split" && dataset.overlong != "auto") {
    fail_usage(
        "dataset.overlong = \"{}\" needs dataset.packing=greedy or none: dataset.packing=concat always splits documents "
        "where a sequence ends",
        dataset.overlong);
  }
  if (!dataset.weights.empty() && dataset.weights.size() != dataset.path.size()) {
    fail_usage("dataset.weights has {} numbers, but dataset.path has {} paths: give each path one weight", dataset.weights.size(),
               dataset.path.size());
  }
}

}  // namespace

void check_dataset(const DatasetConfig& config) {
  if (config.path.empty()) {
    fail_usage(
        "dataset.path is not set: name a folder or files of text, .jsonl, .json, .csv, .tsv, .parquet, .arrow or .bin "
        "(dataset.path=my_texts/)");
  }
  check_format(config, /*has_tokenizer=*/true);
}

void check_training(const TrainConfig& config, bool has_tokenizer) {
  check_folders(config);
  check_batch(config);
  check_choices(config);
  check_format(config.dataset, has_tokenizer || !config.tokenizer.path.empty());
  check_rows(config.dataset);
  parse_output_kinds(config.dataset.output_kinds);
  if (config.dataset.inputs.empty() && config.dataset.response_form != DatasetConfig().response_form) {
    fail_usage(
        "dataset.response_form is for tables: it needs dataset.inputs and dataset.outputs. A run on pairs or prompts keeps the "
        "form of its model");
  }
  if (config.dataset.inputs.empty() && !config.dataset.constrain_copies) {
    fail_usage("dataset.constrain_copies is for tables: it needs dataset.inputs and dataset.outputs");
  }
}

void refuse_pairs(const DatasetConfig& config) {
  if (config.format == "prompt") {
    fail_usage("dataset.format=prompt is for rhea grpo. To train on the responses, use dataset.format=chat");
  }
  if (config.format.starts_with("preference")) {
    fail_usage(
        "dataset.format={}: this recipe cannot train on pairs of answers. To train on the chosen answers only, use "
        "dataset.format=chat dataset.column_map=messages=chosen; to train on the pairs, use rhea dpo (job.recipe=dpo)",
        config.format);
  }
}

}  // namespace rhea
