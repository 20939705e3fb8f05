#include "rhea/pretrained/finetune_run.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/peft/lora.h"
#include "rhea/peft/moe_lora.h"
#include "rhea/peft/trainable_tokens.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/hf/foreign_adapters.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/pretrained/vocabulary/grow_vocabulary.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Returns model.path as the run has it now: it is updated when the run resumes with a moved base.
std::string current_model_path(const fs::path& checkpoint, SavedRuns& runs) {
  std::string saved = read_finetune_config(checkpoint, runs).model.path;
  const fs::path run = fs::canonical(checkpoint).parent_path().parent_path();
  const bool has_moved = saved.starts_with('/') && !fs::exists(saved) && fs::exists(run / kConfigName);
  return has_moved ? read_finetune_config(run, runs).model.path : saved;
}

Pretrained open_finetune_checkpoint(const fs::path& checkpoint, SavedRuns& runs) {
  reject_custom_model(checkpoint);
  CheckpointIndex text_files = read_complete_index(checkpoint);  // tensors are verified when they are read
  text_files.model.clear();
  text_files.optimizer.clear();
  check_files(checkpoint, text_files);

  const FinetuneConfig config = read_finetune_config(checkpoint, runs);
  Pretrained source = open_starting_model(checkpoint, current_model_path(checkpoint, runs));
  if (config.adapter.kind == "none") {
    require_starting_model(checkpoint, source);  // the architecture comes from it
    source.adapter.clear();
    source.weights = checkpoint_weights(checkpoint, source.weights->encoder_folder());
    source.base = source.pinned_base = fs::canonical(checkpoint).string();
  } else {
    source.adapter = checkpoint;
  }
  source.tokenizer = tokenizer_of_checkpoint(checkpoint);
  apply_provenance(read_provenance(checkpoint).value_or(Provenance{.chat_date = config.dataset.chat_date}), source);
  infer_prompt_settings(config.dataset, source);
  adopt_rope_factors(checkpoint, source);
  return source;
}

std::string saved_dtype(const fs::path& model) {
  if (fs::exists(model / kArchitectureName)) {
    return {};
  }
  const JsonFile config(model / "config.json");
  return std::string(config.top().string("dtype", config.top().string("torch_dtype", "")));
}

// Prefers the fp32 master weights of the checkpoint to their rounded copy.
Pretrained open_master_weights(const fs::path& checkpoint, Pretrained rounded, SavedRuns& runs) {
  try {
    Pretrained master = open_finetune_checkpoint(checkpoint, runs);
    master.end_tokens = rounded.end_tokens;
    master.generation = rounded.generation;
    master.base = rounded.base;  // which other programs can open
    return master;
  } catch (const InputError& error) {
    log_warning("using the weights of {}, because the fp32 checkpoint does not open: {}", rounded.name, error.what());
    return rounded;
  }
}

// Prefers the weights that the run has selected so far to its last ones.
fs::path weights_so_far(const fs::path& run, const fs::path& newest) {
  const std::vector<std::int64_t> steps = list_complete_steps(run / "best");
  const fs::path best = steps.empty() || steps.back() == 0 ? newest : run / "best" / step_folder_name(steps.back());
  const auto data_of = [](const fs::path& folder) { return read_provenance(folder).value_or(Provenance()).data_fingerprint; };
  return data_of(best) == data_of(newest) ? best : newest;
}

Pretrained open_stored_base(const fs::path& checkpoint, const std::optional<Provenance>& provenance, const std::string& name) {
  const fs::path path = name;
  // The copy of a starting adapter moves with the run.
  const fs::path copy = fs::weakly_canonical(checkpoint / ".." / ".." / kBaseAdapterName);
  if (provenance && fs::path(provenance->pinned_base).filename() == kBaseAdapterName && fs::exists(copy) &&
      fs::weakly_canonical(path) == provenance->base) {
    return open_pretrained(copy.string());
  }
  if (path.is_absolute() && !fs::exists(path)) {
    fail_usage("{} needs its base model {}, which is not there. If it has moved: rhea resume RUN model.path=NEW_PATH",
               checkpoint.string(), name);
  }
  if (is_same_file(path, checkpoint / ".." / "..")) {
    fail_usage("{}: its base model {} has been replaced by this run itself", checkpoint.string(), name);
  }
  if (provenance) {
    const std::string base = base_to_open(*provenance, fs::exists(path) ? fs::canonical(path).string() : name);
    const bool took_adapter = has_weights_and_adapter(base) && !has_merged_adapter(base);  // as releases up to 0.4.0 did
    return took_adapter ? open_as_adapter(base) : open_pretrained(base);
  }
  // Releases without rhea.json took a full fine-tune's model/, not its master weights.
  const bool is_full_run = fs::exists(path / kResultName) && !fs::exists(path / kAdapterName);
  return open_pretrained(is_full_run ? (path / kModelName).string() : name);
}

// Earlier releases took only the adapter of a torchtune folder, and their runs keep doing so.
bool began_with_unmerged_adapter(const Provenance& provenance, const Pretrained& start) {
  return start.adapter.empty() && has_weights_and_adapter(start.tokenizer) &&
         JsonFile(start.tokenizer / "adapter_config.json").top().has("base_model_name_or_path") &&
         provenance.base_fingerprint != weights_fingerprint(start, /*with_adapter=*/true);
}

}  // namespace

void warn_of_prompt_template(const DatasetConfig& config) {
  if (const std::string layout = table_prompt_layout(config); !layout.empty()) {
    log_info("in a chat, this model expects a line per input column: {:?}", layout);
  }
  if (has_prompt_template(config)) {
    log_info("in a chat, a message fills the field of this model's prompt template, or is the whole prompt if it has several");
  }
}

FinetuneConfig read_finetune_config(const fs::path& folder) {
  SavedRuns runs;
  return read_finetune_config(folder, runs);
}

FinetuneConfig read_finetune_config(const fs::path& folder, SavedRuns& runs) {
  FinetuneConfig config;
  read_saved_config(config, *runs.read(folder / kConfigName));
  return config;
}

bool holds_finetune(const fs::path& folder, SavedRuns& runs) {
  return fs::exists(folder / kConfigName) && finetune_recipe_of(runs.read(folder / kConfigName)->config) != nullptr;
}

Pretrained open_starting_model(const fs::path& checkpoint, const std::string& name) {
  const auto provenance = read_provenance(checkpoint);
  Pretrained start = open_stored_base(checkpoint, provenance, name);
  grow_for_tokens(start, provenance.value_or(Provenance()).trained_tokens);
  if (provenance && began_with_unmerged_adapter(*provenance, start)) {
    return open_as_adapter(start.tokenizer);
  }
  return start;
}

void require_starting_model(const fs::path& checkpoint, const Pretrained& start) {
  if (const auto provenance = read_provenance(checkpoint)) {
    require_recorded_base(*provenance, checkpoint, start, start.name, weights_fingerprint(start, /*with_adapter=*/true));
  }
}

// A checkpoint records only the tokens that its own run added, and a run on an adapter adds none.
std::vector<std::int32_t> adapted_tokens(fs::path adapter) {
  SavedRuns runs;
  while (fs::exists(adapter / kIndexName)) {
    const Pretrained start = open_starting_model(adapter, current_model_path(adapter, runs));
    if (start.adapter.empty()) {
      return read_provenance(adapter).value_or(Provenance()).trained_tokens;
    }
    adapter = start.adapter;
  }
  return tokens_of_adapter(adapter);
}

fs::path weights_of_result(const fs::path& run, const FinetuneConfig& config) {
  ResultRecord record = read_result_record(run).value_or(ResultRecord());
  if (record.is_of_earlier_release() && (config.eval.keep_best || config.eval.patience > 0)) {
    const std::vector<std::int64_t> best = list_complete_steps(run / "best");
    record.best_step = best.empty() ? 0 : best.back();
  }
  if (record.best_step > 0) {
    return run / "best" / step_folder_name(record.best_step);
  }
  return run / config.checkpoint.folder / step_folder_name(record.step);
}

Pretrained open_finetune_run(const fs::path& path, SavedRuns& runs, bool as_base) {
  reject_custom_model(path);
  const FinetuneConfig config = read_finetune_config(path, runs);
  if (as_base) {
    warn_of_prompt_template(config.dataset);
  }
  if (fs::exists(path / kIndexName)) {
    return open_finetune_checkpoint(path, runs);
  }
  const bool has_adapter = fs::exists(path / kAdapterName);
  const fs::path result = path / (has_adapter ? kAdapterName : kModelName);
  const ResultRecord record = read_result_record(path).value_or(ResultRecord());
  const std::int64_t result_step = fs::exists(result) ? record.step : -1;
  const std::vector<std::int64_t> steps = list_complete_steps(path / config.checkpoint.folder);
  const std::int64_t newest = steps.empty() ? -1 : steps.back();
  const fs::path checkpoint = path / config.checkpoint.folder / step_folder_name(newest);
  const bool is_rolled_back = newest >= 0 && newest < result_step && is_unfinished_run(path);
  if (newest > result_step || is_rolled_back || (newest >= 0 && record.is_being_replaced)) {
    const bool has_result = result_step > 0 && !record.is_being_replaced;
    reject_unfinished_run(path, weights_so_far(path, checkpoint),
                          has_result ? fmt::format(", or {} for its earlier result", result.string()) : "");
  }
  if (result_step < 0) {
    fail_usage("{}: this run has no checkpoint and no fine-tuned model yet", path.string());
  }
  Pretrained source = open_pretrained(result.string(), runs);
  source.chat_date = config.dataset.chat_date;
  if (has_adapter || newest < result_step || (!as_base && saved_dtype(result) == "float32")) {
    return source;
  }
  return open_master_weights(weights_of_result(path, config), std::move(source), runs);
}

void add_configured_lora(Model& model, const LoraConfig& lora, std::uint64_t seed) {
  add_lora(model,
           {.rank = lora.rank,
            .alpha = lora.alpha,
            .rank_stabilized = lora.rank_stabilized,
            .targets = lora.targets,
            .use_dora = lora.kind == "dora",
            .expert_rank = lora.expert_rank},
           seed);
}

void load_checkpoint_adapter(Model& model, const fs::path& checkpoint, bool verifies_base) {
  SavedRuns runs;
  const Pretrained start = open_starting_model(checkpoint, current_model_path(checkpoint, runs));
  if (verifies_base) {
    require_starting_model(checkpoint, start);
  }
  if (start.adapter.empty()) {
    add_configured_lora(model, read_finetune_config(checkpoint, runs).adapter, /*seed=*/0);
  } else {
    load_adapter(model, start, verifies_base);
  }
  const auto provenance = read_provenance(checkpoint);
  if (!provenance && read_checkpoint_index(checkpoint).values_json.find(frozen_fingerprint(model)) == std::string::npos) {
    fail("{} belongs to another model: the weights of {} have changed since it was trained", checkpoint.string(), start.name);
  }
  for (Parameter* matrix : token_matrices(model)) {
    add_token_rows(model, *matrix, provenance.value_or(Provenance()).trained_tokens);
  }
  std::vector<NamedTensor> trained;
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      trained.push_back({parameter.name, parameter.tensor.detach()});
    }
  }
  check_and_copy(read_checkpoint_model(checkpoint), trained, checkpoint.string());
}

}  // namespace rhea
