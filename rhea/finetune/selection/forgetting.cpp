#include "rhea/finetune/selection/forgetting.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/storage.h"
#include "rhea/data/loader/trained_examples.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/eval/scores/results.h"
#include "rhea/inference/cache_size.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run/held_out.h"
#include "rhea/train/training_state.h"

#include <algorithm>

namespace rhea {
namespace {

// Pairs and prompts have no score without their reference model or reward.
bool has_other_examples(const Description& parent, const FinetuneConfig& config) {
  if (!parent.is_finetune() || !parent.validation.enable || refines_task(parent.dataset)) {
    return false;
  }
  const DatasetConfig held_out = validation_dataset(parent.dataset, parent.validation);
  const DatasetConfig own = validation_dataset(config.dataset, config.validation);
  return is_small_and_local(held_out) && !(is_small_and_local(own) && has_same_files(held_out, own));
}

TrainedExamples all_trained_examples(const FinetuneConfig& config, const FinetuneParts& parts) {
  TrainedExamples trained = trained_examples("", parts.state.loader.corpora(), parts.state.loader.options());
  for (const std::string& run : {config.job.dump_folder, config.model.path}) {
    if (const std::filesystem::path checkpoint = checkpoint_behind(run, *saved_runs_of(config.job)); !checkpoint.empty()) {
      trained.add(read_trained_examples(checkpoint).value_or(TrainedExamples()));
    }
  }
  return trained;
}

// Both models read and write a table as the new one does.
EvalConfig parent_examples(const Description& parent, const FinetuneConfig& config, const Pretrained& base,
                           const DatasetSpec& now) {
  EvalConfig examples;
  examples.eval.models = {config.model.path};
  examples.eval.max_examples = EvaluatorConfig().max_examples;
  examples.eval.max_new_tokens = parent.eval.max_new_tokens;
  examples.dataset.cache_folder = config.dataset.cache_folder;
  examples = with_prompt_of_finetune(on_validation_sets(examples, {parent}).front(), base, {base});
  const std::optional<TableSpec> before = trained_table(examples.dataset);
  if (before && now.table) {
    if (before->inputs != now.table->inputs || now.earlier.table.output_names() != now.table->output_names() ||
        before->outputs.size() != now.table->outputs.size()) {
      fail("this run has other columns");
    }
    examples.dataset.outputs = before->output_names();
    TableSpec widened = *now.table;
    widened.key = before->key;  // which decides the split
    examples.dataset.table_schema = table_spec_json(widened);
  }
  return examples;
}

Task untrained_parent_task(const Description& parent, const FinetuneConfig& config, const Pretrained& base,
                           const FinetuneParts& parts) {
  const LogFilter said_by_the_parent(LogFilter::Drops::kAll);
  const EvalConfig examples = parent_examples(parent, config, base, parts.checkpointer.spec().data);
  const HeldOutSet all{.corpora = build_dataset(examples.dataset, parts.tokenizer).corpora, .options = {}};
  const std::set<std::uint64_t> trained = trained_documents(all, all_trained_examples(config, parts), {});
  Task task = build_task(examples, base, parts.tokenizer);
  std::vector<bool> is_trained(task.size);
  for (std::int64_t i = 0; i < task.size; ++i) {
    is_trained[i] = trained.contains(task.example(i, kUnlimitedContext).document_hash);
  }
  return without_examples(std::move(task), is_trained);
}

std::string compare_on_task(const Task& task, const FinetuneConfig& config, const Tokenizer& tokenizer, Model& untuned,
                            Model& tuned) {
  Results results;
  for (const auto& [name, model] : {std::pair("base", &untuned), std::pair("tuned", &tuned)}) {
    const auto int16 = use_scoring_precision(*model, config.dataset);
    const RunTaskOptions options{.batch_size = config.eval.batch_size,
                                 .cache_tokens = training_cache_tokens(*model, {.max_requests = config.eval.batch_size}),
                                 .title = name};
    auto outcomes = run_task(*model, tokenizer, task, *single_rank_group(), options);
    if (!outcomes) {
      return {};
    }
    results.add(name, task, std::move(*outcomes));
  }
  results.write(std::filesystem::path(config.job.dump_folder) / "eval" / "parent");
  const Metric& before = results.models().front().metrics.front();
  const Difference change = paired_difference(before, results.models().back().metrics.front());
  const bool has_forgotten = !change.is_within_noise && (change.value > 0) != before.higher_is_better();
  return fmt::format("\nOn {} held-out examples of {}, which this run started from: {}.{}\n", task.size, config.model.path,
                     results.verdict(), has_forgotten ? " To forget less, train on its data too." : "");
}

}  // namespace

std::string score_parent_examples(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                                  Model& untuned, Model& tuned) {
  try {
    const Description parent = describe_run(config.model.path, *saved_runs_of(config.job));
    if (!has_other_examples(parent, config)) {
      return {};
    }
    const Task task = untrained_parent_task(parent, config, base, parts);
    return task.size == 0 ? "" : compare_on_task(task, config, parts.tokenizer, untuned, tuned);
  } catch (const StorageError&) {
    throw;
  } catch (const Error& error) {
    log_info("the held-out examples of {} are not scored: {}", config.model.path, error.what());
    return {};
  }
}

}  // namespace rhea
