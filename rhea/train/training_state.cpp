#include "rhea/train/training_state.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/models/model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/optim/outlier_guard.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"

#include <nlohmann/json.hpp>

#include <ATen/ops/stack.h>
#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

using nlohmann::json;

json to_json(const Progress& progress) {
  json values = {{"step", progress.step},       {"schedule_step", progress.schedule_step},
                 {"tokens", progress.tokens},   {"flops", progress.flops},
                 {"seconds", progress.seconds}, {"skipped_steps", progress.skipped_steps}};
  if (progress.last_step > 0) {
    values["last_step"] = progress.last_step;
    values["last_step_for_seconds"] = progress.last_step_for_seconds;
  }
  if (progress.found_last_step > 0) {
    values["found_last_step"] = progress.found_last_step;
  }
  if (std::isfinite(progress.loss)) {
    values["loss"] = progress.loss;
  }
  for (const auto& [name, peak] : {std::pair("peak_loss", progress.peak_loss), {"peak_grad_norm", progress.peak_grad_norm}}) {
    if (peak.step > 0) {
      values[name] = {peak.value, peak.step};
    }
  }
  return values;
}

Progress progress_from(const json& values) {
  Progress progress;
  progress.step = values.at("step").get<std::int64_t>();
  progress.schedule_step = values.at("schedule_step").get<std::int64_t>();
  progress.tokens = values.at("tokens").get<std::int64_t>();
  progress.flops = values.at("flops").get<double>();
  progress.seconds = values.at("seconds").get<double>();
  progress.skipped_steps = values.at("skipped_steps").get<std::int64_t>();
  progress.last_step = values.value("last_step", std::int64_t{0});
  progress.last_step_for_seconds = values.value("last_step_for_seconds", 0.0);
  progress.found_last_step = values.value("found_last_step", std::int64_t{0});
  if (values.contains("loss")) {
    progress.loss = values.at("loss").get<double>();
  }
  for (const auto& [name, peak] : {std::pair("peak_loss", &progress.peak_loss), {"peak_grad_norm", &progress.peak_grad_norm}}) {
    if (values.contains(name)) {
      *peak = {.value = values.at(name).at(0).get<double>(), .step = values.at(name).at(1).get<std::int64_t>()};
    }
  }
  return progress;
}

template <class Use>
auto with_values(const std::string& values_json, const Use& use) {
  try {
    return use(parse_json(values_json));
  } catch (const json::exception& error) {
    fail("cannot read the training state from index.json: {}", error.what());
  }
}

void restore_values(const TrainingState& state, const json& values, const std::vector<std::string>& exclude) {
  const auto excluded = [&exclude](const char* name) { return std::find(exclude.begin(), exclude.end(), name) != exclude.end(); };
  state.progress = progress_from(values.at("progress"));
  if (excluded("lr_scheduler")) {
    state.progress.schedule_step = 0;
  }
  if (!excluded("data")) {
    state.loader.seek(data_position_from_json(dump_json(values.at("data"))));
  }
  if (values.contains("loss_scale")) {
    const json& scale = values.at("loss_scale");
    state.precision.load_state({scale.at("scale").get<double>(), scale.at("steps_since_change").get<std::int64_t>()});
  }
  state.model.restore_freezing(values.value("requires_grad", Model::FreezingChanges()));
  if (state.guard != nullptr && values.contains("outlier_guard")) {
    state.guard->load_state(values.at("outlier_guard").get<std::vector<double>>());
  }
}

// Returns the place of the scales of 8-bit moments.
SomeRows in_blocks(SomeRows rows) {
  rows.first_column /= ops::kMomentBlock;
  rows.all_columns = (rows.all_columns + ops::kMomentBlock - 1) / ops::kMomentBlock;
  return rows;
}

// "PARAMETER.recipe:NAME" is sharded like the parameter, if it has that shape.
void add_recipe_state(const TensorMap& tensors, Snapshot& snapshot) {
  for (const auto& [name, tensor] : tensors) {
    snapshot.optimizer.emplace(name, tensor);
    const std::string parameter = name.substr(0, name.find(kRecipeStateMark));
    if (snapshot.sharded.contains(parameter) && snapshot.model.at(parameter).sizes() == tensor.sizes()) {
      snapshot.sharded[name] = snapshot.sharded.at(parameter);
    }
  }
}

void require_same_base(const TrainingState& state, const std::string& values_json, const std::string& source) {
  const std::string base = with_values(values_json, [](const json& values) { return values.value("base", ""); });
  if (base != state.base && (base.empty() || base != frozen_fingerprint(state.model, /*with_checkpointed=*/true))) {
    fail(
        "{}: this adapter belongs to another model than model.path names (checksums {} and {}). Name the model that the run "
        "began with, or choose another job.dump_folder",
        source, base, state.base);
  }
}

// Returns the tensors to restore. A checkpoint may lack what a recipe had frozen.
Snapshot destination_for(const TrainingState& state, const CheckpointIndex& index, bool model_only) {
  Snapshot snapshot = gather(state, {}, model_only);
  for (const Parameter& parameter : state.model.parameters()) {
    if (!parameter.is_trained() && !index.model.contains(parameter.name)) {
      snapshot.model.erase(parameter.name);
    }
  }
  return snapshot;
}

// A checkpoint may have optimizer state for a parameter that was frozen before it was materialized.
void drop_state_of_frozen(const TrainingState& state, CheckpointIndex& index) {
  const TensorMap own = state.optimizer.state();
  for (const Parameter& parameter : state.model.parameters()) {
    const auto is_unwanted = [&](const auto& entry) {
      const std::string& name = entry.first;
      return name.substr(0, name.rfind('.')) == parameter.name && !own.contains(name) && name.find(kRecipeStateMark) == name.npos;
    };
    if (!parameter.is_trained() && index.model.contains(parameter.name) && state.outer_optimizer == nullptr) {
      std::erase_if(index.optimizer, is_unwanted);
    }
  }
}

}  // namespace

Snapshot gather(const TrainingState& state, const std::string& request, bool model_only) {
  if (request.find('\n') != std::string::npos) {
    fail_usage("gather: the second argument is RunFolder::request(); assign a config to the snapshot's config_toml instead");
  }
  Snapshot snapshot;
  for (const Parameter& parameter : state.model.parameters()) {
    if (state.model.is_checkpointed(parameter)) {
      snapshot.model.emplace(parameter.name, parameter.kept().detach());
    }
    if (parameter.is_sharded()) {
      const std::vector<std::int64_t> offset = parameter.shard_offset();
      snapshot.sharded[parameter.name] = {.first = offset[0],
                                          .all = parameter.shape[0],
                                          .first_column = offset[1],
                                          .all_columns = parameter.shape[1],
                                          .is_copy = parameter.placement.is_copy};
    }
  }
  if (!model_only) {
    snapshot.optimizer = state.optimizer.state();
    if (state.outer_optimizer != nullptr) {
      for (const auto& [name, tensor] : state.outer_optimizer->state()) {  // "PARAMETER.outer_momentum", "outer_step"
        const std::size_t last = name.rfind('.') + 1;
        snapshot.optimizer.emplace(name.substr(0, last) + "outer_" + name.substr(last), tensor);
      }
    }
    for (const auto& [name, tensor] : snapshot.optimizer) {  // "PARAMETER.exp_avg" has the rows of the parameter
      if (const auto rows = snapshot.sharded.find(name.substr(0, name.rfind('.'))); rows != snapshot.sharded.end()) {
        const bool has_blocks = tensor.dim() == 2 && (name.ends_with(".exp_avg_scale") || name.ends_with(".exp_avg_sq_scale"));
        snapshot.sharded[name] = has_blocks ? in_blocks(rows->second) : rows->second;
      }
    }
    for (const auto& read : state.optimizer.recipe_state()) {
      add_recipe_state(read(), snapshot);
    }
  }
  json values = {{"progress", to_json(state.progress)},
                 {"data", parse_json(to_json(state.loader.position()))},
                 {"global_batch_size", state.loader.global_batch_size()}};
  if (const auto scale = state.precision.state()) {
    values["loss_scale"] = {{"scale", scale->scale}, {"steps_since_change", scale->steps_since_change}};
  }
  if (state.guard != nullptr) {
    values["outlier_guard"] = state.guard->state();
  }
  if (const Model::FreezingChanges changes = state.model.freezing_changes(); !changes.empty()) {
    values["requires_grad"] = changes;
  }
  if (!request.empty()) {
    values["request"] = request;
  }
  if (!state.base.empty()) {
    values["base"] = state.base;
  }
  snapshot.values_json = dump_json(values);
  return snapshot;
}

std::int64_t weight_checksum(const Model& model) {
  // A wrapping integer sum runs on the tensor's device at memory speed; a wider accumulator would copy the tensor first.
  std::vector<at::Tensor> sums;
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      const at::Tensor values = parameter.kept().detach();
      const at::ScalarType bits = values.element_size() == 2 ? at::kShort : at::kInt;
      sums.push_back(values.view(bits).sum(bits).to(at::kInt));
    }
  }
  const at::Tensor all = at::stack(sums).cpu();
  Xxh64 hash;
  hash.update(all.const_data_ptr(), all.nbytes());
  return static_cast<std::int64_t>(hash.digest() >> 1);
}

Progress progress_of(const std::string& values_json) {
  return with_values(values_json, [](const json& values) { return progress_from(values.at("progress")); });
}

std::string request_of(const std::string& values_json) {
  return with_values(values_json, [](const json& values) { return values.value("request", ""); });
}

DataPosition data_position_of(const std::string& values_json) {
  return with_values(values_json, [](const json& values) { return data_position_from_json(dump_json(values.at("data"))); });
}

void restore(const TrainingState& state, const std::filesystem::path& checkpoint, const CheckpointIndex& index,
             const std::vector<std::string>& exclude) {
  const bool keeps_optimizer = std::find(exclude.begin(), exclude.end(), "optimizer") != exclude.end();
  CheckpointIndex wanted = index;
  if (state.optimizer.recipe_state().empty()) {  // register_state() restores it later
    std::erase_if(wanted.optimizer, [](const auto& entry) { return entry.first.find(kRecipeStateMark) != std::string::npos; });
  }
  if (wanted.optimizer.empty() && !keeps_optimizer) {
    fail(
        "{} holds only a model, no optimizer state. Load it with checkpoint.initial_load_path, or add "
        "checkpoint.exclude_from_loading=optimizer",
        checkpoint.string());
  }
  drop_state_of_frozen(state, wanted);
  require_same_base(state, index.values_json, checkpoint.string());
  copy_tensors(checkpoint, wanted, destination_for(state, index, /*model_only=*/keeps_optimizer));
  with_values(index.values_json, [&](const json& values) { restore_values(state, values, exclude); });
}

Snapshot gather_part(const TrainingState& state) {
  Snapshot part = gather(state);
  part.sharded.clear();
  return part;
}

void restore_part(const TrainingState& state, const std::filesystem::path& checkpoint) {
  const CheckpointIndex index = read_checkpoint_index(checkpoint);
  copy_tensors(checkpoint, index, gather_part(state));
  with_values(index.values_json, [&](const json& values) { restore_values(state, values, {}); });
}

void restore_model(const TrainingState& state, const std::filesystem::path& checkpoint) {
  restore_model(state, checkpoint, read_checkpoint_index(checkpoint));
}

void restore_model(const TrainingState& state, const std::filesystem::path& checkpoint, const CheckpointIndex& index) {
  require_same_base(state, index.values_json, checkpoint.string());
  copy_tensors(checkpoint, index, destination_for(state, index, /*model_only=*/true));
}

}  // namespace rhea
