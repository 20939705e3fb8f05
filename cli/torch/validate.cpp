// rhea-validate RANKS RANKS_HERE GIB --config FILE ..., started by `rhea validate`: the size and cost of a configuration,
// computed from shapes alone.
#include "cli/torch/check_examples.h"
#include "cli/torch/model_tokenizer.h"
#include "cli/training_config.h"

#include <rhea/config/finetune_config.h>
#include <rhea/config/parse.h>
#include <rhea/config/pretrain_config.h>
#include <rhea/core/error.h>
#include <rhea/core/log.h>
#include <rhea/core/printable.h>
#include <rhea/data/readers/document_reader.h>
#include <rhea/finetune/distill/teacher.h>
#include <rhea/finetune/finetuned_model.h>
#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/models/model.h>
#include <rhea/pretrained/pretrained.h>
#include <rhea/train/build.h>
#include <rhea/train/builders/dataset.h>
#include <rhea/train/memory/layout_plans.h>
#include <rhea/train/memory/memory_check.h>
#include <rhea/train/memory/memory_plan.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/program.h>

#include <ATen/Context.h>

#include <rhea/finetune/prepare_model.h>
#include <rhea/finetune/tuned_defaults.h>
#include <rhea/train/run/protect_inputs.h>
#include <cstdio>
#include <string>

using namespace rhea;

namespace {

// Where the run is planned to be.
struct Plan {
  int ranks = 1, ranks_here = 1;
  double memory_gib = 0;  // of each; 0: its share of what is free here

  RunPlace place(at::Device device) const {
    constexpr double kGiB = 1 << 30;
    return memory_gib > 0 ? RunPlace{.ranks = ranks, .device = device, .free = {.bytes = memory_gib * kGiB, .limit = "--memory"}}
                          : run_place_here(ranks, ranks_here, device);
  }
};

// An accelerator can be planned for where there is none.
at::Device planned_device(const TrainConfig& config, const Plan& plan) {
  const bool has_one = at::globalContext().hasCUDA() || (config.job.device == "cuda" && plan.memory_gib > 0);
  return config.job.device != "cpu" && has_one ? at::Device(at::kCUDA, 0) : at::kCPU;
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

void check_examples(const TrainConfig& config, const Tokenizer& tokenizer, const Model& model, int ranks) {
  const Dataset dataset = build_dataset(config.dataset, tokenizer);
  require_embeddings(dataset, tokenizer, model);
  cli::check_examples(config, dataset, tokenizer, ranks);
}

// A corpus for pre-training may take hours to read.
void check_first_documents(const DatasetConfig& dataset) {
  constexpr std::size_t kMostMegabytes = 64;
  const SourceOptions options = source_options(dataset, dataset.path);
  const std::vector<SourceFile> files = find_sources(options);
  if (files.front().kind == SourceKind::kTokenShard) {
    return;
  }
  const auto documents = open_documents(files, options);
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

void validate(PretrainConfig& config, const Plan& plan) {
  const int ranks = plan.ranks;
  const DataPlan data = config.dataset.path.empty() ? DataPlan() : plan_data(config);
  const auto model = build_model(config, data.tokenizer_entries);
  plan_precision(config.training.mixed_precision_param, *model, planned_device(config, plan));
  const std::int64_t seq_len = config.training.seq_len;
  const int batch_parts = data_parallel_degrees(config.parallelism, ranks).size();
  microbatches_per_step(config.training, batch_parts);
  build_lr_schedule(config.lr_scheduler, config.training.steps);
  profiler_options(config);

  const ModelShape& shape = model->shape();
  fmt::print("model       {} {}: dim {}, {} layers, {} heads, {} key-value heads, feed-forward {}, vocabulary {}\n",
             config.model.name, config.model.flavor, shape.dim, shape.layers, shape.heads, shape.kv_heads, shape.hidden_dim,
             shape.vocab_size);
  fmt::print("parameters  {}\n", with_thousands(model->num_parameters()));
  fmt::print("FLOPs       {} per token at length {} (torchtitan's formula), {} with causal attention\n",
             with_thousands(model->flops_per_token(seq_len)), seq_len, with_thousands(model->causal_flops_per_token(seq_len)));
  fmt::print("batch       {}\n", describe_batch(config.training, batch_parts));
  const at::Device device = planned_device(config, plan);
  fmt::print("memory      of a rank: {}\n", to_line(plan_memory(*model, memory_plan_options(config, *model, ranks, device))));
  print_ranks(config, *model, plan.place(device), [&](const TrainConfig& candidate) {
    return plan_memory(*model, memory_plan_options(candidate, *model, ranks, device)).peak;
  });
  print_data(config, data);
  if (!config.dataset.path.empty() && resolve_format(config.dataset).format != "text") {
    check_examples(config, *cli::tokenizer_of_run(config), *model, batch_parts);
  } else if (!config.dataset.path.empty() && !config.dataset.streaming) {
    check_first_documents(config.dataset);
  }
  check_memory(config, plan.place(device));
  fmt::print("valid\n");
}

void plan_teacher(FinetuneConfig& config) {
  const std::string name = config.teacher();
  require_same_vocabulary(name, *load_tokenizer(cli::find_model_tokenizer(name)), config.model.path,
                          *cli::tokenizer_of_run(config));
  Pretrained source{.name = name};
  source.args = read_model_args(name);
  auto teacher = build_model(source, config.training.seq_len);
  if (std::filesystem::is_regular_file(name)) {  // a GGUF file, which may be quantized
    load_weights(*teacher, open_pretrained(name), at::kCPU);
  }
  config.extra_weight_bytes = teacher_bytes(*teacher);
  fmt::print("teacher     {}: {} parameters\n", name, with_thousands(teacher->num_parameters()));
}

void validate(FinetuneConfig& config, const Plan& plan) {
  const int ranks = plan.ranks;
  const int batch_parts = data_parallel_degrees(config.parallelism, ranks).size();
  protect_inputs(config);
  if (!config.teacher().empty()) {
    plan_teacher(config);
  }
  Pretrained source{.name = config.model.path};
  source.args = read_model_args(config.model.path);
  const auto model = build_model(source, config.training.seq_len);
  const at::Device device = planned_device(config, plan);
  plan_precision(config.training.mixed_precision_param, *model, device);
  fmt::print("model       {}: {} parameters\n", config.model.path, with_thousands(model->num_parameters()));
  fmt::print("batch       {}\n", describe_batch(config.training, batch_parts));
  fmt::print("optimizer   {}, learning rate {:g}\n", config.optimizer.name, config.optimizer.lr);
  fmt::print("memory      of a rank: {}\n", to_line(plan_finetuning(config, *model, ranks, device)));
  DataPlan data = config.dataset.path.empty() ? DataPlan() : plan_data(config);
  data.tokenizer_entries = model->shape().vocab_size;
  print_data(config, data);
  if (!config.dataset.path.empty()) {
    check_examples(config, *cli::tokenizer_of_run(config), *model, batch_parts);
  }
  const auto trainable = build_model(source, config.training.seq_len);
  trainable->set_compute_dtype(model->compute_dtype());
  if (config.adapter.kind != "none") {
    make_trainable(*trainable, config.adapter, /*seed=*/0);  // refuses targets that the model does not have
  }
  check_adapter_layout(*trainable, config);
  print_ranks(config, *trainable, plan.place(device), [&](const TrainConfig& candidate) {
    const auto& finetune = dynamic_cast<const FinetuneConfig&>(candidate);
    finetune.check_recipe();
    check_dropout_layout(finetune);
    check_adapter_layout(*trainable, finetune);
    return plan_finetuning(finetune, *model, ranks, device).peak;
  });
  check_memory(config, *model, plan.place(device));
  fmt::print("valid\n");
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc < 5) {
      fail_usage("rhea-validate cannot be run directly; use `rhea validate`");
    }
    const Plan plan{.ranks = std::stoi(argv[1]), .ranks_here = std::stoi(argv[2]), .memory_gib = std::stod(argv[3])};
    argc -= 3;
    argv += 3;
    cli::with_training_config({argv + 1, argv + argc}, [&](auto&& config) {
      using Config = std::remove_reference_t<decltype(config)>;
      KeyTable keys = cli::builtin_keys(config, {argv + 1, argv + argc});
      if (!parse_arguments(keys, {"validate", "check a configuration"}, std::vector<std::string>(argv + 1, argv + argc))) {
        return;
      }
      check_plan(config);
      if constexpr (std::is_base_of_v<FinetuneConfig, Config>) {
        resolve_model_defaults(config, keys);
      }
      if constexpr (std::is_base_of_v<FaultTolerantConfig, Config>) {
        if (config.job.recipe == "pretrain_torchft") {
          for_this_torchft_group(config, plan.ranks);  // rejects what that recipe rejects
        }
        adapt_to_group(config, plan.ranks);
      }
      validate(config, plan);
    });
  });
}
