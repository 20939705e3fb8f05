#include "rhea/finetune/plan/length_facts.h"

#include "rhea/config/recipes/grpo_config.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/core/process/launched_ranks.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_records.h"
#include "rhea/distributed/choose_device.h"
#include "rhea/distributed/slurm.h"
#include "rhea/eval/run_data.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/pictures/picture_plan.h"
#include "rhea/finetune/plan/parent_model.h"
#include "rhea/hub/hub.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/train/build.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/memory/memory_plan.h"
#include "rhea/train/mixed_precision.h"

#include <algorithm>
#include <map>

namespace rhea {
namespace {

// The size of one record, and how many documents it has.
using MeasureRecord = std::function<std::pair<std::int64_t, std::int64_t>(const JsonView&)>;

// Measures the first records, up to `most_tokens`, and of the others those with the most bytes.
ExampleLengths measure_records(const DatasetConfig& dataset, std::int64_t most_tokens, const MeasureRecord& measure) {
  constexpr std::int64_t kFirstRecords = 1000;
  constexpr std::size_t kLargestRecords = 200;
  ExampleLengths lengths;
  std::int64_t records = 0;
  std::multimap<std::size_t, std::pair<std::string, std::string>> largest;  // their places and texts
  const auto add_measured = [&](const JsonView& record) {
    const auto [size, documents] = measure(record);
    lengths.needed = std::max(lengths.needed, size + documents);
    if (size > 0 && lengths.tokens < most_tokens) {
      ++lengths.examples;
      lengths.tokens += size;
      lengths.longest = std::max(lengths.longest, size);
    }
  };
  const auto add = [&](const JsonView& record) {
    if (++records <= kFirstRecords || lengths.tokens < most_tokens) {
      add_measured(record);
    } else if (std::string json = record.to_json(); largest.size() < kLargestRecords || json.size() > largest.begin()->first) {
      const std::size_t bytes = json.size();
      largest.emplace(bytes, std::pair(record.file(), std::move(json)));
    }
    if (largest.size() > kLargestRecords) {
      largest.erase(largest.begin());
    }
    return true;
  };
  table_records(dataset)->visit(add);
  JsonParser parser;
  for (auto& [bytes, record] : largest) {
    add_measured(parser.parse(record.first, record.second));
  }
  return lengths;
}

// In GRPO, a sequence holds a completion in place of the reference.
std::int64_t completion_room(const FinetuneConfig& config) {
  const GrpoSection* grpo = config.rollouts();
  if (grpo == nullptr) {
    return 0;
  }
  return grpo->max_new_tokens > 0 ? grpo->max_new_tokens : GrpoSection().max_new_tokens;
}

std::string_view text_before_reference(const Sample& sample) {
  const bool has_reference = sample.targets && !sample.targets->empty();
  return std::string_view(sample.text).substr(0, has_reference ? sample.targets->back().begin : 0);
}

std::int64_t count_sample_tokens(const Tokenizer& tokenizer, std::string_view text) {
  return has_picture(text) ? std::ssize(tokenizer.encode_located(text)) : std::ssize(tokenizer.encode_with_special_tokens(text));
}

ExampleLengths measure_examples(const FinetuneConfig& config) {
  const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
  const DatasetConfig dataset = resolve_format(config.dataset);
  const bool has_small_steps = is_table(dataset) || config.counts_pairs();
  const std::int64_t room = completion_room(config);
  if (!has_small_steps && dataset.format == "text") {
    return {};  // plain text is split, and loses nothing
  }
  Pretrained header = open_model_header(config.model.path, /*needs_tokenizer=*/true, *saved_runs_of(config.job));
  apply_image_tokens(config, header);
  const auto tokenizer = build_tokenizer(config.tokenizer, header.tokenizer);
  const auto format = build_format(dataset, *tokenizer);
  // A pair shares a sequence. So do the examples of a chat, which the loader keeps together when it shuffles.
  const bool shares_sequence = dataset.format.starts_with("preference") || (dataset.packing == "greedy" && dataset.shuffle);
  const auto tokens_of = [&](const JsonView& record) {
    const std::vector<Sample> samples = format->read_samples(record).samples;
    std::int64_t tokens = 0;
    for (const Sample& sample : samples) {
      const std::int64_t own = room + count_sample_tokens(*tokenizer, room > 0 ? text_before_reference(sample) : sample.text);
      tokens = shares_sequence ? tokens + own : std::max(tokens, own);
    }
    return std::pair(tokens, shares_sequence ? std::ssize(samples) : 1);
  };
  const std::int64_t small_table = has_small_steps ? kEnoughStepsPerEpoch * config.training.seq_len : 0;
  ExampleLengths lengths = measure_records(dataset, small_table, tokens_of);
  if (lengths.tokens < small_table && config.validation.enable && !holds_out_examples(config.validation)) {
    const DatasetConfig validation = validation_dataset(dataset, config.validation);
    lengths.longest = std::max(lengths.longest, measure_records(validation, INT64_MAX, tokens_of).longest);
  }
  return lengths;
}

// Published models have longer contexts than any default, so the hub is not asked.
std::int64_t context_of_model(const FinetuneConfig& config) {
  const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
  if (!std::filesystem::is_directory(config.model.path) && !looks_like_hub_name(config.model.path)) {
    return 0;
  }
  const Pretrained header = open_model_header(config.model.path, /*needs_tokenizer=*/false, *saved_runs_of(config.job));
  return std::visit([](const auto& args) { return args.max_seq_len; }, header.args);
}

// Tries the lengths in `config` itself, since a copy would lack what a recipe's own type says about its memory.
std::int64_t longest_that_fits(FinetuneConfig& config, std::int64_t wanted, const RunPlace& place) {
  constexpr std::int64_t kStep = 256;
  constexpr double kUsableMemory = 0.8;  // the run checks its plan again, when less is free
  const auto shapes = build_model(open_model_header(config.model.path, /*needs_tokenizer=*/false, *saved_runs_of(config.job)));
  plan_precision(config.training.mixed_precision_param, *shapes, place.device);
  std::int64_t& length = config.training.seq_len;
  const std::int64_t least = length;
  length = std::min({(wanted + kStep - 1) / kStep * kStep, shapes->shape().max_seq_len});
  const auto peak = [&] { return static_cast<double>(plan_finetuning(config, *shapes, place.ranks, place.device).peak); };
  while (length > least && peak() > kUsableMemory * place.free.bytes) {
    length -= kStep;
  }
  return std::exchange(length, least);
}

// The plan reports what is wrong with the data or the model, with advice.
template <class Read, class Argument>
std::invoke_result_t<Read, Argument> nothing_on_error(Read read, const Argument& argument) {
  try {
    return read(argument);
  } catch (const InputError&) {
    return {};
  }
}

}  // namespace

RunPlace place_for_length(int ranks, int ranks_here, at::Device device) {
  constexpr double kUsuallyFree = 0.8;
  if (ranks == 1) {
    return run_place_here(ranks, ranks_here, device);
  }
  return {
      .ranks = ranks, .device = device, .free = {.bytes = kUsuallyFree * total_device_bytes(device, ranks_here), .limit = ""}};
}

RunPlace place_of_this_process(const TrainConfig& config) {
  const int ranks = launched_ranks();
  const int ranks_here = ranks > 1 ? ranks_on_this_machine(ranks) : 1;
  const DeviceCandidate candidate = try_device(config.job.device, launched_local_rank());
  // If one rank has no GPU, all use the CPU, and they must derive the same length.
  const bool lacks_gpus = ranks > 1 && ranks_on_this_machine(1) > ops::gpu_count() && !slurm_binds_gpus_to_task();
  const bool uses_cpu = !candidate.problem.empty() || (lacks_gpus && config.job.device == "auto");
  return place_for_length(ranks, ranks_here, uses_cpu ? at::Device(at::kCPU) : candidate.device);
}

LengthFacts length_facts(FinetuneConfig& config, const RunPlace* place) {
  const auto fit = [&config, place](std::int64_t wanted) {
    return longest_that_fits(config, wanted, place != nullptr ? *place : place_of_this_process(config));
  };
  return {.measure = [&config] { return nothing_on_error(measure_examples, config); },
          .longest_that_fits = [fit](std::int64_t wanted) { return nothing_on_error(fit, wanted); },
          .context = [&config] { return nothing_on_error(context_of_model, config); },
          .ranks = place != nullptr ? place->ranks : launched_ranks()};
}

}  // namespace rhea
