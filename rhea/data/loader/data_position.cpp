#include "rhea/data/loader/data_position.h"

#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"

#include <fmt/ranges.h>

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

std::string window_json(const RowPlace& place) {
  return place.window == 0 ? "" : fmt::format(R"(,"window":{})", place.window);
}

std::string revisions_json(const DataPosition& position) {
  std::vector<std::string> entries;
  for (const auto& [path, commit] : position.revisions) {
    entries.push_back(json_string(path) + ':' + json_string(commit));
  }
  return entries.empty() ? "" : fmt::format(R"(,"revisions":{{{}}})", fmt::join(entries, ","));
}

}  // namespace

// The place in the only corpus stands at the top level; of several, each stands in the list "corpora".
std::string to_json(const DataPosition& position) {
  const RowPlace only = position.corpora.size() == 1 ? position.corpora.front() : RowPlace();
  std::string json = fmt::format(R"({{"epoch":{},"document":{},"token":{},"served":{},"seq_len":{},"rows":{},"stream":)",
                                 only.epoch, only.document, only.token, only.served, position.seq_len, position.rows);
  append_json_string(position.stream, json);
  json += window_json(only) + revisions_json(position);
  if (!position.files_read.empty()) {
    json += R"(,"files_read":)";
    append_json_string(position.files_read, json);
  }
  if (position.corpora.size() > 1) {
    std::vector<std::string> places;
    for (const RowPlace& place : position.corpora) {
      places.push_back(fmt::format(R"({{"epoch":{},"document":{},"token":{},"served":{},"rows":{}{}}})", place.epoch,
                                   place.document, place.token, place.served, place.rows, window_json(place)));
    }
    json += fmt::format(R"(,"corpora":[{}])", fmt::join(places, ","));
  }
  return json + '}';
}

DataPosition data_position_from_json(std::string_view text) {
  const std::string name = "data position";
  std::string copy(text);
  JsonParser parser;
  const JsonView json = parser.parse(name, copy);
  DataPosition position = {.seq_len = json.has("seq_len") ? number_in(json, "seq_len") : 0,
                           .rows = number_in(json, "rows"),
                           .stream = std::string(json["stream"].string())};
  if (json.has("revisions")) {
    for (const auto& [path, commit] : json["revisions"].fields()) {
      position.revisions.emplace(path, commit.string());
    }
  }
  if (json.has("files_read")) {
    position.files_read = json["files_read"].string();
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
