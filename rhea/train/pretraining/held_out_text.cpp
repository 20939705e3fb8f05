#include "rhea/train/pretraining/held_out_text.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/validate.h"

#include <zstd.h>

#include <algorithm>
#include <numbers>

namespace rhea {
namespace {

double zstd_bits_per_byte(std::string_view text) {
  constexpr int kLevel = 19;
  std::string compressed(ZSTD_compressBound(text.size()), '\0');
  const std::size_t size = ZSTD_compress(compressed.data(), compressed.size(), text.data(), text.size(), kLevel);
  if (ZSTD_isError(size) != 0) {
    fail("zstd cannot compress the validation text: {}", ZSTD_getErrorName(size));
  }
  return 8.0 * static_cast<double>(size) / static_cast<double>(text.size());
}

std::vector<std::int32_t> targets_of_all_ranks(const Corpora& corpora, DataLoaderOptions options, std::int64_t max_steps) {
  constexpr std::size_t kMostTargets = 16 << 20;
  options.microbatches *= options.world;
  options.world = 1;
  options.rank = 0;
  DataLoader loader(corpora, options);
  std::vector<std::int32_t> targets;
  for (std::int64_t step = 0; step != max_steps && targets.size() < kMostTargets; ++step) {
    const auto batches = loader.next_step();
    if (!batches) {
      break;
    }
    for (const Batch& batch : *batches) {
      std::ranges::copy_if(batch.labels, std::back_inserter(targets), [](std::int64_t label) { return label != kIgnoredLabel; });
    }
  }
  return targets;
}

}  // namespace

std::optional<double> bits_per_byte_of(const ValidationResult& result, const HeldOutText* text) {
  if (text == nullptr || text->bytes == 0 || !result.metrics.empty()) {
    return std::nullopt;
  }
  return result.loss * static_cast<double>(text->targets) / std::numbers::ln2 / static_cast<double>(text->bytes);
}

HeldOutText measure_held_out_text(const DataLoader& validation, std::int64_t max_steps, const Tokenizer& tokenizer) {
  constexpr std::size_t kCompressedBytes = 1'000'000;
  std::vector<std::int32_t> targets;
  const Corpora& corpora = validation.corpora();
  const bool has_own_sets = validation.options().split == Split::kAll || max_steps >= 0;  // each of which gets max_steps
  for (std::size_t i = 0; i < (has_own_sets ? corpora.size() : 1); ++i) {
    const Corpora set = has_own_sets ? Corpora{corpora[i]} : corpora;
    std::ranges::copy(targets_of_all_ranks(set, validation.options(), max_steps), std::back_inserter(targets));
  }
  const std::string text = tokenizer.decode(targets, /*skip_special_tokens=*/true);
  return {.bytes = std::ssize(text),
          .targets = std::ssize(targets),
          .zstd_bits_per_byte = zstd_bits_per_byte(std::string_view(text).substr(0, kCompressedBytes))};
}

}  // namespace rhea
