#include "rhea/finetune/finetuned_model.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log_details.h"
#include "rhea/core/storage.h"
#include "rhea/finetune/export/model_card.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/models/model.h"
#include "rhea/peft/lora.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/gguf/write_error.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"

#include <algorithm>
#include <filesystem>
#include "rhea/chat/find_template.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/shell_word.h"
#include "rhea/finetune/selection/shipped_answers.h"
#include "rhea/models/moe_linear.h"
#include "rhea/peft/trainable_tokens.h"
#include "rhea/pretrained/added_parameters.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/text_prompt.h"

namespace rhea {
namespace {

// An adapter that trains further has the template of its earlier run, which need not be that of the base.
bool has_template_of_parent(const Pretrained& tuned) {
  if (tuned.adapter.empty() || tuned.config.empty()) {
    return false;
  }
  const auto source_of = [](const std::filesystem::path& tokenizer) {
    const auto chat = find_chat_template(tokenizer);
    return chat ? without_prompt_settings(chat->source()) : std::string();
  };
  return source_of(tuned.config.parent_path()) != source_of(tuned.tokenizer);
}

// llama.cpp takes all but the adapter's matrices from the base. Returns what the run has relied on beside them; null: nothing.
const char* beyond_gguf_adapter(const FinetuneConfig& config, const Model& model, const Pretrained& tuned) {
  if (tuned.custom != nullptr) {
    return "a custom architecture";
  }
  if (has_token_rows(model)) {
    return "trained token embeddings";
  }
  if (needs_merging(tuned)) {
    return tuned.qat_type.empty() ? "the choice of the long LongRoPE factors" : "the rounding of model.qat";
  }
  if (!tuned.system_prompt.empty() || !tuned.tools.empty()) {
    return "the run's system prompt or tools";
  }
  const bool has_own_template = !config.dataset.chat_template.empty() || !tuned.chat_template_kwargs.empty();
  if (has_own_template || has_prompt_template(config.dataset)) {
    return "the run's template";
  }
  return has_template_of_parent(tuned) ? "the template of the run that this one started from" : nullptr;
}

// Returns false if it writes none.
bool write_gguf_adapter(const FinetuneConfig& config, const Model& model, const Pretrained& base, const Pretrained& tuned) {
  const std::filesystem::path path = std::filesystem::path(config.job.dump_folder) / "adapter.gguf";
  std::filesystem::remove(path);  // of earlier weights
  if (const char* lacking = beyond_gguf_adapter(config, model, tuned)) {
    const DetailScope shown(/*is_detail=*/!has_token_rows(model));
    const std::string command =
        fmt::format(". For llama.cpp and Ollama: rhea export {} model.gguf", shell_word(config.job.dump_folder));
    log_info("no adapter.gguf, because that format cannot hold {}{}", lacking, tuned.custom == nullptr ? command : "");
    return false;
  }
  try {
    save_gguf_adapter(path, model, base);
  } catch (const WriteError& error) {
    fail("{}. To write the results again: rhea resume {}", error.what(), shell_word(config.job.dump_folder));
  } catch (const InputError& error) {
    log_warning("no adapter for llama.cpp was written: {}", error.what());
    return false;
  }
  log_info("the adapter is in {}, for llama.cpp", path.string());
  return true;
}

void add_files_of(const std::filesystem::path& run, const std::string& folder, std::vector<std::string>& files) {
  for (const std::string& name : names_in(run / folder)) {
    files.push_back(fmt::format("{}/{}", folder, name));
  }
}

// Keeps a record of the same step, and its checksums, from vouching for files that are half old and half new.
void mark_as_being_replaced(const std::filesystem::path& run) {
  if (auto record = read_result_record(run)) {
    record->is_being_replaced = true;
    write_result_record(run, *record);
  }
  retry_storage([&run] { std::filesystem::remove(run / kChecksumsName); });
}

// Keeps the scores of other weights from standing beside results that are not evaluated. The history has them too.
void set_aside_scores(const std::filesystem::path& run, const ResultRecord& now) {
  const auto before = read_result_record(run);
  if (!before || before->weights_step() == now.weights_step() || !std::filesystem::exists(run / kHistoryName)) {
    return;
  }
  for (const std::string name : {kEvalResultsName, kEvalExamplesName}) {
    if (std::filesystem::exists(run / name) && std::ranges::count(now.files, name) == 0) {
      rename_path(run / name, run / (name + ".earlier"));
    }
  }
}

std::string trained_qat_type(const FinetuneConfig& config, const Model& model) {
  if (config.model.qat == "none") {
    return {};
  }
  if (std::ranges::none_of(model.linears(), [](const Linear& linear) { return static_cast<bool>(linear.replacement); })) {
    log_warning("model.qat had no effect, because this recipe does not call build_model(plan)");
    return {};
  }
  return config.model.qat;
}

// A full fine-tune keeps fp32: bf16 would round most of its small updates away.
at::ScalarType result_dtype(const FinetuneConfig& config, const Model& model) {
  const std::string& name = config.result.dtype;
  if (name != "auto") {
    return name == "float32" ? at::kFloat : name == "float16" ? at::kHalf : at::kBFloat16;
  }
  if (config.model.qat != "none") {
    return at::kFloat;  // rounded weights would quantize to other blocks
  }
  const auto is_fp32 = [](const Parameter& parameter) { return parameter.tensor.scalar_type() == at::kFloat; };
  return config.adapter.kind == "none" && std::ranges::all_of(model.parameters(), is_fp32) ? at::kFloat : at::kBFloat16;
}

DatasetConfig with_answers(DatasetConfig dataset, const ShippedAnswers& answers) {
  DatasetSpec spec = spec_of(dataset);
  spec.answer_kind = answers.kind;
  spec.main_metric = answers.main_metric;
  set_spec(dataset, std::move(spec));
  return dataset;
}

void apply_shipped_answers(const ShippedAnswers& answers, Pretrained& tuned, ResultRecord& record) {
  record.settings[kExactAnswersSetting] = fmt::to_string(answers.are_exact);
  if (answers.are_exact) {
    tuned.generation = {.temperature = 0, .top_p = {}, .repetition_penalty = 1, .top_k = {}};
    log_info("the answers are exact, so the model decodes greedily by default, as it is scored");
  }
}

}  // namespace

void make_trainable(Model& model, const LoraConfig& config, std::uint64_t seed) {
  const bool has_adapter = has_adapted_layers(model);
  if (config.kind == "none") {
    if (has_adapter || has_token_rows(model)) {
      merge_lora(model, at::kFloat);
    }
    train_weights(model);
  } else if (has_adapter) {
    const auto is_plain = [](const Linear& linear) { return linear.addition && !linear.addition->magnitude; };
    const bool is_lora = std::ranges::any_of(model.linears(), is_plain) || has_moe_adapter(model);
    if (config.kind == "dora" && is_lora) {
      fail_usage("adapter.kind=dora: the model has a LoRA adapter already. Merge it first with rhea export");
    }
    log_info("the model has a {} adapter already, which is trained further: of [adapter], only dropout has an effect",
             is_lora ? "LoRA" : "DoRA");
  } else {
    add_configured_lora(model, config, seed);
  }
}

void save_results(const FinetuneConfig& config, Model& model, const Pretrained& base, ResultRecord record,
                  const ShippedAnswers& answers, const DatasetConfig& trained_on) {
  const std::filesystem::path folder = config.job.dump_folder;
  if (const auto before = read_result_record(folder); before && before->weights_step() != record.weights_step()) {
    require_replaceable_model(folder);
  }
  const std::filesystem::path backup = back_up_results(folder);
  mark_as_being_replaced(folder);
  if (std::ranges::count(record.files, kAddedParametersName) > 0) {
    rename_path(folder / kNewAddedParametersName, folder / kAddedParametersName);
  }
  set_aside_scores(folder, record);
  Pretrained tuned = base;
  tuned.tokenizer = folder / "tokenizer";  // with the chat template of the training
  tuned.qat_type = trained_qat_type(config, model);
  apply_shipped_answers(answers, tuned, record);
  const Description trained{
      .recipe = find_finetune_recipe(config.job.recipe) != nullptr ? config.job.recipe : "finetune",
      .dataset = with_answers(trained_on, answers),
      .validation = config.validation,
      .eval = config.resolved_eval(),
      .step = record.weights_step(),
      .run = folder,
      .has_exact_answers = answers.are_exact,
      .calibration = answers.calibration.json(),
      .seq_len = std::max(config.training.seq_len, with_description(base, saved_runs_of(config.job)).description.seq_len)};
  const std::string description = description_json(trained, tuned);
  apply_text_prompts(trained, tuned);
  const bool has_adapter = config.adapter.kind != "none";
  if (has_adapter) {
    std::filesystem::remove(folder / kAdapterName / "README.md");
    save_adapter(folder / kAdapterName, model, tuned, config.adapter.dropout, description);
    log_info("the adapter is in {}, for PEFT", (folder / kAdapterName).string());
    if (!base.quantization.empty()) {
      const DetailScope shown(/*is_detail=*/false);
      log_info("it was trained on the base quantized to {}, which Rhea restores. PEFT applies it to the unquantized base",
               base.quantization);
    }
    add_files_of(folder, kAdapterName, record.files);
    if (write_gguf_adapter(config, model, base, tuned)) {
      record.files.emplace_back("adapter.gguf");
    }
  }
  const bool has_model = std::filesystem::exists(folder / kModelName);
  const bool wrote_model = read_result_record(folder).value_or(ResultRecord()).has_merged_model;
  const bool writes_model = !has_adapter || config.result.merged_model || (has_model && wrote_model);
  if (writes_model) {
    const at::ScalarType dtype = result_dtype(config, model);
    std::filesystem::remove(folder / kModelName / "README.md");
    save_pretrained(folder / kModelName, model, tuned, dtype, description);
    add_files_of(folder, kModelName, record.files);
    log_info("saved the model to {} (Hugging Face format)", (folder / kModelName).string());
  } else if (has_model) {
    log_warning("{} was left as it is and does not include this adapter", (folder / kModelName).string());
  }
  record.has_merged_model = has_adapter && writes_model;
  for (const Setting& setting : settings_of(config)) {
    if (setting.affects == Affects::kResults) {
      record.settings[setting.name] = setting.value;
    }
  }
  settle_backup(folder, backup, is_unedited_card);
  record.files.emplace_back(kChecksumsName);
  write_result_record(folder, record);
  if (!tuned.qat_type.empty()) {
    const DetailScope shown(/*is_detail=*/false);
    log_info("other programs need the quantized weights that were evaluated: rhea export {} model.gguf", shell_word(folder));
  }
  if (config.is_indexed()) {
    return;  // only the recipe knows what the model is for
  }
  if (!config.dataset.outputs.empty()) {
    log_info("to fill in a table: rhea predict {} FILE --output predicted.xlsx", shell_word(folder));
  } else if (trained.has_text_prompts()) {
    log_info("to apply it to a file: rhea predict {} FILE --output responses.jsonl", shell_word(folder));
  } else {
    log_info("to chat with it: rhea chat {}", shell_word(folder));
  }
}

}  // namespace rhea
