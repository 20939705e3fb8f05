#include "rhea/train/checks/plain_architecture.h"

#include "rhea/config/pretrain_config.h"
#include "rhea/config/rules/features.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/distributed/process_group.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/models/build_model.h"
#include "rhea/models/decoder.h"
#include "rhea/models/gpt2.h"
#include "rhea/models/moe_linear.h"
#include "rhea/models/probe.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/parallel/layout.h"
#include "rhea/pretrained/configured_model.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/train/checks/model_probe.h"
#include "rhea/train/memory/packed_weights.h"

#include <ATen/ops/empty.h>
#include <c10/util/ScopeExit.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

using ParametersByName = std::map<std::string, const Parameter*>;

ParametersByName by_name(const Model& model) {
  ParametersByName parameters;
  for (const Parameter& parameter : model.parameters()) {
    parameters[parameter.name] = &parameter;
  }
  return parameters;
}

// Returns null for a model under a name of its own.
std::unique_ptr<Model> build_plain_model(const TrainConfig& config, const Model& model) {
  if (model.custom_builder()) {
    return model.custom_builder()();
  }
  if (const ModelConfig* architecture = config.architecture()) {
    try {
      return build_model(configured_model_args(*architecture, config.training.seq_len));
    } catch (const UsageError&) {
      return nullptr;
    }
  }
  if (const auto* decoder = dynamic_cast<const Decoder*>(&model)) {
    return std::make_unique<Decoder>(decoder->args());
  }
  const auto* gpt2 = dynamic_cast<const Gpt2*>(&model);
  return gpt2 != nullptr ? std::make_unique<Gpt2>(gpt2->args()) : nullptr;
}

bool is_adapter_parameter(const std::string& name) {
  return name.find(".lora_") != std::string::npos || name.ends_with(kTokenRowsSuffix);
}

std::vector<std::string> names_added_to(const Model& plain, const Model& model) {
  const ParametersByName known = by_name(plain);
  std::vector<std::string> names;
  for (const Parameter& parameter : model.parameters()) {
    if (!known.contains(parameter.name) && !is_adapter_parameter(parameter.name)) {
      names.push_back(parameter.name);
    }
  }
  return names;
}

std::string difference_in_parameters(const Model& model, const Model& plain, bool ships_adapter) {
  const ParametersByName own = by_name(model);
  for (const Parameter& wanted : plain.parameters()) {
    if (!own.contains(wanted.name) || own.at(wanted.name)->shape != wanted.shape) {
      return fmt::format("it has no parameter {} of the shape {}", wanted.name, wanted.shape);
    }
    if (ships_adapter && model.is_checkpointed(*own.at(wanted.name))) {
      return fmt::format("the recipe trains {}, which an adapter cannot hold. Use adapter.kind=none", wanted.name);
    }
    if (model.was_edited(*own.at(wanted.name))) {
      return fmt::format("the recipe edits the frozen {}, which an adapter cannot hold. Save that base first", wanted.name);
    }
  }
  return {};
}

std::vector<std::string> changes_of_recipe(const TrainConfig& config, Model& model, Model& plain, const Layout& layout) {
  std::vector<std::string> changes;
  if (typeid(model) != typeid(plain) || (config.architecture() != nullptr && config.architecture()->custom) ||
      model.shape().layers != plain.shape().layers) {
    changes.emplace_back("builds its own model");
  }
  if (model.hooks().size() > count_hooks(layout) + plain.hooks().size()) {
    changes.emplace_back("adds hooks");
  }
  if (std::ranges::any_of(model.linears(), [](const Linear& linear) { return linear.replacement != nullptr; }) ||
      std::ranges::any_of(model.parameters(), [](const Parameter& parameter) { return parameter.parametrization != nullptr; })) {
    changes.emplace_back("replaces or parametrizes layers");
  }
  if (const std::vector<std::string> added = names_added_to(plain, model); !added.empty()) {
    changes.push_back("adds the parameter " + added.front());
  }
  return changes;
}

// Returns a full weight, rounded as FSDP rounds it for the model.
at::Tensor computed_weight(const Model& model, const Parameter& parameter, const Layout& layout) {
  if (is_frozen_shard(parameter)) {
    return parameter.host.tensor.to(model.device());
  }
  const at::Tensor full = gather_parameter(model, parameter, layout);
  const bool is_tied = &parameter == &model.output_weight() && model.unit_of(parameter) == 0;
  const bool is_rounded = layout.shards != nullptr && parameter.is_sharded() && !is_tied && parameter.trained_dtype == at::kFloat;
  return is_rounded ? full.to(model.compute_dtype()) : full;
}

// Gives `plain` the weights of one part, and frees the others. embed() hands on the head.
void borrow_part(Model& plain, std::int64_t part, const Model& model, const Layout& layout) {
  const ParametersByName own = by_name(model);
  const at::Tensor none = at::empty({0}, at::TensorOptions(model.device()));
  for (Parameter& parameter : plain.parameters()) {
    const bool is_needed = plain.unit_of(parameter) == part || (part == 0 && &parameter == &plain.output_weight());
    parameter.tensor = is_needed ? computed_weight(model, *own.at(parameter.name), layout) : none;
  }
}

ModelProbe probe_in_fp32(Model& model, const Layout& layout, std::int64_t length) {
  if (layout.exchange) {
    layout.exchange->build_units();  // in the dtype of training
  }
  free_packed_weights(model);  // fp32 reads the files, whose place they took
  const InFp32 in_fp32(model);
  return {model, layout, length};
}

void borrow_weights(Model& plain, const Model& model, const Layout& layout) {
  const ParametersByName own = by_name(model);
  for (Parameter& parameter : plain.parameters()) {
    const Parameter& source = *own.at(parameter.name);
    parameter.tensor = at::empty({0}, at::TensorOptions(model.device()));
    parameter.blocks = source.blocks;
    parameter.token_rows = source.token_rows;
  }
  for (Linear& linear : plain.linears()) {
    const auto source = std::ranges::find(model.linears(), linear.name, &Linear::name);
    linear.addition = source != model.linears().end() ? source->addition : nullptr;
  }
  for (const auto& layer : moe_linears(plain)) {
    const auto source = std::ranges::find_if(moe_linears(model), [&](const auto& one) { return one->name == layer->name; });
    layer->addition = source != moe_linears(model).end() ? (*source)->addition : nullptr;
  }
  plain.hooks().push_back({.part = [&](std::int64_t part, const at::Tensor& x, const Model::Context&, const Model::Body& next) {
    borrow_part(plain, part, model, layout);
    return next(x);
  }});
}

// A recipe's code that fails outside its loop must not cost the checkpoint.
std::string compare_outputs(Model& model, Model& plain, const Layout& layout, std::int64_t length) {
  try {
    const ModelProbe probe = probe_in_fp32(model, layout, length);
    borrow_weights(plain, model, layout);
    const std::string difference = probe.difference(plain);
    return difference.empty() ? "" : "without that the " + difference;
  } catch (const std::exception& error) {
    layout.ranks->require_all();  // a lost rank is no fault of the model
    return "it fails on one sequence in fp32, outside training: " + reason_of(error);
  }
}

// Turns off fake quantization, which every command applies again. Returns the guard that restores it.
auto suspend_qat(Model& model, bool has_qat) {
  std::vector<std::function<void()>> undo;
  const auto suspend = [&](auto& function) {
    if (has_qat) {
      undo.emplace_back([&function, saved = std::exchange(function, nullptr)] { function = saved; });
    }
  };
  std::ranges::for_each(model.linears(), suspend, &Linear::replacement);
  std::ranges::for_each(model.parameters(), suspend, &Parameter::parametrization);
  return c10::make_scope_exit([undo] { std::ranges::for_each(undo, [](const auto& restore) { restore(); }); });
}

}  // namespace

std::vector<std::string> added_parameters(const TrainConfig& config, const Model& model) {
  const auto plain = build_plain_model(config, model);
  std::vector<std::string> names = plain != nullptr ? names_added_to(*plain, model) : std::vector<std::string>();
  const ParametersByName own = by_name(model);
  std::erase_if(names, [&](const std::string& name) { return !model.is_checkpointed(*own.at(name)); });
  return names;
}

std::string custom_probe(Model& model, const Layout& layout) {
  try {
    if (layout.exchange) {
      layout.exchange->build_units();
    }
    const bool is_rounded = !model.device().is_cpu() || (layout.is_sharded() && model.compute_dtype() != at::kFloat);
    const InFp32 in_fp32(model);
    return custom_probe_json(run_one_pass(layout, [&model] { return custom_probe_logprobs(model); }), is_rounded);
  } catch (const std::exception&) {
    layout.ranks->require_all();
    return {};
  }
}

void require_own_architecture(const std::filesystem::path& checkpoint, const TrainConfig& config, Model& model,
                              const Layout& layout, ProcessGroup& ranks) {
  if (!std::filesystem::exists(checkpoint / kCustomModelName)) {
    return;
  }
  if (difference_from_plain(config, model, layout, ranks).empty()) {
    fail_usage("{} holds a custom model, but this run would train it as a plain one. Give its recipe and its keys: {}",
               checkpoint.string(), trimmed(read_file(checkpoint / kCustomModelName)));
  }
  const std::string probe = custom_probe(model, layout);
  if (!probe.empty() && !is_saved_model(checkpoint, probe) && ranks.rank() == 0) {
    warn_about("recipe", "the weights of {} now run in another architecture, and need training to adapt", checkpoint.string());
  }
}

std::string difference_from_plain(const TrainConfig& config, Model& model, const Layout& layout, ProcessGroup& ranks) {
  const auto plain = build_plain_model(config, model);
  if (plain == nullptr) {
    return config.base_model().empty() ? fmt::format("{} is none of Rhea's architectures", config.model_name()) : "";
  }
  const RunFeatures features(config);
  const bool ships_adapter = features.has(RunFeature::kAdapter);
  if (std::string difference = std::ranges::max(all_gather(ranks, difference_in_parameters(model, *plain, ships_adapter)));
      !difference.empty()) {
    return difference;
  }
  release_weights(layout);  // which restores the hooks
  const auto resume_qat = suspend_qat(model, features.has(RunFeature::kQat));
  const std::vector<std::string> changes = changes_of_recipe(config, model, *plain, layout);
  if (changes.empty()) {
    return {};
  }
  const std::int64_t length = std::min(config.training.seq_len, model.shape().max_seq_len);
  const std::string difference = std::ranges::max(
      all_gather(ranks, compare_outputs(model, *plain, layout, length / config.parallelism.context_parallel_degree)));
  return difference.empty() ? "" : fmt::format("the recipe {}, and {}", fmt::join(changes, " and "), difference);
}

}  // namespace rhea
