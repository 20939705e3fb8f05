#include "rhea/train/plan/indexed_plan.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/tokenizers/no_tokenizer.h"
#include "rhea/train/gradients.h"

#include <ATen/ops/empty.h>

#include <algorithm>

namespace rhea {
namespace {

// Restoring a checkpoint compares the names and shapes of the parameters.
void accept_any_module(const TrainConfig& /*before*/, const std::string& /*folder*/, std::string_view /*advice*/) {}

// Only the recipe knows whether it has written its results.
ResultRules results_of_recipe() {
  return {.are_complete = [](const std::filesystem::path& /*checkpoint*/, std::int64_t /*step*/) { return false; }};
}

Module& require_layers(const std::unique_ptr<Module>& module) {
  if (module == nullptr || module->shape().layers == 0 || module->parameters().empty()) {
    fail_usage("build_model: the module needs a parameter and a layer: see Module::add_layer()");
  }
  for (const Parameter& parameter : module->parameters()) {
    if (!parameter.tensor.is_meta() || parameter.tensor._version() > 0) {
      fail_usage("build_model: {:?} gets its memory only here, so its values would be lost. Call load_parameter() afterwards",
                 parameter.name);
    }
  }
  return *module;
}

void require_matrices_in_layers(const Module& module) {
  for (const Parameter& parameter : module.parameters()) {
    if (parameter.is_sharded() && module.unit_of(parameter) > module.shape().layers) {
      fail_usage("build_model: {:?} was added after the last layer, so FSDP cannot unshard it. Use it in a further add_layer()",
                 parameter.name);
    }
  }
}

}  // namespace

IndexedPlan::IndexedPlan(const IndexedConfig& config, const World& world, std::int64_t examples, std::uint64_t content_hash)
    : TrainingPlan(config, world, /*dry_run=*/nullptr) {
  check_training(config, /*has_tokenizer=*/false);
  folder_ = std::make_unique<RunFolder>(config, world, accept_any_module, results_of_recipe());
  tokenizer_ = no_tokenizer();
  plan_indices(examples, content_hash);
}

void TrainingPlan::plan_indices(std::int64_t examples, std::uint64_t content_hash) {
  folder_->identity().add_input("the examples", content_hash);
  dataset_.corpora = {open_index_corpus(examples, config_->dataset.cache_folder)};
}

void TrainingPlan::note_module(const Model& module) const {
  std::ranges::move(trained_parameters(module), std::back_inserter(module_parameters_));
}

TrainableModel build_model(const IndexedPlan& plan, std::unique_ptr<Module> module) {
  PreparedModel prepared = prepare_model(require_layers(module), plan.config(), plan.world(), plan.mesh());
  require_matrices_in_layers(*module);
  plan.note_module(*module);
  return {std::move(module), std::move(prepared)};
}

TrainableModel build_model(const IndexedPlan& plan, std::unique_ptr<Module> module, const ParallelGroups& groups) {
  PreparedModel prepared = prepare_model(require_layers(module), plan.config(), plan.world().device(), groups);
  require_matrices_in_layers(*module);
  plan.note_module(*module);
  return {std::move(module), std::move(prepared)};
}

at::Tensor example_indices(const Microbatch& microbatch) {
  at::Tensor indices = at::empty({std::ssize(microbatch.examples)}, at::kLong);
  std::ranges::transform(microbatch.examples, indices.mutable_data_ptr<std::int64_t>(), &ExampleRecord::document);
  return indices;
}

at::Tensor next_example_indices(RunContext& run) {
  DataLoader& loader = run.state.loader;
  if (std::ranges::none_of(loader.corpora(), &TokenCorpus::holds_indices)) {
    fail_usage("next_example_indices: this run reads tokens, which its loader prefetches. It needs a run on indexed examples");
  }
  const std::vector<std::int64_t> documents = loader.next_documents();
  at::Tensor indices = at::empty({std::ssize(documents)}, at::kLong);
  std::ranges::copy(documents, indices.mutable_data_ptr<std::int64_t>());
  return indices;
}

at::Tensor example_randn(const RunContext& run, const Microbatch& microbatch, std::string_view name, at::IntArrayRef shape) {
  const std::string when = run.state.model.is_validating() ? "validation" : std::to_string(run.state.progress.step);
  const auto size = static_cast<std::size_t>(c10::multiply_integers(shape));
  std::vector<std::int64_t> sizes = {std::ssize(microbatch.examples)};
  sizes.insert(sizes.end(), shape.begin(), shape.end());
  const at::Tensor noise = at::empty(sizes, at::kFloat);
  const std::span values(noise.mutable_data_ptr<float>(), static_cast<std::size_t>(noise.numel()));
  for (std::size_t i = 0; i < microbatch.examples.size(); ++i) {
    const std::string stream = fmt::format("{} of example {} in {}", name, microbatch.examples[i].document, when);
    fill_normal(values.subspan(i * size, size), stream_key(run.config.debug.seed, stream), /*first=*/0);
  }
  return run.world.device().is_cpu() ? noise : ops::to_device(noise, run.world.device());
}

}  // namespace rhea
