#include "rhea/eval/verdict/metric_traits.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

struct KnownMetric {
  std::string_view name;
  const char* label;
  MetricBasis basis = MetricBasis::kResponses;
};

constexpr auto kKnownMetrics = std::to_array<KnownMetric>({
    {"accuracy", "accuracy"},
    {"macro_f1", "mean F1 of the labels"},
    {"valid_label", "share of valid labels"},
    {"number_match", "share of right numbers"},
    {"json_match", "share of entirely right answers"},
    {"valid_json", "share of well-formed answers"},
    {"field_precision", "precision of the fields"},
    {"field_recall", "recall of the fields"},
    {"tool_call_match", "share of right tool calls"},
    {"argument_precision", "precision of the arguments"},
    {"argument_recall", "recall of the arguments"},
    {"right_tool", "share of right tools"},
    {"valid_tool_call", "share of well-formed tool calls"},
    {"reply_overlap", "word overlap of the replies without a call"},
    {"abs_error", "mean error"},
    {"win_rate", "win rate before the judge"},
    {"cut_off", "share of cut-off responses"},
    {"cer", "character error rate", MetricBasis::kSpelling},
    {"exact_match", "share of exact matches", MetricBasis::kSpelling},
    {"token_f1", "word overlap", MetricBasis::kSpelling},
    {"acc", "accuracy", MetricBasis::kLikelihood},
    {"acc_norm", "length-normalized accuracy", MetricBasis::kLikelihood},
    {"accuracy_norm", "length-normalized share of rightly ranked pairs", MetricBasis::kLikelihood},
    {"reward_accuracy", "share of pairs that moved the right way", MetricBasis::kLikelihood},
    {"reward_margin", "margin of the chosen responses", MetricBasis::kLikelihood},
    {"kl", "KL divergence from the teacher", MetricBasis::kLikelihood},
    {"reverse_kl", "reverse KL divergence from the teacher", MetricBasis::kLikelihood},
    {"bits_per_byte", "loss in bits per byte", MetricBasis::kLikelihood},
    {"word_perplexity", "perplexity per word", MetricBasis::kLikelihood},
    {"answer_perplexity", "perplexity of the answers", MetricBasis::kLikelihood},
    {"loss", "loss", MetricBasis::kTokenLoss},
    {"chosen_loss", "loss of the chosen responses", MetricBasis::kTokenLoss},
    {"perplexity", "perplexity", MetricBasis::kTokenLoss},
});

}  // namespace

MetricTraits traits_of(std::string_view metric, TaskKind kind) {
  if (const std::size_t dot = metric.rfind('.'); dot != std::string_view::npos) {
    return {.label = fmt::format("{} in {:?}", traits_of(metric.substr(dot + 1), kind).label, metric.substr(0, dot))};
  }
  if (kind == TaskKind::kPreference && metric == "accuracy") {
    return {.label = "share of rightly ranked pairs", .basis = MetricBasis::kLikelihood};
  }
  const auto* known = std::ranges::find(kKnownMetrics, metric, &KnownMetric::name);
  if (known == kKnownMetrics.end()) {
    return {.label = std::string(metric)};
  }
  return {.label = known->label, .basis = known->basis};
}

}  // namespace rhea
