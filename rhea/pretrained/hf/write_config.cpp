// ModelArgs -> config.json. Keys are those of transformers 4, which 5 reads as well; where 4 has none, both are written.
#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/layer_kinds.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

using Json = nlohmann::ordered_json;

Json config_of(const ModelArgs& args, const Family& family) {
  Json config = {{"architectures", Json::array({family.hf.class_name})}, {"model_type", family.model_type}};
  family.hf.write(args, config);
  return config;
}

ModelArgs as_published(ModelArgs args, const Family& family) {
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    reset_unstored_args(*decoder);
    decoder->norm_offset = family.hf.norm_offset.value_or(decoder->norm_offset);
  }
  return args;
}

// config.json implies LongRoPE's magnitude, which a GGUF file stores in fp32.
ModelArgs with_rounded_magnitudes(ModelArgs args) {
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    for (LayerKind& kind : decoder->kinds) {
      if (kind.rope) {
        kind.rope->magnitude = static_cast<float>(kind.rope->magnitude);
      }
    }
  }
  return args;
}

// Whoever reads the config.json must get this very model.
bool describes(const Family& family, const ModelArgs& args) {
  if (!family.hf.write) {
    return false;
  }
  try {
    const std::string name = "config.json";
    std::string text = dump_json(config_of(args, family));
    JsonParser parser;
    const ModelArgs read = family.hf.read(parser.parse(name, text));
    return with_rounded_magnitudes(read) == with_rounded_magnitudes(as_published(args, family));
  } catch (const Error&) {  // a setting that this family does not have
    return false;
  }
}

}  // namespace

const Family* describing_family(const ModelArgs& args, std::string_view stored) {
  for (const Family* family : export_candidates(args, stored)) {
    if (describes(*family, args)) {
      return family;
    }
  }
  return nullptr;
}

std::string write_config(const ModelArgs& args, std::string_view dtype, const std::vector<std::int32_t>& end_tokens,
                         std::string_view family) {
  const Family* describing = describing_family(args, family);
  if (describing == nullptr) {
    fail("transformers has no model that computes the same, so this one cannot be written as a Hugging Face folder");
  }
  Json config = config_of(args, *describing);
  config["bos_token_id"] = config["pad_token_id"] = nullptr;
  config["eos_token_id"] = nullptr;
  config["torch_dtype"] = dtype;
  if (!end_tokens.empty()) {
    config["eos_token_id"] = end_tokens.size() == 1 ? Json(end_tokens.front()) : Json(end_tokens);
  }
  return dump_json(config, 2) + "\n";
}

}  // namespace rhea
