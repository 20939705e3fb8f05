#include "rhea/data/loader/data_loader_options.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/prompts.h"

#include <fmt/ranges.h>

#include <span>

namespace rhea {
namespace {

std::string_view name_of_fit(Packing packing) {
  switch (packing) {
    case Packing::kFirstFit: return "first";
    case Packing::kGreedy: return "greedy";
    default: return "best";
  }
}

std::string describe_packing(const DataLoaderOptions& options) {
  if (options.packing == Packing::kConcat) {
    return "";
  }
  if (options.packing == Packing::kNone) {
    return fmt::format(", one per row of {}, over-long ones {}", options.seq_len, fate_of_overlong(options.overlong));
  }
  return fmt::format(", packed {} by {} fit into rows of {} in windows of {}, over-long ones {}",
                     options.pairs ? "in pairs" : "whole", name_of_fit(options.packing), options.seq_len, options.packing_window,
                     fate_of_overlong(options.overlong));
}

std::string describe_rows(const TokenCorpus& corpus, const DataLoaderOptions& options) {
  auto split = options.split == Split::kAll        ? std::string("all")
               : options.split == Split::kTraining ? fmt::format("all but {} held out", options.held_out_share)
                                                   : fmt::format("{} held out", options.held_out_share);
  const bool may_group = options.splits_by_prompt && options.split != Split::kAll;
  if (splits_by_hash(options)) {
    split += fmt::format(" by prompt hash {:016x}", hash_of_split(corpus, options));
  } else if (may_group && !first_with_same_prompt(corpus, options).empty()) {
    split += options.prompt_texts != nullptr ? " by prompt text" : " by prompt";
  }
  const bool masked = corpus.num_targets() < corpus.num_tokens();
  return fmt::format("{} documents, {} tokens{} (hash {:016x}), documents: {}, {}", corpus.num_documents(), corpus.num_tokens(),
                     masked ? fmt::format(", {} of them targets", corpus.num_targets()) : "", corpus.fingerprint(), split,
                     describe_order(options));
}

void check_weights(std::span<const double> weights, std::size_t num_corpora) {
  if (num_corpora == 0) {
    fail_usage("data loader: there is no corpus");
  }
  if (!weights.empty() && weights.size() != num_corpora) {
    fail_usage("data loader: expected one weight for each corpus, found {} weights for {} corpora", weights.size(), num_corpora);
  }
  for (const double weight : weights) {
    if (!(weight > 0 && weight <= 1e9)) {
      fail_usage("data loader: a weight is {}; it must be above 0 and at most 1e9", weight);
    }
  }
}

}  // namespace

void check(const DataLoaderOptions& options, std::size_t num_corpora) {
  constexpr std::int64_t kMost = std::int64_t{1} << 30;  // keeps every product below 2^63
  const auto require = [](std::string_view name, std::int64_t value, std::int64_t least, std::int64_t most) {
    if (value < least || value > most) {
      fail_usage("data loader: {} is {}; it must be between {} and {}", name, value, least, most);
    }
  };
  require("seq_len", options.seq_len, 1, kMost);
  require("local_batch_size", options.local_batch_size, 1, kMost / options.seq_len);
  require("microbatches", options.microbatches, 1, kMost / options.local_batch_size);
  require("world", options.world, 1, kMost);
  require("rank", options.rank, 0, options.world - 1);
  require("epochs", options.epochs, 0, kMost);
  require("prefetch", options.prefetch, 1, 1024);
  require("packing_window", options.packing_window, 1, std::int64_t{1} << 20);
  if (options.packing != Packing::kConcat && !options.document_mask) {
    fail_usage(
        "data loader: packing=greedy, packing=first_fit and packing=best_fit need document_mask=true; without it, use "
        "packing=concat");
  }
  if (options.packing == Packing::kConcat && options.overlong != Overlong::kSplit) {
    fail_usage("data loader: packing=concat needs overlong=split, because it splits documents where a sequence ends");
  }
  if (options.pairs && options.overlong == Overlong::kSplit) {
    fail_usage("data loader: preference pairs need greedy, first_fit or best_fit packing, with overlong=truncate or drop");
  }
  check_weights(options.weights, num_corpora);
  if (num_corpora > 1 && options.weights.empty() && options.epochs == 0) {
    fail_usage("data loader: {} corpora need weights or a number of epochs; otherwise only the first corpus is ever read",
               num_corpora);
  }
}

std::string_view fate_of_overlong(Overlong overlong) {
  return overlong == Overlong::kSplit ? "split" : overlong == Overlong::kTruncate ? "truncated" : "dropped";
}

std::string describe_order(const DataLoaderOptions& options) {
  const auto token = [](std::optional<std::int32_t> id) { return id ? std::to_string(*id) : std::string("none"); };
  return fmt::format("{}, BOS {}, EOS {}{}", options.shuffle ? fmt::format("shuffled by seed {}", options.seed) : "not shuffled",
                     token(options.bos_id), token(options.eos_id), describe_packing(options));
}

std::string describe_stream(const Corpora& corpora, const DataLoaderOptions& options) {
  std::string text = describe_rows(*corpora.front(), options);
  for (std::size_t i = 1; i < corpora.size(); ++i) {
    text += " and " + describe_rows(*corpora[i], options);
  }
  return options.weights.empty() ? text : fmt::format("{}, mixed by weights {}", text, fmt::join(options.weights, ", "));
}

}  // namespace rhea
