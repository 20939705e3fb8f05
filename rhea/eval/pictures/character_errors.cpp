#include "rhea/eval/pictures/character_errors.h"

#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/statistics.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <numeric>

namespace rhea {
namespace {

std::u32string code_points_of(const std::string& text) {
  std::u32string codes;
  for_each_character(to_normal_form(NormalForm::kNfc, text),
                     [&codes](const Character& character) { codes += static_cast<char32_t>(character.code); });
  return codes;
}

double character_edits(const Outcome& outcome) {
  const std::u32string reference = code_points_of(outcome.reference);
  std::vector<int> edits(reference.size() + 1);  // from the response so far to each prefix of the reference
  std::iota(edits.begin(), edits.end(), 0);
  for (const char32_t written : code_points_of(outcome.text)) {
    int diagonal = edits[0]++;
    for (std::size_t i = 1; i < edits.size(); ++i) {
      const int replaced = diagonal + (written == reference[i - 1] ? 0 : 1);
      diagonal = edits[i];
      edits[i] = std::min({replaced, edits[i] + 1, edits[i - 1] + 1});
    }
  }
  return edits.back();
}

bool is_plain_text_outcome(const Outcome& outcome) {
  return outcome.scores.contains("token_f1") && !outcome.scores.contains("json_match") &&
         !outcome.scores.contains("tool_call_match");
}

}  // namespace

double reference_characters(const Outcome& outcome) {
  return static_cast<double>(code_points_of(outcome.reference).size());
}

Metric character_error_rate(std::span<const Outcome> outcomes) {
  return ratio_metric(kCharacterErrorRate, outcomes, character_edits, reference_characters);
}

bool are_transcriptions(const Task& task, std::span<const ModelResults> models) {
  constexpr double kRateOfOtherWording = 0.4;
  constexpr std::int64_t kFewWords = 4;
  if (const TableTask* own = task.table.get(); own != nullptr && own->table.rule(own->table.outputs[0].name).is_declared) {
    return false;
  }
  const std::vector<Outcome>& outcomes = models.back().outcomes;
  const auto is_short = [](const Outcome& outcome) {
    return !outcome.reference.empty() && std::ranges::count(outcome.reference, ' ') < kFewWords;
  };
  const auto comes_close = [](const ModelResults& model) {
    return character_error_rate(model.outcomes).value < kRateOfOtherWording;
  };
  const auto lists_answers = [](const Outcome& outcome) { return accepted_answers(outcome.reference).size() > 1; };
  return std::ranges::all_of(outcomes, is_plain_text_outcome) && std::ranges::none_of(outcomes, lists_answers) &&
         (2 * std::ranges::count_if(outcomes, is_short) > std::ssize(outcomes) || std::ranges::any_of(models, comes_close));
}

void add_character_errors(std::span<Outcome> outcomes) {
  for (Outcome& outcome : outcomes) {
    outcome.scores[kCharacterErrorRate] = character_edits(outcome) / std::max(1.0, reference_characters(outcome));
  }
}

}  // namespace rhea
