// rhea-validate RANKS RANKS_HERE GIB --config FILE ..., started by `rhea validate`: the size and cost of a configuration,
// computed from shapes alone.
#include "cli/torch/dry_run.h"
#include "cli/torch/duration.h"
#include "cli/training_config.h"
#include "rhea/finetune/classifier/classifier_plan.h"
#include "rhea/train/memory/inference_plan.h"

#include <rhea/core/error.h>
#include <rhea/core/log.h>
#include <rhea/core/printable.h>
#include <rhea/core/stop_signal.h>
#include <rhea/data/readers/document_reader.h>
#include <rhea/distributed/choose_device.h>
#include <rhea/finetune/distill/teacher.h>
#include <rhea/finetune/finetuned_model.h>
#include <rhea/finetune/plan/resolve_run.h>
#include <rhea/ops/cpu/prepare_cpu.h>
#include <rhea/ops/device/capabilities.h>
#include <rhea/pretrained/adapter.h>
#include <rhea/pretrained/hf/interleaved_experts.h>
#include <rhea/train/builders/dataset.h>
#include <rhea/train/memory/host_plan.h>
#include <rhea/train/memory/layout_plans.h>
#include <rhea/train/memory/memory_check.h>
#include <rhea/train/memory/memory_plan.h>
#include <rhea/train/plan/step_time.h>
#include <rhea/train/program.h>

#include <ATen/Context.h>
#include <ATen/Parallel.h>

#include <rhea/data/loader/split.h>
#include <rhea/finetune/plan/length_facts.h>
#include <rhea/finetune/prepare_model.h>
#include <rhea/finetune/selection/length_finder.h>
#include <rhea/train/progress.h>
#include <rhea/train/run_length.h>
#include <cstdio>
#include <string>

#include <unistd.h>

using namespace rhea;

namespace {

// An accelerator can be planned for where there is none. memory_gib is of each rank; 0: its share of what is free here.
RunPlace planned_place(const TrainConfig& config, int ranks, int ranks_here, double memory_gib) {
  constexpr double kGiB = 1 << 30;
  const bool has_gpu = at::globalContext().hasCUDA() || (config.job.device == "cuda" && memory_gib > 0);
  const at::Device device = config.job.device != "cpu" && has_gpu ? at::Device(at::kCUDA, 0) : at::kCPU;
  if (memory_gib > 0) {
    return {.ranks = ranks, .device = device, .free = {.bytes = memory_gib * kGiB, .limit = "--memory"}};
  }
  if (config.job.device == "cuda" && !has_gpu) {
    log_warning(
        "job.device=cuda would fail, because there is no GPU here, so this is the CPU's plan. For a GPU's, add --memory GIB");
  }
  if (device.is_cuda() && ranks == ranks_here) {  // the last rank's GPU may be missing, or fail the self-check
    const DeviceCandidate candidate = try_device(config.job.device, /*local_rank=*/ranks - 1);
    const bool works = candidate.problem.empty();
    return run_place_here(ranks, ranks, works ? candidate.device : fall_back_to_cpu(config.job.device, candidate.problem));
  }
  return run_place_here(ranks, ranks_here, device);
}

// `on_cpu` is the same run's plan for a CPU.
void print_host_memory(const TrainConfig& config, const RunPlace& place, const MemoryPlan& on_cpu, const Model& model) {
  if (place.device.is_cpu()) {
    return;
  }
  const bool is_here = place.ranks <= ops::gpu_count() && place.free.limit != "--memory";
  const auto free = is_here ? std::optional(free_memory(place.ranks)) : std::nullopt;
  const HostPlan plan = plan_host_memory(config, on_cpu, model);
  fmt::print("host memory of a rank: {}\n", describe_host_plan(plan, free));
  if (const std::string warning = free ? host_memory_warning(plan, *free) : ""; !warning.empty()) {
    log_warning("{}", warning);
  }
}

void print_derived(const TrainingPlan& plan) {
  for (const Setting& setting : settings_of(plan.config())) {
    if (plan.origin(setting.name) == ValueOrigin::kDerived) {
      fmt::print("derived     {} = {}\n", setting.name, setting.value);
    }
  }
}

// `model` knows which of its parameters are trained.
void print_ranks(TrainConfig& config, const Model& model, const RunPlace& place, const PlannedMemory& memory) {
  if (place.ranks == 1) {
    return;
  }
  const LayoutPlan plan = plan_layout(config, model, place.ranks, place.device, memory);
  const std::int64_t copies = plan.parallelism.data_parallel_replicate_degree, each = place.ranks / copies;
  fmt::print("ranks       {}: {} cop{} of the model, each on {}\n", place.ranks, copies, copies == 1 ? "y" : "ies",
             each == 1 ? "one rank" : fmt::format("{} ranks", each));
  fmt::print("traffic     each rank sends and receives {:.4g} GiB in a step\n", static_cast<double>(plan.traffic) / (1 << 30));
  if (config.parallelism.pipeline_parallel_degree > 1) {
    fmt::print("bubble      pipeline stages idle for {:.0f}% of a step\n", 100 * plan.bubble);
  }
  const double free = place.free.bytes;
  fmt::print("{}", layouts_table(rank_layouts(config, model, place.ranks, place.device, free, memory), free));
}

void print_data(const TrainConfig& config, const DataPlan& data) {
  if (config.dataset.path.empty()) {
    fmt::print("data        dataset.path is not set: a run needs it\n");
    return;
  }
  fmt::print("data        {} file{}, {} bytes; {}\n", with_thousands(static_cast<std::int64_t>(data.files)),
             data.files == 1 ? "" : "s", with_thousands(static_cast<std::int64_t>(data.bytes)),
             data.tokenizer_entries > 0
                 ? fmt::format("a tokenizer with vocabulary size {}", with_thousands(data.tokenizer_entries))
                 : "the run trains a tokenizer");
}

struct PlannedSteps {
  std::int64_t count = 0;
  bool may_end_sooner = false;
};

// `seconds` is called only if the run's device is here.
void print_duration(const TrainConfig& config, const RunPlace& place, const PlannedSteps& steps,
                    const std::function<double()>& seconds) {
  if (place.free.limit == "--memory") {
    fmt::print("duration    not estimated, because --memory plans for another machine\n");
    return;
  }
  const double limit = config.training.max_seconds > 0 ? config.training.max_seconds : HUGE_VAL;
  const double duration = std::min(seconds(), limit);
  const bool is_bound = steps.may_end_sooner || config.dataset.format == "prompt";
  fmt::print("duration    {} {} on this machine{}\n", is_bound ? "up to about" : "about", duration_text({duration, duration}),
             place.ranks > 1 ? ", without communication" : "");
}

PlannedSteps print_steps(const TrainingPlan& plan, const Model& model, std::optional<std::int64_t> of_epochs,
                         bool searches = false) {
  const TrainingConfig& training = plan.config().training;
  Budget budget = build_budget(training, model, plan.batch_dim().size);
  const bool may_end_sooner =
      budget.seconds > 0 || budget.target_loss > 0 || searches || (!of_epochs && plan.config().dataset.epochs != 0);
  budget.seconds = 0;
  Progress progress;
  LrSchedule schedule = build_lr_schedule(plan.config().lr_scheduler, training.steps);
  plan_run_length(progress, budget, of_epochs, schedule);
  fmt::print("steps       {}{}\n", may_end_sooner ? "at most " : "", with_thousands(progress.planned_steps));
  return {.count = progress.planned_steps, .may_end_sooner = may_end_sooner};
}

void print_examples(const DataLoader& training) {
  DataLoaderOptions options = training.options();
  options.epochs = 1;
  options.weights.clear();
  std::int64_t steps = 0;
  for (const auto& corpus : training.corpora()) {
    steps += DataLoader(Corpora{corpus}, options).steps_left().value_or(0);
  }
  const std::int64_t examples = count_split_examples(training.corpora(), training.options());
  const double mean = static_cast<double>(examples) / static_cast<double>(std::max<std::int64_t>(steps, 1));
  const std::string each =
      options.packing == Packing::kNone ? with_thousands(training.global_batch_size()) : fmt::format("about {:.1f}", mean);
  fmt::print("examples    {} per step, of {} for training\n", each, with_thousands(examples));
}

// `fixed`: the steps of a fine-tune that does not search for its length.
PlannedSteps check_loaders(const TrainingPlan& plan, const Model& model, const DataLoaders& loaders,
                           std::optional<std::int64_t> fixed = {}) {
  const bool searches = plan.config().training.find_length && !fixed;
  const PlannedSteps steps = print_steps(plan, model, fixed ? fixed : loaders.training().steps_left(), searches);
  print_examples(loaders.training());
  try {
    check_resume(plan, loaders);
  } catch (const Stopped& finished) {
    log_info("{}", finished.what());
  }
  return steps;
}

// A corpus for pre-training may take hours to read.
void check_first_documents(const DatasetConfig& dataset) {
  constexpr std::size_t kMostMegabytes = 64;
  const SourceOptions options = source_options(dataset, dataset.path);
  const std::vector<SourceFile> files = find_sources(options);
  if (files.front().kind == SourceKind::kTokenShard) {
    return;
  }
  const auto documents = open_documents(files, options, read_options(dataset));
  DocumentPart part;
  for (std::size_t bytes = 0; documents->next(part);) {
    bytes += part.text.size() + 1;
    if (bytes > kMostMegabytes * 1'000'000) {
      fmt::print("checked     the first {} MB of the text\n", kMostMegabytes);
      break;
    }
  }
  for (const std::string& warning : documents->warnings()) {
    log_warning("{}", warning);
  }
}

void validate(PretrainConfig& config, const World& world, const RunPlace& place, DryRun dry_run) {
  const DataPlan data = dry_run.reads_data ? plan_data(config) : DataPlan();
  const bool is_corpus = dry_run.reads_data && !config.dataset.streaming && resolve_format(config.dataset).format == "text";
  dry_run.reads_data = dry_run.reads_data && !is_corpus;
  const PretrainPlan plan(config, world, &dry_run);

  const auto model = build_model(config, data.tokenizer_entries);
  plan_precision(config.training.mixed_precision_param, *model, place.device);
  const std::int64_t seq_len = config.training.seq_len;
  const ModelShape& shape = model->shape();
  fmt::print("model       {}: dim {}, {} layers, {} heads, {} key-value heads, feed-forward {}, vocabulary {}\n",
             config.model_name(), shape.dim, shape.layers, shape.heads, shape.kv_heads, shape.hidden_dim, shape.vocab_size);
  fmt::print("parameters  {}\n", with_thousands(model->num_parameters()));
  fmt::print("FLOPs       {} per token at length {} (torchtitan's formula), {} with causal attention\n",
             with_thousands(model->flops_per_token(seq_len)), seq_len, with_thousands(model->causal_flops_per_token(seq_len)));
  fmt::print("batch       {}\n", describe_batch(config.training, plan.batch_dim().size));
  const auto memory = [&] { return plan_memory(*model, memory_plan_options(config, *model, place.ranks, place.device)); };
  fmt::print("memory      of a rank: {}\n", to_line(memory()));
  print_host_memory(config, place, plan_memory(*model, memory_plan_options(config, *model, place.ranks)), *model);
  print_ranks(config, *model, place, [&] { return memory().peak; });
  print_data(config, data);
  if (is_corpus) {
    check_first_documents(config.dataset);
  }
  const PlannedSteps steps = dry_run.reads_data && !config.dataset.streaming
                                 ? check_loaders(plan, *model, cli::checked_loaders(plan))
                                 : print_steps(plan, *model, std::nullopt);
  print_duration(config, place, steps, [&] {
    constexpr double kProbeSeconds = 0.3;
    return static_cast<double>(steps.count) * pretraining_step_seconds(config, place, kProbeSeconds);
  });
  if (plan.folder().start().resumes && (is_corpus || config.dataset.streaming)) {
    fmt::print("not checked whether the data is that of the saved run, which takes tokenizing it\n");
  }
  check_memory(config, place);
}

// Only the weights of a GGUF file or an adapter tell their types and shapes. They are mapped, not read.
std::unique_ptr<Model> build_shapes(const Pretrained& source, const TrainConfig& config, at::Device device) {
  auto model = build_model(source, config.training.seq_len);
  plan_precision(config.training.mixed_precision_param, *model, device);
  if (std::filesystem::is_regular_file(source.name) || !source.adapter.empty()) {
    load_weights(*model, source, at::kCPU);
    load_adapter(*model, source);
  } else {
    plan_mxfp4_experts(*model, source);
  }
  return model;
}

// The later plans follow the decision.
void print_inference(FinetuneConfig& config, const Model& base, const RunPlace& place) {
  const InferencePlan inference = plan_inference(config, base, place);
  if (inference.has_shards) {
    fmt::print("inference   {}\n", describe_inference(inference, config));
  }
  if (!inference.gathers_to_sample) {
    config.parallelism.inference_weights = "shard";
  }
}

void validate(ClassifierConfig& config, const World& /*world*/, const RunPlace& place, const DryRun& /*dry_run*/) {
  fmt::print("{}", describe_classifier(config, place.ranks));
}

void validate(FinetuneConfig& config, const World& world, const RunPlace& place, const DryRun& dry_run) {
  const FinetunePlan plan(config, world, &dry_run);
  std::unique_ptr<Model> teacher;
  if (!config.teacher().empty()) {
    teacher = build_shapes(plan.teacher(), config, place.device);
    plan_teacher_memory(*teacher, config);
    fmt::print("teacher     {}: {} parameters\n", config.teacher(), with_thousands(teacher->num_parameters()));
  }
  const auto model = build_shapes(plan.base(), config, place.device);
  fmt::print("model       {}: {} parameters\n", config.model.path, with_thousands(model->num_parameters()));
  fmt::print("batch       {}\n", describe_batch(config.training, plan.batch_dim().size));
  fmt::print("optimizer   {}, learning rate {:g}\n", config.optimizer.name, config.optimizer.lr);
  print_derived(plan);
  print_inference(config, *model, place);
  fmt::print("memory      of a rank: {}\n", to_line(plan_finetuning(config, *model, place.ranks, place.device)));
  print_host_memory(config, place, plan_finetuning(config, *model, place.ranks, at::kCPU), *model);
  DataPlan data = dry_run.reads_data ? plan_data(config) : DataPlan();
  data.tokenizer_entries = model->shape().vocab_size;
  print_data(config, data);
  const auto loaders = dry_run.reads_data ? std::optional(cli::checked_loaders(plan)) : std::nullopt;
  const PlannedSteps steps =
      loaders ? check_loaders(plan, *model, *loaders, steps_without_search(config, loaders->training(), loaders->validation()))
              : PlannedSteps();
  if (plan.base().weights == nullptr) {
    fmt::print("not checked the model's weights, which only a run downloads\n");
  }

  auto trainable = build_model(plan.base(), config.training.seq_len);
  trainable->set_compute_dtype(model->compute_dtype());
  if (plan.has(RunFeature::kAdapter)) {
    trainable = build_shapes(plan.base(), config, place.device);
    make_trainable(*trainable, config.adapter, /*seed=*/0);  // rejects targets that the model does not have
  }
  check_adapter_layout(*trainable, config);
  if (loaders) {
    print_duration(config, place, steps, [&] {
      return cli::estimate_finetune_seconds(
          config, {.trained = trainable.get(), .teacher = teacher.get(), .replay = plan.replay()}, *loaders, place, steps.count);
    });
  }
  print_ranks(config, *trainable, place, [&] {
    config.check_recipe();
    check_rules(RunFeatures(config));
    check_adapter_layout(*trainable, config);
    return plan_finetuning(config, *model, place.ranks, place.device).peak;
  });
  check_memory(config, *model, place);
}

// Resolves what the recipe does between parsing and planning.
template <class Config>
void resolve_for_ranks(Config& config, KeyTable& keys, const RunPlace& place) {
  resolve_run(keys, &place);
  note_invocation(keys, "rhea validate");
  if constexpr (std::is_same_v<FinetuneReplicaConfig, Config>) {
    config = for_this_replica(config, place.ranks);
  } else if constexpr (std::is_same_v<FaultTolerantConfig, Config>) {
    config = config.job.recipe == "pretrain_torchft" ? for_this_torchft_group(config, place.ranks)
                                                     : for_this_group(config, place.ranks);
  } else if constexpr (std::is_same_v<DilocoConfig, Config>) {
    config = for_this_group(config, place.ranks);
  }
}

// Creates nothing, unlike require_writable_folder().
void require_creatable_folder(const std::string& folder) {
  std::filesystem::path existing = std::filesystem::absolute(folder);
  for (std::error_code ignored; !std::filesystem::exists(existing, ignored) && existing.has_relative_path();) {
    existing = existing.parent_path();
  }
  if (!std::filesystem::is_directory(existing) || access(existing.c_str(), W_OK | X_OK) != 0) {
    fail_usage("job.dump_folder: cannot write to {}, because {} is not a writable folder", folder, existing.string());
  }
}

// Settings that name no folder are valid whatever run the default one holds.
template <class Config>
void validate_in_folder(Config& config, const RunPlace& place, DryRun dry_run, bool names_folder) {
  const int threads = at::get_num_threads();
  const World world = cli::world_of_one();
  at::set_num_threads(threads);  // those of one rank, for the duration
  const bool reads_run = dry_run.access == RunFolder::Access::kRead;
  if (reads_run) {
    require_creatable_folder(config.job.dump_folder);
  }
  try {
    validate(config, world, place, dry_run);
  } catch (const UsageError& error) {
    if (names_folder || !reads_run || !run_folder_of(std::filesystem::path(config.job.dump_folder) / "config.toml")) {
      throw;
    }
    dry_run.access = RunFolder::Access::kIgnore;
    validate(config, world, place, dry_run);
    log_warning("the default folder holds another run: {}", error.what());
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc < 5) {
      fail_usage("rhea-validate cannot be run directly; use `rhea validate`");
    }
    cli::with_training_config({"validate", "check a configuration"}, {argv + 4, argv + argc}, [&](auto& config, KeyTable& keys) {
      const RunPlace place = planned_place(config, std::stoi(argv[1]), std::stoi(argv[2]), std::stod(argv[3]));
      const bool is_here = std::stod(argv[3]) == 0;
      setenv("WORLD_SIZE", "1", /*replace=*/1);  // no other rank waits for a measurement
      ops::cpu::prepare_cpu(std::stoi(argv[2]));
      resolve_for_ranks(config, keys, is_here ? place_for_length(place.ranks, std::stoi(argv[2]), place.device) : place);
      // The keys that a user's recipe has added are unknown here, so its run cannot be compared.
      const bool reads_run = !config.dataset.path.empty() && !keys.ignores("unknown");
      const DryRun dry_run{.ranks = place.ranks,
                           .reads_data = !config.dataset.path.empty(),
                           .access = reads_run ? RunFolder::Access::kRead : RunFolder::Access::kIgnore};
      validate_in_folder(config, place, dry_run, keys.is_given("job.dump_folder"));
      fmt::print("valid\n");
    });
  });
}
