// A run without rope_factors in rhea.json goes by its training.seq_len. An export that was trained with the short factors keeps
// both lists, and editing rope_factors in its folder switches them. In one that was trained with the long factors, they replace
// the short ones, so that every program agrees.
#include "rhea/pretrained/long_rope.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/log.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/provenance.h"

#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

RopeFactors factors_for_length(std::int64_t length, std::int64_t limit) {
  return length > limit ? RopeFactors::kLong : RopeFactors::kShort;
}

}  // namespace

std::optional<std::int64_t> long_rope_limit(const ModelArgs& args) {
  const auto* decoder = std::get_if<DecoderArgs>(&args);
  if (decoder == nullptr) {
    return std::nullopt;
  }
  for (const LayerKind& kind : decoder->kinds) {
    const auto* scaling = kind.rope ? std::get_if<ops::FactorScaling>(&kind.rope->scaling) : nullptr;
    if (scaling != nullptr && scaling->short_factors != scaling->long_factors) {
      return scaling->original_max_position;
    }
  }
  return std::nullopt;
}

ModelArgs with_rope_factors(ModelArgs args, RopeFactors factors) {
  auto* decoder = std::get_if<DecoderArgs>(&args);
  if (decoder == nullptr) {
    return args;
  }
  for (LayerKind& kind : decoder->kinds) {
    auto* scaling = kind.rope ? std::get_if<ops::FactorScaling>(&kind.rope->scaling) : nullptr;
    if (scaling != nullptr && factors == RopeFactors::kShort) {
      scaling->long_factors = scaling->short_factors;
    } else if (scaling != nullptr && factors == RopeFactors::kLong) {
      scaling->short_factors = scaling->long_factors;
    }
  }
  return args;
}

void adopt_rope_factors(const fs::path& folder, Pretrained& source) {
  const std::optional<std::int64_t> limit = long_rope_limit(source.args);
  if (!limit) {
    return;
  }
  const RopeFactors recorded = read_provenance(folder).value_or(Provenance()).rope_factors;
  SavedRuns runs;
  if (recorded != RopeFactors::kByContext) {
    source.rope_factors = recorded;
  } else if (const Description trained = describe_run(folder, runs); trained.is_finetune()) {
    source.rope_factors = factors_for_length(read_finetune_config(trained.run, runs).training.seq_len, *limit);
  }
}

void choose_rope_factors(Pretrained& base, std::int64_t seq_len) {
  const std::optional<std::int64_t> limit = long_rope_limit(base.args);
  if (!limit) {
    return;
  }
  if (base.rope_factors == RopeFactors::kByContext) {
    base.rope_factors = factors_for_length(seq_len, *limit);
  }
  if (base.rope_factors == RopeFactors::kLong) {
    log_info(
        "this fine-tune uses the long LongRoPE factors, which a training.seq_len above {} selects, for texts of any length. "
        "Other "
        "programs need its merged export",
        *limit);
  }
  warn_of_long_context(base, seq_len);
}

void warn_of_long_context(const Pretrained& source, std::int64_t context) {
  const std::optional<std::int64_t> limit = long_rope_limit(source.args);
  if (!limit || context <= *limit) {
    return;
  }
  if (source.rope_factors == RopeFactors::kShort) {
    log_warning(
        "{} keeps the short LongRoPE factors that it was fine-tuned with. They are made for at most {} tokens, not {}, and other "
        "programs switch to the long ones there",
        source.name, *limit, context);
  } else if (source.rope_factors == RopeFactors::kByContext) {
    log_warning(
        "{}: a context of {} tokens selects the long LongRoPE factors for all texts, but transformers uses the short ones for "
        "texts of up to {} tokens",
        source.name, context, *limit);
  }
}

ModelArgs with_exported_rope_factors(ModelArgs args, const Pretrained& source) {
  if (source.rope_factors == RopeFactors::kLong) {
    return with_rope_factors(std::move(args), RopeFactors::kLong);
  }
  return args;
}

}  // namespace rhea
