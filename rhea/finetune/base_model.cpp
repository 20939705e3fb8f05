#include "rhea/finetune/base_model.h"

#include <algorithm>
#include "rhea/chat/prompt_settings.h"
#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log_details.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/storage.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/finetune/chat_tokens.h"
#include "rhea/finetune/pictures/picture_plan.h"
#include "rhea/finetune/plan/parent_model.h"
#include "rhea/finetune/plan/table_plan.h"
#include "rhea/finetune/stop_tokens.h"
#include "rhea/finetune/tokens/added_tokens.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/model_files.h"
#include "rhea/hub/ollama_store.h"
#include "rhea/hub/snapshot.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/gguf/export_check.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/pretrained/quantize_on_load.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/train/build.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/checks/same_job.h"
#include "rhea/train/run/protect_inputs.h"
#include "rhea/train/run/read_differently.h"
#include "rhea/train/run/run_changes.h"
#include "rhea/train/run_folder.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Exempts the checkpoint of another run from that run's checkpoint.keep_latest_k.
// Keeps that run from replacing a model/ that an adapter names as its base, too.
void keep_base(const fs::path& base, const std::string& run) {
  const bool is_result = base.filename() == kModelName && fs::exists(base.parent_path() / kResultName);
  if (base.empty() || (!is_result && !fs::exists(base / kIndexName)) || fs::exists(keep_marker(base))) {
    return;
  }
  try {
    write_file(keep_marker(base), fmt::format("The base model of {}. Delete this file to let its run remove or replace it.\n",
                                              fs::absolute(run).string()));
  } catch (const InputError& error) {
    log_warning("{}. The fine-tune needs {}, so do not let its run delete it", error.what(), base.string());
  }
}

// Another run replaces its adapter when it trains further, so this one starts from a copy. Returns the name to pin.
std::string keep_base_adapter(const fs::path& adapter, const fs::path& run, bool writes) {
  if (!fs::exists(adapter / "adapter_config.json") || !fs::exists(adapter.parent_path() / kResultName)) {
    return adapter.string();
  }
  const fs::path copy = fs::weakly_canonical(run) / kBaseAdapterName;
  if (writes) {
    write_folder(copy, [&](const fs::path& folder) {
      for (const std::string& name : names_in(adapter)) {
        if (fs::is_regular_file(adapter / name)) {
          write_file(folder / name, read_file(adapter / name));
        } else if (name == kNamedTemplatesFolder) {
          copy_contents(adapter / name, folder / name);
        }
      }
    });
  }
  return copy.string();
}

// Returns what the checkpoint recorded. For one without rhea.json, fingerprints the earlier model.path if that is still there.
Provenance recorded_provenance(const fs::path& checkpoint, const std::string& model_path) {
  if (auto provenance = read_provenance(checkpoint)) {
    return std::move(*provenance);
  }
  const std::string before = read_finetune_config(checkpoint).model.path;
  if (before == model_path || (before.starts_with('/') && !fs::exists(before))) {
    return {};
  }
  return {.pinned_base = before,
          .base_fingerprint = weights_fingerprint(open_starting_model(checkpoint, before), /*with_adapter=*/true)};
}

// Names the base together with the adapter that is on top of it.
Provenance identify_base(const std::string& name, const Pretrained& base) {
  return {.base = fs::exists(name) ? fs::canonical(name).string() : name,
          .pinned_base = base.adapter.empty() ? base.pinned_base : fs::canonical(base.adapter).string(),
          .system_prompt = base.system_prompt,
          .chat_date = base.chat_date,
          .stop_tokens = base.end_tokens,
          .rope_factors = base.rope_factors,
          .thinking = base.thinking,
          .chat_template_kwargs = base.chat_template_kwargs,
          .tools = base.tools};
}

Pretrained open_new_base(const fs::path& name, SavedRuns& runs) {
  const bool is_finetune = fs::exists(name / kResultName) && fs::exists(name / kConfigName);
  return is_finetune ? open_finetune_run(name, runs, /*as_base=*/true) : open_pretrained(name.string(), runs);
}

// A resumed run opens the checkpoint that it pinned. Its adapter should still name the model/ that PEFT can open.
void restore_portable_name(Pretrained& base, const fs::path& name, SavedRuns& runs) {
  if (!fs::exists(fs::path(base.base) / kIndexName) || !fs::exists(name / kModelName) || is_unfinished_run(name)) {
    return;
  }
  if (const Pretrained now = open_new_base(name, runs); now.pinned_base == base.pinned_base) {
    base.base = now.base;
  }
}

// A run keeps the weights of the run that it started from. A repeated command means those that the name stands for now.
void require_same_parent(const FinetuneConfig& config, const Pretrained& base, SavedRuns& runs) {
  constexpr const char* kAdapterWeights = "adapter_model.safetensors";
  const fs::path name = config.model.path;
  const bool kept_adapter = base.adapter.filename() == kBaseAdapterName && fs::exists(base.adapter / kAdapterWeights);
  const bool kept_checkpoint = base.adapter.empty() && fs::exists(fs::path(base.pinned_base) / kIndexName);
  if (is_resumed_by_name(config) || !fs::exists(name) || fs::exists(name / kIndexName) || (!kept_adapter && !kept_checkpoint)) {
    return;
  }
  const LogFilter only_a_check(LogFilter::Drops::kAll);
  const Pretrained now = open_new_base(name, runs);
  const auto checksum = [](const fs::path& file) { return fs::exists(file) ? xxh64_of_file(MappedFile(file)) : 0; };
  if (kept_adapter ? checksum(now.adapter / kAdapterWeights) != checksum(base.adapter / kAdapterWeights)
                   : !is_same_file(now.pinned_base, base.pinned_base)) {
    fail_usage(
        "{} has other weights than when the run in {} began. For a run on the new ones, choose another job.dump_folder. To "
        "continue "
        "on the earlier ones: rhea resume {}",
        name.string(), config.job.dump_folder, shell_word(config.job.dump_folder));
  }
}

void record_prompt_settings(const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer, Pretrained& base) {
  base.chat_date = config.chat_date;
  if (base.thinking.empty()) {
    base.thinking = kThinkingOfTemplate;
  }
  if (dataset.format == nullptr) {
    return;  // plain text leaves the base's way of chatting as it is
  }
  const std::string earlier = std::exchange(base.system_prompt, common_system_prompt(config).value_or(config.system_prompt));
  if (!earlier.empty() && base.system_prompt.empty()) {
    log_warning(
        "{} was fine-tuned with a system prompt that this run does not keep. To keep it, set dataset.system_prompt to {:?}",
        base.name, earlier);
  }
  const std::string earlier_tools = std::exchange(base.tools, common_tools(config));
  if (!earlier_tools.empty() && base.tools.empty()) {
    log_warning("{} was fine-tuned with default tools that this run does not keep. To keep them, set dataset.tools", base.name);
  }
  const DatasetConfig resolved = resolve_format(config);
  if (!uses_chat_template(resolved)) {
    return;
  }
  base.chat_template_kwargs = config.chat_template_kwargs;
  base.thinking = trained_thinking(resolved, tokenizer);
  if (base.thinking == kThinkingOn || base.thinking == kThinkingOff) {
    log_info("thinking is {} (dataset.thinking), also by default in evaluation, chat, the server and exports",
             base.thinking == kThinkingOn ? "on" : "off");
  }
}

// The features of pictures are data, too.
std::uint64_t hash_of_encoder(const FinetuneConfig& config, const Pretrained& base) {
  const auto encoder = reads_pictures(config.dataset) ? open_image_encoder(base) : nullptr;
  return encoder != nullptr ? encoder->encoder_hash() : 0;
}

void require_same_data(const FinetuneConfig& config, const Provenance& recorded, const Provenance& now) {
  const bool restarts_data = std::ranges::count(config.checkpoint.exclude_from_loading, "data") > 0;
  if (!restarts_data && !recorded.data_fingerprint.empty() && recorded.data_fingerprint != now.data_fingerprint) {
    fail_usage(
        "the data or its template has changed since the run in {0} was trained. For a new run, choose another job.dump_folder, "
        "and with model.path={0} it starts from this one and is compared with it; to continue this one on the new data, add "
        "checkpoint.exclude_from_loading=data",
        config.job.dump_folder);
  }
}

// The frozen copies of the base, as a reference or a baseline, are then quantized as the trained model is.
void choose_qat_type(const FinetuneConfig& config, Pretrained& base) {
  const std::string earlier = std::exchange(base.qat_type, config.model.qat == "none" ? "" : config.model.qat);
  if (!earlier.empty() && base.qat_type.empty()) {
    log_warning("{0} was trained for {1}, but this run trains its unquantized weights. To keep that, add model.qat={1}",
                base.name, earlier);
  }
}

// The run's scores and its best weights belong to one type.
void require_same_qat(const FinetuneConfig& config, const Provenance& recorded, const Provenance& now) {
  if (recorded.qat_type != now.qat_type) {
    fail_usage(
        "model.qat cannot change when a run resumes. Start a new run from this one: model.path={} job.dump_folder=NEW_FOLDER",
        config.job.dump_folder);
  }
}

// Bundled configs spell out the defaults, which asks for nothing.
bool is_chosen(const FinetuneConfig& config, const std::string& key, bool has_default_value) {
  const auto origin = config.job.origins.find(key);
  return origin != config.job.origins.end() &&
         origin->second >= (has_default_value ? ValueOrigin::kCommandLine : ValueOrigin::kFile);
}

// Some modules, such as experts, may have a value of their own.
void require_adapter_value(const JsonView& peft, std::string_view in_peft, const std::string& key, double value) {
  const auto has_value = [value](const auto& module) { return module.second.number() == value; };
  const bool is_in_pattern = peft.has(key + "_pattern") && std::ranges::any_of(peft[key + "_pattern"].fields(), has_value);
  if (peft.has(in_peft) && peft[in_peft].number() != value && !is_in_pattern) {
    fail_usage(
        "the model has an adapter of {0} {1}, which this run would continue. Set adapter.{0}={1}. For a new adapter, first "
        "merge this one with rhea export",
        key, peft[in_peft].number());
  }
}

void require_same_rank_and_alpha(const FinetuneConfig& config, const fs::path& adapter) {
  const LoraConfig& own = config.adapter;
  if (own.is_none() || !fs::exists(adapter / "adapter_config.json")) {
    return;
  }
  const JsonFile file(adapter / "adapter_config.json");
  if (is_chosen(config, "adapter.rank", own.rank == LoraConfig().rank)) {
    require_adapter_value(file.top(), "r", "rank", static_cast<double>(own.rank));
  }
  if (is_chosen(config, "adapter.alpha", own.alpha == LoraConfig().alpha)) {
    require_adapter_value(file.top(), "lora_alpha", "alpha", own.alpha);
  }
}

void log_learning_rate(const FinetuneConfig& config, const Pretrained& base) {
  constexpr double kHighForAllWeights = 1e-4;
  const bool is_full = config.adapter.is_none();
  const char* adapter = !base.adapter.empty() ? "adapter" : config.adapter.is_dora() ? "DoRA" : "LoRA";
  log_detail("{} fine-tuning with optimizer.lr = {}", is_full ? "full" : adapter, config.optimizer.lr);
  const auto origin = config.job.origins.find("optimizer.lr");
  const bool is_default = origin != config.job.origins.end() && origin->second == ValueOrigin::kDerived;
  if (is_full && !is_default && config.optimizer.name != "SGD" && config.optimizer.lr >= kHighForAllWeights) {
    log_warning("this learning rate suits LoRA, but full fine-tuning may forget what the model knew: 5e-6 to 5e-5 is usual");
  }
}

}  // namespace

Pretrained open_model_header(const std::string& name, bool needs_tokenizer, SavedRuns& runs) {
  if (!looks_like_hub_name(name) || is_ollama_name(name) || !parse_model_name(name)) {
    return open_new_base(name, runs);
  }
  Pretrained header{.name = name, .args = read_model_args(name)};
  if (!needs_tokenizer) {
    return header;
  }
  const HubSnapshot snapshot(*parse_model_name(name));
  std::vector<RepositoryFile> files = choose_model_files(snapshot.name(), snapshot.files());
  const auto has = [&](std::string_view path) { return std::ranges::count(files, path, &RepositoryFile::path) > 0; };
  if (!has("config.json") || has("adapter_config.json")) {
    return open_pretrained(name);
  }
  std::erase_if(files, [](const RepositoryFile& file) { return file.path.ends_with(".safetensors"); });
  snapshot.download(files);
  header.tokenizer = snapshot.folder();
  if (const auto eos = load_tokenizer(header.tokenizer)->eos_id()) {
    header.end_tokens.push_back(*eos);
  }
  return header;
}

Pretrained open_base_model(const FinetuneConfig& config, const RunFolder& folder) {
  const auto& checkpoints = folder.start().checkpoints;
  const auto runs = saved_runs_of(config.job);
  Pretrained base;
  if (!checkpoints.empty()) {
    base = open_starting_model(checkpoints.front(), config.model.path);
    if (folder.start().resumes) {
      require_same_parent(config, base, *runs);
    }
  } else if (folder.access() == RunFolder::Access::kWrite) {
    base = open_new_base(config.model.path, *runs);
  } else {
    base = open_model_header(config.model.path, /*needs_tokenizer=*/!config.dataset.path.empty() || !config.teacher().empty(),
                             *runs);
  }
  restore_portable_name(base, config.model.path, *runs);
  require_input_survives(config, "the base of model.path", base.pinned_base);
  add_configured_tokens(config, base);
  apply_image_tokens(config, base);
  if (config.model.quantize != "none" && base.weights != nullptr) {
    const auto resumed = checkpoints.empty() ? std::nullopt : read_provenance(checkpoints.front());
    request_quantization(base, config.model.quantize, resumed ? resumed->quantization : std::string(base.quantization));
  }
  return base;
}

Provenance plan_finetune_without_text(const FinetuneConfig& config, const RunFolder& folder, Pretrained& base,
                                      const std::string& fingerprint, const std::string& data_fingerprint) {
  if (!folder.start().checkpoints.empty()) {
    adopt_rope_factors(folder.start().checkpoints.front(), base);
  }
  choose_rope_factors(base, config.training.seq_len);
  if (const auto reason = base.weights ? why_not_exportable(base, config.dataset.chat_template) : std::nullopt) {
    log_warning("{}", *reason);
  }
  Provenance provenance = identify_base(config.model.path, base);
  record_base(base, fingerprint, provenance);
  require_same_on_all_ranks(folder.world(), describe_base(provenance));
  provenance.data_fingerprint = data_fingerprint;
  provenance.quantization = config.adapter.is_none() ? "" : base.quantization;
  choose_qat_type(config, base);
  provenance.qat_type = base.qat_type;
  if (folder.start().checkpoints.empty()) {
    if (!base.adapter.empty()) {
      require_same_rank_and_alpha(config, base.adapter);
      provenance.pinned_base = keep_base_adapter(provenance.pinned_base, config.job.dump_folder, folder.is_writer());
    }
  } else {
    const fs::path& checkpoint = folder.start().checkpoints.front();
    const Provenance recorded = recorded_provenance(checkpoint, provenance.base);
    require_recorded_base(recorded, checkpoint, base, config.model.path, provenance.base_fingerprint);
    if (folder.start().resumes) {
      if (!is_read_differently(checkpoint, config)) {
        require_same_data(config, recorded, provenance);
      }
      require_same_qat(config, recorded, provenance);
    }
    provenance.trained_tokens = recorded.trained_tokens;
  }
  if (folder.is_writer()) {
    keep_base(provenance.pinned_base, config.job.dump_folder);
    if (!config.adapter.is_none()) {
      keep_base((fs::path(base.base) / "").parent_path(), config.job.dump_folder);
    }
  }
  log_learning_rate(config, base);
  return provenance;
}

Provenance plan_finetune(const FinetuneConfig& config, const RunFolder& folder, Pretrained& base, const Dataset& dataset,
                         const Tokenizer& tokenizer, const std::string& fingerprint) {
  learn_answer_end(base, config.dataset, dataset, tokenizer, folder.start().resumes);
  const UsedTokens used = find_added_tokens(dataset, tokenizer);
  keep_response_tokens(config, used, tokenizer, base, folder.start().resumes);
  record_prompt_settings(config.dataset, dataset, tokenizer, base);
  if (config.dataset.thinking == "auto") {
    folder.spec().data.thinking = base.thinking == kThinkingOn ? ThinkingChoice::kOn : ThinkingChoice::kOff;
  }
  const std::string data = fmt::format("{:016x}", hash_of_tokens(dataset.corpora) ^ hash_of_encoder(config, base));
  std::vector<std::int32_t> trained_tokens;
  if (folder.start().checkpoints.empty()) {
    trained_tokens = choose_trained_tokens(config, base, dataset, used, tokenizer);  // may reject the run before it writes
  }
  Provenance provenance = plan_finetune_without_text(config, folder, base, fingerprint, data);
  if (folder.start().checkpoints.empty()) {
    provenance.trained_tokens = std::move(trained_tokens);
  }
  if (is_table(config.dataset) && reads_pictures(config.dataset)) {
    folder.spec().data.picture_columns = require_readable_pictures(config.dataset);
  }
  if (is_table(config.dataset)) {
    plan_table(config, folder, dataset, tokenizer);
  } else {
    plan_refined_table(config, folder, tokenizer);
    warn_of_prompt_template(config.dataset);
  }
  return provenance;
}

}  // namespace rhea
