// The messages of a chat request, which are checked more strictly than those of a dataset.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"

#include <string_view>
#include <vector>

namespace rhea::serve {

// Throws Error for content of the wrong type, and for a role that neither Rhea nor the template's source knows.
std::vector<jinja::Value> read_request_messages(const JsonView& list, std::string_view template_source);

}  // namespace rhea::serve
