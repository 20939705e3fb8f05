#include "rhea/data/pictures/picture_records.h"

#include "rhea/core/failure.h"
#include "rhea/core/json_string.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/pictures/picture_format.h"
#include "rhea/core/text.h"
#include "rhea/data/files/unsupported_files.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/hub/bodies/members.h"
#include "rhea/tokenizers/text/pattern.h"

#include <fmt/ranges.h>

namespace rhea {
namespace {

// Returns the path or data in a text, or in an object that wraps one; empty if there is none.
std::string source_of_picture(const JsonView& value) {
  if (value.is_string()) {
    return std::string(trimmed(value.string()));
  }
  for (const char* name : {"bytes", "image_url", "image", "source", "data", "base64", "url", "path"}) {
    if (value.is_object() && value.has(name)) {
      return source_of_picture(value[name]);
    }
  }
  return {};
}

bool is_picture_part(const JsonView& value) {
  const std::string type = value.is_object() ? scalar_member(value, {"type"}) : "";
  return type == "image" || type == "image_url" || type == "input_image";
}

std::string tag_of_part(const JsonView& part, const FindPicture& find) {
  const std::string source = source_of_picture(part);
  std::string text;
  if (const auto failure = failure_of([&] { text = find(source); })) {
    part.refuse("{}", *failure);
  }
  return text;
}

std::string tagged_part(const JsonView& part, const FindPicture& find) {
  return fmt::format(R"({{"type":"text","text":{}}})", json_string(tag_of_part(part, find)));
}

bool is_message_with_images(const JsonView& object) {
  return scalar_member(object, {"role"}) == "user" && !list_member(object, {"images"}).empty() && object.has("content") &&
         object["content"].is_string();
}

std::string tagged_message(const JsonView& message, const FindPicture& find) {
  std::string content;
  for (const JsonView& image : list_member(message, {"images"})) {
    content += tag_of_part(image, find);
  }
  content += message["content"].string();
  return fmt::format(R"({{"role":"user","content":{}}})", json_string(content));
}

// Placeholders are filled in turn.
void require_rising_indices(const JsonView& value, double& last) {
  if (const auto index = is_picture_part(value) ? parse_number<double>(field_text(value, "index")) : std::nullopt) {
    if (*index < std::exchange(last, *index)) {
      value.refuse(R"(its "index" is out of order. List the record's pictures in the order of their parts)");
    }
  } else if (value.is_array()) {
    for (const JsonView& item : value.items()) {
      require_rising_indices(item, last);
    }
  } else if (value.is_object() && value.has("content")) {
    require_rising_indices(value["content"], last);
  }
}

// A sentence may end in a file's name, and a file's name may have spaces, or no suffix.
bool names_picture(const JsonView& field, const std::string& text, const ReadOptions& rules) {
  constexpr std::size_t kLongestPath = 1024;
  if (is_media_reference(text)) {
    return true;
  }
  if (text.empty() || text.size() > kLongestPath) {
    return false;
  }
  if (rules.reads_pictures && is_picture_file(picture_path(text, folder_of_pictures(field, rules)))) {
    return true;
  }
  const bool has_suffix = ends_like_picture(text);
  const bool is_named = is_picture_field(field);
  if (is_named && (has_suffix || text.starts_with("http://") || text.starts_with("https://"))) {
    return true;
  }
  return (has_suffix || names_media(field.key())) && is_available_picture(text, field, rules);
}

std::string tags_of_field(const JsonView& field, const ReadOptions& rules) {
  std::string tags;
  for (const std::string& reference : picture_references(field, rules)) {
    tags += store_picture(reference, folder_of_pictures(field, rules)).tag();
  }
  return tags;
}

class PictureRecords : public RecordFilter {
 public:
  PictureRecords(std::unique_ptr<RecordReader> records, ReadOptions rules)
      : RecordFilter(std::move(records)), rules_(std::move(rules)) {}

  bool next(std::string& json) override {
    if (!source().next(untagged_)) {
      return false;
    }
    const std::string where = place();
    json = with_tagged_pictures(parser_.parse(where, untagged_), rules_);
    return true;
  }

  [[nodiscard]] std::string stored(const std::string& /*json*/) const override {
    const std::string where = place();
    std::string json = source().stored(untagged_);
    return with_tagged_pictures(JsonParser().parse(where, json), rules_);
  }

 private:
  ReadOptions rules_;
  JsonParser parser_;
  std::string untagged_;
};

}  // namespace

bool ends_like_picture(std::string_view name) {
  const std::string suffix = lower_case(std::filesystem::path(name).extension().string());
  return is_media_file(name) || suffix == ".jfif" || suffix == ".avif" || suffix == ".pdf";
}

std::filesystem::path folder_of_pictures(const JsonView& place, const ReadOptions& rules) {
  return std::filesystem::path(rules.picture_folder.empty() ? place.file() : rules.picture_folder + "/").parent_path();
}

bool is_available_picture(std::string_view reference, const JsonView& place, const ReadOptions& rules) {
  return is_encoded_media(reference) ||
         !failure_of([&] { find_picture_file(std::string(reference), folder_of_pictures(place, rules)); });
}

bool is_picture_field(const JsonView& field) {
  constexpr auto kKinds = std::to_array<std::string_view>({"image", "img", "picture", "photo", "screenshot"});
  constexpr auto kOthers = std::to_array<std::string_view>({"caption", "description", "text", "title", "prompt"});
  if (field.key().find("file_name") != std::string::npos && is_image_folder_metadata(field.file())) {
    return true;
  }
  const std::vector<std::string> words = singular_words(field.key());
  return std::ranges::find_first_of(words, kKinds) != words.end() && std::ranges::find_first_of(words, kOthers) == words.end();
}

std::string with_tagged_parts(const JsonView& value, const FindPicture& find) {
  std::vector<std::string> items;
  if (value.is_array()) {
    const bool has_parts = value.key().ends_with("content");
    for (const JsonView& item : value.items()) {
      items.push_back(has_parts && is_picture_part(item) ? tagged_part(item, find) : with_tagged_parts(item, find));
    }
    return fmt::format("[{}]", fmt::join(items, ","));
  }
  if (!value.is_object()) {
    return value.to_json();
  }
  if (is_message_with_images(value)) {
    return tagged_message(value, find);
  }
  for (const auto& [name, member] : value.fields()) {
    items.push_back(json_string(name) + ":" + with_tagged_parts(member, find));
  }
  return fmt::format("{{{}}}", fmt::join(items, ","));
}

std::vector<std::string> picture_references(const JsonView& field, const ReadOptions& rules) {
  JsonParser parser;
  const JsonView value = as_structure(field, parser).value_or(field);  // a cell may spell a list
  std::vector<std::string> references;
  for (const JsonView& item : value.is_array() ? value.items() : std::vector{value}) {
    const bool is_wrapper = item.is_object() && (item.find("bytes") || is_picture_field(field));
    references.push_back(item.is_string() || is_wrapper ? source_of_picture(item) : "");
    if (!names_picture(field, references.back(), rules)) {
      return {};
    }
  }
  return references;
}

std::string with_tagged_pictures(const JsonView& record, const ReadOptions& rules) {
  if (!record.is_object()) {
    return record.to_json();
  }
  const FindPicture find = [&](std::string_view reference) {
    return reference.empty() ? std::string(kPicturePlaceholder)
                             : store_picture(reference, folder_of_pictures(record, rules)).tag();
  };
  std::vector<std::string> members;
  for (const auto& field : record.fields()) {
    double last_index = 0;
    require_rising_indices(field.second, last_index);
    std::string tags;
    failure_of([&] { tags = tags_of_field(field.second, rules); });
    std::string value = json_string(tags);
    if (tags.empty()) {
      value = field.second.is_object() ? with_tagged_pictures(field.second, rules) : with_tagged_parts(field.second, find);
    }
    members.push_back(json_string(field.first) + ":" + value);
  }
  return fmt::format("{{{}}}", fmt::join(members, ","));
}

std::vector<std::string> without_placeholders(std::span<const std::string> inputs) {
  std::vector<std::string> cells(inputs.begin(), inputs.end());
  for (std::string& cell : cells) {
    if (cell.find(kPicturePlaceholder) != std::string::npos && std::ranges::any_of(inputs, has_picture)) {
      replace_all(cell, kPicturePlaceholder, "");
      cell = std::string(trimmed(cell));
    }
  }
  return cells;
}

void require_tagged(const JsonView& field, const ReadOptions& rules) {
  if (!picture_references(field, rules).empty()) {
    field.refuse("{}", failure_of([&] { tags_of_field(field, rules); }).value_or("a picture needs a column of its own"));
  }
}

void require_picture_cell(const JsonView& record, const std::string& column, const ReadOptions& rules) {
  const std::string text(trimmed(field_text(record, column)));
  if (text.empty() || text == "[]" || has_picture(text)) {
    return;
  }
  const JsonView cell = field_at(record, column);
  require_tagged(cell, rules);
  const auto failure = failure_of([&] { store_picture(text, folder_of_pictures(record, rules)); });
  cell.refuse("{}", failure.value_or("the name of a picture must have its suffix, such as .png"));
}

std::unique_ptr<RecordReader> with_pictures(std::unique_ptr<RecordReader> records, const ReadOptions& rules) {
  if (!rules.reads_pictures) {
    return records;
  }
  return std::make_unique<PictureRecords>(std::move(records), rules);
}

}  // namespace rhea
