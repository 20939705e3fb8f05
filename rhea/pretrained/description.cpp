#include "rhea/pretrained/description.h"

#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/migrate.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/gguf/tensor_types.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/pretrained/text_prompt.h"
#include "rhea/tokenizers/tokenizer.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// The keys that travel with a model. None may hold a path or an example.
constexpr auto kSharedKeys = std::to_array<std::string_view>(
    {"result.recipe", "result.step", "result.seq_len", "dataset.format", "dataset.column_map", "dataset.prompt_template",
     "dataset.add_bos", "validation.share", "validation.split_by", "validation.max_examples", "eval.kind", "eval.max_examples",
     "eval.max_new_tokens", "eval.constrain", "dataset.read_pictures"});

constexpr const char* kExactAnswersKey = "result.exact_answers";
constexpr const char* kSpecKey = "result.spec";
constexpr const char* kCalibrationKey = "result.calibration";

// A table run has these too. Its schema holds the values of closed sets.
constexpr auto kSharedTableKeys =
    std::to_array<std::string_view>({"dataset.inputs", "dataset.outputs", "dataset.constrain_copies", "result.table_schema"});

bool is_table_key(const Key& key) {
  return std::ranges::count(kSharedTableKeys, key.full_name()) > 0;
}

std::vector<Key> shared_keys(Description& description) {
  KeyTable table;
  table.section("result", "");
  table.add("table_schema", &description.dataset.table_schema, "");
  table.add("recipe", &description.recipe, "");
  table.add("step", &description.step, "", at_least(0));
  table.add("seq_len", &description.seq_len, "", at_least(0));
  description.dataset.declare(table);
  description.validation.declare(table);
  description.eval.declare(table);
  std::vector<Key> keys = table.keys();
  std::erase_if(keys, [](const Key& key) { return std::ranges::count(kSharedKeys, key.full_name()) == 0 && !is_table_key(key); });
  return keys;
}

void set_from_json(Key& key, const JsonView& value) {
  if (value.is_array()) {
    std::vector<std::string> texts;
    for (const JsonView& item : value.items()) {
      texts.emplace_back(item.string());
    }
    key.set(texts, value.file());
  } else if (value.is_string()) {
    key.set(std::string(value.string()), value.file());
  } else {
    key.set_from_text(value.to_json(), value.file());
  }
}

void read_shared_keys(const JsonView& stored, Description& description) {
  std::string text = migrate_description(stored);
  JsonParser parser;
  const JsonView json = parser.parse(stored.file(), text);
  description.has_exact_answers = json.boolean(kExactAnswersKey, false);
  if (json.has(kCalibrationKey)) {
    description.calibration = json[kCalibrationKey].to_json();
  }
  for (Key& key : shared_keys(description)) {
    if (const auto value = json.find(key.full_name())) {
      set_from_json(key, *value);
    }
  }
  if (std::optional<TableSpec> table = trained_table(description.dataset); table && !description.dataset.output_kinds.empty()) {
    table->mark_declared(description.dataset.output_kinds);
    description.dataset.table_schema = table_spec_json(*table);
  }
  description.validation.enable = description.validation.enable || json.has("validation.share");
  if (!json.has(kSpecKey)) {
    return;
  }
  const DatasetSpec shipped = parse_dataset_spec(json[kSpecKey]);
  DatasetSpec spec = description.run.empty() ? shipped : spec_of(description.dataset);
  spec.answer_kind = shipped.answer_kind;  // the run saved its own spec before it chose these
  spec.main_metric = shipped.main_metric;
  spec.rates_guessed_kinds = shipped.rates_guessed_kinds;
  set_spec(description.dataset, std::move(spec));
}

// Other programs leave a config.toml beside a model too.
bool holds_run(const fs::path& folder) {
  const fs::path config = folder / kConfigName;
  return fs::exists(config) && (fs::exists(folder / kIndexName) || fs::exists(folder / kResultName) || run_folder_of(config));
}

// Returns the GGUF file or the folder that describes the weights. For a run's master weights, that is its model/.
fs::path place_of_description(const Pretrained& source) {
  if (!source.adapter.empty()) {
    return source.adapter;
  }
  return fs::exists(fs::path(source.base) / kProvenanceName) ? fs::path(source.base) : source.tokenizer;
}

// Runs of earlier versions only name their template file.
void warn_of_edited_template(const fs::path& file, const fs::path& weights) {
  if (file.extension() == ".jinja" && fs::exists(file) && fs::exists(weights) &&
      fs::last_write_time(file) > fs::last_write_time(weights)) {
    log_warning("{} is newer than {}: the model may have been trained on other prompts", file.string(), weights.string());
  }
}

// Resolves what depends on this machine, or on a tokenizer that an export rewrites for chats.
void resolve_text_prompt(DatasetConfig& dataset, const Pretrained& source) {
  if (const fs::path file = dataset.prompt_template; file.extension() == ".jinja") {
    dataset.prompt_template = fs::exists(file) ? read_file(file) : file.filename().string();
  }
  if (dataset.add_bos == "auto") {
    dataset.add_bos = load_tokenizer(source.tokenizer)->adds_bos() ? "true" : "false";
  }
}

}  // namespace

bool has_prompt_template(const DatasetConfig& dataset) {
  return dataset.format == "instruct" || dataset.prompt_template != DatasetConfig().prompt_template;
}

bool Description::is_finetune() const {
  return find_finetune_recipe(recipe) != nullptr;
}

bool Description::has_text_prompts() const {
  return has_prompt_template(dataset) || dataset.format.starts_with("preference_text");
}

fs::path run_of_model(const fs::path& model) {
  if (!fs::is_directory(model)) {
    return {};
  }
  if (holds_run(model)) {
    return model;
  }
  if (const std::vector<std::int64_t> steps = list_complete_steps(model); !steps.empty()) {
    return run_of_model(model / step_folder_name(steps.back()));
  }
  const fs::path result = fs::canonical(model);
  const fs::path run = result.parent_path();
  const bool is_result = result.filename() == kAdapterName || result.filename() == kModelName;
  return is_result && holds_run(run) ? run : fs::path();
}

Description describe_run(const fs::path& model, SavedRuns& runs) {
  Description description;
  description.run = run_of_model(model);
  if (description.run.empty()) {
    return description;
  }
  const auto spec = runs.read(description.run / kConfigName);
  const RunSpec& saved = *spec;
  read_saved_config(description.dataset, saved);
  read_saved_config(description.validation, saved);
  description.seq_len = parse_number<std::int64_t>(saved.setting("training.seq_len")).value_or(0);
  description.dataset = as_trained(description.dataset, saved.data);
  if (refines_task(description.dataset) && saved.data.format != DataFormat::kAuto) {
    description.dataset.format = name_of(saved.data.format);
  }
  description.recipe = "pretrain";
  if (const FinetuneRecipe* recipe = finetune_recipe_of(saved.config)) {
    const auto config = recipe->make_config();
    read_saved_config(*config, saved);
    description.recipe = recipe->name;
    description.eval = config->resolved_eval();
  }
  return description;
}

Description describe_model(const Pretrained& source) {
  return with_description(source).description;
}

DescribedModel open_described_model(const std::string& name, const std::shared_ptr<SavedRuns>& runs) {
  return with_description(open_pretrained(name, *runs), runs);
}

DescribedModel with_description(Pretrained source, const std::shared_ptr<SavedRuns>& runs) {
  const fs::path place = place_of_description(source);
  Description description = describe_run(holds_run(source.name) ? fs::path(source.name) : place, *runs);
  if (!description.run.empty()) {
    const ResultRecord record = read_result_record(description.run).value_or(ResultRecord());
    description.step = step_of(fs::canonical(place).filename().string()).value_or(record.weights_step());
  }
  if (is_gguf(place)) {
    const GgufFile file(place);
    const GgufValue* value = file.find(kGgufDescriptionKey);
    std::string text(value != nullptr ? value->string() : "{}");
    read_shared_keys(JsonParser().parse(source.name, text), description);
    if (std::ranges::any_of(file.tensors(), [](const auto& entry) { return is_quantized(entry.second.type); })) {
      description.calibration.clear();  // llama-quantize keeps the metadata too
    }
  } else if (fs::exists(place / kProvenanceName)) {
    const JsonFile file(place / kProvenanceName);
    if (const auto json = file.top().find("description")) {
      read_shared_keys(*json, description);
    }
  }
  warn_of_edited_template(description.dataset.prompt_template, place);
  apply_text_prompts(description, source);
  return {.source = std::move(source), .description = std::move(description), .runs = runs};
}

std::string description_json(Description description, const Pretrained& source) {
  if (!description.is_finetune() && description.dataset.format == "text") {
    return {};
  }
  if (description.has_text_prompts()) {
    warn_of_edited_template(description.dataset.prompt_template, description.run / kConfigName);
    resolve_text_prompt(description.dataset, source);
  }
  if (is_table(description.dataset) && description.dataset.table_schema.empty()) {
    description.dataset.table_schema = read_table_schema(description.run);
  }
  const DatasetSpec spec = spec_of(description.dataset);
  if (description.dataset.table_schema.empty() && spec.table) {
    description.dataset = as_trained(description.dataset, spec);
  }
  if (description.dataset.format == "auto" && spec.roles.empty()) {
    description.dataset.format = name_of(spec.format);
  }
  nlohmann::ordered_json json;
  json[kSpecKey] = parse_ordered_json(shared_spec_json(spec));
  if (description.has_exact_answers) {
    json[kExactAnswersKey] = true;
  }
  if (!description.calibration.empty()) {
    json[kCalibrationKey] = parse_ordered_json(description.calibration);
  }
  for (const Key& key : shared_keys(description)) {
    if (is_table_key(key) && !is_table(description.dataset) && description.dataset.table_schema.empty()) {
      continue;
    }
    if (key.section != "validation" || holds_out_examples(description.validation)) {
      std::visit([&](const auto* value) { json[key.full_name()] = *value; }, key.field);
    }
  }
  return dump_json(json, kNoIndent, InvalidUtf8::kReplace);
}

std::string result_provenance_json(Provenance base, const Pretrained& source, const std::string& description) {
  copy_prompt_settings(source, base);
  base.rope_factors = source.rope_factors;
  base.qat_type = source.qat_type;
  auto json = parse_ordered_json(provenance_json(base));
  if (!description.empty()) {
    json["description"] = parse_ordered_json(description);
  }
  return dump_json(json, 2) + "\n";
}

}  // namespace rhea
