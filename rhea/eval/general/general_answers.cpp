#include "rhea/eval/general/general_answers.h"

#include "rhea/core/log_details.h"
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

std::string GeneralAnswers::text() const {
  constexpr std::size_t kShownCharacters = 80;
  const std::string counts = fmt::format("The model answers {} of {} general questions, and its base {}.",
                                         after.count().value_or(0), after.deviations.size(), before.count().value_or(0));
  if (lost.empty()) {
    return counts + " It lost none.";
  }
  return fmt::format("{} It lost {}: to {:?} it now says {:?}", counts, lost.size(), lost.front().prompt,
                     elide_middle(lost.front().now, kShownCharacters));
}

Finding GeneralAnswers::finding() const {
  constexpr int kShownCharacters = 50;
  const std::int64_t known = before.count().value_or(0);
  if (!is_warning()) {
    return {FindingKind::kForgetting, FindingLevel::kNote,
            fmt::format("It kept {} of its base's {} answers to general questions", known - std::ssize(lost), known)};
  }
  return {FindingKind::kForgetting, FindingLevel::kHarm,
          fmt::format("It forgot {} of its base's {} answers to general questions. To {:?} it now says {:?}", lost.size(), known,
                      lost.front().prompt, elide_middle(lost.front().now, kShownCharacters))};
}

void report_general_answers(const GeneralAnswers& answers, bool is_detail) {
  if (answers.is_warning()) {
    const std::string remedy = answers.remedy.empty() ? "train it with a larger adapter.replay" : answers.remedy;
    log_warning_of(name_of(FindingKind::kForgetting), answers.text() + " (eval.general_questions). To forget less: " + remedy,
                   is_detail);
  } else if (answers.were_asked()) {
    const DetailScope details(is_detail);
    print_wrapped("\n" + answers.text() + "\n");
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
