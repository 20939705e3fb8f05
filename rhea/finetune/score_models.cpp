#include "rhea/finetune/score_models.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/hosted/hosted_candidate.h"
#include "rhea/eval/judging/win_rates.h"
#include "rhea/eval/model_use.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/grpo/run_reward.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/inference/grammar/response_shape.h"
#include "rhea/metrics/run_files.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/train/mixed_precision.h"

namespace rhea {
namespace {

// Returns the examples that fitted a model's calibration; none if its run cannot tell.
std::set<std::uint64_t> calibration_examples(const Description& trained) {
  std::set<std::uint64_t> examples;
  if (trained.run.empty() || trained.calibration.empty()) {
    return examples;
  }
  try {
    if (JsonFile(trained.run / kEvalResultsName).top()["step"].number() == static_cast<double>(trained.step)) {
      const auto add = [&examples](const JsonView& json, std::string_view /*line*/) {
        examples.insert(example_hash(json["prompt"].string(), json["reference"].string()));
      };
      read_json_lines(trained.run / kEvalExamplesName, add, [](std::size_t /*number*/, const Error& error) { throw error; });
    }
  } catch (const StorageError&) {
    throw;
  } catch (const Error&) {
    examples.clear();
  }
  return examples;
}

ModelUse use_in_evaluation(const EvalConfig& config, const DatasetConfig& trained) {
  const DatasetConfig& data = config.dataset;
  const std::optional<TableSpec> table = trained_table(trained);
  const bool has_other_columns = is_table(data) && (!table || !names_table_columns(data, *table));
  return {.system_prompt = data.system_prompt,
          .chat_template = data.chat_template,
          .chat_template_kwargs = data.chat_template_kwargs,
          .tools = data.tools,
          .prompt_template = has_prompt_template(data) ? data.prompt_template : "",
          .has_other_inputs = has_task_templates(config) || has_other_columns,
          .has_own_constraint = !config.eval.schema.empty(),
          .constrains_copies = data.constrain_copies};
}

// A calibration predicts whether a row is right, and declared kinds change what that means.
bool is_graded_as_trained(const Task& task, const DatasetConfig& trained) {
  const std::optional<TableSpec> table = trained_table(trained);
  return !table || task.matching.table == nullptr || forgiving_kinds(*table) == forgiving_kinds(task.matching.table->table);
}

ReportedConfidence confidence_of_model(const EvalConfig& config, const std::string& name, const Description& trained,
                                       const Task& task, const TaskResponses& responses) {
  const bool holds = is_graded_as_trained(task, trained.dataset) &&
                     calibration_holds(trained.dataset, use_in_evaluation(config, trained.dataset));
  const std::set<std::uint64_t> fitted = calibration_examples(trained);
  return report_confidence(holds ? Calibration::from_json(trained.calibration, name) : Calibration(), responses,
                           [&fitted](std::uint64_t example) { return fitted.empty() || fitted.contains(example); });
}

// A candidate may have the task of another, as a base and an export do. It is then described here, for the first time.
DescribedModel described_candidate(const Candidate& candidate) {
  const TaskOrigin* origin = candidate.task.matching.origin.get();
  if (origin == nullptr || !origin->model) {
    return with_description(candidate.source);
  }
  const DescribedModel& owner = *origin->model;
  return owner.source.name == candidate.source.name ? owner : with_description(candidate.source, owner.runs);
}

NearestExamples nearest_examples_of_run(const Candidate& candidate) {
  const TaskOrigin* origin = candidate.task.matching.origin.get();
  if (origin == nullptr || origin->training == nullptr || !origin->model->description.is_finetune()) {
    return {};
  }
  try {
    return copy_nearest_examples(origin->training->trained(kMostNearestExamples), candidate.task, *candidate.tokenizer);
  } catch (const StorageError&) {
    throw;
  } catch (const Error&) {
    return {};  // an example has no response
  }
}

bool evaluates_in_integers(const std::string& dtype, const Model& model, const Description& trained) {
  if (dtype == "auto") {
    return model.compute_dtype() == at::kFloat && gains_from_int16(model);
  }
  return infers_in_integers(dtype, model, trained.dataset);
}

class ModelScorer {
 public:
  ModelScorer(const EvalConfig& config, std::span<const Candidate> candidates, const World& world)
      : config_(&config),
        candidates_(candidates),
        world_(&world),
        schema_(read_schema_setting(config.eval.schema, "eval.schema")),
        dtype_name_(world.device().is_cuda() ? config.eval.dtype : resolve_precision(config.eval.dtype, at::kCPU)),
        teacher_(load_eval_teacher(config, candidates, inference_dtype(dtype_name_, candidates.front().source, world.device()),
                                   world.device())) {
    std::ranges::transform(candidates, std::back_inserter(described_), described_candidate);
    if (world.rank() == 0) {
      reward_ = build_run_reward(config, candidates.front().task, *described_.front().runs);
    }
    has_episodes_ = all_reduce(world.group(), std::int64_t{reward_ && plays_episodes(*reward_) ? 1 : 0}, ReduceOp::kMax) > 0;
    if (has_episodes_ && std::ranges::any_of(candidates, is_hosted)) {
      fail_usage("a hosted model cannot play episodes. To score first responses alone, add eval.reward=false");
    }
  }

  // Only rank 0 has the reward's program, and only it asks a hosted model. The other ranks get no outcomes there.
  std::vector<Outcome> score(std::size_t index, ResultDetails& details) const {
    const Candidate& candidate = candidates_[index];
    if (world_->rank() != 0 && (has_episodes_ || is_hosted(candidate))) {
      return {};
    }
    std::vector<Outcome> outcomes = is_hosted(candidate) ? score_hosted(candidate, details) : score_local(index, details);
    if (reward_ && !has_episodes_) {
      add_reward_scores(*reward_, candidate.task, *candidate.tokenizer, outcomes, is_hosted(candidate));
    }
    return outcomes;
  }

 private:
  std::vector<Outcome> score_hosted(const Candidate& candidate, ResultDetails& details) const {
    HostedOutcomes hosted = run_hosted_task(*config_, candidate, schema_);
    if (!hosted.caveat.empty()) {
      details.caveats.push_back(hosted.caveat);
    }
    return std::move(hosted.outcomes);
  }

  std::vector<Outcome> score_local(std::size_t index, ResultDetails& details) const {
    const auto& [name, source, tokenizer, task] = candidates_[index];
    const EvalSection& eval = config_->eval;
    const auto model = load_for_inference(source, dtype_name_, world_->device(), eval.context);
    const MixedPrecision precision(eval.dtype, *model, world_->device());
    const Description& trained = described_[index].description;
    const bool is_base = index + eval.models.size() < candidates_.size();
    std::optional<IntegerInference> integers;
    if (evaluates_in_integers(eval.dtype, *model, is_base ? described_.back().description : trained)) {
      integers.emplace(*model, eval.dtype);
    }
    details.precisions[index] = integers ? integer_precision_name(eval.dtype) : precision_name(*model);
    log_info("{}: the precision is {}", name, details.precisions[index]);
    warn_if_schema_replaces_lines(trained.dataset, schema_, "eval.schema");
    const RunTaskOptions options{.batch_size = eval.batch_size, .title = name, .teacher = teacher_.get(), .json_schema = schema_};
    if (has_episodes_ && reward_) {
      return play_run_episodes(*reward_, task, *tokenizer, *model, options);
    }
    auto responses = run_task_with_confidence(*model, *tokenizer, task, world_->group(), options);
    if (!responses) {
      fail("the evaluation of {} was interrupted", name);
    }
    if (trained.has_exact_answers && !is_base && !reward_ && !responses->confidences.empty()) {
      details.confidence[index] = confidence_of_model(*config_, name, trained, task, *responses);
    }
    return std::move(responses->outcomes);
  }

  const EvalConfig* config_;
  std::span<const Candidate> candidates_;
  const World* world_;
  std::string schema_;
  std::string dtype_name_;
  std::unique_ptr<Model> teacher_;
  std::vector<DescribedModel> described_;
  std::optional<Reward> reward_;
  bool has_episodes_ = false;
};

}  // namespace

Results score_models(const EvalConfig& config, std::span<const Candidate> candidates, const World& world) {
  const ModelScorer scorer(config, candidates, world);
  std::optional<WinRates> win_rates;
  if (!config.eval.judge.empty() && world.rank() == 0) {
    win_rates.emplace(config, candidates.front(), world.device());
  }
  ResultDetails details{.are_rivals = config.eval.models.size() > 1,
                        .compares_with_base = candidates.size() > config.eval.models.size()};
  std::vector<ModelResults> models;
  for (const Candidate& candidate : candidates) {
    models.push_back({.name = candidate.name, .outcomes = scorer.score(models.size(), details)});
  }
  if (std::ranges::any_of(models, [](const ModelResults& model) { return model.outcomes.empty(); })) {
    return {};  // this is not rank 0
  }
  if (win_rates) {
    win_rates->add_scores(models, details);
  }
  Results results;
  for (std::size_t i = 0; i < models.size(); ++i) {
    Task task = candidates[i].task;
    if (models[i].outcomes.front().scores.contains(kWinRate)) {
      task.own_scores[kWinRate] = true;
    }
    results.add(models[i].name, task, std::move(models[i].outcomes));
  }
  if (!details.confidence.empty()) {
    results.lead_with_exact_match();
  }
  results.set_details(std::move(details));
  if (world.rank() == 0) {
    forget_replies(config);  // the server may have another model the next time
  }
  return results;
}

void add_details_of_data(const EvalConfig& config, std::span<const Candidate> candidates, Results& results) {
  const std::span<const Candidate> named = candidates.last(config.eval.models.size());
  const TaskOrigin* origin = named.front().task.matching.origin.get();
  if (origin == nullptr || !has_responses(named.front().task) || has_task_templates(config)) {
    return;
  }
  ResultDetails details = results.details();
  for (const Candidate& candidate : named) {
    if (details.nearest.outcomes.empty()) {
      details.nearest = nearest_examples_of_run(candidate);
    }
  }
  details.records = records_of_examples(named.front().task, origin->dataset, *named.front().tokenizer, origin->corpora);
  results.set_details(std::move(details));
}

}  // namespace rhea
