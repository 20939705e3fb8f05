// The config.json of the families that need more than a few keys. read_* completes DecoderConfig::args. write_* adds the family's
// model_type and keys to those that all decoders have. read_config() and write_config() choose among them.
#pragma once

#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json_fwd.hpp>

namespace rhea {

enum class DecoderFamily { kOther, kGranite, kMinistral3, kLfm2, kQwen35, kGemma4, kMixtral, kQwen3Moe, kOlmoe };

// Returns the only one of these families that can compute what the arguments say.
DecoderFamily decoder_family(const DecoderArgs& args);

void read_granite(DecoderConfig& config);
void read_granite_hybrid(DecoderConfig& config);
void read_ministral3(DecoderConfig& config);
void read_lfm2(DecoderConfig& config);
void read_qwen3_5(DecoderConfig& config);
void read_gemma4(DecoderConfig& config);
void read_mixtral(DecoderConfig& config);
void read_qwen3_moe(DecoderConfig& config);
void read_olmoe(DecoderConfig& config);

void write_granite(const DecoderArgs& args, nlohmann::ordered_json& config);
void write_ministral3(const DecoderArgs& args, nlohmann::ordered_json& config);
void write_lfm2(const DecoderArgs& args, nlohmann::ordered_json& config);
void write_qwen3_5(const DecoderArgs& args, nlohmann::ordered_json& config);
void write_gemma4(const DecoderArgs& args, nlohmann::ordered_json& config);
void write_moe(const DecoderArgs& args, nlohmann::ordered_json& config);

// Set what all models of a family have, for config.json and GGUF alike.
void set_qwen3_5_constants(DecoderArgs& args);
void set_gemma4_constants(DecoderArgs& args);

// Sets model_type, and architectures to CLASS_PREFIX + "ForCausalLM".
void write_model_type(const char* model_type, const char* class_prefix, nlohmann::ordered_json& config);

// Returns the RoPE of the first layer that has one.
ops::RopeOptions first_rope(const DecoderArgs& args);

// Returns layer_types: `other` for layers that are recurrent or have a window.
nlohmann::ordered_json write_layer_types(const DecoderArgs& args, const char* other);

}  // namespace rhea
