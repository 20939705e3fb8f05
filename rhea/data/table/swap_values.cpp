#include "rhea/data/table/swap_values.h"

#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/swappable_rows.h"
#include "rhea/data/table/table_records.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// The rows stay in memory, and a larger table has enough values of its own.
constexpr std::int64_t kMostSwappedTokens = 2'000'000;

SwappableRows read_swappable_rows(const DatasetConfig& dataset, const TableFormat& format, const Corpora& corpora,
                                  const DataLoaderOptions& training) {
  const std::set<std::uint64_t> trained = example_hashes(corpora, training);
  SwappableRows rows;
  table_records(dataset)->visit([&](const JsonView& record) {
    PromptHashes hashes;
    format.hash_prompt(record, hashes);
    if (trained.contains(hashes.example)) {
      rows.try_emplace(hashes.example, SwappableRow{.row = format.read(record)});
    }
    return true;
  });
  find_swappable_mentions(format.spec(), rows);
  return rows;
}

class ValueSwaps : public Augmentation {
 public:
  ValueSwaps(SwappableRows rows, std::shared_ptr<const TableFormat> format, const Tokenizer& tokenizer, double probability,
             std::uint64_t seed)
      : rows_(std::move(rows)), format_(std::move(format)), tokenizer_(&tokenizer), probability_(probability), seed_(seed) {
    const std::vector<OutputColumn>& outputs = format_->spec().outputs;
    for (std::size_t i = 0; i < outputs.size(); ++i) {
      const Pools& pools = pools_.emplace_back(pools_of(i));
      if (!pools.empty()) {
        columns_.push_back(outputs[i].name);
      }
    }
  }

  [[nodiscard]] std::shared_ptr<const AugmentedDocument> apply(const TokenCorpus& corpus, std::int64_t document,
                                                               std::int64_t epoch) const override {
    const auto found = rows_.find(corpus.prompt_hashes(document).example);
    if (epoch == 0 || found == rows_.end()) {
      return nullptr;
    }
    const TableExample row = swapped(found->second, stream_key(seed_, fmt::format("swapped values {} {}", epoch, document)));
    if (row.prompt == found->second.row.prompt) {
      return nullptr;
    }
    const auto result = std::make_shared<AugmentedDocument>();
    const MaskResult mask = encode_sample(*tokenizer_, format_->render(row, corpus.name()), result->tokens, result->is_target);
    return mask == MaskResult::kExact ? result : nullptr;
  }

  [[nodiscard]] std::string description() const override { return fmt::format("dataset.swap_values={}", probability_); }
  [[nodiscard]] const std::vector<std::string>& columns() const { return columns_; }

 private:
  using Pools = std::map<std::vector<std::string>, std::vector<std::string>>;  // the distinct values for each row's labels

  [[nodiscard]] Pools pools_of(std::size_t output) const {
    std::map<std::vector<std::string>, std::set<std::string>> values;
    for (const auto& [hash, each] : rows_) {
      if (std::ranges::count(each.mentions, output, &Mention::output) > 0) {
        values[each.labels].insert(each.row.cells[output]);
      }
    }
    Pools pools;
    for (const auto& [labels, distinct] : values) {
      if (distinct.size() > 1) {
        pools[labels].assign(distinct.begin(), distinct.end());
      }
    }
    return pools;
  }

  [[nodiscard]] TableExample swapped(const SwappableRow& original, std::uint64_t key) const {
    TableExample row = original.row;
    for (auto mention = original.mentions.rbegin(); mention != original.mentions.rend(); ++mention) {
      const std::size_t output = mention->output;
      const auto pool = pools_[output].find(original.labels);
      if (pool != pools_[output].end() && uniform(key, 2 * output) < probability_) {
        row.cells[output] = pool->second[uniform_below(key, (2 * output) + 1, pool->second.size())];
        row.prompt.replace(mention->begin, mention->end - mention->begin, row.cells[output]);
      }
    }
    return row;
  }

  SwappableRows rows_;
  std::shared_ptr<const TableFormat> format_;
  const Tokenizer* tokenizer_;
  double probability_;
  std::uint64_t seed_;
  std::vector<Pools> pools_;  // for each output
  std::vector<std::string> columns_;
};

}  // namespace

std::shared_ptr<const Augmentation> build_value_swaps(const DatasetConfig& dataset,
                                                      const std::shared_ptr<const TableFormat>& format,
                                                      const Tokenizer& tokenizer, const Corpora& corpora,
                                                      const DataLoaderOptions& training) {
  if (dataset.swap_values == 0 || format == nullptr || std::ranges::none_of(format->spec().outputs, &OutputColumn::is_slot)) {
    return nullptr;
  }
  if (total_of(corpora, &TokenCorpus::num_tokens) > kMostSwappedTokens) {
    warn_about("data", "no values are swapped, because the table has over {} tokens", with_thousands(kMostSwappedTokens));
    return nullptr;
  }
  auto swaps = std::make_shared<const ValueSwaps>(read_swappable_rows(dataset, *format, corpora, training), format, tokenizer,
                                                  dataset.swap_values, training.seed);
  if (swaps->columns().empty()) {
    warn_about("data", "no values are swapped, because other cells or text may depend on them (dataset.swap_values)");
    return nullptr;
  }
  warn_about(
      "data",
      "after the first epoch, training rows swap their values of {} (dataset.swap_values). Where another cell depends on such a "
      "value, the model learns a false row, and its scores may not show that",
      printable(fmt::to_string(fmt::join(swaps->columns(), ", "))));
  return swaps;
}

}  // namespace rhea
