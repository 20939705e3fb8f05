// The field names that datasets commonly use, and how names are compared.
#pragma once

#include "rhea/core/json_view.h"

#include <array>
#include <span>

namespace rhea {

// In order of preference.
inline constexpr auto kMessagesNames = std::to_array<std::string_view>({"messages", "conversations", "conversation"});
inline constexpr auto kPromptNames =
    std::to_array<std::string_view>({"instruction", "prompt", "question", "query", "problem", "user", "human", "input"});
inline constexpr auto kResponseNames =
    std::to_array<std::string_view>({"output", "completion", "response", "solution", "answer", "assistant", "reply"});
inline constexpr auto kInputNames = std::to_array<std::string_view>({"input", "context"});  // appended to the prompt
inline constexpr auto kSystemNames = std::to_array<std::string_view>({"system", "system_prompt"});

// Converts " System Prompt" to "system_prompt".
std::string canonical_field_name(std::string_view name);
bool is_one_of_fields(std::string_view name, std::span<const std::string_view> canonical_names);
// Splits "userQuestions (en)" into "user", "question", "en".
std::vector<std::string> singular_words(std::string_view name);

// Returns the record's own spelling of a field, null or not. An exact match wins over one that differs in case or spacing.
std::optional<std::string_view> match_field(const JsonView& record, std::string_view name);

// Returns the value at a path, null or not: a field's name, or "reward_model.ground_truth", "output[0]", "output.0", "turns[-1]".
// Each name is matched as by match_field(), and a name with a dot in it wins over a path. What lies below a null is null.
std::optional<JsonView> find_field(const JsonView& record, std::string_view path);
// Returns the record's own spelling of the field in which a path begins; empty if there is none.
std::string_view root_field(const JsonView& record, std::string_view path);

// Tells whether the cells name a prompt and a response column.
bool is_chat_header(std::span<const std::string> cells);
// Tells whether any cell is a common column name.
bool has_known_field_name(std::span<const std::string> cells);

}  // namespace rhea
