#include "rhea/chat/normalize/picture_parts.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/pictures/picture.h"

namespace rhea {
namespace {

jinja::Value content_parts_of(std::string_view text) {
  std::vector<jinja::Value> parts;
  const auto add_text = [&parts](std::string_view part) { parts.push_back(make_text_part(part)); };
  split_at_pictures(text, add_text, [&](const Picture& picture) {
    parts.push_back(jinja::Value::dictionary({{"type", "image"}}));
    add_text(picture.tag());
  });
  if (parts.empty()) {
    add_text("");
  }
  return jinja::Value::list(std::move(parts));
}

}  // namespace

bool takes_only_parts(std::string_view template_source) {
  return template_source.find("message['content'][0]['") != std::string_view::npos &&
         template_source.find(" is string") == std::string_view::npos;
}

jinja::Value with_picture_parts(const jinja::Value& messages, std::string_view template_source) {
  if (template_source.find("'image'") == std::string_view::npos && template_source.find("\"image\"") == std::string_view::npos) {
    return messages;
  }
  const bool needs_parts = takes_only_parts(template_source);
  std::vector<jinja::Value> list = jinja::iterate(messages);
  for (jinja::Value& message : list) {
    const bool is_string = get_field(message, "content").is_string();
    const std::string text = is_string || has_text_parts(message) ? content_text(message) : "";
    if (has_picture(text) || (is_string && needs_parts)) {
      message = with_field(message, "content", content_parts_of(text));
    }
  }
  return jinja::Value::list(std::move(list));
}

}  // namespace rhea
