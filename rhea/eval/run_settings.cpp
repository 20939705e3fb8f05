#include "rhea/eval/run_settings.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/survey.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/tasks/detect_choices.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Records that also hold a chat, as some preference datasets do, are evaluated as chats.
void detect_preference_pairs(EvalConfig& config) {
  if (config.dataset.format != "auto" || has_task_templates(config)) {
    return;
  }
  try {
    resolve_format(config.dataset);
  } catch (const InputError&) {
    if (!has_preference_pairs(config.dataset)) {
      throw;
    }
    config.dataset.format = "preference";
  }
}

bool holds_plain_text(const DatasetConfig& dataset) {
  try {
    return resolve_format(dataset).format == "text";
  } catch (const InputError&) {
    return false;  // prompts have layouts that only their own format knows
  }
}

// A run on prompts takes its references from other columns than chats do, and its responses may be much longer than those.
void adopt_prompt_format(const std::string& run, DatasetConfig adopted, EvalConfig& config) {
  if (holds_plain_text(config.dataset) || has_preference_pairs(config.dataset)) {
    return;
  }
  adopted.format = "prompt";
  common_system_prompt(adopted);  // throws for other columns
  config.dataset = std::move(adopted);
  log_info("reading the data as prompts with reference answers, as {} did", run);
}

bool is_table_of(const DatasetConfig& trained, const DatasetConfig& given) {
  const std::optional<TableSpec> table = trained_table(trained);
  if (!table) {
    return false;
  }
  return is_table(given) ? names_table_columns(given, *table) : has_table_columns(given, *table);
}

// Tells whether the run has learned to write the answers of such records, which are then no multiple choice.
bool writes_answers_of(const Description& run, const DatasetConfig& given) {
  const std::string own = spec_of(run.dataset).quiz_layout;
  return is_table_of(run.dataset, given) ||
         (!own.empty() && given.column_map.empty() && own == quiz_layout(given, run.dataset.column_map));
}

// Several models may read different ones of the inputs that are named.
void adopt_table(const std::string& run, const DatasetConfig& trained, DatasetConfig& given) {
  const TableSpec table = parse_table_spec(trained.table_schema);
  const auto is_named = [&given](const std::string& input) { return std::ranges::count(given.inputs, input) > 0; };
  const bool has_own_inputs = given.inputs.empty() || std::ranges::all_of(table.inputs, is_named);
  if (is_table(given) && given.outputs.size() < table.outputs.size() && std::ranges::count(given.outputs, "*") == 0) {
    log_info("{} writes the outputs {} together, so all are scored. The table of fields shows each", run,
             fmt::join(table.output_names(), ", "));
  }
  given.inputs = has_own_inputs ? table.inputs : renamed_inputs(given.inputs, table.inputs);
  given.outputs = renamed_outputs(given.outputs, table.output_names());
  given.table_schema = trained.table_schema;
  if (given.column_map.empty() && is_table(trained)) {
    given.column_map = trained.column_map;
  }
  given.constrain_copies = given.constrain_copies && trained.constrain_copies;
}

// Reads the data as a fine-tuning run did, unless the user says how or the columns differ.
void adopt_run_settings(const std::string& run, const DatasetConfig& trained, EvalConfig& config) {
  const DatasetConfig defaults = EvalConfig().dataset;
  DatasetConfig adopted = config.dataset;
  const bool is_table_as_chats = is_table(adopted) && adopted.format == "chat";  // as every table is read
  const bool has_own_format = adopted.format != defaults.format && !is_table_as_chats;
  const bool has_own_map = !adopted.column_map.empty() && !(maps_only_mark(adopted) && is_table_of(trained, adopted));
  if (has_own_format || has_own_map || adopted.prompt_template != defaults.prompt_template ||
      adopted.text_key != defaults.text_key || !adopted.document_start.empty() || has_task_templates(config)) {
    return;
  }
  if (is_table_of(trained, adopted)) {
    adopt_table(run, trained, config.dataset);
  } else if (is_table(adopted) && is_table(trained)) {
    log_warning("{} was trained on other columns, so these are scored as another task, without its schema", run);
  }
  if (is_table(config.dataset)) {
    return;
  }
  adopted.column_map = is_table(trained) ? defaults.column_map : trained.column_map;
  adopted.add_bos = trained.add_bos;
  try {
    if (trained.format.starts_with("preference")) {
      adopted.format = trained.format;
      config.dataset = has_preference_pairs(adopted) ? adopted : config.dataset;
      return;
    }
    if (trained.format == "prompt") {
      if (adopted.columns.empty() && std::ranges::count(trained.columns, "*") > 0) {
        adopted.columns = trained.columns;  // for its reward, and for the messages of its episodes
      }
      adopt_prompt_format(run, adopted, config);
      return;
    }
    if (adopted.column_map.empty() && !has_prompt_template(trained)) {
      return;
    }
    if (trained.prompt_template == defaults.prompt_template && resolve_format(adopted).format != "chat") {
      return;
    }
    adopted.format = trained.format;
    adopted.prompt_template = trained.prompt_template;
    config.dataset = resolve_format(adopted);
    log_info("reading the data with the format, column_map and prompt_template of {}", run);
  } catch (const InputError&) {
    return;  // these are other columns, which are detected as usual
  }
}

// A run on pairs or prompts reads a file with its parent's columns as the parent did.
DatasetConfig task_of_data(DatasetConfig trained, DatasetConfig given) {
  given.column_map = spec_of(trained).parent_column_map;
  if (!given.column_map.empty() && has_mapped_columns(given) && !has_preference_pairs(given)) {
    trained.format = trained.format == "prompt" ? "prompt" : "chat";
    trained.column_map = given.column_map;
  }
  return trained;
}

// All models are scored on the responses that the first run on such data has trained on. Other pairs are read as DPO's default
// does.
void adopt_trained_responses(DatasetConfig& dataset, const std::vector<Description>& descriptions) {
  const bool has_pairs = dataset.format.starts_with("preference");
  const auto run = std::ranges::find_if(descriptions, [has_pairs](const Description& trained) {
    return trained.is_finetune() && trained.dataset.format.starts_with("preference") == has_pairs;
  });
  const std::string trained_on = run == descriptions.end() ? "" : run->dataset.train_on;
  if (has_pairs) {
    dataset.train_on = trained_on == "assistant" ? "assistant" : "last";
  } else if (trained_on == "last" && !holds_plain_text(dataset)) {
    dataset.train_on = trained_on;
  }
}

}  // namespace

bool has_task_templates(const EvalConfig& config) {
  return !config.task.prompt.empty() || !config.task.text.empty();
}

std::optional<EvalConfig> config_of_run(const std::string& run, const Description& trained, EvalConfig config) {
  if (!trained.is_finetune()) {
    return std::nullopt;
  }
  const bool shows_pictures = reads_pictures(config.dataset);
  if (!shows_pictures || reads_pictures(trained.dataset)) {
    config.dataset.read_pictures = config.dataset.read_pictures && trained.dataset.read_pictures;
  }
  DatasetSpec spec = spec_of(trained.dataset);  // which holds if this is its data
  spec.has_pictures = shows_pictures;
  spec.table = trained_table(trained.dataset);  // an export has it only there, and chats are scored in its form
  spec.passage_bytes = 0;                       // all models are scored on the same documents
  spec.chat_tokens = 0;
  set_spec(config.dataset, std::move(spec));
  adopt_run_settings(run, task_of_data(trained.dataset, config.dataset), config);
  if (!config.dataset.table_schema.empty() && is_table(config.dataset)) {
    survey_rows(config.dataset);
  } else if (!has_task_templates(config)) {
    survey_format(config.dataset);
  }
  bool is_chat = false;
  try {
    detect_preference_pairs(config);
    is_chat = has_task_templates(config) ? config.task.chat : uses_chat_template(resolve_format(config.dataset));
  } catch (const InputError&) {
    return std::nullopt;
  }
  if (is_chat && config.dataset.chat_date == DatasetConfig().chat_date) {
    config.dataset.chat_date = trained.dataset.chat_date;
  }
  return config;
}

// Each run gets the prompts of its own training, and other models those of the first run. Rewards subtract two models'
// log-probs, so all read preference pairs alike.
std::vector<EvalConfig> config_of_each_model(EvalConfig config, const std::vector<Description>& descriptions) {
  const auto is_own_task = [&](const Description& run) { return writes_answers_of(run, config.dataset); };
  const bool names_choices = !config.task.choices.empty() || !config.task.answer.empty();
  if (has_task_templates(config) || names_choices || std::ranges::none_of(descriptions, is_own_task)) {
    config.task = with_detected_choices(config.dataset, config.task);
  }
  std::vector<std::optional<EvalConfig>> own;
  std::optional<EvalConfig> first, of_pairs;
  for (const std::string& name : config.eval.models) {
    const Description& trained = descriptions[own.size()];
    const auto& read = own.emplace_back(config_of_run(name, trained, config));
    first = first ? first : read;
    const bool has_pairs = read && read->dataset.format.starts_with("preference");
    of_pairs = has_pairs && (!of_pairs || trained.dataset.format.starts_with("preference")) ? read : of_pairs;
  }
  config = of_pairs.value_or(first.value_or(config));
  if (!has_task_templates(config)) {
    survey_format(config.dataset);
  }
  detect_preference_pairs(config);
  std::vector<EvalConfig> configs;
  for (const std::optional<EvalConfig>& read : own) {
    EvalConfig& each = configs.emplace_back(of_pairs ? config : read.value_or(config));
    if (!has_task_templates(each)) {
      adopt_trained_responses(each.dataset, descriptions);
    }
  }
  return configs;
}

// A fine-tune gets its own prompt settings, and any other model those of the first fine-tune, as do all models on pairs.
EvalConfig with_prompt_of_finetune(EvalConfig config, const Pretrained& own, const std::vector<Pretrained>& all) {
  if (has_task_templates(config) ? !config.task.chat : !uses_chat_template(resolve_format(config.dataset))) {
    return config;
  }
  const auto is_finetune = [](const Pretrained& source) { return !source.thinking.empty(); };
  const auto first = std::ranges::find_if(all, is_finetune);
  const bool keeps_own = first == all.end() || (is_finetune(own) && !config.dataset.format.starts_with("preference"));
  Pretrained recorded = keeps_own ? own : *first;
  if (recorded.pinned_base != own.pinned_base) {
    recorded.chat_template_kwargs = own.chat_template_kwargs;  // another model's template may not read them
  }
  config.dataset = with_recorded_prompt(config.dataset, recorded);
  return config;
}

std::vector<std::filesystem::path> private_inputs_of(const EvalConfig& config) {
  std::vector<std::filesystem::path> inputs = local_files_of(config.dataset.path);
  for (const std::string& model : config.eval.models) {
    if (config.dataset.path.empty() && std::filesystem::exists(model)) {
      inputs.emplace_back(model);
    }
  }
  return inputs;
}

}  // namespace rhea
