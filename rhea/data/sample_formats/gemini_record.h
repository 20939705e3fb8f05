// Google Gemini's form of chats: messages with "parts", a "systemInstruction", and tools with "functionDeclarations".
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"

#include <array>

namespace rhea {

inline constexpr auto kGeminiSystemNames = std::to_array<std::string_view>({"systemInstruction", "system_instruction"});

// Tells whether the value is an object with "parts" instead of a content.
bool is_gemini_message(const JsonView& message);
bool is_gemini_chat(const JsonView& list);

// Returns normalized messages: one for each function response, and one for the other parts. Throws Error for images and files.
// A part of the type "reasoning" is reasoning, as in Vercel's AI SDK.
std::vector<jinja::Value> read_gemini_message(const JsonView& message);

// Returns normalized tools with each of the function declarations as a tool of its own. Other tools stay as they are.
jinja::Value with_gemini_functions(const jinja::Value& tools);

}  // namespace rhea
