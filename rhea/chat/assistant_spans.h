// Finds what the assistant says in a rendered chat, even where the template does not mark it with {% generation %}.
//
// Without marks, beginnings of the chat are rendered and compared. A turn begins where the chat before it ends once the model is
// asked to speak (add_generation_prompt). It ends where the chat up to and including it ends. Some templates render a last turn
// differently from the same turn further up, because they drop old reasoning: there it ends where the next turn begins.
// A span includes everything up to that place: the end-of-turn token and a newline behind it.
//
// Where that fails (a leading response, consecutive responses, tool results), the turn is found by the header and footer that the
// template puts around a plain response. Long conversations are processed in windows of a few turns, in linear time.
//
// gpt-oss's template rewrites earlier turns as a chat grows, so its turns are read from the headers of its messages (harmony.h).
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/targets.h"

#include <vector>

namespace rhea {

// Messages with weight 0 get no span.
// One span for each message of the role "assistant" (with marks: for each marked stretch), in order; with kLast that of the last
// one; `rendered` is what `input` was rendered to, without add_generation_prompt. Throws Error naming the template and the
// message where the chat so far does not begin the whole chat, so that it cannot be told what the assistant said.
std::vector<TextSpan> assistant_spans(const ChatTemplate& chat_template, const ChatInput& input, const RenderedChat& rendered,
                                      TrainOn train_on = TrainOn::kAssistant);

}  // namespace rhea
