#include "rhea/finetune/classifier/classifier.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/data/loader/trained_examples.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/run_data.h"
#include "rhea/finetune/classifier/chat_model.h"
#include "rhea/finetune/classifier/classifier_plan.h"
#include "rhea/finetune/classifier/label_prompt.h"
#include "rhea/finetune/classifier/state_cache.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/metrics/run_files.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/run_log.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/tensor.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

void reject_trained_run(const TrainConfig& /*before*/, const std::string& folder, std::string_view advice) {
  fail_usage("{} holds the run of another recipe: {}", folder, advice);
}

// The tokens include the prompt. A label is only an id in them, and the columns' names are absent.
std::uint64_t hash_of_data(const ClassifierPlan& plan) {
  const std::string table = table_spec_json(spec_of(plan.labelled.description.dataset).table.value());
  return xxh64(fmt::format("{} {} {}", hash_of_tokens(plan.task.origin->corpora), table, plan.labels));
}

Provenance provenance_of(const ClassifierConfig& config, const ClassifierPlan& plan) {
  const std::string& name = config.model.path;
  return {.base = fs::exists(name) ? fs::canonical(name).string() : name,
          .pinned_base = plan.base.source.pinned_base,
          .base_fingerprint = plan.base_fingerprint,
          .data_fingerprint = fmt::format("{:016x}", hash_of_data(plan))};
}

bool holds_finished_run(const ClassifierConfig& config, const Provenance& provenance) {
  const fs::path run = config.job.dump_folder;
  const std::optional<ResultRecord> record = read_result_record(run);
  if (!record || !fs::exists(run / kConfigName) || !fs::exists(run / kProvenanceName)) {
    return false;
  }
  const auto is_there = [&run](const std::string& name) { return fs::exists(run / name); };
  const bool has_same_seed = saved_run(config.job, run / kConfigName)->setting("debug.seed") == std::to_string(config.debug.seed);
  return has_same_seed && read_file(run / kProvenanceName) == provenance_json(provenance) &&
         std::ranges::all_of(record->files, is_there) && !has_damaged_results(run);
}

// A run's folder is recognized by its metrics and its history, which stay empty here.
void write_run_files(const ClassifierConfig& config, const ClassifierPlan& plan, const Provenance& provenance, RunSpec spec) {
  const fs::path run = config.job.dump_folder;
  spec.data = spec_of(plan.labelled.description.dataset);
  write_file_atomically(run / kConfigName, run_config_text(config));
  write_file_atomically(run / kRunSpecName, run_spec_json(spec));
  write_file_atomically(run / kProvenanceName, provenance_json(provenance));
  write_file_atomically(run / kMetricsFile, "");
  write_file_atomically(run / kHistoryName, "");
  for (const auto& [name, contents] : trained_examples_files(trained_examples("", plan.task.origin->corpora, {}))) {
    write_file_atomically(run / "eval" / name, contents);
  }
  write_table_schema(run, spec.data.table.value());
  log_into_folder(config);
}

FittedHead fit_layer(const ClassifierPlan& plan, const at::Tensor& residuals) {
  const at::Tensor values = residuals.to(at::kDouble);
  const double eps = std::get<DecoderArgs>(plan.base.source.args).norm_eps;
  const at::Tensor normalized = values * (values.square().mean(1, /*keepdim=*/true) + eps).rsqrt();
  const at::Tensor norm = final_norm_weight(plan.base.source);
  Discriminant fitted = fit_discriminant({.states = normalized * norm,
                                          .labels = at::tensor(plan.label_of_row, at::kLong),
                                          .folds = at::tensor(plan.folds, at::kLong)});
  fitted.weight = fitted.weight * norm;
  fitted.one = fitted.one * norm;
  return {.discriminant = fitted, .mean = normalized.mean(0), .root_mean_square = normalized.square().mean(0).sqrt()};
}

}  // namespace

ClassifierRun::Parts::Parts(const ClassifierConfig& of_run, const World& world)
    : config(&of_run), folder(of_run, world, reject_trained_run, ResultRules()), plan(of_run, world.size()) {
  const Provenance provenance = provenance_of(of_run, plan);
  if (holds_finished_run(of_run, provenance)) {
    throw NothingToDo(fmt::format("nothing to do: {0} holds this classifier. For its scores: rhea report {0}",
                                  shell_word(of_run.job.dump_folder)));
  }
  model = load_for_inference(plan.base.source, "auto", world.device(), /*context=*/0);
  integers = use_scoring_precision(*model);
  precision = integers ? integer_precision_name("auto") : precision_name(*model);
  folder.begin(/*step=*/0);
  limit_readers(of_run.job.dump_folder, local_files_of(std::span(&of_run.classifier.prompt_file, 1)));
  write_run_files(of_run, plan, provenance, folder.spec());
  log_info("{} rows with {} labels, behind a prompt of {} rows", with_thousands(plan.task.size), plan.labels.size(),
           plan.prompt_rows.size());
}

ClassifierRun::ClassifierRun(const ClassifierConfig& config, const World& world)
    : parts_(std::make_unique<Parts>(config, world)) {}

ClassifierRun::~ClassifierRun() = default;

at::Tensor compute_states(ClassifierRun& run) {
  const ClassifierRun::Parts& parts = run.parts();
  const ClassifierPlan& plan = parts.plan;
  ModelArgs args = plan.base.source.args;
  std::get<DecoderArgs>(args).vocab_size = plan.first_label_token;  // no prompt has a label's token, so their number is free
  const std::string identity =
      fmt::format("{} {} {} {}", plan.base_fingerprint, write_config(args, "", {}, plan.base.source.family), parts.precision,
                  prompt_of_rows(plan.prompt_rows));
  const DatasetConfig& dataset = parts.config->dataset;
  const fs::path folder =
      cache_for(local_files_of(dataset.path), dataset.cache_folder) / fmt::format("states-{:016x}", xxh64(identity));
  return cached_last_states(*parts.model, plan.prompts, plan.depths, folder);
}

LabelHead fit_head(const ClassifierRun& run, const at::Tensor& states) {
  const ClassifierPlan& plan = run.parts().plan;
  const std::array sizes = {std::ssize(plan.prompts), std::ssize(plan.depths), run.parts().model->shape().dim};
  if (states.sizes() != at::IntArrayRef(sizes) || !states.isfinite().all().item<bool>()) {
    fail("fit_head: expected finite states {}, got {}", c10::str(at::IntArrayRef(sizes)), c10::str(states.sizes()));
  }
  std::optional<FittedHead> best;
  for (std::int64_t i = 0; i < std::ssize(plan.depths); ++i) {
    FittedHead head = fit_layer(plan, states.select(1, i));
    head.depth = plan.depths[i];
    log_detail("layer {}: cross-validated loss {:.4f} with shrinkage {}", head.depth, head.discriminant.loss,
               head.discriminant.shrinkage);
    if (!best || head.discriminant.loss < best->discriminant.loss) {
      best = std::move(head);
    }
  }
  log_info("the head reads layer {} of {}", best.value().depth, run.parts().model->shape().layers);
  return LabelHead(std::make_shared<const FittedHead>(std::move(best.value())));
}

}  // namespace rhea
