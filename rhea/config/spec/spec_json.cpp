// run_spec.json. A member that is missing keeps its default, and an unknown one is ignored.

#include "rhea/config/spec/migrate.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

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
std::string member_json(const T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    return json_string(value);
  } else if constexpr (std::is_same_v<T, std::uint64_t>) {
    return json_string(std::to_string(value));  // a hash, which a double would round
  } else if constexpr (std::is_same_v<T, DataFormat>) {
    return json_string(name_of(value));
  } else if constexpr (std::is_enum_v<T>) {
    return json_string(enum_names(value).at(static_cast<std::size_t>(value)));
  } else {
    return fmt::to_string(value);
  }
}

std::string member_json(const std::optional<TableSpec>& table) {
  return table ? table_spec_json(*table) : "null";
}

std::string member_json(const RecordedChange& change) {
  return fmt::format(R"({{"step": {}, "name": {}, "value": {}, "old_value": {}}})", change.step, json_string(change.name),
                     json_string(change.value), json_string(change.old_value));
}

std::string member_json(const DataStart& start) {
  return fmt::format(R"({{"step": {}, "global_batch_size": {}, "is_unpacked": {}, "position": {}}})", start.step,
                     start.global_batch_size, start.is_unpacked, start.position);
}

template <class T>
std::string member_json(const std::vector<T>& values) {
  std::vector<std::string> items;
  std::ranges::transform(values, std::back_inserter(items), [](const T& value) { return member_json(value); });
  return fmt::format("[{}]", fmt::join(items, ", "));
}

std::string member_json(const std::map<std::string, std::string>& values);

class SpecObject {
 public:
  void add(std::string_view name, const auto& value) { members_.push_back(json_string(name) + ": " + member_json(value)); }
  [[nodiscard]] std::string text() const { return fmt::format("{{\n  {}\n}}", fmt::join(members_, ",\n  ")); }

 private:
  std::vector<std::string> members_;
};

std::string map_json(const auto& values) {
  SpecObject object;
  for (const auto& [name, value] : values) {
    object.add(name, value);
  }
  return object.text();
}

std::string member_json(const std::map<std::string, std::string>& values) {
  return values.empty() ? "{}" : map_json(values);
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
  DatasetSpec members = spec.data;
  SpecObject data;
  visit_members(members, [&data](std::string_view name, const auto& value) { data.add(name, value); });
  const std::string bundled =
      spec.bundled_configs ? fmt::format("\"bundled_configs\": {},\n", map_json(*spec.bundled_configs)) : "";
  const std::string history = fmt::format("\"recipe\": {},\n\"changes\": {},\n\"data_starts\": {},\n", json_string(spec.recipe),
                                          member_json(spec.changes), member_json(spec.data_starts));
  return fmt::format("{{\"version\": {},\n\"derived\": {},\n\"architecture\": {},\n{}{}\"data\": {}}}\n", kFormatVersion,
                     map_json(spec.derived), map_json(spec.architecture), bundled, history, data.text());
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
  SpecObject object;
  object.add("version", kFormatVersion);
  visit_shared_members(spec, [&object](std::string_view name, const auto& value) { object.add(name, value); });
  return object.text();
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
