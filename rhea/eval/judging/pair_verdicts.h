// Asks a model which of two responses is better. Judges favour one position, so each pair is shown in both orders.
#pragma once

#include "rhea/eval/asked_chat.h"

#include <functional>
#include <span>

namespace rhea {

// Returns a reply to each chat, which should follow kVerdictSchema.
using AskJudge = std::function<std::vector<ChatReply>(std::span<const AskedChat> chats)>;

inline constexpr const char* kVerdictSchema =
    R"({"type": "object", "properties": {"reason": {"type": "string", "maxLength": 300}, )"
    R"("winner": {"enum": ["A", "B", "tie"]}}, "required": ["reason", "winner"], "additionalProperties": false})";

struct ResponsePair {
  std::string conversation;
  std::string own;
  std::string other;
  std::string reference = {};  // is shown as a correct answer, unless it is empty
};

struct PairVerdict {
  double score = 0.5;                     // of `own`: 1 if the two orders together prefer it, 0 if they prefer the other
  std::vector<std::string> reasons = {};  // with `own` as A, and as B; none for equal responses, which are not asked
  std::int64_t unreadable = 0;            // replies without a winner, which make the pair a tie
  bool follows_position = false;          // the same letter has won in both orders
};

std::vector<PairVerdict> judge_pairs(const AskJudge& ask, const std::string& criterion, std::span<const ResponsePair> pairs);

// Returns the chat as text for the judge.
std::string conversation_text(const AskedChat& chat);

}  // namespace rhea
