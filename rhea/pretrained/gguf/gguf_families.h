// The GGUF settings of the families in families/families.h.
#pragma once

#include "rhea/core/gguf_writer.h"
#include "rhea/models/decoder_args.h"
#include "rhea/pretrained/gguf/gguf_keys.h"

#include <string_view>

namespace rhea {

// Each completes `args`, which holds what all decoders have and one kind of layer.
void read_gguf_granite(GgufKeys& keys, DecoderArgs& args);
void read_gguf_mistral3(GgufKeys& keys, DecoderArgs& args);
void read_gguf_lfm2(GgufKeys& keys, DecoderArgs& args);
void read_gguf_qwen35(GgufKeys& keys, DecoderArgs& args);
void read_gguf_gemma4(GgufKeys& keys, DecoderArgs& args);
void read_gguf_qwen3moe(GgufKeys& keys, DecoderArgs& args);
void read_gguf_olmoe(GgufKeys& keys, DecoderArgs& args);
void read_gguf_experts(GgufKeys& keys, DecoderArgs& args, bool normalize);

// Returns llama.cpp's name for the family of these arguments; empty: they belong to none of these families.
std::string_view family_architecture(const DecoderArgs& args);

// Adds the settings that only this family has.
void add_family_settings(GgufWriter& writer, const DecoderArgs& args, std::string_view architecture);

}  // namespace rhea
