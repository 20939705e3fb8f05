// The last step of a fine-tune: writes adapter/ or model/ from the fp32 master weights, and compares it with the base.

#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/spill.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/unfinished_status.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/answers.h"
#include "rhea/finetune/comparison/run_host.h"
#include "rhea/finetune/export/model_card.h"
#include "rhea/finetune/export/result_check.h"
#include "rhea/finetune/finetune_parts.h"
#include "rhea/finetune/frozen_model.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/finetune/selection/shipped_answers.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/optim/optimizer.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/parallel/layout.h"
#include "rhea/parallel/sharding.h"
#include "rhea/pretrained/added_parameters.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/checks/plain_architecture.h"
#include "rhea/train/memory/packed_weights.h"
#include "rhea/train/pretraining/best_module.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/identity.h"
#include "rhea/train/run_log.h"
#include "rhea/train/training_state.h"

#include <algorithm>

namespace rhea {
namespace {

// All-gathers one parameter at a time, in fp32, into a file-backed model on rank 0, whose memory it need not fit into.
// gather_weights() would round to the compute dtype.
std::unique_ptr<Model> gather_master_weights(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts) {
  const Model& model = parts.state.model;
  const std::filesystem::path scratch = std::filesystem::path(config.job.dump_folder) / "gathered.tmp";
  auto full = build_model(base, config.training.seq_len);
  for (std::size_t i = 0; i < full->parameters().size(); ++i) {
    const at::Tensor values = gather_parameter(model, model.parameters()[i], parts.layout);
    if (parts.world.rank() == 0) {
      full->parameters()[i].tensor = values.dim() > 1 ? spill_to_file(values, scratch) : values.cpu();
    }
  }
  return full;
}

// Gives rank 0 the full model, so that it saves and generates without collectives. Returns null if that is the trained model
// itself.
std::unique_ptr<Model> gather_for_saving(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                                         bool evaluates, bool has_added_parameters) {
  if (config.adapter.is_none() && (parts.layout.is_sharded() || has_added_parameters)) {
    return gather_master_weights(config, base, parts);
  }
  const bool gathers_to_evaluate = evaluates && !stays_sharded_to_evaluate(parts.state.model);
  if (!gathers_to_evaluate && std::ranges::any_of(parts.state.model.parameters(), is_frozen_shard)) {
    parts.layout.full_weights->release();
    parts.layout.full_weights->gather(parts.layout, at::kCPU);  // the base may not fit on one device
  } else {
    gather_weights(parts.layout);
  }
  return nullptr;
}

// Returns the file's name, if the recipe has added parameters. A collective.
std::vector<std::string> save_added_parameters(const FinetuneConfig& config, const FinetuneParts& parts) {
  const Model& model = parts.state.model;
  std::vector<NamedTensor> tensors;
  for (const std::string& name : added_parameters(config, model)) {
    const Parameter& parameter = *std::ranges::find(model.parameters(), name, &Parameter::name);
    tensors.push_back({.name = name, .tensor = gather_parameter(model, parameter, parts.layout)});
  }
  if (tensors.empty()) {
    return {};
  }
  if (parts.world.rank() == 0) {
    write_safetensors(std::filesystem::path(config.job.dump_folder) / kNewAddedParametersName, tensors);
  }
  return {kAddedParametersName};
}

// A sharded run has not planned for the memory of its base.
void show_without_scores(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts, Model& tuned) {
  if (parts.validation != nullptr && config.result.answers > 0) {
    print_answers(config.result, *load_frozen_model(base, tuned), tuned, base, parts.tokenizer, *parts.validation);
  }
  if (config.eval.enable && plan_comparison(config).asks_general_questions && !parts.layout.is_sharded()) {
    report_general_questions({config, base, *load_frozen_model(base, tuned), tuned}, parts);
  }
  if (!parts.log.replay_line().empty()) {
    print_wrapped(parts.log.replay_line() + "\n");
  }
}

// The model that was saved. `gathered` owns it, unless it is the trained one.
struct SavedModel {
  std::unique_ptr<Model> gathered;
  Model* model;
};

// Writes the weights, checks them, and adds the model cards. `record` lists the files of scores, if they are to follow.
SavedModel save_model(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts, ResultRecord record,
                      const ShippedAnswers& answers) {
  parts.state.optimizer.zero_grad();  // makes room for the base model
  ops::cpu::trim_large_blocks();
  const bool evaluates = !record.files.empty();
  const ModelProbe probe = probe_before_saving(config, parts);
  free_packed_weights(parts.state.model);
  const std::vector<std::string> added_files = save_added_parameters(config, parts);
  auto gathered = gather_for_saving(config, base, parts, evaluates, /*has_added_parameters=*/!added_files.empty());
  Model& model = gathered ? *gathered : parts.state.model;
  if (parts.world.rank() == 0) {
    record.step = parts.state.progress.step;
    record.has_stopped_early = parts.state.progress.stopped_early;
    record.settings = parts.checkpointer.identity().stamp();
    record.files.insert(record.files.end(), added_files.begin(), added_files.end());
    const DetailScope details(evaluates);  // the scores end with the next commands
    save_results(config, model, base, std::move(record), answers, as_trained(config.dataset, parts.checkpointer.spec().data));
    check_written_result(config, probe, model);
    write_model_cards(config, base, parts);
  }
  return {.gathered = std::move(gathered), .model = &model};
}

// Returns false if a signal came.
bool compare_saved_model(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts, Model& saved,
                         HeldOutEvaluator& evaluator) {
  parts.world.group().barrier();  // saving takes rank 0 long
  Model& trained = parts.state.model;
  if (!stays_sharded_to_evaluate(trained)) {
    return evaluator.compare_and_print({config, base, *load_frozen_model(base, trained), saved});
  }
  release_weights(parts.layout);
  move_replicated(trained, parts.world.device());  // an adapter was saved from the host
  return evaluator.compare_and_print({config, base, *load_sharded_reference(base, trained), trained});
}

}  // namespace

void write_results(const FinetunePlan& plan, TrainingRun& run) {
  const FinetuneConfig& config = plan.config();
  set_exits_as_unfinished(config.job.fail_if_unfinished);
  if (run.progress().stopped) {
    return;
  }
  const FinetuneParts parts = finetune_parts(run);
  save_model(config, plan.base(), parts, {.best_step = step_of_selected_weights(run)}, ShippedAnswers());
  if (parts.world.rank() == 0) {
    write_result_checksums(config.job.dump_folder);
  }
  parts.world.group().barrier();  // saving takes rank 0 long
  set_exits_as_unfinished(false);
}

void write_results(const FinetunePlan& plan, HeldOutEvaluator& evaluator) {
  const FinetuneConfig& config = plan.config();
  const Pretrained& base = plan.base();
  const FinetuneParts& parts = evaluator.parts();
  evaluator.evaluate_last_step();
  evaluator.restore_best();
  set_exits_as_unfinished(config.job.fail_if_unfinished);
  if (parts.state.progress.stopped) {
    return;
  }
  if (config.is_indexed()) {
    fail_usage("write_results: a run on indexed examples has no evaluator. Call write_results(plan, run)");
  }
  evaluator.select_model();
  if (evaluator.was_interrupted() && config.checkpoint.enable) {
    log_info("stopped before the results were written. To finish: rhea resume {}", shell_word(config.job.dump_folder));
    return;
  }
  const ShippedAnswers& answers = evaluator.measure_answers(base);
  const bool evaluates = evaluator.task().has_value();
  ResultRecord record{.best_step = evaluator.restored_step()};
  if (evaluates) {
    record.files = {kEvalResultsName, kEvalExamplesName};
  }
  const SavedModel saved = save_model(config, base, parts, std::move(record), answers);
  Model& model = *saved.model;
  bool lacks_scores = false;
  if (evaluates) {
    lacks_scores = !compare_saved_model(config, base, parts, model, evaluator);
  } else if (parts.world.rank() == 0) {
    show_without_scores(config, base, parts, model);
  }
  if (parts.world.rank() == 0 && !lacks_scores) {
    write_result_checksums(config.job.dump_folder);
  }
  set_exits_as_unfinished(config.job.fail_if_unfinished && lacks_scores);
  if (lacks_scores) {
    record_stop_of_job();
  }
}

}  // namespace rhea
