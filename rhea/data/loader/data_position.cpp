#include "rhea/data/loader/data_position.h"

#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"

#include <nlohmann/json.hpp>

#include <limits>

namespace rhea {
namespace {

std::int64_t number_in(const JsonView& json, std::string_view name) {
  return json[name].integer(0, std::numeric_limits<std::int64_t>::max());
}

RowPlace place_in(const JsonView& json) {
  return {.epoch = number_in(json, "epoch"),
          .document = number_in(json, "document"),
          .token = number_in(json, "token"),
          .served = json.has("served") ? number_in(json, "served") : 0,  // earlier versions did not write it
          .rows = number_in(json, "rows"),
          .window = json.has("window") ? number_in(json, "window") : 0};
}

nlohmann::ordered_json place_json(const RowPlace& place) {
  return {{"epoch", place.epoch}, {"document", place.document}, {"token", place.token}, {"served", place.served}};
}

}  // namespace

// The place in the only corpus stands at the top level; of several, each stands in the list "corpora".
std::string to_json(const DataPosition& position) {
  const RowPlace only = position.corpora.size() == 1 ? position.corpora.front() : RowPlace();
  nlohmann::ordered_json json = place_json(only);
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
  for (const RowPlace& place : std::span(position.corpora).first(position.corpora.size() > 1 ? position.corpora.size() : 0)) {
    auto& own = json["corpora"].emplace_back(place_json(place));
    own["rows"] = place.rows;
    if (place.window != 0) {
      own["window"] = place.window;
    }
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
