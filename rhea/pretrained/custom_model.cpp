#include "rhea/pretrained/custom_model.h"

#include "rhea/checkpoint/safetensors.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"
#include "rhea/models/probe.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/peft/merged_weights.h"
#include "rhea/pretrained/architecture.h"
#include "rhea/pretrained/end_tokens.h"
#include "rhea/pretrained/result_checksums.h"

#include <ATen/ops/empty.h>
#include <c10/core/GradMode.h>
#include <dlfcn.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <sstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kCustomWeightsName = "model.safetensors";

class OwnNamedWeights : public WeightSource {
 public:
  explicit OwnNamedWeights(const fs::path& file) : file_(file) {}

  [[nodiscard]] std::vector<std::string> names() const override {
    std::vector<std::string> all;
    for (const auto& [name, entry] : file_.entries()) {
      all.push_back(name);
    }
    return all;
  }

  [[nodiscard]] ops::Weight load(const std::string& name) const override { return file_.view(name); }

 private:
  SafetensorsFile file_;
};

std::vector<std::string> lines_of_text(const std::string& text) {
  std::istringstream stream(text);
  std::vector<std::string> lines;
  for (std::string line; std::getline(stream, line);) {
    lines.push_back(line);
  }
  return lines;
}

// The library stays loaded, since its models may live until the program ends.
const Architecture& architecture_in(const std::string& library) {
  void* handle = dlopen(library.c_str(), RTLD_NOW | RTLD_LOCAL);
  if (handle == nullptr) {
    fail("--recipe: {}", dlerror());
  }
  const auto* architecture = static_cast<const Architecture*>(dlsym(handle, "rhea_architecture"));
  if (architecture == nullptr) {
    fail_usage(
        "it does not say how its model is built. Add this line before main(), with its config and its function: "
        "const Architecture rhea_architecture = define_architecture<PretrainConfig>(build_my_model);");
  }
  return *architecture;
}

// Keeps [model], the length and the recipe's own keys. The others name the user's files and machines.
std::string architecture_settings(const KeyTable& of_recipe) {
  const PretrainConfig usual;
  const KeyTable keys = keys_of(usual);
  std::string text;
  for (const Setting& setting : settings_of(of_recipe)) {
    const bool is_own = !keys.has_key(setting.name) && setting.affects != Affects::kNothing;
    if (is_own || setting.name.starts_with("model.") || setting.name == "training.seq_len") {
      text += fmt::format("{} = {}\n", setting.name, setting.value);
    }
  }
  return text;
}

// For the code that asks for a size. No model is built from them.
DecoderArgs args_of_shape(const ModelShape& shape) {
  DecoderArgs args = std::get<DecoderArgs>(model_args({}));
  args.dim = shape.dim;
  args.layers = shape.layers;
  args.heads = shape.heads;
  args.kv_heads = shape.kv_heads;
  args.head_dim = shape.head_dim;
  args.hidden_dim = shape.hidden_dim;
  args.vocab_size = shape.vocab_size;
  args.max_seq_len = shape.max_seq_len;
  args.tied = shape.tied;
  return args;
}

std::string probe_of_weights(const Model::Builder& build, const Pretrained& source) {
  const std::unique_ptr<Model> model = build();
  load_weights(*model, source, at::kCPU);
  return custom_probe_json(custom_probe_logprobs(*model), /*is_rounded=*/false);
}

void adopt_architecture(Pretrained& source, const RunSpec& saved, const std::string& library) {
  std::string settings;
  const Model::Builder build = architecture_in(library).configure([&](KeyTable& keys) {
    read_saved_keys(keys, saved);
    settings = architecture_settings(keys);
  });
  if (!is_saved_model(saved.config.path.parent_path(), probe_of_weights(build, source))) {
    fail_usage("its model computes other log-probabilities from these weights than the one that was trained");
  }
  source.args = args_of_shape(build()->shape());
  source.custom = std::make_shared<const CustomModel>(CustomModel{.build = build, .settings = settings});
}

}  // namespace

void reject_custom_model(const fs::path& folder) {
  if (fs::exists(folder / kCustomModelName)) {
    fail_usage("{} holds a custom model, which only its own recipe can run: {}", folder.string(),
               trimmed(read_file(folder / kCustomModelName)));
  }
}

std::vector<std::string> auxiliary_parameters_of(const fs::path& checkpoint) {
  return lines_of_text(fs::exists(checkpoint / kAuxiliaryName) ? read_file(checkpoint / kAuxiliaryName) : "");
}

at::Tensor custom_probe_logprobs(Model& model) {
  constexpr std::int64_t kTokens = 512;  // a window shows only beyond its length
  const c10::NoGradGuard no_grad;
  const ModelShape& shape = model.shape();
  const at::Tensor tokens = ops::to_device(random_tokens(std::min(kTokens, shape.max_seq_len), shape.vocab_size), model.device());
  return model.token_logprobs({.tokens = tokens, .document_starts = {}}, tokens.roll(-1, 1)).cpu().contiguous();
}

std::string custom_probe_json(const at::Tensor& logprobs, bool is_rounded) {
  const at::Tensor finite = logprobs.nan_to_num();
  const std::vector<float> values(finite.const_data_ptr<float>(), finite.const_data_ptr<float>() + finite.numel());
  return dump_json(nlohmann::json{{"is_rounded", is_rounded}, {"logprobs", values}}) + "\n";
}

bool is_saved_model(const fs::path& folder, const std::string& probe) {
  constexpr double kFloatRounding = 1e-5;  // relative to a log-probability, as is the next
  constexpr double kBfloatRounding = 2e-3;
  if (!fs::exists(folder / kCustomProbeName)) {
    return true;
  }
  const JsonFile saved(folder / kCustomProbeName);
  const nlohmann::json now = parse_json(probe);
  const std::vector<JsonView> values = saved.top()["logprobs"].items();
  std::vector<double> distances;
  for (std::size_t i = 0; i + 1 < std::min(values.size(), now.at("logprobs").size()); ++i) {  // the last label may differ
    distances.push_back(std::abs(values[i].number() - now.at("logprobs")[i].get<double>()) / (1 + std::abs(values[i].number())));
  }
  std::ranges::sort(distances);  // in a mixture, rounding may send a few tokens to other experts
  const bool is_rounded = saved.top()["is_rounded"].boolean() || now.at("is_rounded").get<bool>();
  return distances.empty() || distances[distances.size() * 3 / 4] <= (is_rounded ? kBfloatRounding : kFloatRounding);
}

void adopt_custom_architecture(Pretrained& source, const fs::path& config) {
  const char* variable = std::getenv(kArchitecturesVariable);
  const std::vector<std::string> libraries = lines_of_text(variable != nullptr ? variable : "");
  if (libraries.empty()) {
    const fs::path mark = config.parent_path() / kCustomModelName;
    fail_usage("{} holds a custom model, which only its own recipe can run. Name that with --recipe FILE{}", source.name,
               fs::exists(mark) ? fmt::format(": {}", trimmed(read_file(mark))) : "");
  }
  const RunSpec saved = read_run_spec(config);
  std::vector<std::string> failures;
  for (const std::string& library : libraries) {
    const std::optional<std::string> failure = failure_of([&] { adopt_architecture(source, saved, library); });
    if (!failure) {
      return;
    }
    failures.push_back(fmt::format("The recipe {}: {}", fs::path(library).filename().string(), *failure));
  }
  fail_usage("{} holds a custom model that --recipe does not build. {}", source.name, fmt::join(failures, ". "));
}

Pretrained open_custom_folder(const fs::path& folder) {
  verify_results(folder);
  Pretrained source{.name = folder.string(), .tokenizer = folder};
  source.weights = std::make_shared<OwnNamedWeights>(folder / kCustomWeightsName);
  adopt_custom_architecture(source, folder / kArchitectureName);
  read_end_tokens(folder, source);
  return source;
}

void write_custom_weights(const fs::path& file, const Model& model, at::ScalarType dtype) {
  const std::unique_ptr<Model> shapes = model.custom_builder()();
  std::vector<NamedTensor> tensors;
  for (const Parameter& parameter : shapes->parameters()) {
    tensors.push_back({.name = parameter.name, .tensor = at::empty(parameter.shape, at::TensorOptions(dtype).device(at::kMeta))});
  }
  stream_safetensors(file, std::move(tensors), [&](const NamedTensor& tensor) {
    const Parameter& parameter = *std::ranges::find(model.parameters(), tensor.name, &Parameter::name);
    return ops::rounded_weights(merged_parameter(model, parameter, dtype).unpacked(dtype).detach().reshape(parameter.shape),
                                dtype);
  });
}

void write_custom_model(const fs::path& folder, const Model& model, const CustomModel& custom, at::ScalarType dtype) {
  write_file(folder / kArchitectureName, custom.settings);
  write_custom_weights(folder / kCustomWeightsName, model, dtype);
  Pretrained written{.name = folder.string()};
  written.weights = std::make_shared<OwnNamedWeights>(folder / kCustomWeightsName);
  write_file(folder / kCustomProbeName, probe_of_weights(custom.build, written));
}

}  // namespace rhea
