#include "rhea/pretrained/hf/config_json.h"

#include "rhea/pretrained/hf/block_fp8.h"
#include "rhea/pretrained/hf/config_keys.h"
#include "rhea/pretrained/hf/interleaved_experts.h"

#include <fmt/ranges.h>

#include <array>
#include <utility>

namespace rhea {
namespace {

// What Rhea lacks for the models that people ask for most.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kMissing = {{
    {"llama4", "chunked attention"},
    {"deepseek_v32", "sparse attention"},
    {"gemma2", "a soft cap on attention scores"},
    {"gemma3n", "several residual streams"},
    {"mamba", "state space layers"},
}};

// Returns the family whose models also come with an image encoder under this model_type; null if there is none.
const Family* find_multimodal(std::string_view type) {
  for (const Family& family : all_families()) {
    if (!type.empty() && family.hf.multimodal_type == type) {
      return &family;
    }
  }
  return nullptr;
}

bool has_flat_text_keys(const JsonView& config) {
  return !config.has("text_config") && config.has("num_hidden_layers");
}

[[noreturn]] void refuse_family(const JsonView& config, std::string_view type) {
  for (const auto& [part, missing] : kMissing) {
    if (type.find(part) != std::string_view::npos) {
      config.refuse("models of type \"{}\" are not supported: they need {}", type, missing);
    }
  }
  std::vector<std::string_view> names;
  for (const Family& family : all_families()) {
    names.insert(names.end(), {family.model_type, family.hf.multimodal_type, family.hf.other_type});
  }
  std::erase(names, "");
  config.refuse("models of type \"{}\" are not supported; the supported types are {}", type, fmt::join(names, ", "));
}

void refuse_quantised(const JsonView& config) {
  if (const auto found = config.find("quantization_config"); found && !found->is_null() && !fp8_block_of(config)) {
    found->refuse(
        "weights that are quantized in a Hugging Face folder are not supported, except FP8; use a GGUF file or the original "
        "model (ORG/NAME for ORG/NAME-AWQ, ORG/NAME-GPTQ-Int4, ORG/NAME-bnb-4bit and ORG/NAME-unsloth-bnb-4bit), which "
        "model.quantize=q4_0 fine-tunes in 4 bits");
  }
}

// The text part of a model that sees images as well. Qwen2.5-VL has its keys beside the others.
ModelArgs read_text_part(const JsonView& config, const Family& family) {
  ConfigKeys keys(config);
  ModelArgs args = has_flat_text_keys(config) ? family.hf.read(config) : read_config(keys.required("text_config"));
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    decoder->tied = keys.boolean("tie_word_embeddings", decoder->tied || family.hf.multimodal_is_tied);
  }
  return args;
}

}  // namespace

ModelArgs read_config(const JsonView& config) {
  const std::string_view type = config["model_type"].string();
  if (const Family* multimodal = find_multimodal(type)) {
    refuse_quantised(config);
    return read_text_part(config, *multimodal);
  }
  const Family& family = family_of_config(config);
  if (!family.hf.interleaves_experts || !declares_mxfp4(config)) {
    refuse_quantised(config);
  }
  return family.hf.read(config);
}

const Family& family_of_config(const JsonView& config) {
  const std::string_view type = config["model_type"].string();
  if (const Family* multimodal = find_multimodal(type)) {
    return has_flat_text_keys(config) ? *multimodal : family_of_config(config["text_config"]);
  }
  const Family* family = find_family(type);
  if (family == nullptr) {
    refuse_family(config, type);
  }
  return *family;
}

}  // namespace rhea
