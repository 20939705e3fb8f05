// Builds the training and validation loaders.

#include "rhea/config/run_config.h"
#include "rhea/core/hash.h"
#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/data/loader/leaked_examples.h"
#include "rhea/data/loader/prompts.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/train/build.h"
#include "rhea/train/builders/copied_texts.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/builders/epochs.h"
#include "rhea/train/builders/log_data.h"

#include <algorithm>

namespace rhea {
namespace {

Packing packing(const DatasetConfig& dataset) {
  if (dataset.packing == "greedy") {
    return Packing::kGreedy;
  }
  return dataset.packing == "first_fit"  ? Packing::kFirstFit
         : dataset.packing == "best_fit" ? Packing::kBestFit
         : dataset.packing == "none"     ? Packing::kNone
                                         : Packing::kConcat;
}

Overlong overlong(const DatasetConfig& dataset, const Dataset& data) {
  if (dataset.overlong == "auto") {
    const bool is_text =
        dataset.format == "auto" ? data.format == nullptr || mixes_chats_and_text(dataset) : dataset.format == "text";
    return is_text || packing(dataset) == Packing::kConcat ? Overlong::kSplit : Overlong::kTruncate;
  }
  return dataset.overlong == "truncate" ? Overlong::kTruncate : dataset.overlong == "drop" ? Overlong::kDrop : Overlong::kSplit;
}

DataLoaderOptions loader_options(const TrainConfig& config, const Dataset& dataset, const BatchDimInfo& batch_dim) {
  DataLoaderOptions options;
  options.local_batch_size = config.training.local_batch_size;
  options.microbatches = microbatches_per_step(config.training, batch_dim.size);
  options.seq_len = config.is_indexed() ? 1 : config.training.seq_len;
  options.rank = batch_dim.rank;
  options.world = batch_dim.size;
  options.seed = static_cast<std::uint64_t>(config.debug.seed);
  options.shuffle = config.dataset.shuffle;
  options.prefetch = static_cast<int>(config.dataset.prefetch);
  options.document_mask = config.dataset.document_mask;
  options.packing = packing(config.dataset);
  options.overlong = overlong(config.dataset, dataset);
  options.filled_tokens = spec_of(config.dataset).filled_tokens;
  options.weights = config.dataset.weights;
  options.share_prefixes = config.training.share_prefixes;
  options.pairs = config.dataset.format.starts_with("preference") && options.overlong != Overlong::kSplit;
  return options;
}

std::int64_t tokens_of(const Corpora& corpora) {
  return std::max<std::int64_t>(total_of(corpora, &TokenCorpus::num_tokens), 1);
}

std::int64_t step_tokens(const DataLoaderOptions& options) {
  return options.world * options.microbatches * options.local_batch_size * options.seq_len;
}

std::int64_t epochs(const TrainConfig& config, const Corpora& corpora, const DataLoaderOptions& options) {
  if (config.dataset.epochs >= 0) {
    return config.dataset.epochs;
  }
  if (config.training.find_length) {
    return choose_epochs(config.dataset, corpora, options).most;
  }
  const std::int64_t epochs = choose_epochs(config.dataset, corpora, options).fixed;
  log_info("training on the data {} times (dataset.epochs)", epochs);
  const std::int64_t epoch_steps = epochs * tokens_of(corpora) / step_tokens(options);
  if (const std::int64_t steps = config.training.steps; steps != TrainingConfig().steps && steps > 1 + epoch_steps) {
    log_warning("these epochs may end the run before training.steps = {}. To train for all steps, add dataset.epochs=0", steps);
  }
  return epochs;
}

// Clipped steps all have the same norm, so weights then count only within a step.
void warn_of_clipped_weights(const TrainConfig& config, const DataLoader& loader) {
  constexpr std::int64_t kManyExamples = 16;
  const Corpora& corpora = loader.corpora();
  std::int64_t examples = loader.global_batch_size();
  if (loader.options().packing != Packing::kNone) {
    examples =
        std::max(examples, step_tokens(loader.options()) * total_of(corpora, &TokenCorpus::num_documents) / tokens_of(corpora));
  }
  if (!config.dataset.weight_column.empty() && config.training.max_norm > 0 && examples < kManyExamples) {
    log_warning(
        "steps hold few examples (about {}), so gradient clipping weakens dataset.weight_column whenever grad_norm exceeds {}. "
        "Set training.max_norm=0, or raise training.global_batch_size",
        examples, config.training.max_norm);
  }
}

std::unique_ptr<DataLoader> loader_without_leaks(HeldOutSet set, const DatasetConfig& config, const Dataset& dataset,
                                                 const Tokenizer& tokenizer) {
  if (dataset.format != nullptr) {
    set = without_leaked_examples(set, dataset.corpora);
    set = without_trained_turns(std::move(set), dataset.corpora);
  }
  set = without_copied_texts(std::move(set), config, dataset, tokenizer);
  return build_validation_loader(set.corpora, tokenizer, dataset.framing, set.options);
}

// Without paths of its own, validation reads another split of the training data.
std::vector<std::vector<std::string>> validation_sets(const TrainConfig& config) {
  if (config.validation.path.empty()) {
    return {config.dataset.path};
  }
  std::vector<std::vector<std::string>> sets;
  for (const std::string& path : config.validation.path) {
    sets.push_back({path});
  }
  return sets;
}

// An index needs a label after it, or its sequence would count as padding.
std::unique_ptr<DataLoader> index_loader(DataLoaderOptions options, const Corpora& indices) {
  options.eos_id = 0;
  if (options.split == Split::kHeldOut) {
    options.epochs = options.microbatches = 1;
    options.shuffle = false;
    log_info("{} of the {} examples are held out for validation", with_thousands(count_split_examples(indices, options)),
             with_thousands(total_of(indices, &TokenCorpus::num_documents)));
  }
  return std::make_unique<DataLoader>(indices, options);
}

ValidationConfig continued_split(ValidationConfig validation, const Corpora& corpora, std::string_view stream) {
  constexpr std::string_view kShareStart = "documents: all but ";
  const auto was_read = [stream](const auto& corpus) {
    return stream.find(fmt::format("(hash {:016x})", corpus->fingerprint())) != std::string_view::npos;
  };
  const std::size_t at = stream.find(kShareStart);
  if (at == std::string_view::npos || std::ranges::none_of(corpora, was_read)) {
    return validation;
  }
  const std::string_view rest = stream.substr(at + kShareStart.size());
  validation.share = parse_number<double>(rest.substr(0, rest.find(' '))).value_or(validation.share);
  validation.enable = true;
  validation.max_examples = 0;
  validation.path.clear();
  validation.split.clear();
  return validation;
}

}  // namespace

EpochChoice choose_epochs(const DatasetConfig& dataset, const Corpora& corpora, const DataLoaderOptions& options) {
  const DatasetSize size{.documents = total_of(corpora, &TokenCorpus::num_documents),
                         .tokens = tokens_of(corpora),
                         .targets = total_of(corpora, &TokenCorpus::num_targets),
                         .step_tokens = step_tokens(options)};
  const std::int64_t asked = dataset.small_dataset_epochs;
  const std::uint64_t basis = xxh64(fmt::format("{} {} {} {}", size.tokens, size.targets, size.step_tokens, asked));
  const DatasetSpec spec = spec_of(dataset);
  if (spec.epochs.basis == basis) {
    return spec.epochs;
  }
  return {.basis = basis, .fixed = fixed_epochs(size, asked), .most = most_epochs(size, asked)};
}

DataLoaderOptions with_split(DataLoaderOptions options, Split split, const DatasetConfig& dataset,
                             const ValidationConfig& validation, const Corpora& corpora, const Tokenizer& tokenizer) {
  if (!holds_out_examples(validation)) {
    return options;
  }
  const bool by_row = validation.split_by == "row_hash";
  const bool by_hash = by_row || validation.split_by == "prompt_hash";
  options.split = split;
  options.splits_by_prompt = validation.split_by != "position";
  if (by_hash || validation.split_by == "prompt_text") {
    const bool lacks_mask = dataset.train_on == "all" && resolve_format(dataset).format != "text";
    const auto texts = std::make_shared<PromptTexts>(tokenizer, lacks_mask, by_hash);
    if (by_row && !options.pairs) {
      texts->split_by_row(spec_of(dataset).rare_labels);
    }
    options.prompt_texts = texts;
  }
  options.held_out_share = validation.share;
  if (validation.max_examples > 0) {
    options.held_out_share = capped_share(corpora, options, validation.max_examples);
  }
  return options;
}

std::unique_ptr<DataLoader> build_dataloader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                             const BatchDimInfo& batch_dim, std::string_view stream) {
  DataLoaderOptions options = loader_options(config, dataset, batch_dim);
  if (!dataset.streams.empty()) {
    options.epochs = config.dataset.epochs;
    return std::make_unique<DataLoader>(dataset.streams, with_framing(options, tokenizer, dataset.framing));
  }
  const ValidationConfig split = continued_split(config.validation, dataset.corpora, stream);
  options = with_split(options, Split::kTraining, config.dataset, split, dataset.corpora, tokenizer);
  if (holds_out_examples(split) && !holds_out_examples(config.validation)) {
    log_info("{:.2g} % of the documents stay held out, as in the stage before", 100 * split.share);
  }
  options.epochs = epochs(config, dataset.corpora, options);
  if (config.is_indexed()) {
    return index_loader(options, dataset.corpora);
  }
  if (!is_table(config.dataset) && (!config.dataset.output_kinds.empty() || config.dataset.empty_rows != "auto")) {
    fail_usage("dataset.output_kinds and dataset.empty_rows are for tables: they need dataset.inputs and dataset.outputs");
  }
  auto loader = std::make_unique<DataLoader>(dataset.corpora, with_framing(options, tokenizer, dataset.framing));
  if (const std::string summary = loader->packing_summary(); !summary.empty()) {
    log_detail("packing {}: {}", config.dataset.packing, summary);
  }
  if (log_rank() == 0) {
    log_training_data(config.dataset, dataset, tokenizer, loader->options());
    warn_of_clipped_weights(config, *loader);
  }
  return loader;
}

std::unique_ptr<DataLoader> build_validation_loader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                                    const BatchDimInfo& batch_dim, std::string_view stream) {
  const ValidationConfig& section = config.validation;
  if (!section.enable) {
    return nullptr;
  }
  DataLoaderOptions options = loader_options(config, dataset, batch_dim);
  options.local_batch_size = section.local_batch_size;
  if (holds_out_examples(section)) {
    const ValidationConfig split = continued_split(section, dataset.corpora, stream);
    options = with_split(options, Split::kHeldOut, config.dataset, split, dataset.corpora, tokenizer);
    if (config.is_indexed()) {
      return index_loader(options, dataset.corpora);
    }
    if (const std::int64_t bytes = spec_of(config.dataset).passage_bytes; bytes > 0) {
      log_info("to hold out text, large files are cut into documents of about {} bytes. validation.path avoids that", bytes);
    }
    log_held_out(dataset.corpora, options);
    return loader_without_leaks({dataset.corpora, options}, config.dataset, dataset, tokenizer);
  }
  Corpora corpora;
  for (const std::vector<std::string>& paths : validation_sets(config)) {
    SourceOptions sources = framed_sources(resolve_format(config.dataset), paths, tokenizer, dataset.format);
    sources.split = section.split;
    sources.weight_column.clear();  // validation is unweighted
    corpora.push_back(open_corpus(sources, tokenizer, config.dataset.cache_folder, /*threads=*/0, read_options(config.dataset)));
    if (!dataset.streams.empty()) {
      reject_streamed_files(dataset, find_sources(sources, /*names_stray_files=*/false));
    }
  }
  if (dataset.streams.empty()) {
    return loader_without_leaks({corpora, options}, config.dataset, dataset, tokenizer);
  }
  return build_validation_loader(corpora, tokenizer, dataset.framing, options);
}

}  // namespace rhea
