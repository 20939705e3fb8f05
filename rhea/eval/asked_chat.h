// A chat that asks for a response, without any chat template, and the reply to it.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/chat/tool_calls.h"

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

struct AskedChat {
  std::int64_t index = 0;
  std::vector<jinja::Value> messages = {};
  jinja::Value tools = {};
  std::string json_schema = {};          // that the response must fit
  bool is_schema_a_hint = false;         // the messages describe it too, and the caller checks the response
  std::vector<std::string> labels = {};  // of which the response must be one
  std::string instruction = {};          // is added to the system prompt, with the schema
};

struct ChatReply {
  std::string response = {};  // without reasoning
  std::vector<ToolCall> tool_calls = {};
  std::string problem = {};  // why there is no usable response
  bool is_cut_off = false;
  bool is_worth_repeating = false;  // the problem may pass, unlike a refusal
  bool is_outage = false;           // the network or the server has failed, which tells nothing about the model

  // The model has answered, but outside the chat's schema or labels.
  [[nodiscard]] bool is_misfit() const { return !problem.empty() && !response.empty(); }
};

}  // namespace rhea
