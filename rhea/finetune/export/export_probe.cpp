#include "rhea/finetune/export/export_probe.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log_filter.h"
#include "rhea/finetune/export/load_to_export.h"
#include "rhea/models/moe_linear.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/tokenizers/tokenizer.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>
#include <c10/util/ScopeExit.h>

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kProbeText =
    "The rhea is a large bird of South America that cannot fly. What does it eat? It eats leaves, seeds and small animals. "
    "Please tell me how much 12 and 30 are together. Certainly: the sum is 42. Thank you, that was all for today.";

std::vector<std::int64_t> held_out_tokens(const DescribedModel& original, std::int64_t count) {
  if (!original.description.is_finetune() || original.description.run.empty()) {
    return {};
  }
  try {
    return ends_of_held_out(original, count);
  } catch (const InputError&) {
    return {};  // the run held nothing out, or its data is gone
  }
}

at::Tensor probe_tokens(const Model& model, const DescribedModel& original, bool reads_held_out) {
  constexpr std::int64_t kMostTokens = 128;
  std::vector<std::int64_t> tokens = reads_held_out ? held_out_tokens(original, kMostTokens) : std::vector<std::int64_t>();
  if (tokens.size() < 2) {
    const std::vector<std::int32_t> text = load_tokenizer(original.source.tokenizer)->encode(kProbeText);
    tokens.assign(text.begin(), text.end());
  }
  tokens.resize(std::min({std::ssize(tokens), kMostTokens, model.shape().max_seq_len}));
  return at::tensor(tokens, at::kLong).remainder(model.shape().vocab_size).unsqueeze(0);
}

// An export may state a shorter context, and then gets fewer tokens.
at::Tensor probe_logprobs(Model& model, const at::Tensor& all_tokens) {
  const c10::NoGradGuard no_grad;
  const at::Tensor tokens = all_tokens.slice(1, 0, model.shape().max_seq_len).contiguous();
  return model.token_logprobs({.tokens = tokens, .document_starts = {}}, tokens.roll(-1, 1)).flatten().slice(0, 0, -1);
}

at::Tensor logprobs_without_adapter(Model& model, const at::Tensor& tokens) {
  std::vector<std::shared_ptr<const ops::LowRank>*> places;
  for (Linear& linear : model.linears()) {
    places.push_back(&linear.addition);
  }
  for (const auto& layer : moe_linears(model)) {
    places.push_back(&layer->addition);
  }
  std::vector<std::shared_ptr<const ops::LowRank>> adapters(places.size());
  const auto swap_adapters = [&] {
    for (std::size_t i = 0; i < places.size(); ++i) {
      places[i]->swap(adapters[i]);
    }
  };
  swap_adapters();
  const auto restore = c10::make_scope_exit(swap_adapters);
  return probe_logprobs(model, tokens);
}

at::Tensor logprobs_of_base(Model& model, const DescribedModel& original, const at::Tensor& tokens,
                            const std::filesystem::path& scratch) {
  if (has_adapted_layers(model)) {
    return logprobs_without_adapter(model, tokens);
  }
  const std::filesystem::path& run = original.description.run;
  if (!original.description.is_finetune() || run.empty() || !original.source.qat_type.empty()) {
    return {};
  }
  try {
    const FinetuneConfig config = read_finetune_config(run);
    const std::filesystem::path checkpoint = step_of(run.filename().string()) ? run : weights_of_result(run, config);
    if (!std::filesystem::exists(checkpoint)) {
      return {};
    }
    return probe_logprobs(*load_to_export(open_starting_model(checkpoint, config.model.path), scratch), tokens);
  } catch (const InputError&) {
    return {};
  }
}

// For the median difference of a token's log-probability. Small models reach a fifth of these.
double tolerance_of(GgmlType type) {
  switch (type) {
    case GgmlType::kF32: return 0.01;
    case GgmlType::kF16:
    case GgmlType::kBF16: return 0.2;
    case GgmlType::kQ8_0: return 0.5;
    default: return 3;
  }
}

}  // namespace

ExportProbe::ExportProbe(Model& model, const DescribedModel& original, const std::filesystem::path& destination,
                         bool reads_held_out) {
  const LogFilter only_a_check(LogFilter::Drops::kAll);
  tokens_ = probe_tokens(model, original, reads_held_out);
  of_run_ = probe_logprobs(model, tokens_);
  of_base_ = logprobs_of_base(model, original, tokens_, destination);
}

void ExportProbe::require_match(const WrittenExport& written, GgmlType type) const {
  constexpr double kUsualSurprise = 8;  // in nats
  constexpr double kNoUpdate = 1e-8;    // a mean square that fp32 explains
  const LogFilter said_before(LogFilter::Drops::kAll);
  // Scratch files beside the destination's own name would replace the staged export.
  const at::Tensor found =
      probe_logprobs(*load_to_export(open_pretrained(written.path.string()), written.name + ".check"), tokens_);
  if (found.numel() == 0) {
    return;
  }
  const at::Tensor errors = found - of_run_.slice(0, 0, found.numel());
  if (!errors.isfinite().all().item<bool>()) {
    fail("{} was not written, because it computes infinite or NaN values. If the model itself does not, use --type BF16",
         written.name);
  }
  // In a mixture, rounding may send a token to another expert, which changes that token far more than the others.
  // Errors grow with the logits, which are huge where a classifier rules a token out.
  const double scale = std::max(1.0, of_run_.abs().median().item<double>() / kUsualSurprise);
  if (const auto typical = errors.abs().median().item<double>(); typical > scale * tolerance_of(type)) {
    fail(
        "{} was not written, because it is not the model: a token's log-probability differs by {:.2g}. Use a type with more bits",
        written.name, typical);
  }
  const auto from_run = errors.square().mean().item<double>();
  if (of_base_.defined() && from_run > kNoUpdate &&
      2 * (found - of_base_.slice(0, 0, found.numel())).square().mean().item<double>() < from_run) {
    fail("{} was not written, because rounding has undone its fine-tuning: it is closer to the base. Use a type with more bits",
         written.name);
  }
}

}  // namespace rhea
