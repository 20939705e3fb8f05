#include "rhea/ft/build_replicas.h"

#include "rhea/config/spec/recipe_files.h"
#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/ft/config/replica_settings.h"
#include "rhea/ft/finetune/best_copies.h"
#include "rhea/optim/optimizer.h"
#include "rhea/parallel/sharding.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/mixed_precision.h"

namespace rhea {
namespace {

struct ReplicaParts {
  const FaultToleranceConfig* config;
  RunContext* run;
  ReplicaMesh* mesh;
  const FinetunePlan* finetune = nullptr;
  ReplicaEvaluator* evaluator = nullptr;
};

// Rules that are not elementwise need collectives under FSDP, and a committed update cannot be retried if those fail.
void require_update_without_collectives(const TrainingState& state) {
  std::vector<std::string> sharded;
  for (const Parameter& parameter : state.model.parameters()) {
    if (parameter.is_sharded()) {
      sharded.push_back(parameter.name);
    }
  }
  (state.outer_optimizer != nullptr ? *state.outer_optimizer : state.optimizer).require_shardable(sharded);
}

// A recipe that has missed one of these changes would train alone, or on a part of the data.
void require_parts_of_replica(const RunContext& run, ReplicaMesh& mesh) {
  if (run.config.training.global_batch_size < 0) {
    fail_usage("build_replicas: the plan needs the config that for_this_replica() returns");
  }
  const Sharding* sharding = run.state.model.sharding();
  if (run.layout.ranks != &mesh.groups().ranks || (sharding != nullptr && sharding->layout.ranks != run.layout.ranks)) {
    fail_usage("build_replicas: the model does not all-reduce over the replicas. Pass replica_mesh.groups() to build_model()");
  }
  if (run.state.loader.options().world != 1) {
    fail_usage("build_replicas: each rank must read the whole step, from DataLoaders(plan, BatchDimInfo{{}}, plan.batch_dim())");
  }
}

// Each replica of a fine-tune decides from its own copy of the held-out examples which step is best, and when to end. One that
// resumes keeps its stored cap on the epochs, which can differ from that of one that starts with an empty folder.
std::string describe_finetune(const FinetunePlan& plan, const RunContext& run) {
  const FinetuneConfig& config = plan.config();
  std::string text = evaluation_settings(config) + run.checkpointer.identity().describe();
  text += fmt::format("{}training.mixed_precision_param = {}\n", describe_base(plan.provenance()),
                      training_precision_name(run.state.model));
  if (config.dataset.epochs < 0) {
    text += fmt::format("the epochs chosen in the run's folder = {}\n", run.state.loader.options().epochs);
  }
  return text;
}

// Other replicas validate alone, so their held-out data may differ.
std::string describe_training_inputs(const RunContext& run) {
  RunIdentity identity = run.checkpointer.identity();
  identity.set(RunIdentity::Part::kHeldOut, 0);
  return identity.describe();
}

// A program of unknown source agrees only with others of that kind.
std::string describe_recipe_source(const World& world) {
  const RecipeFiles files = own_recipe_files();
  if (!files.empty()) {
    return fmt::format("the recipe's source and headers = hash {:016x}\n", hash_recipe_files(files));
  }
  if (world.rank() == 0) {
    warn_about("recipe", "rhea run has not built this program, so the replicas cannot compare its source. Give all the same one");
  }
  return "the recipe's source and headers = unknown\n";
}

void heal_with_evaluator(StepFunctions& functions, ReplicaEvaluator& evaluator) {
  functions.update = [&evaluator, replay = std::move(functions.update)](const StepTotals& totals) {
    replay(totals);
    evaluator.evaluate_if_due();
  };
  functions.files = [&evaluator] { return evaluator.files(); };
  functions.adopt_files = [&evaluator](const std::filesystem::path& state) { evaluator.adopt(state); };
}

// A fine-tune on indexed examples keeps its best weights as it validates.
void heal_with_validation(StepFunctions& functions, RunContext& run, ReplicaMesh& mesh) {
  functions.update = [&run, &mesh, replay = std::move(functions.update)](const StepTotals& totals) {
    replay(totals);
    mesh.alone([&run] { validate_if_due(run); });
  };
  functions.files = [&run] { return files_of_best_weights(run.config.job.dump_folder, run.world); };
  functions.adopt_files = [&run](const std::filesystem::path& state) {
    adopt_best_weights(state, run.config.job.dump_folder, run.world);
  };
}

std::unique_ptr<Replicas> connect_replicas(const ReplicaParts& parts, StepFunctions functions) {
  const RunContext& run = *parts.run;
  const TrainConfig& config = run.config;
  const FinetunePlan* finetune = parts.finetune;
  require_update_without_collectives(run.state);
  ReplicaOptions options = replica_options(config, *parts.config);
  options.settings += finetune != nullptr ? describe_finetune(*finetune, run) : describe_training_inputs(run);
  options.settings += describe_recipe_source(run.world);
  options.has_own_checkpoints = finetune != nullptr;
  if (parts.evaluator != nullptr) {
    heal_with_evaluator(functions, *parts.evaluator);
  } else if (finetune != nullptr && config.is_indexed()) {
    heal_with_validation(functions, *parts.run, *parts.mesh);
  }
  auto replicas = std::make_unique<Replicas>(options, run.world, *parts.mesh, run.layout, run.state, std::move(functions));
  if (config.checkpoint.enable && !options.has_own_checkpoints) {
    replicas->watch_checkpoints(std::filesystem::path(config.job.dump_folder) / config.checkpoint.folder);
  }
  if (config.checkpoint.load_step >= 0) {
    replicas->allow_repeating_steps();
  }
  return replicas;
}

}  // namespace

std::unique_ptr<Replicas> build_replicas(const FaultToleranceConfig& config, const TrainingPlan& plan, TrainingRun& run,
                                         ReplicaMesh& mesh, std::function<StepTotals(std::span<const Microbatch>)> compute,
                                         std::function<Update(const StepTotals&)> update, ReplicaEvaluator* evaluator) {
  require_parts_of_replica(run, mesh);
  ReplicaParts parts{.config = &config, .run = &run.context(), .mesh = &mesh, .evaluator = evaluator};
  if (!plan.config().base_model().empty()) {
    parts.finetune = &static_cast<const FinetunePlan&>(plan);
  }
  return connect_replicas(parts, step_functions(run, run.schedule(), std::move(compute), std::move(update)));
}

std::unique_ptr<Replicas> build_replicas(const FaultTolerantConfig& config, RunContext& run, ReplicaMesh& mesh,
                                         LrSchedule& schedule, std::function<StepTotals(std::span<const Microbatch>)> compute,
                                         std::function<Update(const StepTotals&)> update) {
  return connect_replicas({.config = &config.fault_tolerance, .run = &run, .mesh = &mesh},
                          step_functions(run, schedule, std::move(compute), std::move(update)));
}

}  // namespace rhea
