#include "rhea/data/loader/data_position.h"

#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <nlohmann/json.hpp>

#include <limits>

namespace rhea {
namespace {

std::int64_t number_in(const JsonView& json, std::string_view name) {
  return json[name].integer(0, std::numeric_limits<std::int64_t>::max());
}

// A seed is text, since a double would round it.
std::uint64_t seed_in(const JsonView& json, std::string_view name) {
  return parse_number<std::uint64_t>(json[name].string()).value_or(0);
}

RowPlace place_in(const JsonView& json) {
  RowPlace place{.epoch = number_in(json, "epoch"),
                 .document = number_in(json, "document"),
                 .token = number_in(json, "token"),
                 .served = json.has("served") ? number_in(json, "served") : 0,
                 .rows = number_in(json, "rows"),
                 .window = json.has("window") ? number_in(json, "window") : 0};
  for (const JsonView& served : json.has("earlier") ? json["earlier"].items() : std::vector<JsonView>()) {
    place.earlier.push_back({.seq_len = served["seq_len"].integer(1, INT32_MAX),
                             .seed = served.has("seed") ? std::optional(seed_in(served, "seed")) : std::nullopt,
                             .rows = number_in(served, "rows")});
  }
  return place;
}

DataStage stage_in(const JsonView& json) {
  DataStage stage{.first_row = number_in(json, "first_row")};
  for (const JsonView& dataset : json["datasets"].items()) {
    stage.datasets.push_back({.description = std::string(dataset["description"].string()),
                              .document_seed = seed_in(dataset, "document_seed"),
                              .row_seed = seed_in(dataset, "row_seed"),
                              .seq_len = number_in(dataset, "seq_len"),
                              .first_epoch = dataset["first_epoch"].integer(0, INT32_MAX),
                              .place = place_in(dataset["place"])});
  }
  return stage;
}

nlohmann::ordered_json epoch_json(const RowPlace& place) {
  return {{"epoch", place.epoch}, {"document", place.document}, {"token", place.token}, {"served", place.served}};
}

nlohmann::ordered_json place_json(const RowPlace& place) {
  nlohmann::ordered_json json = epoch_json(place);
  json["rows"] = place.rows;
  if (place.window != 0) {
    json["window"] = place.window;
  }
  for (const ServedRows& served : place.earlier) {
    json["earlier"].push_back({{"seq_len", served.seq_len}, {"rows", served.rows}});
    if (served.seed) {
      json["earlier"].back()["seed"] = std::to_string(*served.seed);
    }
  }
  return json;
}

nlohmann::ordered_json stage_json(const DataStage& stage) {
  nlohmann::ordered_json json = {{"first_row", stage.first_row}};
  for (const StagedDataset& dataset : stage.datasets) {
    json["datasets"].push_back({{"description", dataset.description},
                                {"document_seed", std::to_string(dataset.document_seed)},
                                {"row_seed", std::to_string(dataset.row_seed)},
                                {"seq_len", dataset.seq_len},
                                {"first_epoch", dataset.first_epoch},
                                {"place", place_json(dataset.place)}});
  }
  return json;
}

}  // namespace

// The place in the only corpus of a first stage stands at the top level. Otherwise, each stands in the list "corpora".
std::string to_json(const DataPosition& position) {
  const bool has_stage = !position.stage.datasets.empty();
  const bool is_single = position.corpora.size() == 1 && !has_stage;
  const RowPlace only = is_single ? position.corpora.front() : RowPlace();
  nlohmann::ordered_json json = epoch_json(only);
  json.update({{"seq_len", position.seq_len}, {"rows", position.rows}, {"stream", position.stream}});
  if (only.window != 0) {
    json["window"] = only.window;
  }
  if (!position.revisions.empty()) {
    json["revisions"] = position.revisions;
  }
  if (!position.files_read.empty()) {
    json["files_read"] = position.files_read;
  }
  for (const RowPlace& place : std::span(position.corpora).subspan(is_single ? 1 : 0)) {
    json["corpora"].push_back(place_json(place));
  }
  if (has_stage) {
    json["stage"] = stage_json(position.stage);
  }
  return dump_json(json, kNoIndent, InvalidUtf8::kReplace);
}

DataPosition data_position_from_json(std::string_view text) {
  const std::string name = "data position";
  std::string copy(text);
  JsonParser parser;
  const JsonView json = parser.parse(name, copy);
  DataPosition position = {.seq_len = json.has("seq_len") ? number_in(json, "seq_len") : 0,
                           .rows = number_in(json, "rows"),
                           .stream = std::string(json["stream"].string()),
                           .files_read = std::string(json.string("files_read", ""))};
  if (json.has("revisions")) {
    for (const auto& [path, commit] : json["revisions"].fields()) {
      position.revisions.emplace(path, commit.string());
    }
  }
  if (json.has("stage")) {
    position.stage = stage_in(json["stage"]);
  }
  if (!json.has("corpora")) {
    position.corpora = {place_in(json)};
    return position;
  }
  for (const JsonView& corpus : json["corpora"].items()) {
    position.corpora.push_back(place_in(corpus));
  }
  return position;
}

}  // namespace rhea
