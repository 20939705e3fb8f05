#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/scores/structured_scores.h"

#include <fmt/format.h>

#include <map>

namespace rhea {
namespace {

// A name with a dot follows that of a column.
std::map<std::string_view, MetricTraits> known_metrics() {
  using enum MetricBasis;
  constexpr Tolerance kPoint{.absolute = 0.01, .relative = 0};
  const MetricTraits share{.higher_is_better = true, .tolerance = kPoint, .is_in_percent = true};
  const MetricTraits grade{.higher_is_better = true, .tolerance = kPoint, .is_in_percent = true, .grades_responses = true};
  const MetricTraits fault{.higher_is_better = false, .tolerance = kPoint, .is_in_percent = true};
  const MetricTraits error_rate{.higher_is_better = false, .tolerance = kPoint, .is_in_percent = true, .grades_responses = true};
  const MetricTraits error{.higher_is_better = false, .grades_responses = true};
  const MetricTraits loss{.higher_is_better = false, .tolerance = {.absolute = 0.005}};
  const MetricTraits reward{.higher_is_better = true, .tolerance = {.absolute = 0.005}};
  const auto tokens = [](const Outcome& outcome) { return static_cast<double>(outcome.tokens); };
  const auto bytes = [](const Outcome& outcome) { return static_cast<double>(outcome.bytes); };
  const auto words = [](const Outcome& outcome) { return static_cast<double>(outcome.words); };
  const auto expected = [](const Outcome& outcome) { return static_cast<double>(count_fields(outcome).expected); };
  const auto predicted = [](const Outcome& outcome) { return static_cast<double>(count_fields(outcome).predicted); };
  const auto replies = [](const Outcome& outcome) { return calls_a_tool(outcome.reference) ? 0.0 : 1.0; };
  const auto like = [](const MetricTraits& kind, const char* label, MetricBasis basis = kResponses,
                       double (*weight)(const Outcome&) = nullptr) {
    return MetricTraits{label, basis, kind.higher_is_better, kind.tolerance, kind.is_in_percent, kind.grades_responses, weight};
  };
  return {
      {"accuracy", like(grade, "accuracy")},
      {"macro_f1", like(share, "mean F1 of the labels")},
      {"valid_label", like(share, "share of valid labels")},
      {"number_match", like(grade, "share of right numbers")},
      {"json_match", like(grade, "share of entirely right answers")},
      {"valid_json", like(share, "share of well-formed answers")},
      {"field_precision", like(share, "precision of the fields", kResponses, predicted)},
      {"field_recall", like(grade, "recall of the fields", kResponses, expected)},
      {"tool_call_match", like(grade, "share of right tool calls")},
      {"argument_precision", like(share, "precision of the arguments", kResponses, predicted)},
      {"argument_recall", like(grade, "recall of the arguments", kResponses, expected)},
      {"right_tool", like(grade, "share of right tools")},
      {"valid_tool_call", like(share, "share of well-formed tool calls")},
      {"reply_overlap", like(share, "word overlap of the replies without a call", kResponses, replies)},
      {"win_rate", like(share, "win rate before the judge")},
      {"cut_off", like(fault, "share of cut-off responses")},
      {"repetition", like(fault, "repetition")},
      {"reward", like(reward, "reward")},
      {"cer", like(error_rate, "character error rate", kSpelling, reference_characters)},
      {"exact_match", like(grade, "share of exact matches", kSpelling)},
      {"token_f1", like(grade, "word overlap", kSpelling)},
      {"acc", like(share, "accuracy", kLikelihood)},
      {"acc_norm", like(share, "length-normalized accuracy", kLikelihood)},
      {"accuracy of pairs", like(share, "share of rightly ranked pairs", kLikelihood)},
      {"accuracy_norm", like(share, "length-normalized share of rightly ranked pairs", kLikelihood)},
      {"reward_accuracy", like(share, "share of pairs that moved the right way", kLikelihood)},
      {"reward_margin", like(reward, "margin of the chosen responses", kLikelihood)},
      {"kl", like(loss, "KL divergence from the teacher", kLikelihood, tokens)},
      {"reverse_kl", like(loss, "reverse KL divergence from the teacher", kLikelihood, tokens)},
      {"bits_per_byte", like(loss, "loss in bits per byte", kLikelihood, bytes)},
      {"word_perplexity", like(loss, "perplexity per word", kLikelihood, words)},
      {"answer_perplexity", like(loss, "perplexity of the answers", kLikelihood)},
      {"loss", like(loss, "loss", kTokenLoss, tokens)},
      {"chosen_loss", like(loss, "loss of the chosen responses", kTokenLoss, tokens)},
      {"perplexity", like(loss, "perplexity", kTokenLoss, tokens)},
      {".exact_match", like(grade, "share of exact matches")},
      {".token_f1", like(grade, "word overlap")},
      {".precision", like(grade, "precision")},
      {".recall", like(grade, "recall")},
      {".abs_error", like(error, "mean error")},
  };
}

}  // namespace

MetricTraits traits_of(std::string_view metric, TaskKind kind) {
  static const std::map<std::string_view, MetricTraits> known = known_metrics();
  const std::size_t dot = metric.rfind('.');
  const bool is_of_column = dot != std::string_view::npos;
  const auto found = known.find(kind == TaskKind::kPreference && metric == "accuracy" ? "accuracy of pairs"
                                                                                      : metric.substr(is_of_column ? dot : 0));
  if (found == known.end()) {
    return {.label = std::string(metric)};
  }
  MetricTraits traits = found->second;
  traits.label += is_of_column ? fmt::format(" in {:?}", metric.substr(0, dot)) : "";
  return traits;
}

}  // namespace rhea
