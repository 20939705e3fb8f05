#include "rhea/peft/adapter_folder.h"

#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <set>
#include <string_view>
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/models/moe_linear.h"
#include "rhea/peft/expert_modules.h"
#include "rhea/peft/trainable_tokens.h"
#include "rhea/tokenizers/text/regex.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;
using nlohmann::ordered_json;

constexpr std::string_view kConfigName = "adapter_config.json", kWeightsName = "adapter_model.safetensors";
constexpr std::string_view kPrefix = "base_model.model.", kDownWeight = ".lora_A.weight", kUpWeight = ".lora_B.weight";
constexpr std::string_view kTypeToMerge = "LORA_TO_MERGE_WITH_RHEA_EXPORT";
constexpr std::string_view kMagnitudeTensor = ".lora_magnitude_vector";
constexpr std::string_view kTokenTensor = ".token_adapter.trainable_tokens_delta";  // holds the rows, despite its name

// What does not change the result, given the tensors, or is read below.
constexpr std::array<std::string_view, 27> kKnownSettings = {"alpha_pattern",
                                                             "auto_mapping",
                                                             "base_model_name_or_path",
                                                             "ensure_weight_tying",
                                                             "eva_config",
                                                             "exclude_modules",
                                                             "fan_in_fan_out",
                                                             "inference_mode",
                                                             "layers_pattern",
                                                             "layers_to_transform",
                                                             "loftq_config",
                                                             "lora_alpha",
                                                             "lora_dropout",
                                                             "megatron_core",
                                                             "peft_type",
                                                             "peft_version",
                                                             "qalora_group_size",
                                                             "r",
                                                             "rank_pattern",
                                                             "revision",
                                                             "runtime_config",
                                                             "target_modules",
                                                             "target_parameters",
                                                             "task_type",
                                                             "trainable_token_indices",
                                                             "use_dora",
                                                             "use_rslora"};

// Whether a setting that Rhea does not know is switched off. Some that it knows have values which ask for more.
bool is_harmless(std::string_view name, std::string_view value) {
  const auto is_one_of = [value](std::initializer_list<std::string_view> values) {
    return std::ranges::find(values, value) != values.end();
  };
  if (name == "bias") {
    return is_one_of({R"("none")"});
  }
  if (name == "init_lora_weights") {  // the others change the base model's weights
    return is_one_of({"null", "true", "false", R"("gaussian")", R"("orthogonal")", R"("eva")"});
  }
  return std::ranges::find(kKnownSettings, name) != kKnownSettings.end() ||
         is_one_of({"null", "false", "0", R"("")", "[]", "{}"});
}

void check(const JsonView& config) {
  if (const JsonView type = config["peft_type"]; type.string() != "LORA" && type.string() != kTypeToMerge) {
    type.refuse("expected a LORA adapter, found {}", type.string());
  }
  for (const auto& [name, value] : config.fields()) {
    if (!is_harmless(name, value.to_json())) {
      value.refuse("Rhea does not support {}. Merge the adapter with PEFT (merge_and_unload) and load the merged model",
                   value.to_json());
    }
  }
}

// Gives each module its alpha as PEFT's get_pattern_key() does: that of the first key of alpha_pattern which, as a regular
// expression, matches the name or its last parts.
class Alphas {
 public:
  explicit Alphas(const JsonView& config) : default_(config.has("lora_alpha") ? config["lora_alpha"].number() : kPeftAlpha) {
    if (!config.has("alpha_pattern")) {
      return;
    }
    for (const auto& [key, alpha] : config["alpha_pattern"].fields()) {
      patterns_.emplace_back(compile(key, alpha), alpha.number());
    }
  }

  [[nodiscard]] double of(std::string_view module) const {
    const auto found =
        std::ranges::find_if(patterns_, [&](const auto& entry) { return entry.first.find(module, 0).has_value(); });
    return found == patterns_.end() ? default_ : found->second;
  }

 private:
  static constexpr double kPeftAlpha = 8;

  static Regex compile(std::string_view key, const JsonView& place) {
    try {
      return Regex(fmt::format(R"(^(.*\.)?({})$)", key));
    } catch (const Error& error) {
      place.refuse("{}", error.what());
    }
  }

  double default_;
  std::vector<std::pair<Regex, double>> patterns_;
};

// Returns the module of a LoRA tensor, and nothing for other tensors.
std::string_view module_of_tensor(std::string_view name) {
  const std::size_t end = name.rfind(".lora_");
  if (!name.starts_with(kPrefix) || end == std::string_view::npos || end < kPrefix.size()) {
    return {};
  }
  return name.substr(kPrefix.size(), end - kPrefix.size());
}

// Rhea runs only the text part of a multimodal model.
std::set<std::string_view> unused_modules(const SafetensorsFile& file, const fs::path& path, const ModuleTest& is_unused) {
  std::set<std::string_view> unused;
  bool has_others = false;
  for (const auto& [name, entry] : file.entries()) {
    const std::string_view module = module_of_tensor(name);
    if (!module.empty() && is_unused(module)) {
      unused.insert(module);
    } else {
      has_others = true;
    }
  }
  if (unused.empty()) {
    return unused;
  }
  if (!has_others) {
    fail("{}: the adapter has only layers outside the text model, such as {}, and Rhea loads only the text model", path.string(),
         *unused.begin());
  }
  log_warning("{}: skipped {} layers that the text model does not use, such as {}", path.string(), unused.size(),
              *unused.begin());
  return unused;
}

std::vector<AdapterModule> read_modules(const fs::path& path, bool is_dora, const ModuleTest& is_unused) {
  const SafetensorsFile file(path);
  const std::set<std::string_view> unused = unused_modules(file, path, is_unused);
  std::vector<AdapterModule> modules;
  std::size_t matrices = 0;
  for (const auto& [name, entry] : file.entries()) {
    if (unused.contains(module_of_tensor(name))) {
      continue;
    }
    if (name.ends_with(kTokenTensor) || (is_dora && name.ends_with(kMagnitudeTensor))) {
      continue;
    }
    ++matrices;
    if (!name.starts_with(kPrefix) || !(name.ends_with(kDownWeight) || name.ends_with(kUpWeight))) {
      fail(
          "{}: tensor {:?} is not a LoRA matrix of a linear layer. Rhea loads only adapters that consist of such matrices. "
          "Merge this one with PEFT's merge_and_unload(), and name the saved model instead",
          path.string(), name);
    }
    if (name.ends_with(kUpWeight)) {
      continue;
    }
    const std::string module = name.substr(kPrefix.size(), name.size() - kPrefix.size() - kDownWeight.size());
    modules.push_back({.name = module,
                       .down = file.load(name).to(at::kFloat),
                       .up = file.load(fmt::format("{}{}{}", kPrefix, module, kUpWeight)).to(at::kFloat)});
    if (is_dora) {
      modules.back().magnitude = file.load(fmt::format("{}{}{}", kPrefix, module, kMagnitudeTensor)).to(at::kFloat);
    }
  }
  if (modules.size() * 2 != matrices || modules.empty()) {
    fail("{}: expected a matrix A and a matrix B for each layer, found {} of A and {} of B", path.string(), modules.size(),
         matrices - modules.size());
  }
  return modules;
}

std::string_view last_part(std::string_view name) {
  return name.substr(name.rfind('.') + 1);
}

// The last parts of the chosen modules' names, or whole names where other modules share the last part. `all`: the names of all
// modules; empty: nobody knows them.
std::vector<std::string> short_names(const std::vector<std::string>& chosen, const std::vector<std::string>& all) {
  const auto is_chosen = [&](const std::string& name) { return std::ranges::find(chosen, name) != chosen.end(); };
  std::vector<std::string> names;
  for (const std::string& name : chosen) {
    const std::string_view last = last_part(name);
    const bool has_all = !all.empty() && !is_target_parameter(name) && std::ranges::all_of(all, [&](const std::string& other) {
      return last_part(other) != last || is_chosen(other);
    });
    const std::string shorter(has_all ? last : name);
    if (std::ranges::find(names, shorter) == names.end()) {
      names.push_back(shorter);
    }
  }
  return names;
}

// As a whole number where that is what gave the scale: PEFT's own are.
ordered_json alpha_for(double scale, std::int64_t rank) {
  const double alpha = scale * static_cast<double>(rank), whole = std::round(alpha);
  return whole / static_cast<double>(rank) == scale ? ordered_json(static_cast<std::int64_t>(whole)) : ordered_json(alpha);
}

// {"r": value of most modules, "rank_pattern": {module: value of the others}}.
void write_setting(ordered_json& json, const char* name, const char* pattern_name, const std::vector<AdapterModule>& modules,
                   const std::vector<std::string>& all, const std::function<ordered_json(const AdapterModule&)>& value_of) {
  std::map<ordered_json, std::vector<std::string>> names;
  for (const AdapterModule& module : modules) {
    names[value_of(module)].push_back(module.name);
  }
  const auto usual = std::ranges::max_element(names, {}, [](const auto& entry) { return entry.second.size(); });
  json[name] = usual->first;
  json[pattern_name] = ordered_json::object();
  for (const auto& [value, of] : names) {
    if (value != usual->first) {
      for (const std::string& module : short_names(of, all)) {
        json[pattern_name][module] = value;
      }
    }
  }
}

// A class that also sees images has names such as "model.language_model.layers.0".
std::string without_text_part(std::string module) {
  for (const std::string_view part : {"language_model.", "text_model."}) {
    if (const std::size_t at = module.find(part); at != std::string::npos) {
      module.erase(at, part.size());
    }
  }
  return module;
}

// The scale is written as alpha / r whatever the adapter was trained with: llama.cpp's converter and others read use_rslora as
// false.
ordered_json to_json(const AdapterConfig& config, const std::vector<AdapterModule>& modules,
                     const std::vector<std::string>& all) {
  std::vector<std::string> names, parameters;
  for (const AdapterModule& module : modules) {
    (is_target_parameter(module.name) ? parameters : names).push_back(module.name);
  }
  ordered_json json = {{"peft_type", config.needs_merging ? kTypeToMerge : "LORA"},
                       {"task_type", "CAUSAL_LM"},
                       {"base_model_name_or_path", config.base_model},
                       {"revision", config.base_revision.empty() ? ordered_json() : ordered_json(config.base_revision)},
                       {"inference_mode", true},
                       {"target_modules", short_names(names, all)}};
  if (!parameters.empty()) {
    json["target_parameters"] = parameters;
  }
  write_setting(json, "r", "rank_pattern", modules, all, [](const AdapterModule& module) { return module.down.size(-2); });
  write_setting(json, "lora_alpha", "alpha_pattern", modules, all,
                [](const AdapterModule& module) { return alpha_for(module.scale, module.down.size(-2)); });
  json.update({{"use_rslora", false},
               {"lora_dropout", config.dropout},
               {"bias", "none"},
               {"fan_in_fan_out", config.has_transposed_weights}});
  if (modules.front().magnitude.defined()) {
    json["use_dora"] = true;
  }
  if (!config.base_class.empty()) {  // PEFT reads auto_mapping only if there is no task type
    json["task_type"] = nullptr;
    json["auto_mapping"] = {{"base_model_class", config.base_class}, {"parent_library", "transformers"}};
  }
  return json;
}

std::string module_of_matrix(const Parameter& matrix, const ModuleNames& names) {
  return names(matrix.name.substr(0, matrix.name.rfind('.'))).module;
}

// Reads trainable_token_indices: one list for the embedding matrix, or a list per module.
std::vector<std::int32_t> read_token_ids(const JsonView& indices, std::string_view module, std::int64_t vocab_size) {
  if (indices.is_object()) {
    for (const auto& [key, list] : indices.fields()) {
      if (last_part(key) == module) {
        return read_token_ids(list, module, vocab_size);
      }
    }
    indices.refuse("there is no entry for {}", module);
  }
  std::vector<std::int32_t> ids;
  for (const JsonView& item : indices.items()) {
    ids.push_back(static_cast<std::int32_t>(item.integer(0, vocab_size - 1)));
    if (std::ranges::count(ids, ids.back()) > 1) {
      item.refuse("token {} is listed twice", ids.back());
    }
  }
  return ids;
}

void load_token_rows(Model& model, const JsonView& config, const fs::path& path, const ModuleNames& names) {
  const SafetensorsFile file(path);
  const std::vector<Parameter*> matrices = token_matrices(model);
  for (const auto& [name, entry] : file.entries()) {
    if (!name.ends_with(kTokenTensor)) {
      continue;
    }
    const std::string module(last_part(std::string_view(name).substr(0, name.size() - kTokenTensor.size())));
    const auto matrix =
        std::ranges::find_if(matrices, [&](const Parameter* one) { return last_part(module_of_matrix(*one, names)) == module; });
    if (matrix == matrices.end()) {
      fail("{}: tensor {:?} belongs to neither the embedding matrix nor an untied head", path.string(), name);
    }
    const auto ids = read_token_ids(config["trainable_token_indices"], module, model.shape().vocab_size);
    const at::Tensor values = file.load(name);
    if (ids.empty() || values.sizes().vec() != std::vector<std::int64_t>{std::ssize(ids), model.shape().dim}) {
      fail("{}: expected tensor {:?} to have the shape [{}, {}]", path.string(), name, ids.size(), model.shape().dim);
    }
    add_token_rows(model, **matrix, ids);
    (*matrix)->token_rows->values.detach().copy_(values);
  }
  if (config.has("trainable_token_indices") && !has_token_rows(model)) {
    config["trainable_token_indices"].refuse("{} holds no rows for these tokens", path.string());
  }
}

void append_token_rows(const Model& model, const ModuleNames& names, std::vector<NamedTensor>& tensors, ordered_json& config) {
  for (const Parameter& matrix : model.parameters()) {
    if (matrix.token_rows) {
      const std::string module = module_of_matrix(matrix, names);
      tensors.push_back({fmt::format("{}{}{}", kPrefix, module, kTokenTensor), matrix.token_rows->values.detach().cpu()});
      config["trainable_token_indices"][std::string(last_part(module))] = token_row_ids(matrix);
    }
  }
}

// PEFT may take a short name such as "down_proj" for the experts too.
std::vector<std::string> names_that_targets_match(const Model& model, const ModuleNames& names) {
  std::vector<std::string> all = module_names(model, names);
  if (!moe_linears(model).empty()) {
    for (const char* matrix : {"gate_proj", "up_proj", "down_proj", "w1", "w2", "w3", "proj"}) {
      all.push_back(fmt::format("experts.{}", matrix));
    }
  }
  return all;
}

ExpertSizes expert_sizes(const Model& model) {
  for (const auto& layer : moe_linears(model)) {
    if (layer->parts.size() == 2) {
      return {.experts = layer->experts(), .dim = layer->in(), .hidden_dim = layer->part_rows()};
    }
  }
  return {};
}

std::vector<std::string> target_parameters(const JsonView& config) {
  std::vector<std::string> names;
  if (config.has("target_parameters")) {
    for (const JsonView& name : config["target_parameters"].items()) {
      names.emplace_back(name.string());
    }
  }
  return names;
}

// PEFT 0.18 took every stack of experts for [experts, in, out]. Only those of gpt-oss are, which has biases.
bool has_swapped_stacks(const JsonView& config, const Model& model) {
  const auto has_biases = [](const auto& layer) { return !layer->biases.empty(); };
  return config.string("peft_version", "").starts_with("0.18.") && std::ranges::none_of(moe_linears(model), has_biases);
}

bool is_adapter_folder(const fs::path& folder) {
  std::error_code ignored;
  return fs::exists(folder / kConfigName, ignored);
}

void require_replaceable(const fs::path& folder) {
  if (fs::exists(folder) && !is_adapter_folder(folder) && !(fs::is_directory(folder) && fs::is_empty(folder))) {
    fail_usage("{}: there is something else already; name another folder for the adapter", folder.string());
  }
}

}  // namespace

void load_adapter(Model& model, const fs::path& folder, const ModuleNames& names, const ModuleTest& is_unused) {
  const JsonFile file(folder / kConfigName);
  const JsonView& config = file.top();
  check(config);
  const fs::path weights = folder / kWeightsName;
  if (!fs::exists(weights) && fs::exists(folder / "adapter_model.bin")) {
    fail(
        "{}: Rhea does not read the pickle file adapter_model.bin. Load the adapter with PEFT and call save_pretrained(), which "
        "writes {}",
        folder.string(), kWeightsName);
  }
  const ExpertSizes sizes = expert_sizes(model);
  std::vector<AdapterModule> modules = from_stored_form(read_modules(weights, config.boolean("use_dora", false), is_unused),
                                                        target_parameters(config), sizes.experts);
  const bool is_stabilized = config.boolean("use_rslora", false);
  const Alphas alphas(config);
  const bool is_swapped = has_swapped_stacks(config, model);
  for (AdapterModule& module : modules) {
    if (module.name.find("_projs.") != std::string::npos) {
      fail(
          "{}: {} is a layer of Unsloth's 4-bit gpt-oss, which has one for each expert. Merge the adapter with Unsloth, and name "
          "the merged model",
          weights.string(), module.name);
    }
    if (is_swapped && module.down.dim() == 3) {
      module.down = std::exchange(module.up, module.down.transpose(1, 2)).transpose(1, 2);
    }
    const auto rank = static_cast<double>(module.down.dim() >= 2 ? module.down.size(-2) : 1);
    module.scale = alphas.of(module.name) / (is_stabilized ? std::sqrt(rank) : rank);
    module.name = without_text_part(module.name);
  }
  attach_adapter(model, stack_single_experts(std::move(modules), sizes), names, weights.string());
  load_token_rows(model, config, weights, names);
}

void save_adapter(const fs::path& folder, const Model& model, const ModuleNames& names, const AdapterConfig& config,
                  const std::function<void(const fs::path&)>& write_more) {
  require_replaceable(folder);
  const std::vector<AdapterModule> modules = adapter_modules(model, names);
  if (modules.empty()) {
    fail("the model has no adapter that could be saved to {}", folder.string());
  }
  std::vector<NamedTensor> tensors;
  for (const AdapterModule& module : to_stored_form(modules)) {
    tensors.push_back({fmt::format("{}{}{}", kPrefix, module.name, kDownWeight), module.down});
    tensors.push_back({fmt::format("{}{}{}", kPrefix, module.name, kUpWeight), module.up});
    if (module.magnitude.defined()) {
      tensors.push_back({fmt::format("{}{}{}", kPrefix, module.name, kMagnitudeTensor), module.magnitude});
    }
  }
  const auto all = config.has_other_layers ? std::vector<std::string>() : names_that_targets_match(model, names);
  ordered_json settings = to_json(config, modules, all);
  append_token_rows(model, names, tensors, settings);
  write_folder(folder, [&](const fs::path& unfinished) {
    write_safetensors(unfinished / kWeightsName, tensors);
    write_file(unfinished / kConfigName, dump_json(settings, 2) + "\n");
    if (write_more) {
      write_more(unfinished);
    }
  });
}

}  // namespace rhea
