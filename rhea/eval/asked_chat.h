// A chat that asks for a response, without any chat template, and the reply to it.
#pragma once

#include "rhea/chat/jinja/value.h"

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

struct AskedChat {
  std::int64_t index = 0;
  std::vector<jinja::Value> messages = {};
  jinja::Value tools = {};
};

struct ChatReply {
  std::string response = {};  // without reasoning; tool calls as a JSON list
  std::string problem = {};   // why there is no response
  bool is_cut_off = false;
  bool calls_tools = false;
};

}  // namespace rhea
