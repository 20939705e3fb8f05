#include "rhea/arrow/class_labels.h"

#include "rhea/core/json_view.h"

#include <arrow/result.h>
#include <arrow/type.h>
#include <arrow/util/key_value_metadata.h>

#include <algorithm>

namespace rhea {
namespace {

ClassLabels labels_of_feature(const JsonView& feature) {
  if (feature.is_array() && !feature.items().empty()) {  // a list, before datasets 4
    return labels_of_feature(feature.items().front());
  }
  ClassLabels labels;
  if (!feature.is_object()) {
    return labels;
  }
  if (!feature.has("_type") || !feature["_type"].is_string()) {
    for (const auto& [name, value] : feature.fields()) {
      ClassLabels member = labels_of_feature(value);
      if (!member.names.empty() || !member.members.empty()) {
        member.field = name;
        labels.members.push_back(std::move(member));
      }
    }
  } else if (feature.has("feature")) {
    return labels_of_feature(feature["feature"]);
  } else if (feature["_type"].string() == "ClassLabel" && feature.has("names")) {
    for (const JsonView& name : feature["names"].items()) {
      labels.names.push_back(name.is_string() ? std::string(name.string()) : name.to_json());
    }
  }
  return labels;
}

}  // namespace

const ClassLabels* ClassLabels::find(std::string_view member) const {
  const auto found = std::ranges::find(members, member, &ClassLabels::field);
  return found == members.end() ? nullptr : &*found;
}

ClassLabels read_class_labels(const std::string& path, const arrow::Schema& schema) {
  std::string text = schema.HasMetadata() ? schema.metadata()->Get("huggingface").ValueOr("") : "";
  if (text.find("ClassLabel") == std::string::npos) {
    return {};
  }
  const std::string place = path + ": the schema's metadata";
  JsonParser parser;
  return labels_of_feature(parser.parse(place, text)["info"]["features"]);
}

}  // namespace rhea
