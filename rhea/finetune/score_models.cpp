#include "rhea/finetune/score_models.h"

#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/shell_word.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/hosted/hosted_candidate.h"
#include "rhea/eval/judging/win_rates.h"
#include "rhea/eval/model_use.h"
#include "rhea/eval/pictures/picture_task.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/saved_results.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/summary.h"
#include "rhea/finetune/advice/next_run.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/finetune/comparison/executor.h"
#include "rhea/finetune/comparison/sharded_models.h"
#include "rhea/finetune/distill/teacher.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/grpo/run_reward.h"
#include "rhea/finetune/selection/recipe_metric.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/inference/grammar/response_shape.h"
#include "rhea/metrics/own_scores.h"
#include "rhea/metrics/run_files.h"
#include "rhea/parallel/lockstep.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/unbiased_weights.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/run/held_out.h"

namespace rhea {
namespace {

// Returns the examples that fitted a model's calibration; none if its run cannot tell.
std::set<std::uint64_t> calibration_examples(const Description& trained) {
  std::set<std::uint64_t> examples;
  if (trained.run.empty() || trained.calibration.empty()) {
    return examples;
  }
  try {
    if (JsonFile(own_scores_path(trained.run, kEvalResultsName)).top()["step"].number() == static_cast<double>(trained.step)) {
      const auto add = [&examples](const JsonView& json, std::string_view /*line*/) {
        examples.insert(example_hash(json["prompt"].string(), json["reference"].string()));
      };
      read_json_lines(own_scores_path(trained.run, kEvalExamplesName), add,
                      [](std::size_t /*number*/, const Error& error) { throw error; });
    }
  } catch (const InputError&) {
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
  std::optional<TableSpec> table = trained_table(trained);
  if (table && spec_of(trained).rates_guessed_kinds) {
    for (auto& [name, rule] : table->rules) {
      rule.is_declared = true;
    }
  }
  return !table || task.table == nullptr || forgiving_kinds(*table) == forgiving_kinds(task.table->table);
}

ReportedConfidence confidence_of_model(const EvalConfig& config, const std::string& name, const Description& trained,
                                       const Task& task, const TaskResponses& responses) {
  const bool holds = is_graded_as_trained(task, trained.dataset) &&
                     calibration_holds(trained.dataset, use_in_evaluation(config, trained.dataset));
  const std::set<std::uint64_t> fitted = calibration_examples(trained);
  return report_confidence(holds ? Calibration::from_json(trained.calibration, name) : Calibration(), responses,
                           [&fitted](std::uint64_t example) { return fitted.empty() || fitted.contains(example); });
}

// A candidate may have the task of another, as an export does. It is then described here, for the first time.
DescribedModel described_candidate(const Candidate& candidate) {
  const TaskOrigin* origin = candidate.task.origin.get();
  if (origin == nullptr || !origin->model) {
    return with_description(candidate.source);
  }
  const DescribedModel& owner = *origin->model;
  return owner.source.name == candidate.source.name ? owner : with_description(candidate.source, owner.runs);
}

ComparedModel compared_model(const EvalConfig& config, const Candidate& candidate) {
  ComparedModel compared{.name = candidate.name,
                         .model = described_candidate(candidate),
                         .tokenizer = candidate.tokenizer.get(),
                         .task = candidate.task};
  if (is_hosted(candidate)) {
    compared.model.description = {};  // it has borrowed a local model's
  }
  compared.comparison = load_comparison(compared.model);
  if (config.eval.kind == "labels") {
    compared.comparison.scoring.kind = config.eval.kind;  // declares a classifier, as in a run
  }
  if (compared.task.origin == nullptr) {
    compared.task.origin = std::make_shared<const TaskOrigin>(TaskOrigin{.dataset = config.dataset});
  }
  return compared;
}

// Tells whether a run stands beside its start, on the kind of data that its recipe's metric is for.
bool repeats_run(const EvalConfig& config, std::span<const ComparedModel> models) {
  const ComparedModel& tuned = models.back();
  return config.eval.with_base && models.size() > config.eval.models.size() && !has_task_templates(config) &&
         tuned.task.kind != TaskKind::kMultipleChoice &&
         refines_task(tuned.task.origin->dataset) == refines_task(tuned.model.description.dataset);
}

// Returns none if the user declares what the answers are, or if the runs differ in it.
std::string chosen_main_metric(const EvalConfig& config, std::span<const ComparedModel> named) {
  std::set<std::string> chosen;
  for (const ComparedModel& compared : named) {
    chosen.insert(spec_of(compared.model.description.dataset).main_metric);
  }
  chosen.erase("");
  const bool is_declared = config.eval.kind != "auto" || !config.dataset.output_kinds.empty() || has_task_templates(config);
  return chosen.size() == 1 && !is_declared ? *chosen.begin() : "";
}

// The weights still know the copies that were deleted from the files afterwards.
void require_same_data_if_overlapping(const Description& trained) {
  const std::optional<Finding> found = finding_of_run(trained, FindingKind::kOverlap);
  if (!found || found->level == FindingLevel::kNote) {
    return;
  }
  const auto is_newer = [scored = std::filesystem::last_write_time(own_scores_path(trained.run, kEvalResultsName))](
                            const SourceFile& file) { return std::filesystem::last_write_time(file.path) > scored; };
  if (std::ranges::any_of(dataset_files(trained.dataset, trained.dataset.path), is_newer)) {
    fail("it has changed since the run found copies of it among its held-out examples");
  }
}

// For training data that was not read again. Only its size excuses that, and only if the run itself found few copies.
void require_no_known_overlap(const Description& trained) {
  if (trained.run.empty()) {
    fail("only its run knows that data, so name the run instead");
  }
  const auto is_gone = [&trained](const std::string& path) {
    return path.starts_with('/') && failure_of([&] { dataset_files(trained.dataset, {path}); });
  };
  if (is_small_and_local(trained.dataset) || std::ranges::any_of(trained.dataset.path, is_gone)) {
    fail("its files are gone or have changed");
  }
  if (const auto found = finding_of_run(trained, FindingKind::kOverlap); found && found->level != FindingLevel::kNote) {
    fail("it is too large to read again, and the run found copies of it among its held-out examples");
  }
}

std::map<std::size_t, SeededTraining> trainings_of(std::span<const ComparedModel> models) {
  std::map<std::size_t, SeededTraining> trainings;
  for (std::size_t i = 0; i < models.size(); ++i) {
    const Description& trained = models[i].model.description;
    if (!trained.run.empty()) {
      const auto spec = models[i].model.runs->read(trained.run / "config.toml");
      trainings[i] = {.settings = settings_beside_seed(*spec),
                      .seed = spec->setting("debug.seed"),
                      .is_from_scratch = !trained.is_finetune()};
    }
  }
  return trainings;
}

class LoadingHost : public ModelHost {
 public:
  LoadingHost(const EvalConfig& config, std::span<const Candidate> candidates, std::span<const ComparedModel> models,
              const World& world)
      : config_(&config),
        candidates_(candidates),
        models_(models),
        world_(&world),
        schema_(read_schema_setting(config.eval.schema, "eval.schema")),
        dtype_name_(world.device().is_cuda() ? config.eval.dtype : resolve_precision(config.eval.dtype, at::kCPU)),
        sharded_(config, candidates, world, dtype_name_) {
    load_teacher();
    if (world.rank() == 0) {
      reward_ = build_run_reward(config, candidates.front().task, *models.front().model.runs);
    }
    is_graded_ = all_reduce(world.group(), std::int64_t{reward_ || !config.eval.judge.empty() ? 1 : 0}, ReduceOp::kMax) > 0;
    has_episodes_ = all_reduce(world.group(), std::int64_t{reward_ && plays_episodes(*reward_) ? 1 : 0}, ReduceOp::kMax) > 0;
    if (has_episodes_ && std::ranges::any_of(candidates, is_hosted)) {
      fail_usage(
          "a hosted model cannot play episodes. To score first responses alone, set eval.reward=false and no "
          "eval.reward_command");
    }
  }

  std::vector<ModelResults> score(std::span<const ComparedModel> models, ResultDetails& details) override {
    std::optional<WinRates> win_rates;
    if (!config_->eval.judge.empty() && world_->rank() == 0) {
      win_rates.emplace(*config_, candidates_.front(), world_->device());
    }
    std::vector<ModelResults> scored;
    for (const ComparedModel& model : models) {
      scored.push_back({.name = model.name, .outcomes = score_one(scored.size(), details)});
    }
    add_scorers(details);
    teacher_.reset();
    if (std::ranges::any_of(scored, [](const ModelResults& model) { return model.outcomes.empty(); })) {
      return {};
    }
    if (win_rates) {
      win_rates->add_scores(scored, details);
    }
    add_missing_measures(scored.back().outcomes.front(), details);
    return scored;
  }

  void use_weights(const ComparedModel& compared, const Work& work) override {
    const EvalSection& eval = config_->eval;
    std::unique_ptr<Model> whole;
    Model* model = sharded_.find(compared.model.source);
    const at::Device device = model == nullptr && sharded_.is_used() ? at::kCPU : world_->device();  // as an earlier round
    if (model == nullptr) {
      whole = load_for_inference(compared.model.source, dtype_name_, device, eval.context);
      model = whole.get();
    }
    const MixedPrecision precision(eval.dtype, *model, device);
    std::optional<IntegerInference> integers;
    if (model->compute_dtype() == at::kFloat && infers_in_integers(eval.dtype, *model)) {
      integers.emplace(*model, eval.dtype);
    }
    const UnbiasedWeights unbiased(*model, compared.model.description.is_finetune() && compared.model.source.adapter.empty());
    precision_ = integers ? integer_precision_name(eval.dtype) : precision_name(*model);
    work(*model, {.batch_size = eval.batch_size, .title = compared.name});
  }

  std::optional<Task> training_sample(const ComparedModel& model) override {
    const RunExamples* training = model.task.origin->training.get();
    const Description& trained = model.model.description;
    if (training != nullptr) {
      require_same_data_if_overlapping(trained);
      return sample_as_trained(*training, trained_record(model));
    }
    if (trained.is_finetune()) {
      require_no_known_overlap(trained);
    }
    return std::nullopt;
  }

  TrainedExamples trained_record(const ComparedModel& model) override {
    if (const auto record = recorded_examples(model.name, *model.model.runs)) {
      return *record;
    }
    const RunExamples* training = model.task.origin->training.get();
    if (training == nullptr) {
      fail("{} has no record of what it was trained on", model.name);
    }
    return trained_examples("", training->all.origin->corpora, {});
  }

  [[nodiscard]] const Reward* reward() const override { return reward_ ? &*reward_ : nullptr; }
  [[nodiscard]] const ShardedModels& sharded() const { return sharded_; }

 private:
  void load_teacher() {
    EvalConfig config = *config_;
    const at::ScalarType dtype = inference_dtype(dtype_name_, candidates_.front().source, world_->device());
    const auto load = [&] {
      teacher_ = load_eval_teacher(config, candidates_, dtype, sharded_.is_used() ? at::kCPU : world_->device());
      teacher_name_ = config.eval.teacher;
      if (teacher_ && sharded_.is_used()) {
        sharded_.shard(*teacher_);
      }
    };
    if (!config.eval.teacher.empty()) {
      load();
    } else if (repeats_run(config, models_)) {
      teacher_failure_ = failure_of([&] {
        config.eval.teacher = teacher_of_run(models_.back().comparison.teacher, models_.back().model.description);
        load();
      });
    }
  }

  void add_scorers(ResultDetails& details) const {
    if (reward_) {
      details.scorers["reward"] = reward_fingerprint(*reward_);
    }
    if (teacher_ && world_->rank() == 0) {
      details.scorers["kl"] = weights_fingerprint(open_pretrained(teacher_name_), /*with_adapter=*/true);
    }
  }

  void add_missing_measures(const Outcome& outcome, ResultDetails& details) const {
    if (details.judgement != nullptr && !details.judgement->has_verdict()) {
      details.findings.push_back({.text = "The judge gave no verdict"});
    }
    const std::string& metric = models_.back().comparison.metric;
    const bool is_declined = metric == "reward" && config_->eval.reward == "false";
    const bool is_added_later = metric == "reward_accuracy";
    if (repeats_run(*config_, models_) && !metric.empty() && !outcome.scores.contains(metric) && !is_declined &&
        !is_added_later) {
      const char* otherwise = metric == "reward" ? "it needs eval.reward=true or eval.reward_command" : "only its recipe has it";
      details.findings.push_back(
          {.text = fmt::format("The run's own metric, {}, was not measured: {}", metric, teacher_failure_.value_or(otherwise))});
    }
  }

  // Only rank 0 has the reward's program, and only it asks a hosted model. The other ranks get no outcomes there.
  std::vector<Outcome> score_one(std::size_t index, ResultDetails& details) {
    const Candidate& candidate = candidates_[index];
    if (world_->rank() != 0 && (has_episodes_ || is_hosted(candidate))) {
      return {};
    }
    std::vector<Outcome> outcomes;
    if (is_hosted(candidate)) {
      outcomes = score_hosted(candidate, details);
    } else {
      use_weights(models_[index],
                  [&](Model& model, const RunTaskOptions& options) { outcomes = score_local(index, model, options, details); });
    }
    if (reward_ && !has_episodes_) {
      add_reward_scores(*reward_, candidate.task, *candidate.tokenizer, outcomes, is_hosted(candidate));
    }
    return outcomes;
  }

  std::vector<Outcome> score_hosted(const Candidate& candidate, ResultDetails& details) const {
    HostedOutcomes hosted = run_hosted_task(*config_, candidate, schema_);
    if (!hosted.caveat.empty()) {
      details.caveats.push_back(hosted.caveat);
    }
    return std::move(hosted.outcomes);
  }

  std::vector<Outcome> score_local(std::size_t index, Model& model, RunTaskOptions options, ResultDetails& details) const {
    const auto& [name, source, tokenizer, task] = candidates_[index];
    const Description& trained = models_[index].model.description;
    const bool is_base = index + config_->eval.models.size() < candidates_.size();
    details.precisions[index] = precision_;
    log_detail("{}: the precision is {}", name, details.precisions[index]);
    check_schema_fits_table(trained.dataset, schema_, "eval.schema");
    options.teacher = teacher_.get();
    options.json_schema = schema_;
    if (has_episodes_ && reward_) {
      return play_run_episodes(*reward_, task, *tokenizer, model, options);
    }
    if (world_->size() == 1 && !has_pictures(task, *tokenizer)) {
      options.saved_as = place_of_saved_results(models_[index].task.origin->dataset.cache_folder, model, source);
    }
    auto responses = run_task_with_confidence(model, *tokenizer, task, world_->group(), options);
    if (responses && config_->eval.max_new_tokens == 0) {
      const Scoring scoring{*tokenizer, task, world_->group(), options};
      if (const std::optional<Task> longer = task_with_room_to_finish(model, scoring, responses->outcomes, is_graded_)) {
        responses = run_task_with_confidence(model, *tokenizer, *longer, world_->group(), options);
      }
    }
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
  std::span<const ComparedModel> models_;
  const World* world_;
  std::string schema_;
  std::string dtype_name_;
  ShardedModels sharded_;
  std::unique_ptr<Model> teacher_;
  std::string teacher_name_;
  std::optional<std::string> teacher_failure_;
  std::string precision_;  // of the model that was loaded last
  std::optional<Reward> reward_;
  bool is_graded_ = false;  // by a judge or a reward
  bool has_episodes_ = false;
};

}  // namespace

Results score_models(const EvalConfig& config, std::span<const Candidate> candidates, const World& world) {
  std::vector<ComparedModel> models;
  std::ranges::transform(candidates, std::back_inserter(models), std::bind_front(compared_model, std::cref(config)));
  LoadingHost host(config, candidates, models, world);
  const ResultDetails details{.are_rivals = config.eval.models.size() > 1,
                              .main_metric = chosen_main_metric(config, std::span(models).last(config.eval.models.size())),
                              .compares_with_base = candidates.size() > config.eval.models.size(),
                              .trainings = trainings_of(models)};
  Results results;
  run_in_lockstep(host.sharded().all(), [&] {
    results =
        execute_comparison(models, host, details, {.runs_checks = world.rank() == 0, .checks_start = config.eval.with_base});
  });
  if (results.models().empty() && world.rank() == 0) {
    fail("the evaluation was interrupted");
  }
  if (world.rank() == 0) {
    forget_replies(config);  // the server may have another model the next time
  }
  return results;
}

void add_details_of_data(const EvalConfig& config, std::span<const Candidate> candidates, Results& results) {
  const std::span<const Candidate> named = candidates.last(config.eval.models.size());
  const TaskOrigin* origin = named.front().task.origin.get();
  if (origin == nullptr || !has_responses(named.front().task) || has_task_templates(config)) {
    return;
  }
  ResultDetails details = results.details();
  DatasetConfig dataset = origin->dataset;
  for (const Candidate& other : named.subspan(1)) {  // results show the columns that any of the models reads
    if (other.task.table != nullptr) {
      std::ranges::copy(other.task.table->table.inputs, std::back_inserter(dataset.columns));
    }
  }
  details.records = records_of_examples(named.front().task, dataset, *named.front().tokenizer, origin->corpora);
  if (!config.dataset.path.empty() || (origin->model && !holds_out_examples(origin->model->description.validation))) {
    details.predicted = find_predicted_references(named.front().task, details.records);
  }
  results.set_details(std::move(details));
}

void report_results(const Results& results, const std::filesystem::path& folder) {
  hide_details();
  announce_verdict(results.scoreboard());
  if (shows_one_screen()) {
    const std::string command =
        fmt::format("For all scores, add --verbose, or see them with the responses: rhea report {}\n", shell_word(folder));
    print_unwrapped(verdict_screen(results.scoreboard(), {}, command));
  } else {
    print_wrapped(results.table() + "\n");
  }
  results.write(folder);
  save_outcome_in(folder);
  const DetailScope details(shows_one_screen());
  log_info("wrote results.json and examples.jsonl to {0}. For an HTML page: rhea report {0}", shell_word(folder));
}

}  // namespace rhea
