// Builds a small trainer from a seed, and runs it in the current folder. generated_trainers_test.py compares the results.
//
//   trainers_runner --role=oracle|plain|replica --seed=N --data=FOLDER --process=NAME [--habits=...] [key=value...]
//
// --kill_step and --kill_point are the fields of Kill. With --healing_step, a replica lets a peer heal after that step.

#include "tests/e2e/trainers/oracle.h"
#include "tests/e2e/trainers/trainer.h"

#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>

#include <chrono>
#include <filesystem>
#include <thread>
#include <type_traits>

namespace trainers {
namespace {

constexpr const char* kHealedFile = "healed";

struct Job {
  std::string role;
  std::string process;
  Habits habits;
  Kill kill;
  std::int64_t healing_step = -1;
  std::vector<std::string> settings;
};

Job parse_job(std::vector<std::string> arguments) {
  const auto take = [&arguments](const char* name, const std::string& otherwise) {
    const std::vector<std::string> values = rhea::take_values(arguments, name);
    return values.empty() ? otherwise : values.back();
  };
  Job job;
  job.role = take("--role", "plain");
  job.process = take("--process", job.role);
  job.habits = draw_habits(std::stoull(take("--seed", "1")), take("--habits", ""));
  job.kill = {.step = std::stoll(take("--kill_step", "-1")), .point = take("--kill_point", "end")};
  job.healing_step = std::stoll(take("--healing_step", "-1"));
  job.settings = settings_of(job.habits, take("--data", "."));
  job.settings.insert(job.settings.end(), arguments.begin(), arguments.end());
  return job;
}

template <class Config>
Config config_of(const Job& job) {
  std::string program = "trainer";
  std::vector<std::string> settings = job.settings;
  std::vector<char*> argv = {program.data()};
  for (std::string& setting : settings) {
    argv.push_back(setting.data());
  }
  Config config;
  rhea::parse_config(config, {program, ""}, static_cast<int>(argv.size()), argv.data());
  if constexpr (std::is_base_of_v<rhea::PretrainConfig, Config>) {
    customize(job.habits, config);
    check(static_cast<const rhea::PretrainConfig&>(config));
  }
  return config;
}

rhea::IndexedPlan plan_of(const Habits& habits, const rhea::IndexedConfig& config, const rhea::World& world) {
  return {config, world, habits.examples, /*content_hash=*/habits.seed};
}

rhea::PretrainPlan plan_of(const Habits& /*habits*/, const rhea::PretrainConfig& config, const rhea::World& world) {
  return {config, world};
}

void train_alone(Trainer& trainer) {
  rhea::TrainingRun& run = trainer.run();
  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;
    }
    const rhea::StepTotals totals = trainer.compute(microbatches);
    const rhea::Update outcome = trainer.update(totals);
    end_step(run, trainer.losses(), totals, outcome, run.learning_rate());
    trainer.after_step();
  }
  end_run(run);
  trainer.after_run();
}

// These steps are faster than a transfer of the state, which a peer looks at only once in each of them. So they slow down until
// that peer has made an update, or else the run could end without it.
void let_peer_heal(std::int64_t steps_since_loss) {
  const auto deadline = std::chrono::steady_clock::now() + (std::chrono::milliseconds(3) * (1 << (2 * steps_since_loss)));
  while (!std::filesystem::exists(kHealedFile) && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
}

void train_with_replicas(const Job& job, Trainer& trainer, const rhea::FaultToleranceConfig& config,
                         const rhea::TrainingPlan& plan, rhea::ReplicaMesh& mesh) {
  rhea::TrainingRun& run = trainer.run();
  const bool heals = run.progress().step < job.healing_step && job.process.starts_with("rejoined");
  const auto compute = [&](std::span<const rhea::Microbatch> microbatches) { return trainer.compute(microbatches); };
  const auto update = [&](const rhea::StepTotals& totals) {
    if (heals) {
      const std::ofstream marker(kHealedFile);
    }
    return trainer.update(totals);
  };
  auto replicas = build_replicas(config, plan, run, mesh, compute, update);
  while (const auto totals = compute_with_quorum(run, *replicas, run.schedule())) {
    const rhea::Update outcome = update(*totals);
    end_step(run, *replicas, mesh, trainer.losses(), *totals, outcome, run.learning_rate());
    mesh.alone([&trainer] { trainer.after_step(); });
    if (job.healing_step >= 0 && run.progress().step > job.healing_step) {
      let_peer_heal(std::min<std::int64_t>(run.progress().step - job.healing_step, 5));
    }
  }
  end_run(run, std::move(replicas));
  trainer.after_run();
}

template <class Config>
void run_plain(const Job& job, Records& records) {
  const auto config = config_of<Config>(job);
  const rhea::World world = build_world(config);
  const auto plan = plan_of(job.habits, config, world);
  const rhea::DataLoaders loaders = build_loaders(plan);
  RheaNetwork network(job.habits, records);
  network.build(plan, std::nullopt);
  if (job.role == "oracle") {
    const auto idle = build_optimizer(config.optimizer, trained_parameters(*network.model()));
    rhea::TrainingRun run(plan, loaders, network.model(), *idle);
    run_oracle(job.habits, *network.model(), read_curriculum(job.habits, run), records);
    return;
  }
  Trainer trainer(job.habits, plan, loaders, network, records, job.kill);
  train_alone(trainer);
}

template <class Config>
void run_replica(const Job& job, Records& records) {
  const auto given = config_of<rhea::WithReplicas<Config>>(job);
  const rhea::World world = build_world(given);
  const auto config = for_this_replica(given, world.size());
  const auto plan = plan_of(job.habits, config, world);
  rhea::ReplicaMesh mesh(world, plan.mesh(), rhea::ReplicaTopology::kHierarchical);
  const rhea::DataLoaders loaders(plan, rhea::BatchDimInfo{}, plan.batch_dim());
  RheaNetwork network(job.habits, records);
  network.build(plan, mesh.groups());
  Trainer trainer(job.habits, plan, loaders, network, records, job.kill);
  train_with_replicas(job, trainer, config.fault_tolerance, plan, mesh);
}

template <class Config>
void run_job(const Job& job) {
  Records records(job.process);
  if (job.role == "replica") {
    run_replica<Config>(job, records);
  } else {
    run_plain<Config>(job, records);
  }
}

}  // namespace
}  // namespace trainers

int main(int argc, char** argv) {
  rhea::run_program([&] {
    const trainers::Job job = trainers::parse_job({argv + 1, argv + argc});
    if (job.habits.is_language) {
      trainers::run_job<rhea::PretrainConfig>(job);
    } else {
      trainers::run_job<rhea::IndexedConfig>(job);
    }
  });
}
