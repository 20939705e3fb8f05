// Shortens a chat that does not fit a sequence, so that it keeps its last response.
//
// It loses whole exchanges from its beginning, but not its system messages. If the last exchange alone is too long, as an agent's
// may be, that loses its oldest tool calls with their results, but not the user's request or the last call.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/chat/targets.h"

#include <functional>

namespace rhea {

struct ChatLimit {
  const Tokenizer* tokenizer = nullptr;  // must outlive the format
  std::int64_t tokens = 0;               // 0: none

  // Returns what this adds to the description of a SampleFormat.
  [[nodiscard]] std::string describe() const;
};

bool keeps_targets(const ChatLimit& limit, const Sample& sample);

using RenderChat = std::function<Sample(std::vector<jinja::Value> messages)>;

// Renders the longest such chat that fits. If none does, the shortest, unless none of its targets would fit.
Sample render_within(const ChatLimit& limit, const std::vector<jinja::Value>& messages, const RenderChat& render);

}  // namespace rhea
