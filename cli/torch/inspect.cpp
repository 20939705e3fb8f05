// rhea-inspect ROWS TOKENS [arguments of a recipe]: a data set as the model will see it. `rhea data inspect` starts it.
#include "cli/torch/dry_run.h"
#include "cli/torch/inspect_step.h"
#include "cli/training_config.h"

#include <rhea/core/error.h>
#include <rhea/core/log.h>
#include <rhea/core/printable.h>
#include <rhea/data/loader/bos_eos_framing.h>
#include <rhea/data/loader/inspect.h>
#include <rhea/data/streaming/window_cache.h>
#include <rhea/finetune/plan/resolve_run.h>
#include <rhea/train/builders/dataset.h>
#include <rhea/train/program.h>

#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string>

using namespace rhea;

namespace {

struct Data {
  const Tokenizer* tokenizer;
  Dataset dataset;
};

void print_statistics(const TrainConfig& config, const Data& data) {
  constexpr int kBarWidth = 40;
  const CorpusStatistics statistics = survey(data.dataset.corpora, data.tokenizer->unknown_id());
  fmt::print("data        {}, format {}\n", fmt::join(config.dataset.path, ", "),
             mixes_chats_and_text(config.dataset) ? "chat and text" : resolve_format(config.dataset).format);
  fmt::print("tokenizer   {}, vocabulary size {}\n", data.tokenizer->file(), with_thousands(data.tokenizer->vocab_size()));
  fmt::print("documents   {}\n", with_thousands(statistics.documents));
  fmt::print("tokens      {}; {} ({:.2f} %) to train on, {} unknown\n", with_thousands(statistics.tokens),
             with_thousands(statistics.targets), percent(statistics.targets, statistics.tokens),
             with_thousands(statistics.unknown));
  if (statistics.report.changed_texts > 0) {
    fmt::print("changed     at least {} texts are not the same when decoded\n", with_thousands(statistics.report.changed_texts));
  }
  if (const auto& report = statistics.report; report.rows_without_target + report.rows_without_mask > 0) {
    fmt::print("left out    {} records that are skipped or have no target, {} whose text the tokenizer changes\n",
               with_thousands(report.rows_without_target), with_thousands(report.rows_without_mask));
  }
  fmt::print("lengths     {} to {} tokens, mean {:.1f}, half have at most {}, nine in ten at most {}\n",
             with_thousands(statistics.quantile(0)), with_thousands(statistics.quantile(1)),
             static_cast<double>(statistics.tokens) / static_cast<double>(statistics.documents),
             with_thousands(statistics.quantile(0.5)), with_thousands(statistics.quantile(0.9)));
  fmt::print("{}", length_histogram(statistics, kBarWidth));
}

void print_rows(const Tokenizer& tokenizer, DataLoader& loader, std::int64_t count, const ShowOptions& options) {
  if (const std::string summary = loader.packing_summary(); !summary.empty()) {
    fmt::print("packing     {}\n", summary);
  }
  for (std::int64_t shown = 0; shown < count;) {
    const auto step = loader.next_step();
    if (!step) {
      return;
    }
    for (const Batch& batch : *step) {
      for (std::int64_t row = 0; row < batch.rows && shown < count; ++row) {
        fmt::print("\nrow {}\n{}", shown++, show_row(tokenizer, batch, row, options));
      }
    }
  }
}

void print_document(const Tokenizer& tokenizer, const FramedDocuments& documents, std::int64_t number, std::string_view name,
                    const ShowOptions& options) {
  std::vector<std::int64_t> labels(static_cast<std::size_t>(documents.length(number)));
  documents.copy(number, 0, labels);
  const std::vector<std::int32_t> ids(labels.begin(), labels.end());
  documents.ignore_non_targets(number, 0, labels);
  std::vector<std::uint8_t> targets(ids.size(), 0);  // the first token is never predicted
  std::transform(labels.begin() + 1, labels.end(), targets.begin() + 1,
                 [](std::int64_t label) { return label != kIgnoredLabel; });
  fmt::print("-- {}: {} tokens\n{}\n", name, with_thousands(std::ssize(ids)), show_tokens(tokenizer, ids, targets, options));
}

// With dataset.format=preference, each pair is two documents.
void print_pairs(const Data& data, std::int64_t count, const ShowOptions& options) {
  DataLoaderOptions framing;
  framing.bos_id = data.dataset.framing.add_bos ? data.tokenizer->bos_id() : std::nullopt;
  framing.eos_id = data.dataset.framing.add_eos ? data.tokenizer->eos_id() : std::nullopt;
  const FramedDocuments documents(data.dataset.corpora.front(), framing);
  for (std::int64_t pair = 0; pair < count && 2 * pair + 1 < documents.num_places(); ++pair) {
    fmt::print("\npair {}\n", pair);
    print_document(*data.tokenizer, documents, 2 * pair, "chosen", options);
    print_document(*data.tokenizer, documents, 2 * pair + 1, "rejected", options);
  }
}

template <class Config>
void inspect(Config& config, std::int64_t count, const ShowOptions& options) {
  if (config.job.recipe == "classifier") {
    fail_usage("a classifier packs no sequences. To check its table and see its prompt: rhea validate job.recipe=classifier ...");
  }
  // One row at a time through one epoch, or those given. Batches and ranks do not change the rows.
  config.training.local_batch_size = 1;
  config.training.global_batch_size = -1;
  config.dataset.epochs = std::max<std::int64_t>(1, config.dataset.epochs);
  config.training.find_length = false;
  config.parallelism = {};
  const World world = cli::world_of_one();
  const DryRun dry_run{.access = RunFolder::Access::kIgnore};
  const std::conditional_t<std::is_base_of_v<FinetuneConfig, Config>, FinetunePlan, PretrainPlan> plan(config, world, &dry_run);
  Data data{.tokenizer = &plan.tokenizer(), .dataset = plan.dataset()};
  for (const auto& stream : std::exchange(data.dataset.streams, {})) {
    const StreamPreview first = preview_stream(*stream);
    if (first.has_whole_files) {
      fmt::print("stream      only its first {} file{} shown\n", first.files, first.files == 1 ? " is" : "s are");
    } else {
      fmt::print("stream      only the beginning of {} is shown\n", first.corpus->name());
    }
    data.dataset.corpora.push_back(first.corpus);
  }
  print_statistics(config, data);
  const bool has_pairs = config.dataset.format.starts_with("preference");
  if (has_pairs && config.job.recipe != "dpo") {
    return print_pairs(data, count, options);
  }
  if (config.dataset.streaming) {
    return print_rows(*data.tokenizer, *build_dataloader(config, data.dataset, *data.tokenizer, {}), count, options);
  }
  const DataLoaders loaders = cli::checked_loaders(plan);
  if (has_pairs) {
    fmt::print("packing     {}\n", loaders.training().packing_summary());
    return print_pairs(data, count, options);
  }
  print_rows(*data.tokenizer, loaders.training(), count, options);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc < 3) {
      fail_usage("rhea-inspect cannot be run directly; use `rhea data inspect`");
    }
    const ShowOptions options{.colour = wants_colour(STDOUT_FILENO), .most_tokens = std::stoll(argv[2])};
    if (argc == 5 && std::string_view(argv[1]) == "--step") {
      cli::print_step(argv[4], std::stoll(argv[3]), options);
      return;
    }
    cli::with_training_config({"inspect", "show a dataset as the model will see it"}, {argv + 3, argv + argc},
                              [&](auto& config, KeyTable& keys) {
                                resolve_run(keys, /*place=*/nullptr);
                                inspect(config, std::stoll(argv[1]), options);
                              });
  });
}
