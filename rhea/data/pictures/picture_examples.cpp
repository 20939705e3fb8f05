#include "rhea/data/pictures/picture_examples.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/record_fields.h"

#include <algorithm>

namespace rhea {
namespace {

bool is_user_message(const jinja::Value& message) {
  return string_field(message, "role") == "user";
}

bool is_placeholder_part(const jinja::Value& part) {
  return string_field(part, "text") == kPicturePlaceholder;
}

// Within a sentence, the placeholder may be the subject of a question.
bool awaits_picture(const jinja::Value& message) {
  if (!is_user_message(message)) {
    return false;
  }
  const std::string text = content_text(message);
  const bool is_at_edge = trimmed(text).starts_with(kPicturePlaceholder) || trimmed(text).ends_with(kPicturePlaceholder);
  return find_placeholder(text) == Placeholder::kApart || (is_at_edge && !has_picture(text)) ||
         std::ranges::any_of(list_field(message, "content"), is_placeholder_part);
}

// Beside the usual field, another such as "mask_image" may give the answer away.
bool is_shown_field(const JsonView& record, const JsonView& field) {
  constexpr auto kUsual = std::to_array<std::string_view>({"image", "images"});
  const bool has_usual = has_picture(field_text(record, "image") + field_text(record, "images"));
  return has_usual ? is_one_of_fields(field.key(), kUsual) : is_picture_field(field);
}

void require_picture_fields(const JsonView& record, const ReadOptions& rules) {
  constexpr auto kOfPictures = std::to_array<std::string_view>({"image", "images", "image_path", "image_file", "file_name"});
  for (const auto& [name, field] : record.fields()) {
    if (!is_needed_picture_field(record, field)) {
      continue;
    }
    require_tagged(field, rules);
    if (is_one_of_fields(name, kOfPictures)) {
      require_picture_cell(record, std::string(name), rules);
    }
  }
}

std::vector<Picture> take_attached_pictures(const JsonView& record, const ReadOptions& rules, ChatRecord& chat) {
  std::vector<Picture> pictures;
  for (const std::string& name : std::exchange(chat.unused_fields, {})) {
    const JsonView field = record[name];
    const std::vector<Picture> own = pictures_in(field.is_string() ? field.string() : "");
    if (!own.empty() && own == pictures) {  // as in "image" and "image_path"
      continue;
    }
    if (!own.empty() && is_shown_field(record, field)) {
      pictures.insert(pictures.end(), own.begin(), own.end());
      continue;
    }
    const std::string text = field_text(record, name);
    const bool is_other_text = !trimmed(text).empty() && text != "[]" && picture_references(field, rules).empty();
    if (!is_picture_field(field) || is_other_text) {  // else it is empty, or names the origin
      chat.unused_fields.push_back(name);
    }
  }
  return pictures;
}

// Returns the number of placeholders.
std::size_t fill_placeholders(std::span<jinja::Value> messages, std::span<const Picture> pictures) {
  std::size_t count = 0;
  for (jinja::Value& message : messages) {
    std::string text = is_assistant(message) ? "" : content_text(message);
    for (std::size_t at = text.find(kPicturePlaceholder); at != std::string::npos; at = text.find(kPicturePlaceholder, at + 1)) {
      if (count < pictures.size()) {
        message = with_field(message, "content", text.replace(at, kPicturePlaceholder.size(), pictures[count].tag()));
      }
      ++count;
    }
  }
  return count;
}

void prepend_pictures(const JsonView& record, std::span<jinja::Value> messages, std::span<const Picture> pictures) {
  const auto user = std::ranges::find_if(messages, is_user_message);
  if (user == messages.end()) {
    record.refuse("it has a picture, but no user message");
  }
  std::string tags;
  for (const Picture& picture : pictures) {
    const auto shows_it = [&](const jinja::Value& message) {
      return content_text(message).find(picture.tag()) != std::string::npos;
    };
    tags += std::ranges::any_of(messages, shows_it) ? "" : picture.tag();
  }
  *user = with_field(*user, "content", tags + content_text(*user));
}

}  // namespace

// Beside the picture itself, a field such as "image_url" only says where it came from.
bool is_needed_picture_field(const JsonView& record, const JsonView& field) {
  constexpr auto kOfOrigin = std::to_array<std::string_view>({"image_url", "img_url", "image_path", "image_name", "image_id",
                                                              "image_source", "image_file", "image_filename", "file_name"});
  return is_shown_field(record, field) && !(is_one_of_fields(field.key(), kOfOrigin) && has_picture(record.to_json()));
}

void check_media_names(const JsonView& record, const ChatSchema& schema) {
  if (!schema.rules.reads_pictures || has_picture(record.to_json())) {
    return;
  }
  for (const std::string_view column : {schema.prompt, schema.input}) {
    if (const auto cell = find_field(record, column)) {
      require_tagged(*cell, schema.rules);
    }
    // A name with spaces may also be a sentence that ends in one.
    if (const std::string text(trimmed(field_text(record, column)));
        text.find('\n') == std::string::npos && (is_media_reference(text) || ends_like_picture(text))) {
      field_at(record, column)
          .refuse(
              "{:?} names no picture that Rhea can read. If it is a file, correct its name. If it is a sentence, end it with "
              "punctuation",
              text);
    }
  }
}

std::string with_text_or_picture(const std::string& prompt, const std::string& input) {
  if (!has_picture(input) || has_picture(prompt)) {
    return with_input(prompt, input);
  }
  return input + without_placeholders(std::array{prompt, input}).front();
}

void place_pictures(const JsonView& record, const ReadOptions& rules, ChatRecord& chat) {
  require_picture_fields(record, rules);
  const std::vector<Picture> pictures = take_attached_pictures(record, rules, chat);
  const std::size_t placeholders = fill_placeholders(chat.messages, pictures);
  if (placeholders == 0 && !pictures.empty()) {
    prepend_pictures(record, chat.messages, pictures);
  } else if (placeholders != pictures.size() && (!pictures.empty() || std::ranges::any_of(chat.messages, awaits_picture))) {
    record.refuse(R"(its messages have {} times {}, but its field "images" or "image" has {} pictures)", placeholders,
                  kPicturePlaceholder, pictures.size());
  }
  for (const jinja::Value& message : chat.messages) {
    if (is_assistant(message) && has_picture(content_text(message))) {
      record.refuse("a response has a picture, which a model cannot write");
    }
  }
}

}  // namespace rhea
