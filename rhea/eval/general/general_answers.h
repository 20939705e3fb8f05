// Shows what fine-tuning has cost in general ability, by asking the general questions before and after.
#pragma once

#include "rhea/eval/general/questions.h"
#include "rhea/eval/scores/statistics.h"
#include "rhea/eval/verdict/finding.h"

namespace rhea {

struct LostAnswer {
  std::string prompt;
  std::string before;
  std::string now;
};

struct GeneralAnswers {
  Metric before = {};  // has no name if the questions were skipped
  Metric after = {};
  std::vector<LostAnswer> lost = {};
  std::int64_t declined = 0;  // further ones got a response that the training data gives to such prompts
  bool is_chat_model = true;  // else the user has declared a single task, and losses are only mentioned
  std::string remedy = "train it with a larger adapter.replay";  // or the command of a run that forgets less

  [[nodiscard]] bool were_asked() const { return !before.name.empty(); }
  // Tells whether a chat model has lost six answers, which a sign test would call significant. Gained ones make up for none.
  [[nodiscard]] bool is_warning() const;
  [[nodiscard]] Finding finding() const;
};

struct AskedQuestion {
  GeneralQuestion question;
  std::int64_t max_new_tokens = 0;
};

// Returns a model's responses, which may end once they hold the answer.
using AskModel = std::function<std::vector<std::string>(std::span<const AskedQuestion>)>;

// Skips the questions if the base answers so few that losing all of them would be within noise.
GeneralAnswers compare_general_answers(const AskModel& base, const AskModel& tuned);

void warn_of_forgetting(const GeneralAnswers& answers, bool is_detail);

}  // namespace rhea
