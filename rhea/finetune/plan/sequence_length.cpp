#include "rhea/finetune/plan/sequence_length.h"

#include "rhea/config/recipes/dpo_config.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/distributed/choose_device.h"
#include "rhea/distributed/launched_ranks.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/plan/small_steps.h"
#include "rhea/train/build.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/memory/memory_plan.h"
#include "rhea/train/mixed_precision.h"

#include <algorithm>
#include <typeinfo>

namespace rhea {
namespace {

constexpr std::int64_t kSeqLenStep = 256;
constexpr std::int64_t kLongestDefaultSeqLen = 8192;

// Returns the 99th percentile over the first records. A longer sequence means fewer steps, so an outlier must not decide.
std::int64_t usual_maximum(const DatasetConfig& dataset, const std::function<std::int64_t(const JsonView&)>& measure) {
  constexpr std::size_t kMeasuredRecords = 1000;
  std::vector<std::int64_t> sizes = {0};
  const std::vector<std::string> columns = dataset.inputs.empty() ? mapped_columns(dataset.column_map) : dataset.inputs;
  visit_records(dataset_files(dataset, dataset.path), columns, [&](const JsonView& record) {
    sizes.push_back(measure(record));
    return sizes.size() <= kMeasuredRecords;
  });
  std::ranges::sort(sizes, std::greater());
  return sizes[sizes.size() / 100];
}

// Returns 0 for plain text, which is split and loses nothing, and for records too short to be worth loading the tokenizer.
std::int64_t tokens_of_long_examples(const FinetuneConfig& config) {
  const DatasetConfig dataset = resolve_format(config.dataset);
  if (dataset.format == "text") {
    return 0;
  }
  const std::int64_t bytes = usual_maximum(dataset, [](const JsonView& record) { return std::ssize(record.to_json()); });
  const std::int64_t copies = dataset.format.starts_with("preference") ? 2 : 1;  // of the prompt
  if (copies * (bytes + std::ssize(dataset.system_prompt) + std::ssize(dataset.tools)) < config.training.seq_len) {
    return 0;
  }
  const auto tokenizer =
      build_tokenizer(config.tokenizer, open_model_header(config.model.path, /*needs_tokenizer=*/true).tokenizer);
  const auto format = build_format(dataset, *tokenizer);
  return usual_maximum(dataset, [&](const JsonView& record) -> std::int64_t {
    std::vector<Sample> samples;
    format->add_samples(record, samples);
    std::int64_t tokens = 0;
    for (const Sample& sample : samples) {  // a pair shares one sequence
      tokens += std::ssize(tokenizer->encode_with_special_tokens(sample.text)) + 1;
    }
    return tokens;
  });
}

RunPlace place_of_this_process(const FinetuneConfig& config) {
  const DeviceCandidate candidate = try_device(config.job.device, /*local_rank=*/0);
  return run_place_here(/*ranks=*/1, /*ranks_here=*/1, candidate.problem.empty() ? candidate.device : at::Device(at::kCPU));
}

template <class Config>
std::int64_t longest_that_fits(Config config, std::int64_t wanted, const RunPlace& place) {
  constexpr double kUsableMemory = 0.8;  // the run checks its plan again, when less is free
  const auto shapes = build_model(open_model_header(config.model.path, /*needs_tokenizer=*/false));
  plan_precision(config.training.mixed_precision_param, *shapes, place.device);
  std::int64_t& length = config.training.seq_len;
  const std::int64_t least = length;
  length = std::min({(wanted + kSeqLenStep - 1) / kSeqLenStep * kSeqLenStep, kLongestDefaultSeqLen, shapes->shape().max_seq_len});
  for (; length > least; length -= kSeqLenStep) {
    if (static_cast<double>(plan_finetuning(config, *shapes, place.ranks, place.device).peak) <=
        kUsableMemory * place.free.bytes) {
      return length;
    }
  }
  return least;
}

std::int64_t length_for_data(const FinetuneConfig& config, const RunPlace* place) {
  try {
    const std::int64_t wanted = tokens_of_long_examples(config);
    if (wanted <= config.training.seq_len) {
      return config.training.seq_len;
    }
    const RunPlace where = place != nullptr ? *place : place_of_this_process(config);
    const auto* dpo = dynamic_cast<const DpoConfig*>(&config);
    return dpo != nullptr ? longest_that_fits(*dpo, wanted, where) : longest_that_fits(config, wanted, where);
  } catch (const Stopped&) {
    throw;
  } catch (const Error&) {
    return config.training.seq_len;  // the plan reports what is wrong with the data or the model, with advice
  }
}

}  // namespace

void fit_sequence_length(FinetuneConfig& config, const KeyTable& keys, const RunPlace* place) {
  if (shorten_steps_of_table(config, keys)) {
    return;
  }
  const bool has_known_memory = typeid(config) == typeid(SftConfig) || typeid(config) == typeid(DpoConfig);
  if (!has_known_memory || keys.is_given("training.seq_len")) {
    return;
  }
  if (const auto saved = resumed_config(config.job.dump_folder)) {
    config.training.seq_len = std::max(config.training.seq_len, saved->training.seq_len);
    return;
  }
  const int ranks = place != nullptr ? place->ranks : launched_ranks();
  if (ranks != 1 || config.dataset.overlong != "auto" || config.dataset.streaming) {
    return;
  }
  if (const std::int64_t length = length_for_data(config, place); length > config.training.seq_len) {
    log_info("training.seq_len = {}, because examples are longer than the default {}", length, config.training.seq_len);
    config.training.seq_len = length;
  }
}

}  // namespace rhea
