#include "rhea/train/pretraining/auto_facts.h"

#include "rhea/config/parse.h"
#include "rhea/config/run_config.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/process/launched_ranks.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/files/byte_stream.h"
#include "rhea/data/readers/passages.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/metrics/memory.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/train/build.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/plan/step_time.h"

#include <cstdlib>
#include <numeric>

namespace rhea {
namespace {

double text_bytes_by_size(const SourceFile& file) {
  constexpr double kCompression = 3;
  constexpr double kTextPerShardByte = 2;
  const auto size = static_cast<double>(file.size);
  if (file.kind == SourceKind::kTokenShard) {
    return kTextPerShardByte * size;
  }
  const bool is_compressed = file.kind == SourceKind::kParquet || is_compressed_suffix(file.path.extension().string());
  return is_compressed ? kCompression * size : size;
}

// Reads a small corpus, whose files may be compressed or have other fields.
double text_bytes(const DatasetConfig& dataset, const std::vector<std::string>& paths) {
  constexpr std::uint64_t kSmall = 64 << 20;
  const std::vector<SourceFile> files = dataset_files(dataset, paths);
  const bool is_text = resolve_format(dataset).format == "text" && files.front().kind != SourceKind::kTokenShard;
  if (!is_text || total_bytes(files) > kSmall) {
    return std::transform_reduce(files.begin(), files.end(), 0.0, std::plus(), text_bytes_by_size);
  }
  const auto documents = open_documents(files, source_options(dataset, paths), read_options(dataset));
  double bytes = 0;
  for (DocumentPart part; documents->next(part);) {
    bytes += static_cast<double>(part.text.size());
  }
  return bytes;
}

// Of a mixture, what is read until its first corpus repeats.
double corpus_bytes(const DatasetConfig& dataset) {
  if (dataset.path.empty() || dataset.streaming) {
    return 0;
  }
  const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
  if (dataset.weights.size() != dataset.path.size()) {
    return text_bytes(dataset, dataset.path);
  }
  const double all_weights = std::reduce(dataset.weights.begin(), dataset.weights.end());
  double bytes = HUGE_VAL;
  for (std::size_t i = 0; i < dataset.path.size(); ++i) {
    bytes = std::min(bytes, text_bytes(dataset, {dataset.path[i]}) * all_weights / dataset.weights[i]);
  }
  return bytes;
}

// The ranks have not met yet, and must choose alike. So one of them measures, and the others read its result from the cache.
double measured_once(const PretrainConfig& config, const RunPlace& place, const char* name,
                     const std::function<double()>& measure) {
  const int ranks = launched_ranks();
  if (place.device.is_cpu() && place.ranks == ranks) {  // else the caller plans for other ranks, and has set the threads
    ops::cpu::prepare_cpu(ranks > 1 ? ranks_on_this_machine(ranks) : 1);
  }
  if (ranks == 1) {
    return measure();
  }
  const char* port = std::getenv("MASTER_PORT");
  const std::uint64_t key = xxh64(fmt::format("{} {} {} {}", name, ranks, port != nullptr ? port : "", to_toml(keys_of(config))));
  const std::filesystem::path file = std::filesystem::path(config.dataset.cache_folder) / fmt::format("speed-{:016x}", key);
  if (const auto lock = lock_unless_found(file, [&file] { return path_exists(file); })) {
    write_file_atomically(file, fmt::to_string(measure()));
  }
  const std::optional<double> measured = parse_number<double>(read_file(file));
  if (!measured) {
    fail("{} is corrupt: delete it", file.string());
  }
  return *measured;
}

double flops_per_second(const PretrainConfig& config, const RunPlace& place) {
  PretrainConfig plain;
  plain.model.flavor = "debugmodel_tiny";
  const auto shapes = build_model(plain, /*tokenizer_vocab_size=*/0);
  plan_precision(config.training.mixed_precision_param, *shapes, place.device);
  return place.ranks * estimate_training_flops(*shapes, place.device);
}

}  // namespace

AutoFacts auto_facts(const PretrainConfig& config, const RunPlace& place) {
  return {
      .batch_ranks = data_parallel_degrees(config.parallelism, place.ranks).size(),
      .corpus_bytes = [&config] { return corpus_bytes(config.dataset); },
      .tokenizer_size = [&config] { return load_tokenizer(config.tokenizer.path)->vocab_size(); },
      .flops_per_second = [&] { return measured_once(config, place, "peak", [&] { return flops_per_second(config, place); }); },
      .measure_step_seconds =
          [&](double seconds) {
            return measured_once(config, place, "step", [&] { return pretraining_step_seconds(config, place, seconds); });
          },
  };
}

}  // namespace rhea
