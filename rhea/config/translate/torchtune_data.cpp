// torchtune's dataset builders.

#include "rhea/config/translate/translation.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

using TuneColumns = std::map<std::string, std::string>;

struct TuneBuilder {
  std::string format;
  std::string source = {};
  TuneColumns columns = {};  // by Rhea's field
  bool is_alpaca = false;
};

std::map<std::string, TuneBuilder> tune_builders() {
  return {{"alpaca_dataset", {.format = "chat", .source = "tatsu-lab/alpaca", .is_alpaca = true}},
          {"alpaca_cleaned_dataset", {.format = "chat", .source = "yahma/alpaca-cleaned", .is_alpaca = true}},
          {"instruct_dataset", {.format = "chat", .columns = {{"prompt", "input"}, {"response", "output"}}}},
          {"samsum_dataset",
           {.format = "chat", .source = "Samsung/samsum", .columns = {{"prompt", "dialogue"}, {"response", "summary"}}}},
          {"chat_dataset", {.format = "chat"}},
          {"slimorca_dataset", {.format = "chat", .source = "Open-Orca/SlimOrca-Dedup"}},
          {"text_completion_dataset", {.format = "text"}},
          {"preference_dataset", {.format = "preference"}},
          {"hh_rlhf_helpful_dataset", {.format = "preference", .source = "RLHFlow/HH-RLHF-Helpful-standard"}},
          {"stack_exchange_paired_dataset",
           {.format = "preference",
            .source = "lvwerra/stack-exchange-paired/data/rl",
            .columns = {{"prompt", "question"}, {"chosen", "response_j"}, {"rejected", "response_k"}}}}};
}

struct TuneDataset {
  std::vector<std::string> paths;
  std::string split;  // "train" of "train[:95%]"
  std::string slice;
  std::map<std::string, Value> settings;  // which all datasets of a run must share
  bool has_unmapped_paths = false;
};

std::vector<std::string> take_tune_paths(Translation& t, const std::string& section, const TuneBuilder& builder,
                                         std::string& split) {
  const std::string source = t.take(section + ".source", builder.source);
  std::vector<std::string> files = t.take_list(section + ".data_files");
  if (files.empty()) {
    files = t.take_list(section + ".data_files." + split);
  }
  if (!files.empty() || split == "train") {
    split.clear();
  }
  std::filesystem::path folder = source;
  if (std::ranges::count(std::to_array<std::string_view>({"", "json", "csv", "text", "parquet", "arrow"}), source) > 0) {
    folder.clear();
  } else if (std::error_code ignored; !source.starts_with('/') && !source.starts_with('.') && !exists(folder, ignored)) {
    folder = "hf://datasets/" + source + (t.has(section + ".revision") ? "@" + t.take(section + ".revision") : "");
  }
  if (source == "text") {
    t.set("dataset.document_start", "^");
    t.differs("each line of the text files is an example, but keeps its line break");
  }
  if (t.has(section + ".data_dir")) {
    folder /= t.take(section + ".data_dir");
  }
  if (files.empty() && folder.empty()) {
    t.needs_edit(fmt::format("{} names no data: set dataset.path", section));
  }
  for (std::string& file : files) {
    file = folder / file;
  }
  return files.empty() ? std::vector{folder.string()} : files;
}

std::vector<std::string> take_tune_columns(Translation& t, const std::string& section, const TuneBuilder& builder) {
  const TuneColumns fields = {{"instruction", "prompt"},
                              {"input", builder.is_alpaca ? "input" : "prompt"},
                              {"output", "response"},
                              {"conversations", "messages"}};
  TuneColumns columns = builder.columns;
  for (const auto& [field, column] : t.take_section(section + ".column_map")) {
    columns[fields.contains(field) && builder.format != "instruct" ? fields.at(field) : field] = column;
  }
  if (t.has(section + ".conversation_column")) {
    columns["messages"] = t.take(section + ".conversation_column");
  }
  t.skip(section + ".conversation_style");  // detected
  if (builder.format == "chat") {           // torchtune reads no other column
    for (const char* field : {"system", "history", "tools"}) {
      columns.try_emplace(field, "");
    }
    if (!builder.is_alpaca) {
      columns.try_emplace("input", "");
    }
  }
  std::vector<std::string> pairs;
  for (const auto& [field, column] : columns) {
    pairs.push_back(fmt::format("{}={}", field, column));
  }
  return pairs;
}

void take_tune_prompt(Translation& t, const std::string& section, const TuneBuilder& builder, TuneDataset& dataset) {
  const bool trains_on_all = t.take_flag(section + ".train_on_input", builder.is_alpaca);
  const std::string strategy = t.take(section + ".masking_strategy", trains_on_all ? "all" : "assistant");
  dataset.settings["dataset.train_on"] = strategy.substr(strategy.rfind('_') + 1);
  dataset.settings["dataset.column_map"] = take_tune_columns(t, section, builder);
  if (t.has(section + ".new_system_prompt")) {
    dataset.settings["dataset.system_prompt"] = t.take(section + ".new_system_prompt");
    t.differs("new_system_prompt applies only to chats without a system message");
  }
  if (builder.format != "chat" && builder.format != "preference") {
    t.differs("prompts have no [INST] marks, because base models of this family have no chat template");
  } else {
    t.differs(fmt::format("prompts have the model's own chat template instead of torchtune's{}",
                          builder.is_alpaca ? ", and no Alpaca preamble" : ""));
  }
}

TuneDataset take_tune_dataset(Translation& t, const std::string& section, bool has_chat_template) {
  const std::string name = take_component(t, section);
  auto builders = tune_builders();
  if (!builders.contains(name) || t.has(section + ".filter_fn") || t.has(section + ".filter_fn._component_")) {
    t.needs_edit(
        fmt::format("{} ({}) is defined in Python: describe its data in [dataset] (docs/data_formats.md)", section, name));
  }
  TuneBuilder builder = builders.try_emplace(name, TuneBuilder{.format = "chat"}).first->second;
  if (!has_chat_template && (builder.is_alpaca || name == "stack_exchange_paired_dataset")) {
    builder.format = builder.is_alpaca ? "instruct" : "preference_text";
  }
  TuneDataset dataset;
  const std::string split = t.take(section + ".split", "train");
  dataset.split = split.substr(0, split.find_first_of("[+"));
  dataset.slice = split.substr(dataset.split.size());
  dataset.paths = take_tune_paths(t, section, builder, dataset.split);
  dataset.settings["dataset.format"] = builder.format;
  if (t.has(section + ".name")) {
    dataset.settings["dataset.subset"] = t.take(section + ".name");
  }
  if (builder.format == "text") {
    dataset.settings["dataset.text_key"] = t.take(section + ".column", "text");
    dataset.settings["dataset.add_eos"] = t.take_flag(section + ".add_eos", true);
  } else {
    take_tune_prompt(t, section, builder, dataset);
  }
  const char* packed = t.take_flag(section + ".split_across_pack", builder.format == "text") ? "concat" : "greedy";
  dataset.settings["dataset.packing"] = std::string(t.take_flag(section + ".packed") ? packed : "none");
  return dataset;
}

// Tells whether a dataset holds chats in a column that Rhea finds without a column map.
bool has_usual_chats(const TuneDataset& dataset) {
  if (dataset.settings.at("dataset.format") != Value(std::string("chat"))) {
    return false;
  }
  auto columns = std::get<std::vector<std::string>>(dataset.settings.at("dataset.column_map"));
  std::erase_if(columns, [](const std::string& entry) { return entry.ends_with('='); });
  return columns.size() == 1 && (columns.front() == "messages=messages" || columns.front() == "messages=conversations");
}

// With a detected format, the column map applies only to the paths that have its columns. So usual chats can take another's.
void share_column_map(TuneDataset& a, TuneDataset& b) {
  constexpr const char* kMap = "dataset.column_map";
  if (a.settings.at("dataset.format") != b.settings.at("dataset.format") || !(has_usual_chats(a) || has_usual_chats(b))) {
    return;
  }
  a.has_unmapped_paths = a.has_unmapped_paths || a.settings.at(kMap) != b.settings.at(kMap);
  if (has_usual_chats(b)) {
    b.settings[kMap] = a.settings.at(kMap);
  } else {
    a.settings[kMap] = b.settings.at(kMap);
  }
}

TuneDataset take_tune_datasets(Translation& t, const std::string& section, bool has_chat_template) {
  TuneDataset all = take_tune_dataset(t, t.has(section + ".0._component_") ? section + ".0" : section, has_chat_template);
  for (int i = 1; t.has(fmt::format("{}.{}._component_", section, i)); ++i) {
    TuneDataset next = take_tune_dataset(t, fmt::format("{}.{}", section, i), has_chat_template);
    share_column_map(all, next);
    all.paths.insert(all.paths.end(), next.paths.begin(), next.paths.end());
    if (next.settings != all.settings || next.split != all.split || next.slice != all.slice) {
      t.needs_edit(fmt::format("{}.{} has other settings than the first dataset, but [dataset] holds for all paths", section, i));
    }
  }
  return all;
}

// Returns the percentage that a slice such as [:95%] leaves out; 0 for other slices.
int left_out_percent(const std::string& slice) {
  const bool is_beginning = slice.starts_with("[:") && slice.ends_with("%]");
  const int kept = is_beginning ? parse_number<int>(trimmed(slice, "[:%]")).value_or(0) : 0;
  return kept >= 50 && kept < 100 ? 100 - kept : 0;
}

void translate_tune_validation(Translation& t, const TuneDataset& training, bool has_chat_template) {
  const bool is_given = t.has("dataset_val._component_") || t.has("dataset_val.0._component_");
  TuneDataset validation = is_given ? take_tune_datasets(t, "dataset_val", has_chat_template) : training;
  validation.settings["dataset.packing"] = training.settings.at("dataset.packing");
  const bool is_same_data = validation.paths == training.paths && validation.split == training.split;
  t.carry("run_val_every_n_steps", "validation.freq");
  t.carry("batch_size_val", "validation.local_batch_size");
  if (const int percent = left_out_percent(training.slice); percent > 0 && is_same_data) {
    t.set_value("validation.share", percent / 100.0);
    t.set("validation.max_examples", "0");
    t.differs(fmt::format("a random {} % of the examples are held out and scored, instead of the last ones", percent));
  } else if (!training.slice.empty() || !validation.slice.empty() || (is_given && validation.paths.size() > 1)) {
    t.needs_edit(
        "split: Rhea reads whole splits, and validates on one path. Cut the files, or set training.steps and validation.share");
  } else if (is_given) {
    t.set("validation.path", validation.paths.front());
    t.set("validation.split", validation.split);
  } else {
    t.set("validation.enable", "false");
  }
  if (validation.settings != training.settings) {
    t.needs_edit("dataset_val has other columns or settings than the training data, but [dataset] holds for both");
  }
}

}  // namespace

void translate_torchtune_data(Translation& t) {
  const std::string tokenizer = take_component(t, "tokenizer");
  const bool has_chat_template = tokenizer != "llama2_tokenizer" && tokenizer != "mistral_tokenizer";
  if (!t.take("tokenizer.prompt_template").empty() || !t.take_section("tokenizer.prompt_template").empty()) {
    t.needs_edit("tokenizer.prompt_template: write it as dataset.chat_template or dataset.prompt_template");
  }
  if (t.take("tokenizer.truncation_type", "right") != "right") {
    t.needs_edit("tokenizer.truncation_type: Rhea keeps the beginning of a long example, or drops it with dataset.overlong=drop");
  }
  t.skip("tokenizer.path tokenizer.merges_file tokenizer.merges_path tokenizer.vocab_path");  // the model has its own
  const TuneDataset dataset = take_tune_datasets(t, "dataset", has_chat_template);
  std::map<std::string, Value> settings = dataset.settings;
  if (dataset.has_unmapped_paths) {
    settings["dataset.format"] = std::string("auto");
    t.differs("files without the columns of dataset.column_map are read by the usual names, including system and tools");
  }
  t.set_value("dataset.path", dataset.paths);
  t.set_value("dataset.split", dataset.split);  // given as empty, it keeps a column "split" from choosing rows
  for (const auto& [key, value] : settings) {
    t.set_value(key, value);
  }
  t.set_value("dataset.shuffle", t.take_flag("shuffle", true));
  if (const std::int64_t length = t.take_count("tokenizer.max_seq_len", t.take_count("dataset.max_seq_len", 0)); length > 0) {
    t.set("dataset.overlong", dataset.settings.at("dataset.packing") == Value(std::string("concat")) ? "" : "truncate");
    t.set_value("training.seq_len", t.recipe() == "dpo" ? 2 * length : length);
    if (t.recipe() == "dpo") {
      t.differs("training.seq_len is twice max_seq_len, since it holds both sides of a pair");
    }
  } else {
    t.differs("there is no max_seq_len: training.seq_len grows with the examples, and the run warns if it still truncates some");
  }
  translate_tune_validation(t, dataset, has_chat_template);
}

}  // namespace rhea
