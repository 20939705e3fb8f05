#include "rhea/data/sample_formats/column_advice.h"

#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/core/lower_case.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/readers/field_advice.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/values/list_values.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/hub/bodies/members.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Returns how much a name suggests a response (positive) or a prompt (negative). The first explicit word decides.
int response_score(std::string_view name) {
  constexpr std::string_view kResponseHints[] = {"a",         "label",  "category", "class",   "intent",
                                                 "sentiment", "target", "tgt",      "summary", "translation",
                                                 "agent",     "bot",    "ner",      "entitie", "span"};
  constexpr std::string_view kPromptHints[] = {"q",      "text",    "sentence",  "source",   "src",     "article", "document",
                                               "review", "request", "utterance", "customer", "context", "user",    "human"};
  if (is_spelling_of(name, {"image", "images", "image_path", "file_name", "img", "picture", "photo", "scan"})) {
    return -2;
  }
  int score = 0;
  for (const std::string& word : singular_words(name)) {
    if (is_one_of_fields(word, kResponseNames)) {
      return 2;
    }
    if (is_one_of_fields(word, kResponseHints)) {
      score = 1;
    } else if (is_one_of_fields(word, kPromptHints)) {
      score = score == 0 ? -1 : score;
    } else if (is_one_of_fields(word, kPromptNames)) {
      return -2;
    }
  }
  return score;
}

bool holds_messages(const JsonView& field) {
  const std::vector<JsonView> items = field.is_array() ? field.items() : std::vector<JsonView>();
  return !items.empty() && items[0].is_object() && (items[0].has("role") || items[0].has("from"));
}

bool is_single_message(const JsonView& record) {
  constexpr std::string_view kRoleNames[] = {"role", "speaker", "sender"}, kPossibleRoleNames[] = {"from", "author", "type"};
  return std::ranges::any_of(record.fields(), [&](const auto& field) {
    const bool holds_role = field.second.is_string() && !canonical_role(field.second.string()).empty();
    return is_one_of_fields(field.first, kRoleNames) || (holds_role && is_one_of_fields(field.first, kPossibleRoleNames));
  });
}

std::string pair_advice(std::vector<std::string_view> columns, const ColumnMap& map, bool as_table) {
  const auto is_sentence = [](std::string_view name) { return name.ends_with('?') || name.ends_with('.'); };
  const char* header_hint =
      std::ranges::any_of(columns, is_sentence) ? ". If these names are data, add a header row: question,answer" : "";
  const std::string_view prompt = *std::ranges::min_element(columns, {}, response_score);
  columns.erase(std::ranges::find(columns, prompt));
  const std::string_view response = *std::ranges::max_element(columns, {}, response_score);
  const bool is_guess =
      response_score(prompt) == response_score(response) || (columns.size() > 1 && response_score(response) <= 0);
  const std::string settings =
      as_table
          ? columns_setting("dataset.inputs", std::array{prompt}) + " " + columns_setting("dataset.outputs", std::array{response})
          : map.setting_with({{"prompt", std::string(prompt)}, {"response", std::string(response)}});
  return fmt::format("{}. To train the model to respond to {:?} with {:?}{}, add {}", header_hint, prompt, response,
                     is_guess ? " (guessed from the column order: swap them if needed)" : "", settings);
}

// A table has its inputs on the left. Its outputs begin at the first name of a target, or else after its last text.
std::string table_advice(const JsonView& record, const std::vector<std::string_view>& columns) {
  const auto is_text = [&](std::string_view name) {
    const bool is_long = record[name].is_array() || std::ranges::count(field_text(record, name), ' ') > 1;
    return response_score(name) < 0 || (response_score(name) == 0 && is_long);
  };
  const auto is_target = [](std::string_view name) { return response_score(name) > 0; };
  auto first_output = std::ranges::find_if(columns, is_target);
  const auto after_texts = std::find_if(std::make_reverse_iterator(first_output), columns.rend(), is_text).base();
  if (first_output == columns.end()) {
    first_output = after_texts == columns.begin() || after_texts == columns.end() ? columns.end() - 1 : after_texts;
  }
  std::vector<std::string_view> inputs(columns.begin(), first_output);
  std::vector<std::string_view> outputs = {*first_output};
  for (const std::string_view name : std::span(first_output + 1, columns.end())) {
    std::vector<std::string_view>& side = is_text(name) || first_output == columns.begin() ? inputs : outputs;
    side.push_back(name);
  }
  return fmt::format(". To train the model to respond to {:?} with {:?} (a guess: move or drop columns as needed), add {} {}",
                     fmt::join(inputs, ", "), fmt::join(outputs, ", "), columns_setting("dataset.inputs", inputs),
                     columns_setting("dataset.outputs", outputs));
}

// Returns the path of the text in a nested response: "answers.text" for SQuAD. Empty if there is none.
std::string nested_text_path(const JsonView& field, const std::string& path) {
  if (field.is_string() || !text_list(field).empty()) {
    return path;
  }
  if (field.is_array()) {
    return field.items().empty() ? "" : nested_text_path(field.items().front(), path + ".0");
  }
  for (const std::string_view name : {"text", "value", "content", "answer"}) {
    if (field.is_object() && field.has(name)) {
      return nested_text_path(field[name], fmt::format("{}.{}", path, name));
    }
  }
  return {};
}

std::string nested_response_advice(const JsonView& record, const ColumnMap& columns, std::string_view name) {
  const std::string path = nested_text_path(record[name], std::string(name));
  if (path.empty() || !has_prompt_field(record)) {
    return fmt::format(". The response in {:?} is nested: dataset.column_map takes paths, such as answers.text or output.0",
                       name);
  }
  return fmt::format(". The response in {:?} is nested: add {}", name,
                     columns.setting_with({{text_list(field_at(record, path)).empty() ? "response" : "answer", path}}));
}

std::string plain_text_advice(const JsonView& record, std::string_view otherwise) {
  const std::string_view text = match_field(record, "text").value_or(otherwise);
  return fmt::format(". To train on {:?} as plain text, add dataset.format=text{}", text,
                     text == "text" ? "" : " " + shell_setting("dataset.text_key", text));
}

std::string media_remark(const JsonView& record) {
  for (const auto& [name, field] : record.fields()) {
    if (holds_media(field)) {
      return fmt::format(". {:?} refers to pictures or other media, which a text model cannot see", name);
    }
  }
  return {};
}

// Returns the first field whose name has one of the words, and none of the others.
std::string_view field_with_word(const JsonView& record, std::span<const std::string_view> words,
                                 std::span<const std::string_view> others) {
  for (const std::string_view name : record.names()) {
    const std::vector<std::string> own = singular_words(name);
    const auto has = [&](std::span<const std::string_view> any) { return std::ranges::find_first_of(own, any) != own.end(); };
    if (has(words) && !has(others) && !is_metadata_field(name)) {
      return name;
    }
  }
  return {};
}

// Returns the text column that is likeliest a pair's prompt; empty if the reader finds one by its name, or there is none.
std::string_view unnamed_prompt(const JsonView& record, std::string_view better, std::string_view worse) {
  if (has_prompt_field(record)) {
    return {};
  }
  std::vector<std::string_view> others;
  for (const auto& [name, field] : record.fields()) {
    if (holds_messages(field)) {
      return {};
    }
    if (field.is_string() && name != better && name != worse && name != "system" && !is_metadata_field(name)) {
      others.push_back(name);
    }
  }
  return others.empty() ? "" : *std::ranges::min_element(others, {}, response_score);
}

}  // namespace

std::string preference_advice(const JsonView& record, const ColumnMap& columns) {
  constexpr auto kBetter =
      std::to_array<std::string_view>({"chosen", "preferred", "better", "good", "winner", "accepted", "positive"});
  constexpr auto kWorse =
      std::to_array<std::string_view>({"rejected", "dispreferred", "non", "worse", "bad", "loser", "negative"});
  const std::string_view better = field_with_word(record, kBetter, kWorse);
  const std::string_view worse = field_with_word(record, kWorse, {});
  if (better.empty() || worse.empty()) {
    return {};
  }
  std::vector<ColumnMap::Entry> entries = {{"chosen", std::string(better)}, {"rejected", std::string(worse)}};
  const bool maps_prompt =
      std::ranges::any_of(columns.entries(), [](const auto& entry) { return is_one_of_fields(entry.first, kPromptNames); });
  if (const std::string_view prompt = unnamed_prompt(record, better, worse); !prompt.empty() && !maps_prompt) {
    entries.insert(entries.begin(), {"prompt", std::string(prompt)});
  }
  return fmt::format(". To prefer {:?} to {:?}, add {}", better, worse, columns.setting_with(entries));
}

std::string_view preference_label_field(const JsonView& record) {
  for (const std::string_view name : kPreferenceLabelNames) {
    const std::string text = lower_case(field_text(record, name));
    if (text == "true" || text == "false") {
      return name;
    }
  }
  return {};
}

std::optional<bool> preference_label(const JsonView& record) {
  const std::string_view field = preference_label_field(record);
  return field.empty() ? std::nullopt : std::optional(lower_case(field_text(record, field)) == "true");
}

bool is_metadata_field(std::string_view name) {
  constexpr std::string_view kMetadata[] = {"id",       "uuid", "idx",       "index",   "no",    "nr",     "unnamed",  "url",
                                            "date",     "time", "timestamp", "created", "at",    "meta",   "metadata", "file",
                                            "filename", "path", "dump",      "license", "count", "length", "hash"};
  const std::vector<std::string> words = singular_words(name);
  // "label_id" is a target, but "answer_id" is not.
  return name == "#" || name == "column 1" ||
         (!words.empty() && is_one_of_fields(words.back(), kMetadata) && response_score(name) != 1);
}

std::string column_map_advice(const JsonView& record, const ColumnMap& columns, bool offers_text) {
  if (is_single_message(record)) {
    return ". The file seems to have one message per record, but a record must be a full conversation. Group the messages by "
           "conversation into JSONL lines of the form {\"messages\": [{\"role\": \"user\", \"content\": \"...\"}, ...]}";
  }
  if (record.has("mapping") && record.has("title")) {
    return ". This looks like an export of ChatGPT, which Rhea does not read. Convert each conversation to {\"messages\": [...]}";
  }
  if (record.has("chosen") && record.has("rejected") && record.has("prompt") && record["chosen"].is_string()) {
    return fmt::format(
        ". These are preference pairs. To train on the chosen responses, add {}; to train on the pairs, use rhea dpo",
        columns.setting_with({{"response", "chosen"}}));
  }
  if (record.has("input_ids")) {
    return layout_advice(record);
  }
  if (match_field(record, "preferred_output") && match_field(record, "non_preferred_output")) {
    return ". These are preference pairs: use rhea dpo";
  }
  const bool may_be_table = offers_text && record.names().size() > 2;  // which reads any value
  std::vector<std::string_view> cells;
  for (const auto& [name, field] : record.fields()) {
    if (name != "rejected" && holds_messages(field)) {
      return fmt::format(". To train on the messages in {:?}, add {}", name,
                         columns.setting_with({{"messages", std::string(name)}}));
    }
    if ((field.is_array() || field.is_object()) && response_score(name) == 2) {
      return nested_response_advice(record, columns, name);
    }
    const bool is_value_list = (is_list_response(record, name) && response_score(name) > 0) || is_list_prompt(record, name);
    const bool is_cell = may_be_table || is_value_list || (!field.is_array() && !field.is_object());
    const bool describes_prediction = std::ranges::count(prediction_columns(record), name) > 0;
    if (is_cell && !holds_media(field) && !describes_prediction && !is_metadata_field(name) && name != "system" &&
        name != "rejected") {
      cells.push_back(name);
    }
  }
  if (std::string layout = layout_advice(record); !layout.empty()) {
    return layout;
  }
  if (cells.empty()) {
    return ". Name them with dataset.column_map=prompt=COLUMN,response=COLUMN";
  }
  const std::string as_text = media_remark(record) + (offers_text ? plain_text_advice(record, cells.front()) : "");
  if (offers_text && cells.size() > 2) {
    return as_text + table_advice(record, cells);
  }
  return as_text + (cells.size() == 1 ? "" : pair_advice(cells, columns, /*as_table=*/offers_text));
}

}  // namespace rhea
