#include "rhea/finetune/plan/resolve_run.h"

#include "rhea/chat/prompt_settings.h"
#include "rhea/config/child_keys.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/recipes/classifier_config.h"
#include "rhea/config/recipes/grpo_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/earlier_runs.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/process/launched_ranks.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/survey.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_format.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/tasks/detect_choices.h"
#include "rhea/finetune/classifier/label_table.h"
#include "rhea/finetune/pictures/picture_plan.h"
#include "rhea/finetune/plan/chat_survey.h"
#include "rhea/finetune/plan/earlier_rows.h"
#include "rhea/finetune/plan/length_facts.h"
#include "rhea/finetune/plan/own_splits.h"
#include "rhea/finetune/plan/parent_model.h"
#include "rhea/finetune/plan/unmapped_columns.h"
#include "rhea/hub/hub.h"
#include "rhea/pretrained/configured_model.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/pretraining/auto_facts.h"
#include "rhea/train/pretraining/from_pretrained.h"

namespace rhea {
namespace {

// A recipe may have a default rate of its own, or complete model.path after parsing.
bool takes_rate_from_model(const FinetuneConfig& config) {
  const bool has_model = std::filesystem::exists(config.model.path) || looks_like_hub_name(config.model.path);
  return has_model && config.optimizer.lr == config.dependent_defaults.lora_lr;
}

// The teacher gets the student's prompts. It may get a setting that it was trained without, as a pretrained one would.
void require_prompts_of_teacher(DatasetConfig teacher, DatasetConfig student) {
  for (DatasetConfig* dataset : {&teacher, &student}) {
    dataset->tools = jinja::to_json(read_default_tools(dataset->tools, "dataset.tools"), {});
  }
  ChangedSettings lost = differing_keys(InChild::kForChats, key_table_of(teacher), key_table_of(student));
  std::erase_if(lost, [](const ChangedSetting& change) {
    return change.old_value == R"("")" || change.old_value == R"("null")" || change.name == "dataset.chat_date";
  });
  if (!lost.empty()) {
    fail_usage(
        "distill.teacher would be prompted with other settings than in its own training: {}. Give the student the same, or "
        "fine-tune it on responses that the teacher writes with rhea predict",
        describe(lost));
  }
}

void inherit_prompts(DatasetConfig& dataset, const KeyTable& keys, const std::optional<ParentModel>& teacher,
                     const std::optional<ParentModel>& parent) {
  DatasetConfig detected = dataset;
  detected.format = name_of(spec_of(dataset).format);
  if (!uses_chat_template(detected)) {
    return;
  }
  for (const std::optional<ParentModel>& model : {teacher, parent}) {
    if (model) {
      inherit_prompt(dataset, keys, *model);
    }
  }
  if (teacher) {
    require_prompts_of_teacher(teacher->dataset, dataset);
  }
}

void require_form_of_teacher(const DatasetConfig& student, const ParentModel& teacher) {
  const std::optional<TableSpec> taught = trained_table(teacher.dataset);
  const std::optional<TableSpec> own = spec_of(student).table;
  if (taught && taught->writes_lines && !own) {
    fail_usage(
        "distill.teacher responds in lines (dataset.response_form), so it cannot teach these responses. Use a table with "
        "its columns, or fine-tune on this data without a teacher");
  }
  if (taught && own && taught->outputs.size() > 1 && own->outputs.size() > 1 && taught->writes_lines != own->writes_lines) {
    fail_usage("distill.teacher has not learned dataset.response_form={}, so it cannot teach it. Leave out that key",
               student.response_form);
  }
}

void inherit_history(FinetuneConfig& config, const ParentModel& parent) {
  DatasetSpec spec = spec_of(config.dataset);
  if (refines_task(config.dataset) && config.dataset.column_map.empty() && !has_prompt_template(parent.dataset)) {
    const DatasetConfig& trained = parent.dataset;
    const bool maps_chats = !trained.column_map.empty() && !is_table(trained) && !trained.format.starts_with("preference");
    spec.parent_column_map = maps_chats ? trained.column_map : spec_of(trained).parent_column_map;
  }
  spec.knows_trained_examples = spec.knows_trained_examples && recognizes_examples(config.dataset, parent);
  set_spec(config.dataset, std::move(spec));
}

void reject_classifier(std::string_view key, const std::optional<ParentModel>& model) {
  if (model && trained_table(model->dataset).value_or(TableSpec()).is_of_classifier()) {
    fail_usage("{} is a classifier, which can write only its labels. Name the model that it was made from", key);
  }
}

// Another directory may have another script of the same name.
void require_reward_directory(const FinetuneConfig& config) {
  const GrpoSection* own = config.rollouts();
  if (own != nullptr && !own->reward_command.empty() && !std::filesystem::is_directory(own->reward_directory)) {
    fail_usage("grpo.reward_directory = {} is not a directory. Name the one in which grpo.reward_command starts",
               own->reward_directory);
  }
}

void resolve_new_finetune(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier) {
  const std::string& initial = config.checkpoint.initial_load_path;
  const std::optional<ParentModel> parent =
      read_parent_model(std::filesystem::exists(initial) ? initial : config.model.path, config.job);
  const std::optional<ParentModel> teacher = read_parent_model(config.teacher(), config.job);
  reject_classifier("model.path", parent);
  reject_classifier("distill.teacher", teacher);
  // A student learns the table of its teacher.
  const std::optional<ParentModel>& task = teacher && trained_table(teacher->dataset) ? teacher : parent;
  if (task) {
    inherit_columns(config.dataset, keys, *task);
  }
  if (earlier.parent) {
    inherit_keys(InChild::kForSameData, earlier.parent->dataset, keys, config.dataset);
  }
  const bool sees_pictures = choose_picture_reader(config);
  resolve_settings(config, keys, earlier);
  for (const std::optional<ParentModel>& model : {teacher, parent}) {
    if (model) {
      inherit_table(config, keys, *model);
    }
  }
  if (may_have_several_outputs(config.dataset) && spec_of(config.dataset).earlier.table.outputs.size() < 2) {
    set_default(keys, "dataset.response_form", config.dataset.response_form, std::string("lines"));
  }
  survey_dataset(config.dataset);
  if (parent && !earlier.position) {
    add_earlier_rows(config, keys, *parent);
  }
  if (!earlier.position && adopt_own_splits(config, keys, config.dependent_defaults.finds_length)) {
    survey_dataset(config.dataset);
  }
  if (keys.is_given("dataset.column_map") && complete_column_map(config.dataset)) {
    survey_dataset(config.dataset);
  }
  reject_listed_responses(config.dataset);
  if (!earlier.position) {
    reject_unread_question(config.dataset);
    reject_unclear_labels(config.dataset);
    reject_unclear_marks(config.dataset);
    if (config.validation.enable && !holds_out_examples(config.validation)) {
      reject_unclear_marks(validation_dataset(config.dataset, config.validation));
    }
  }
  check_unseen_pictures(config.dataset, sees_pictures);
  choose_image_tokens(config, keys);
  if (teacher) {
    require_form_of_teacher(config.dataset, *teacher);
  }
  inherit_prompts(config.dataset, keys, teacher, parent);
  add_tools_if_needed(config, keys);
  if (parent) {
    inherit_history(config, *parent);
  }
}

// The oldest exchange may have the picture that all later ones are about.
bool shortens_chats(const DatasetConfig& dataset) {
  return !reads_pictures(dataset) && dataset.overlong == "auto" && dataset.packing != "concat";
}

void limit_chats(DatasetConfig& dataset, std::int64_t tokens) {
  DatasetSpec spec = spec_of(dataset);
  spec.chat_tokens = tokens;
  set_spec(dataset, std::move(spec));
}

// A chat is shortened or skipped as it is read. Other examples have nothing to spare before their response.
void drop_what_does_not_fit(DatasetConfig& dataset, const KeyTable& keys) {
  const DataFormat format = spec_of(dataset).format;
  const bool is_whole = is_table(dataset) || format == DataFormat::kInstruct || dataset.format.starts_with("preference");
  if (is_whole && dataset.overlong == "auto" && dataset.packing != "concat") {
    set_default(keys, "dataset.overlong", dataset.overlong, std::string("drop"));
  }
}

// rhea eval scores such records on the answers that the model writes, and not as multiple choice.
void record_quiz_layout(DatasetConfig& dataset) {
  DatasetSpec spec = spec_of(dataset);
  if (!spec.is_resumed && !is_table(dataset) && (spec.stamp != 0 || std::ranges::none_of(dataset.path, is_hub_dataset))) {
    spec.quiz_layout = quiz_layout(dataset, dataset.column_map);
    set_spec(dataset, std::move(spec));
  }
}

void resolve_finetune(FinetuneConfig& config, const KeyTable& keys, const RunPlace* place) {
  require_reward_directory(config);
  if (takes_rate_from_model(config)) {
    provide_model_facts(config);
  }
  const EarlierRuns earlier = read_earlier_runs(config);
  const bool has_local_base = !earlier.saved && std::filesystem::is_directory(config.model.path);
  resolve_narrow_base(config, keys, earlier, has_local_base ? find_saved_run(config.job, config.model.path).get() : nullptr);
  if (earlier.saved) {
    keep_earlier_rows(config, *earlier.saved);
  }
  if (earlier.saved || config.dataset.path.empty()) {
    resolve_settings(config, keys, earlier);
    survey_dataset(config.dataset);
  } else {
    resolve_new_finetune(config, keys, earlier);
  }
  record_quiz_layout(config.dataset);
  limit_chats(config.dataset, 0);  // their whole lengths choose training.seq_len
  resolve_sequence_length(config, keys, earlier, length_facts(config, place));
  if (!earlier.saved && !earlier.position) {
    drop_what_does_not_fit(config.dataset, keys);
  }
  if (shortens_chats(config.dataset)) {
    limit_chats(config.dataset, config.training.seq_len + 1);  // the last token is only a label
  }
}

// The run saves the text, so that an edit of the file cannot change its prompts. One that has saved the name resumes with that.
void read_template_file(TrainConfig& config) {
  if (!config.dataset.prompt_template.ends_with(".jinja")) {
    return;
  }
  const LoadedRun loaded = find_loaded_run(config);
  if (!loaded.resumes || loaded.spec == nullptr || !loaded.spec->setting("dataset.prompt_template").ends_with(".jinja\"")) {
    config.dataset.prompt_template = read_file(config.dataset.prompt_template);
  }
}

// A run that loads a data position keeps the split that it began with.
void survey_pretraining_data(TrainConfig& config, const KeyTable& keys) {
  const LoadedRun loaded = find_loaded_run(config);
  const bool has_position = loaded.resumes || (loaded.spec != nullptr && !config.checkpoint.initial_load_model_only);
  if (has_position && loaded.spec != nullptr && keys.has_key("dataset.split") && !keys.is_given("dataset.split")) {
    DatasetConfig saved;
    read_saved_config(saved, *loaded.spec);
    config.dataset.split = loaded.spec->derived.contains("dataset.split") ? saved.split : config.dataset.split;
  }
  survey_dataset(config.dataset);
  if (has_position || !keys.has_key("dataset.split")) {
    return;
  }
  for (const std::string& path : keys.is_given("dataset.format") ? std::vector<std::string>() : config.dataset.path) {
    if (std::filesystem::is_regular_file(path) && kind_of(path) == SourceKind::kText) {
      detect_format(dataset_files(config.dataset, {path}), {});  // rejects records under the name of a text
    }
  }
  if (adopt_own_splits(config, keys, /*may_choose_validation=*/false)) {
    survey_dataset(config.dataset);
  }
  if (keys.has_key("dataset.column_map")) {
    reject_unclear_marks(config.dataset);
  }
}

void resolve_pretraining(PretrainConfig& config, const KeyTable& keys, const RunPlace* place) {
  adopt_pretrained_model(config, keys);
  if (has_auto_flavor(config)) {
    const RunPlace own = place != nullptr ? *place : place_of_this_process(config);
    LoadedRun loaded = find_loaded_run(config);
    if (auto latest = loaded.resumes ? find_saved_run(config.job, config.job.dump_folder) : nullptr) {
      loaded.spec = std::move(latest);  // the run may have corrected its steps since its last checkpoint
    }
    choose_auto_settings(config, keys, loaded, auto_facts(config, own));
  }
  config.model.config = configured_json(config.model);
}

}  // namespace

void provide_model_facts(FinetuneConfig& config) {
  config.dependent_defaults.hidden_size = [path = config.model.path, runs = saved_runs_of(config.job)] {
    const ModelArgs model = std::filesystem::exists(path) ? open_pretrained(path, *runs).args : read_model_args(path);
    return std::visit([](const auto& args) { return args.dim; }, model);
  };
  config.dependent_defaults.has_adapter = [path = config.model.path, runs = saved_runs_of(config.job)] {
    return std::filesystem::exists(path) && !open_pretrained(path, *runs).adapter.empty();
  };
}

void resolve_run(KeyTable& keys, const RunPlace* place) {
  TrainConfig* config = keys.train_config();
  if (config == nullptr) {
    return;
  }
  read_template_file(*config);
  if (auto* classifier = dynamic_cast<ClassifierConfig*>(config)) {
    resolve_label_table(*classifier, keys);
  } else if (auto* finetune = dynamic_cast<FinetuneConfig*>(config)) {
    resolve_finetune(*finetune, keys, place);
  } else {
    survey_pretraining_data(*config, keys);
  }
  if (auto* pretrain = dynamic_cast<PretrainConfig*>(config)) {
    resolve_pretraining(*pretrain, keys, place);
  }
  if (holds_out_examples(config->validation)) {
    plan_passages(config->dataset, /*cuts_any_large_file=*/has_auto_flavor(*config));
  }
}

void resolve_run(KeyTable& keys) {
  if (keys.train_config() == nullptr) {
    return;
  }
  set_log_rank(launched_rank());  // the ranks have not met yet
  if (!keys.train_config()->is_indexed()) {
    resolve_run(keys, nullptr);
  }
}

}  // namespace rhea
