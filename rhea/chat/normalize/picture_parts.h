// The template of a vision-language model expects a picture as a content part.
#pragma once

#include "rhea/chat/jinja/value.h"

namespace rhea {

// Tells whether the template indexes the content even if that is a string, as SmolVLM's and LLaVA-NeXT's do.
bool takes_only_parts(std::string_view template_source);

// Puts a part {"type": "image"} before the tag of each picture, if the template knows such parts.
jinja::Value with_picture_parts(const jinja::Value& messages, std::string_view template_source);

}  // namespace rhea
