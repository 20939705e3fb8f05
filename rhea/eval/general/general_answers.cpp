#include "rhea/eval/general/general_answers.h"

#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/eval/verdict/metric_change.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kTellingLosses = 6;
constexpr std::int64_t kAnswerTokens = 24;
constexpr std::int64_t kPatientTokens = 72;  // a model that has only become wordier has not forgotten
constexpr std::size_t kFirstQuestions = 6;   // a base that fails all of these is not asked the others

void ask_and_grade(const AskModel& ask, std::span<const AskedQuestion> questions, std::vector<Outcome>& outcomes) {
  const std::vector<std::string> responses = ask(questions);
  for (std::size_t i = 0; i < responses.size(); ++i) {
    outcomes.push_back({.text = responses[i], .correct = questions[i].question.is_answered_by(responses[i])});
  }
}

Metric share_answered(std::span<const Outcome> outcomes) {
  return share_metric("general_questions", outcomes, &Outcome::correct);
}

}  // namespace

bool GeneralAnswers::is_warning() const {
  return is_chat_model && std::ssize(lost) >= kTellingLosses;
}

Finding GeneralAnswers::finding() const {
  constexpr int kShownCharacters = 50;
  const std::int64_t known = before.count().value_or(0);
  const std::string it = declined > 0 ? fmt::format("It declines {} as trained, and", declined) : "It";
  if (!is_warning()) {
    return {
        FindingKind::kForgetting, FindingLevel::kNote,
        fmt::format("{} kept {} of its base's {} answers to general questions", it, known - declined - std::ssize(lost), known)};
  }
  return {FindingKind::kForgetting, FindingLevel::kHarm,
          fmt::format("{} forgot {} of its base's {} answers to general questions. To {:?} it now says {:?}", it, lost.size(),
                      known, lost.front().prompt, elide_middle(lost.front().now, kShownCharacters))};
}

void warn_of_forgetting(const GeneralAnswers& answers, bool is_detail) {
  if (answers.is_warning()) {
    const std::string remedy = answers.declined > 0 ? "add more examples that decline such questions" : answers.remedy;
    log_warning_of(name_of(FindingKind::kForgetting),
                   answers.finding().text + " (eval.general_questions). To forget less: " + remedy, is_detail);
  }
}

GeneralAnswers compare_general_answers(const AskModel& base, const AskModel& tuned) {
  std::vector<AskedQuestion> questions;
  for (const GeneralQuestion& question : general_questions()) {
    questions.push_back({.question = question, .max_new_tokens = kAnswerTokens});
  }
  std::vector<Outcome> before;
  ask_and_grade(base, std::span(questions).first(kFirstQuestions), before);
  if (std::ranges::any_of(before, &Outcome::correct)) {
    ask_and_grade(base, std::span(questions).subspan(kFirstQuestions), before);
  }
  if (std::ranges::count_if(before, &Outcome::correct) < kTellingLosses) {
    return {};
  }
  for (std::size_t i = 0; i < questions.size(); ++i) {
    questions[i].max_new_tokens = before[i].correct ? kPatientTokens : kAnswerTokens;
  }
  std::vector<Outcome> after;
  ask_and_grade(tuned, questions, after);
  GeneralAnswers answers{.before = share_answered(before), .after = share_answered(after)};
  for (std::size_t i = 0; i < questions.size(); ++i) {
    if (before[i].correct && !after[i].correct) {
      answers.lost.push_back(
          {.prompt = std::string(questions[i].question.prompt), .before = before[i].text, .now = after[i].text});
    }
  }
  return answers;
}

}  // namespace rhea
