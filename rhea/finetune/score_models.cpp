#include "rhea/finetune/score_models.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/example_records.h"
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

}  // namespace

Results score_models(const EvalConfig& config, std::span<const Candidate> candidates, const World& world) {
  const std::string schema = read_schema_setting(config.eval.schema, "eval.schema");
  const std::string_view dtype_name =
      world.device().is_cuda() ? config.eval.dtype : resolve_precision(config.eval.dtype, at::kCPU);
  const at::ScalarType dtype = inference_dtype(dtype_name, candidates.front().source, world.device());
  const auto teacher = load_eval_teacher(config, candidates, dtype, world.device());
  std::vector<DescribedModel> described;
  std::ranges::transform(candidates, std::back_inserter(described), described_candidate);
  const auto reward =
      world.rank() == 0 ? build_run_reward(config, candidates.front().task, *described.front().runs) : std::nullopt;
  const bool has_episodes =
      all_reduce(world.group(), std::int64_t{reward && plays_episodes(*reward) ? 1 : 0}, ReduceOp::kMax) > 0;

  Results results;
  if (has_episodes && world.rank() != 0) {
    return results;  // only rank 0 has the program
  }
  ResultDetails details{.are_rivals = config.eval.models.size() > 1,
                        .compares_with_base = candidates.size() > config.eval.models.size()};
  for (const auto& [name, source, tokenizer, task] : candidates) {
    const auto model = load_for_inference(source, dtype_name, world.device(), config.eval.context);
    const MixedPrecision precision(config.eval.dtype, *model, world.device());
    const Description& trained = described[results.models().size()].description;
    const bool is_base = results.models().size() + config.eval.models.size() < candidates.size();
    std::optional<IntegerInference> int16;
    if (evaluates_in_integers(config.eval.dtype, *model, is_base ? described.back().description : trained)) {
      int16.emplace(*model, config.eval.dtype);
    }
    const std::string integers = dtype_name == "int8" ? "int8" : "int16";
    log_info("{}: the precision is {}", name, int16 ? integers : precision_name(*model));
    warn_if_schema_replaces_lines(trained.dataset, schema, "eval.schema");
    const RunTaskOptions options{
        .batch_size = config.eval.batch_size, .title = name, .teacher = teacher.get(), .json_schema = schema};
    if (has_episodes && reward) {
      results.add(name, task, play_run_episodes(*reward, task, *tokenizer, *model, options));
      continue;
    }
    auto responses = run_task_with_confidence(*model, *tokenizer, task, world.group(), options);
    if (!responses) {
      fail("the evaluation of {} was interrupted", name);
    }
    if (reward) {
      add_reward_scores(*reward, task, *tokenizer, responses->outcomes);
    }
    if (trained.has_exact_answers && !is_base && !reward && !responses->confidences.empty()) {
      details.confidence[results.models().size()] = confidence_of_model(config, name, trained, task, *responses);
    }
    results.add(name, task, std::move(responses->outcomes));
  }
  if (!details.confidence.empty()) {
    results.lead_with_exact_match();
  }
  results.set_details(std::move(details));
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
