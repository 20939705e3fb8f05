// run_spec.json. A member that is missing keeps its default, and an unknown one is ignored.

#include "rhea/config/spec/migrate.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// Each of these lists the saved members of a type once, for writing and reading.
void visit_shared_members(auto& data, const auto& visit) {
  visit("parent_column_map", data.parent_column_map);
  visit("has_pictures", data.has_pictures);
  visit("rates_guessed_kinds", data.rates_guessed_kinds);
  visit("answer_kind", data.answer_kind);
  visit("main_metric", data.main_metric);
  visit("longest_prompt", data.longest.prompt);
  visit("longest_response", data.longest.response);
  visit("picture_columns", data.picture_columns);
  visit("quiz_layout", data.quiz_layout);
}

void visit_members(DatasetSpec& data, const auto& visit) {
  visit_shared_members(data, visit);
  visit("knows_trained_examples", data.knows_trained_examples);
  visit("stamp", data.stamp);
  visit("format", data.format);
  visit("format_description", data.format_description);
  visit("roles", data.roles);
  visit("thinking", data.thinking);
  visit("epochs_basis", data.epochs.basis);
  visit("fixed_epochs", data.epochs.fixed);
  visit("most_epochs", data.epochs.most);
  visit("earlier_paths", data.earlier.paths);
  visit("rare_labels", data.rare_labels);
  visit("leaked_records", data.leaked_records);
  visit("passage_bytes", data.passage_bytes);
  visit("chat_tokens", data.chat_tokens);
  visit("filled_tokens", data.filled_tokens);
  visit("budget_milliseconds", data.budget_milliseconds);
  visit("table", data.table);
  visit("hub_commits", data.hub_commits);
}

constexpr auto enum_names(PathRole /*type*/) {
  return std::to_array<std::string_view>({"usual", "text", "unmapped"});
}

constexpr auto enum_names(ThinkingChoice /*type*/) {
  return std::to_array<std::string_view>({"open", "off", "on"});
}

template <class T>
nlohmann::ordered_json member_json(const T& value) {
  if constexpr (std::is_same_v<T, std::uint64_t>) {
    return std::to_string(value);  // a hash, which a double would round
  } else if constexpr (std::is_same_v<T, DataFormat>) {
    return name_of(value);
  } else if constexpr (std::is_enum_v<T>) {
    return enum_names(value).at(static_cast<std::size_t>(value));
  } else {
    return value;
  }
}

nlohmann::ordered_json member_json(const std::optional<TableSpec>& table) {
  return parse_ordered_json(table ? table_spec_json(*table) : "null");
}

nlohmann::ordered_json member_json(const RecordedChange& change) {
  return {{"step", change.step}, {"name", change.name}, {"value", change.value}, {"old_value", change.old_value}};
}

nlohmann::ordered_json member_json(const DataStart& start) {
  return {{"step", start.step},
          {"global_batch_size", start.global_batch_size},
          {"is_unpacked", start.is_unpacked},
          {"position", parse_ordered_json(start.position)}};
}

template <class T>
nlohmann::ordered_json member_json(const std::vector<T>& values) {
  auto json = nlohmann::ordered_json::array();
  for (const T& value : values) {
    json.push_back(member_json(value));
  }
  return json;
}

template <class T>
nlohmann::ordered_json member_json(const std::map<std::string, T>& values) {
  auto json = nlohmann::ordered_json::object();
  for (const auto& [name, value] : values) {
    json[name] = member_json(value);
  }
  return json;
}

template <class T>
void read_member(const JsonView& json, T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    value = json.string();
  } else if constexpr (std::is_same_v<T, bool>) {
    value = json.boolean();
  } else if constexpr (std::is_same_v<T, std::uint64_t>) {
    value = parse_number<std::uint64_t>(json.string()).value_or(0);
  } else if constexpr (std::is_same_v<T, DataFormat>) {
    value = data_format_named(json.string());
  } else if constexpr (std::is_enum_v<T>) {
    const auto names = enum_names(value);
    const auto* found = std::ranges::find(names, json.string());
    if (found == names.end()) {
      json.refuse("expected one of {}", names);
    }
    value = static_cast<T>(found - names.begin());
  } else {
    value = json.integer(0, INT64_MAX);
  }
}

void read_member(const JsonView& json, std::optional<TableSpec>& table) {
  table = parse_table_spec(json.to_json());
}

void read_member(const JsonView& json, RecordedChange& change) {
  read_member(json["step"], change.step);
  read_member(json["name"], change.name);
  read_member(json["value"], change.value);
  read_member(json["old_value"], change.old_value);
}

void read_member(const JsonView& json, DataStart& start) {
  read_member(json["step"], start.step);
  start.global_batch_size = json["global_batch_size"].integer(1, INT32_MAX);
  read_member(json["is_unpacked"], start.is_unpacked);
  start.position = json["position"].to_json();
}

template <class T>
void read_member(const JsonView& json, std::vector<T>& values) {
  for (const JsonView& item : json.items()) {
    read_member(item, values.emplace_back());
  }
}

template <class T>
void read_member(const JsonView& json, std::map<std::string, T>& values) {
  for (const auto& [name, value] : json.fields()) {
    read_member(value, values[std::string(name)]);
  }
}

}  // namespace

std::string run_spec_json(const RunSpec& spec) {
  nlohmann::ordered_json json = {{"version", kFormatVersion}, {"derived", spec.derived}, {"architecture", spec.architecture}};
  if (spec.bundled_configs) {
    json["bundled_configs"] = member_json(*spec.bundled_configs);
  }
  json["recipe"] = spec.recipe;
  json["changes"] = member_json(spec.changes);
  json["data_starts"] = member_json(spec.data_starts);
  DatasetSpec members = spec.data;
  visit_members(members, [&json](const char* name, const auto& value) { json["data"][name] = member_json(value); });
  return dump_json(json, /*indent=*/2, InvalidUtf8::kReplace) + "\n";
}

void parse_run_spec(const JsonView& json, RunSpec& spec) {
  read_member(json["derived"], spec.derived);
  read_member(json["architecture"], spec.architecture);
  if (json.has("bundled_configs")) {
    read_member(json["bundled_configs"], spec.bundled_configs.emplace());
  }
  spec.recipe = json.string("recipe", "");
  if (json.has("changes")) {
    read_member(json["changes"], spec.changes);
  }
  if (json.has("data_starts")) {
    read_member(json["data_starts"], spec.data_starts);
  }
  spec.data = parse_dataset_spec(json["data"]);
}

std::string shared_spec_json(const DatasetSpec& spec) {
  nlohmann::ordered_json json = {{"version", kFormatVersion}};
  visit_shared_members(spec, [&json](const char* name, const auto& value) { json[name] = member_json(value); });
  return dump_json(json, kNoIndent, InvalidUtf8::kReplace);
}

DatasetSpec parse_dataset_spec(const JsonView& json) {
  DatasetSpec spec;
  visit_members(spec, [&json](std::string_view name, auto& value) {
    if (json.has(name)) {
      read_member(json[name], value);
    }
  });
  return spec;
}

}  // namespace rhea
