#include "rhea/train/build.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/data/loader/data_report.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/models/build_model.h"

#include <algorithm>
#include <limits>
#include <numeric>

namespace rhea {
namespace {

TrainOn train_on(const DatasetConfig& dataset) {
  return dataset.train_on == "last" ? TrainOn::kLast : dataset.train_on == "all" ? TrainOn::kAll : TrainOn::kAssistant;
}

std::shared_ptr<const SampleFormat> build_format(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  FormatOptions options;
  options.name = dataset.format;
  options.train_on = train_on(dataset);
  options.prompt_template = dataset.prompt_template;
  options.column_map = dataset.column_map;
  options.chat_template = dataset.chat_template;
  options.chat_date = dataset.chat_date;
  return build_sample_format(options, tokenizer, tokenizer.file());
}

SourceOptions source_options(const DatasetConfig& dataset, const std::vector<std::string>& paths,
                             std::shared_ptr<const SampleFormat> format = nullptr) {
  SourceOptions options;
  options.format = std::move(format);
  options.paths = paths;
  options.split = dataset.split;
  options.subset = dataset.subset;
  options.subset_must_apply = paths == dataset.path;
  options.text_field = dataset.text_key;
  options.document_start = dataset.document_start;
  return options;
}

// A setting that only one format reads decides without a look at the data.
DetectedFormat detect_dataset_format(const DatasetConfig& dataset) {
  const DatasetConfig defaults;
  if (dataset.prompt_template != defaults.prompt_template) {
    return {"instruct", "instruct, since dataset.prompt_template is set"};
  }
  if (dataset.text_key != defaults.text_key || !dataset.document_start.empty()) {
    return {"text", "plain text"};
  }
  return detect_format(find_sources(source_options(dataset, dataset.path)), dataset.column_map);
}

DatasetConfig with_format(DatasetConfig dataset, const DetectedFormat& format) {
  dataset.format = format.name;
  check_dataset(dataset);
  return dataset;
}

Packing packing(const DatasetConfig& dataset) {
  return dataset.packing == "first_fit"  ? Packing::kFirstFit
         : dataset.packing == "best_fit" ? Packing::kBestFit
         : dataset.packing == "none"     ? Packing::kNone
                                         : Packing::kConcat;
}

Overlong overlong(const DatasetConfig& dataset, const Dataset& data) {
  if (dataset.overlong == "auto") {
    const bool is_text = dataset.format == "auto" ? data.format == nullptr : dataset.format == "text";
    return is_text || packing(dataset) == Packing::kConcat ? Overlong::kSplit : Overlong::kTruncate;
  }
  return dataset.overlong == "truncate" ? Overlong::kTruncate : dataset.overlong == "drop" ? Overlong::kDrop : Overlong::kSplit;
}

DataLoaderOptions loader_options(const TrainConfig& config, const Dataset& dataset, const BatchDimInfo& batch_dim) {
  DataLoaderOptions options;
  options.local_batch_size = config.training.local_batch_size;
  options.microbatches = microbatches_per_step(config.training, batch_dim.size);
  options.seq_len = config.training.seq_len;
  options.rank = batch_dim.rank;
  options.world = batch_dim.size;
  options.seed = static_cast<std::uint64_t>(config.debug.seed);
  options.shuffle = config.dataset.shuffle;
  options.prefetch = static_cast<int>(config.dataset.prefetch);
  options.document_mask = config.dataset.document_mask;
  options.packing = packing(config.dataset);
  options.overlong = overlong(config.dataset, dataset);
  options.weights = config.dataset.weights;
  options.share_prefixes = config.training.share_prefixes;
  options.pairs = config.dataset.format.starts_with("preference") && options.overlong != Overlong::kSplit;
  return options;
}

// Labels and other short answers gain accuracy in epochs that would overfit free text. docs/performance.md has the measurements.
// Saved runs store the 0 and resume by this rule, so another rule needs another value.
std::int64_t small_dataset_epochs(const DatasetConfig& dataset, const Corpora& corpora) {
  if (dataset.small_dataset_epochs > 0) {
    return dataset.small_dataset_epochs;
  }
  constexpr std::int64_t kShortAnswerTokens = 12, kShortAnswerEpochs = 6, kFreeTextEpochs = 2;
  std::int64_t targets = 0, documents = 0;
  for (const auto& corpus : corpora) {
    targets += corpus->num_targets();
    documents += corpus->num_documents();
  }
  return targets <= kShortAnswerTokens * documents ? kShortAnswerEpochs : kFreeTextEpochs;
}

// A model that has seen a small data set only a few times has not learned its style yet.
std::int64_t epochs(const TrainConfig& config, const Corpora& corpora, const DataLoaderOptions& options) {
  if (config.dataset.epochs >= 0) {
    return config.dataset.epochs;
  }
  constexpr std::int64_t kLargeDatasetEpochs = 2, kSmallDatasetSteps = 200, kSteps = 30;
  std::int64_t tokens = 0;
  for (const auto& corpus : corpora) {
    tokens += corpus->num_tokens();
  }
  const std::int64_t step = options.world * options.microbatches * options.local_batch_size * options.seq_len;
  const std::int64_t least =
      tokens <= kSmallDatasetSteps * step ? small_dataset_epochs(config.dataset, corpora) : kLargeDatasetEpochs;
  const std::int64_t epochs = std::clamp(kSteps * step / std::max<std::int64_t>(tokens, 1), least, kSteps);
  log_info("training on the data {} times (dataset.epochs)", epochs);
  if (const std::int64_t steps = config.training.steps; steps != TrainingConfig().steps && steps > 1 + epochs * tokens / step) {
    log_warning("these epochs may end the run before training.steps = {}. To train for all steps, add dataset.epochs=0", steps);
  }
  return epochs;
}

// A chat template puts BOS and EOS where they belong.
FramingOptions framing(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  if (uses_chat_template(dataset)) {
    return {.add_bos = false, .add_eos = false};
  }
  return {.add_bos = dataset.add_bos == "auto" ? tokenizer.adds_bos() : dataset.add_bos == "true", .add_eos = dataset.add_eos};
}

// Whose documents will be framed.
SourceOptions framed_sources(const DatasetConfig& dataset, const std::vector<std::string>& paths, const Tokenizer& tokenizer,
                             const std::shared_ptr<const SampleFormat>& format) {
  SourceOptions options = source_options(dataset, paths, format);
  const FramingOptions frame = framing(dataset, tokenizer);
  options.bos_id = frame.add_bos ? tokenizer.bos_id() : std::nullopt;
  options.eos_id = frame.add_eos ? tokenizer.eos_id() : std::nullopt;
  return options;
}

// All paths together, or each on its own where they have weights.
Corpora open_corpora(const DatasetConfig& dataset, const Tokenizer& tokenizer,
                     const std::shared_ptr<const SampleFormat>& format) {
  const auto open = [&](const std::vector<std::string>& paths) {
    return open_corpus(framed_sources(dataset, paths, tokenizer, format), tokenizer, dataset.cache_folder);
  };
  if (dataset.weights.empty()) {
    return {open(dataset.path)};
  }
  if (!dataset.subset.empty()) {
    find_sources(source_options(dataset, dataset.path));  // rejects a subset that none of the paths has
  }
  const double sum = std::accumulate(dataset.weights.begin(), dataset.weights.end(), 0.0);
  Corpora corpora;
  for (std::size_t i = 0; i < dataset.path.size(); ++i) {
    corpora.push_back(open({dataset.path[i]}));
    log_info("mixture: {:.2f} % of the sequences from {}, {} tokens in {} documents", 100 * dataset.weights[i] / sum,
             dataset.path[i], with_thousands(corpora[i]->num_tokens()), with_thousands(corpora[i]->num_documents()));
  }
  return corpora;
}

// Whether validation takes a share of what would be trained on.
bool holds_out(const ValidationConfig& validation) {
  return validation.path.empty() && validation.split.empty();
}

// Of a small data set, where each document counts.
void log_held_out(const Corpora& corpora, double share, bool pairs) {
  constexpr std::int64_t kMany = 10'000;
  std::int64_t held_out = 0, all = 0;
  for (const auto& corpus : corpora) {
    all += corpus->num_documents();
    if (all > kMany) {
      return;
    }
    held_out += CorpusSplit(corpus, Split::kHeldOut, share, pairs).num_documents();
  }
  const std::int64_t size = pairs ? 2 : 1;
  log_info("{} of {} {} {} kept for validation, not trained on (validation.share)", with_thousands(held_out / size),
           with_thousands(all / size), pairs ? "pairs" : "documents", held_out == size ? "is" : "are");
}

void log_truncation(const FramedDocuments& documents, const DataLoaderOptions& options) {
  const TruncationCounts counts = count_truncation(documents, options);
  const std::string fraction = fmt::format("{}: {:.2f} % of the target tokens are truncated", documents.split().corpus().name(),
                                           percent(counts.lost_targets, counts.targets));
  if (counts.lost_targets == 0) {
    return log_info("{}", fraction);
  }
  log_warning("{}, because {} of {} examples are longer than {} tokens. training.seq_len={} fits all of them", fraction,
              with_thousands(counts.overlong_examples), with_thousands(documents.split().num_documents()), options.seq_len,
              counts.seq_len_needed);
}

void log_training_data(const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                       DataLoaderOptions options) {
  options.bos_id = dataset.framing.add_bos ? tokenizer.bos_id() : std::nullopt;
  options.eos_id = dataset.framing.add_eos ? tokenizer.eos_id() : std::nullopt;
  if (config.format != "text") {
    log_info("a training example; text between \u2039 and \u203A is {}:\n{}",
             config.format == "prompt" ? "the prompt, and the rest its reference answer" : "masked from the loss",
             show_example({dataset.corpora.front(), options}, tokenizer, options.seq_len));
  }
  if (options.overlong == Overlong::kSplit || options.pairs) {
    return;
  }
  for (const auto& corpus : dataset.corpora) {
    log_truncation({corpus, options}, options);
  }
}

// `options` are those of the validation loader.
void warn_of_leakage(const Corpora& training, const Corpora& validation, const DataLoaderOptions& options) {
  constexpr std::int64_t kMostTokens = 250'000'000;  // a pre-training corpus would have to be read from disk at every start
  if (log_rank() != 0 || std::ranges::any_of(training, [](const auto& corpus) { return corpus->num_tokens() > kMostTokens; })) {
    return;
  }
  std::vector<CorpusSplit> trained, validated;
  std::int64_t examples = 0;
  for (const auto& corpus : training) {
    trained.emplace_back(corpus, options.split == Split::kHeldOut ? Split::kTraining : Split::kAll, options.held_out_share,
                         options.pairs);
  }
  for (const auto& corpus : validation) {
    examples += validated.emplace_back(corpus, options.split, options.held_out_share, options.pairs).num_documents();
  }
  if (const std::int64_t leaked = count_leaked_examples(trained, validated); leaked > 0) {
    log_warning(
        "{} of {} validation examples are exact duplicates of training examples, so the validation loss is too optimistic",
        with_thousands(leaked), with_thousands(examples));
  }
}

// With another one the same ids would be other words.
void require_same_tokenizer(const std::string& path, const Tokenizer& of_model, std::string_view advice) {
  if (load_tokenizer(path)->hash() != of_model.hash()) {
    fail_usage(
        "tokenizer.path = {} is not the tokenizer that the model was trained with. Leave out tokenizer.path to use the model's "
        "own tokenizer{}",
        path, advice);
  }
}

// That of the model, if there is one.
std::unique_ptr<Tokenizer> open_tokenizer(const TokenizerConfig& config, const std::filesystem::path& of_model,
                                          std::string_view advice) {
  if (of_model.empty()) {
    return load_tokenizer(config.path);
  }
  auto tokenizer = load_tokenizer(of_model);
  if (!config.path.empty()) {
    require_same_tokenizer(config.path, *tokenizer, advice);
  }
  return tokenizer;
}

// Not an error, so that optimizer.name can be overridden for a config or a run that uses Muon.
void warn_of_unused_muon_keys(const OptimizerConfig& config) {
  const OptimizerConfig defaults;
  const bool has_muon_keys = config.muon_lr_ratio != defaults.muon_lr_ratio || config.muon_momentum != defaults.muon_momentum ||
                             config.muon_ns_steps != defaults.muon_ns_steps || config.muon_adjust_lr != defaults.muon_adjust_lr ||
                             config.muon_dtype != defaults.muon_dtype;
  if (has_muon_keys && config.name != "Muon") {
    log_warning("the optimizer.muon_* settings have no effect with optimizer.name={}", config.name);
  }
}

}  // namespace

WorldOptions world_options(const TrainConfig& config) {
  return {.device = config.job.device,
          .init_timeout = std::chrono::seconds(config.comm.init_timeout_seconds),
          .train_timeout = std::chrono::seconds(config.comm.train_timeout_seconds),
          .collectives = config.comm.collectives};
}

DataParallelDegrees data_parallel_degrees(const ParallelismConfig& config, int all_ranks) {
  if (all_ranks % config.model_parallel_size() != 0) {
    fail_usage(
        "parallelism.tensor_parallel_degree = {}, pipeline_parallel_degree = {} and context_parallel_degree = {} need a multiple "
        "of {} ranks, but there {} {}. Start them with --nproc",
        config.tensor_parallel_degree, config.pipeline_parallel_degree, config.context_parallel_degree,
        config.model_parallel_size(), all_ranks == 1 ? "is" : "are", all_ranks);
  }
  const std::int64_t ranks = all_ranks / config.model_parallel_size();
  std::int64_t replicate = config.data_parallel_replicate_degree, shard = config.data_parallel_shard_degree;
  shard = shard == 1 ? config.expert_parallel_degree : shard;
  if (shard < 0) {
    replicate = std::max<std::int64_t>(replicate, 1);
    shard = ranks / replicate;
  } else if (replicate < 0) {
    replicate = ranks / shard;
  }
  if (config.expert_parallel_degree > 1 && (shard % config.expert_parallel_degree != 0 || ranks < shard)) {
    fail_usage("parallelism.expert_parallel_degree = {} must divide the number of ranks that FSDP shards over, {}",
               config.expert_parallel_degree, std::min(shard, ranks));
  }
  if (replicate * shard != ranks) {
    fail_usage(
        "parallelism.data_parallel_replicate_degree = {} and parallelism.data_parallel_shard_degree = {} do not fit {} {}rank{}: "
        "their product must be that number. Set one of them to -1 to use all ranks",
        config.data_parallel_replicate_degree, config.data_parallel_shard_degree, ranks,
        ranks < all_ranks ? "data-parallel " : "", ranks == 1 ? "" : "s");
  }
  return {.replicate = static_cast<int>(replicate), .shard = static_cast<int>(shard)};
}

Mesh build_mesh(const World& world, const ParallelismConfig& config) {
  const DataParallelDegrees degrees = data_parallel_degrees(config, world.size());
  const ModelParallelDegrees model = model_parallel_degrees(config);
  // The ranks that exchange the most are neighbors, and so on one machine.
  return Mesh(world.ranks(), {{std::string(kDataParallelReplicate), degrees.replicate},
                              {std::string(kPipelineParallel), model.pipeline},
                              {std::string(kExpertParallel), model.expert},
                              {std::string(kDataParallelShard), degrees.shard / model.expert},
                              {std::string(kContextParallel), model.context},
                              {std::string(kTensorParallel), model.tensor}});
}

ModelParallelDegrees model_parallel_degrees(const ParallelismConfig& config) {
  return {.tensor = static_cast<int>(config.tensor_parallel_degree),
          .pipeline = static_cast<int>(config.pipeline_parallel_degree),
          .context = static_cast<int>(config.context_parallel_degree),
          .expert = static_cast<int>(config.expert_parallel_degree)};
}

bool shards_frozen_weights(const TrainConfig& config, at::Device device) {
  const std::string& mode = config.parallelism.frozen_weights;
  const bool splits_experts = config.parallelism.expert_parallel_degree > 1;
  if (splits_experts && mode == "replicate") {
    fail_usage("parallelism.expert_parallel_degree splits the experts, so parallelism.frozen_weights cannot be replicate");
  }
  return mode == "auto" ? !device.is_cpu() || splits_experts : mode == "shard";
}

ParallelOptions parallel_options(const TrainConfig& config) {
  const std::string& reshard = config.parallelism.fsdp_reshard_after_forward;
  return {.reshard_after_forward = reshard == "always"  ? Reshard::kAlways
                                   : reshard == "never" ? Reshard::kNever
                                                        : Reshard::kDefault,
          .accumulate_unsharded = config.training.accumulate_unsharded,
          .pipeline = {.schedule = config.parallelism.pipeline_parallel_schedule,
                       .layers_per_stage = config.parallelism.pipeline_parallel_layers_per_stage,
                       .first_stage_less_layers = config.parallelism.pipeline_parallel_first_stage_less_layers,
                       .last_stage_less_layers = config.parallelism.pipeline_parallel_last_stage_less_layers}};
}

std::unique_ptr<Model> build_model(const PretrainConfig& config, std::int64_t tokenizer_vocab_size) {
  auto model = config.model.custom ? config.model.custom(config) : build_model(model_options(config));
  if (tokenizer_vocab_size > model->shape().vocab_size) {
    fail_usage(
        "the tokenizer has vocabulary size {}, but the model only {}: set model.vocab_size={} or use another tokenizer.path",
        tokenizer_vocab_size, model->shape().vocab_size, tokenizer_vocab_size);
  }
  return model;
}

std::int64_t recompute_every(const ActivationCheckpointConfig& config) {
  if (config.mode == "none") {
    return 0;
  }
  return config.mode == "full" ? 1 : config.selective_ac_option;
}

std::int64_t microbatches_per_step(const TrainingConfig& config, int batch_dim_size) {
  const std::int64_t rows = config.local_batch_size * batch_dim_size;
  const std::int64_t global = config.global_batch_size < 0 ? rows : config.global_batch_size;
  if (global < rows || global % rows != 0) {
    fail_usage(
        "training.global_batch_size = {} is not a multiple of {} (training.local_batch_size = {} on each of {} data-parallel "
        "ranks)",
        global, rows, config.local_batch_size, batch_dim_size);
  }
  return global / rows;
}

std::string describe_batch(const TrainingConfig& config, int batch_dim_size) {
  const auto counted = [](std::int64_t n, std::string_view one, std::string_view many) {
    return fmt::format("{} {}", n, n == 1 ? one : many);
  };
  const std::int64_t microbatches = microbatches_per_step(config, batch_dim_size), rows = config.local_batch_size;
  return fmt::format("{} x {} x {} x {} tokens = {} tokens per step", counted(batch_dim_size, "rank", "ranks"),
                     counted(microbatches, "microbatch", "microbatches"), counted(rows, "sequence", "sequences"), config.seq_len,
                     with_thousands(batch_dim_size * microbatches * rows * config.seq_len));
}

std::unique_ptr<Tokenizer> build_tokenizer(const PretrainConfig& config, const std::filesystem::path& of_model) {
  if (!of_model.empty() || !config.tokenizer.path.empty()) {
    return open_tokenizer(config.tokenizer, of_model,
                          ". To switch to the new one anyway, add checkpoint.exclude_from_loading=tokenizer");
  }
  if (config.dataset.format == "auto" && resolve_format(config.dataset).format != "text") {
    fail_usage("the dataset is not plain text, so it needs tokenizer.path: a tokenizer can only be trained on plain text");
  }
  const std::int64_t entries =
      config.tokenizer.vocab_size > 0 ? config.tokenizer.vocab_size : build_model(config, 0)->shape().vocab_size;
  const SourceOptions sources = source_options(config.dataset, config.dataset.path);
  return load_tokenizer(find_or_train_tokenizer(entries, sources, config.dataset.cache_folder));
}

std::unique_ptr<Tokenizer> build_tokenizer(const TokenizerConfig& config, const std::filesystem::path& of_model) {
  return open_tokenizer(config, of_model, "");
}

Dataset build_dataset(const DatasetConfig& config, const Tokenizer& tokenizer) {
  if (config.format == "auto") {
    const DetectedFormat detected = detect_dataset_format(config);
    log_info("detected dataset format: {}", detected.description);
    return build_dataset(with_format(config, detected), tokenizer);
  }
  if (uses_chat_template(config) && (config.add_bos != DatasetConfig().add_bos || !config.add_eos)) {
    log_warning("dataset.add_bos and dataset.add_eos have no effect with chats: the chat template places these tokens");
  }
  const auto format = build_format(config, tokenizer);
  return {.corpora = open_corpora(config, tokenizer, format), .framing = framing(config, tokenizer), .format = format};
}

DatasetConfig resolve_format(const DatasetConfig& config) {
  return config.format == "auto" ? with_format(config, detect_dataset_format(config)) : config;
}

bool uses_chat_template(const DatasetConfig& config) {
  return config.format == "chat" || config.format == "preference" || config.format == "prompt";
}

bool has_preference_pairs(const DatasetConfig& config) {
  return has_preference_fields(find_sources(source_options(config, config.path)), config.column_map);
}

std::optional<std::string> common_system_prompt(const DatasetConfig& config) {
  if (config.format == "preference") {
    return find_common_system_prompt_of_pairs(find_sources(source_options(config, config.path)), config.column_map);
  }
  if (const std::string format = resolve_format(config).format; format != "chat" && format != "prompt") {
    return std::nullopt;
  }
  return find_common_system_prompt(find_sources(source_options(config, config.path)), config.column_map,
                                   config.format == "prompt");
}

void require_embeddings(const Dataset& dataset, const Tokenizer& tokenizer, const Model& model) {
  const std::int64_t entries = model.shape().vocab_size;
  if (tokenizer.vocab_size() <= entries) {
    return;
  }
  for (const auto& corpus : dataset.corpora) {
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      const std::int64_t largest = std::visit([](const auto& ids) -> std::int64_t { return *std::ranges::max_element(ids); },
                                              corpus->tokens(document).ids());
      if (largest >= entries) {
        fail_usage(
            "{}: document {} has the token {:?}, for which the model has no embedding: its vocabulary size is {}, the "
            "tokenizer's {}. Take it out of the data",
            corpus->name(), document + 1, tokenizer.token(static_cast<std::int32_t>(largest)), entries, tokenizer.vocab_size());
      }
    }
  }
}

std::unique_ptr<DataLoader> build_dataloader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                             const BatchDimInfo& batch_dim) {
  DataLoaderOptions options = loader_options(config, dataset, batch_dim);
  if (config.validation.enable && holds_out(config.validation)) {
    options.split = Split::kTraining;
    options.held_out_share = config.validation.share;
  }
  options.epochs = epochs(config, dataset.corpora, options);
  auto loader = build_dataloader(dataset.corpora, tokenizer, dataset.framing, options);
  if (const std::string summary = loader->packing_summary(); !summary.empty()) {
    log_info("packing {}: {}", config.dataset.packing, summary);
  }
  if (log_rank() == 0) {
    log_training_data(config.dataset, dataset, tokenizer, options);
  }
  return loader;
}

std::unique_ptr<DataLoader> build_validation_loader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                                    const BatchDimInfo& batch_dim) {
  const ValidationConfig& section = config.validation;
  if (!section.enable) {
    return nullptr;
  }
  DataLoaderOptions options = loader_options(config, dataset, batch_dim);
  options.local_batch_size = section.local_batch_size;
  if (holds_out(section)) {
    options.split = Split::kHeldOut;
    options.held_out_share = section.share;
    log_held_out(dataset.corpora, section.share, options.pairs);
    warn_of_leakage(dataset.corpora, dataset.corpora, options);
    return build_validation_loader(dataset.corpora, tokenizer, dataset.framing, options);
  }
  SourceOptions sources =
      framed_sources(resolve_format(config.dataset), section.path.empty() ? config.dataset.path : std::vector{section.path},
                     tokenizer, dataset.format);
  sources.split = section.split;
  const auto own = open_corpus(sources, tokenizer, config.dataset.cache_folder);
  warn_of_leakage(dataset.corpora, {own}, options);
  return build_validation_loader({own}, tokenizer, dataset.framing, options);
}

DataPlan plan_data(const TrainConfig& config) {
  DataPlan plan;
  for (const SourceFile& file : find_sources(source_options(config.dataset, config.dataset.path))) {
    ++plan.files;
    plan.bytes += file.size;
  }
  if (!config.tokenizer.path.empty()) {
    const auto tokenizer = load_tokenizer(config.tokenizer.path);
    build_format(resolve_format(config.dataset), *tokenizer);
    plan.tokenizer_entries = tokenizer->vocab_size();
  }
  return plan;
}

std::unique_ptr<Optimizer> build_optimizer(const OptimizerConfig& config, std::vector<NamedTensor> parameters) {
  warn_of_unused_muon_keys(config);
  return build_optimizer({.name = config.name,
                          .beta1 = config.beta1,
                          .beta2 = config.beta2,
                          .eps = config.eps,
                          .weight_decay = config.weight_decay,
                          .decay = config.decay_parameters,
                          .momentum = config.momentum,
                          .loraplus_lr_ratio = config.loraplus_lr_ratio,
                          .embedding_lr_ratio = config.embedding_lr_ratio,
                          .muon_lr_ratio = config.muon_lr_ratio,
                          .muon = {.momentum = config.muon_momentum,
                                   .ns_steps = config.muon_ns_steps,
                                   .match_rms_adamw = config.muon_adjust_lr == "match_rms_adamw",
                                   .dtype = config.muon_dtype == "bfloat16" ? at::kBFloat16 : at::kFloat}},
                         std::move(parameters));
}

LrSchedule build_lr_schedule(const LrSchedulerConfig& config, std::int64_t training_steps) {
  LrScheduleOptions options;
  options.warmup_steps = config.warmup_steps;
  options.decay_ratio = config.decay_ratio < 0 ? std::nullopt : std::optional(config.decay_ratio);
  options.decay_type = config.decay_type;
  options.min_lr_factor = config.min_lr_factor;
  options.follows_run = config.total_steps == 0;
  return {options, config.total_steps > 0 ? config.total_steps : training_steps};
}

std::unique_ptr<OutlierGuard> build_outlier_guard(const OptimizerConfig& config) {
  const OutlierGuardOptions options{.max_loss_z = config.skip_loss_zscore, .max_grad_norm_z = config.skip_grad_norm_zscore};
  const bool enabled = options.max_loss_z > 0 || options.max_grad_norm_z > 0;
  return enabled ? std::make_unique<OutlierGuard>(options) : nullptr;
}

ProfilerOptions profiler_options(const TrainConfig& config) {
  const ProfilingConfig& section = config.profiling;
  return {.summary = section.summary,
          .enabled = section.enable_profiling,
          .folder = std::filesystem::path(config.job.dump_folder) / section.save_traces_folder,
          .every = section.profile_freq,
          .warmup = section.profiler_warmup,
          .active = section.profiler_active};
}

Budget build_budget(const TrainingConfig& config) {
  return {.steps = config.steps,
          .tokens = config.max_tokens,
          .flops = config.max_flops,
          .seconds = config.max_seconds,
          .target_loss = config.target_loss};
}

Budget build_budget(const TrainingConfig& config, const Model& model, int batch_dim_size) {
  Budget budget = build_budget(config);
  budget.step_tokens = microbatches_per_step(config, batch_dim_size) * batch_dim_size * config.local_batch_size * config.seq_len;
  budget.step_flops = static_cast<double>(budget.step_tokens) * static_cast<double>(model.causal_flops_per_token(config.seq_len));
  return budget;
}

NormType norm_type(const TrainingConfig& config) {
  return {config.norm_type == "inf" ? std::numeric_limits<double>::infinity() : 2.0};
}

}  // namespace rhea
