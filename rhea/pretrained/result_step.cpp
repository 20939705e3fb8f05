#include "rhea/pretrained/result_step.h"

#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"

#include <nlohmann/json.hpp>

#include <limits>

namespace rhea {

void write_result_record(const std::filesystem::path& run, const ResultRecord& record) {
  nlohmann::ordered_json json = {{"step", record.step}};
  if (record.best_step > 0) {
    json["best_step"] = record.best_step;
  }
  if (record.has_stopped_early) {
    json["stopped_early"] = true;
  }
  if (record.has_merged_model) {
    json["merged_model"] = true;
  }
  if (record.is_being_replaced) {
    json["being_replaced"] = true;
  }
  json["files"] = record.files;
  json["settings"] = record.settings;
  write_file_atomically(run / kResultName, dump_json(json, 2) + "\n");
}

std::optional<ResultRecord> read_result_record(const std::filesystem::path& run) {
  if (!std::filesystem::exists(run / kResultName)) {
    return std::nullopt;
  }
  const JsonFile file(run / kResultName);
  const JsonView& json = file.top();
  ResultRecord record{.step = json["step"].integer(0, std::numeric_limits<std::int64_t>::max()),
                      .has_stopped_early = json.boolean("stopped_early", false),
                      .has_merged_model = json.boolean("merged_model", false),
                      .is_being_replaced = json.boolean("being_replaced", false)};
  if (json.has("best_step")) {
    record.best_step = json["best_step"].integer(0, std::numeric_limits<std::int64_t>::max());
  }
  if (json.has("files")) {
    for (const JsonView& name : json["files"].items()) {
      record.files.emplace_back(name.string());
    }
  }
  if (json.has("settings")) {
    for (const auto& [name, value] : json["settings"].fields()) {
      record.settings.emplace(name, value.string());
    }
  }
  return record;
}

std::optional<std::int64_t> read_result_step(const std::filesystem::path& run) {
  const auto record = read_result_record(run);
  return record ? std::optional(record->step) : std::nullopt;
}

}  // namespace rhea
