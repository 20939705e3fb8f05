// What a model is, as the metadata and the few extra tensors of a GGUF file.
#pragma once

#include "rhea/core/gguf_writer.h"
#include "rhea/models/decoder.h"
#include "rhea/models/gpt2.h"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct Pretrained;

// llama.cpp's name for models of this kind.
std::string_view architecture_of(const DecoderArgs& args);

// Returns the name that llama.cpp's converter gives `source`. Phi-3 and Phi-4 compute what a Llama does, but are "phi3".
std::string_view exported_architecture(const Pretrained& source, const DecoderArgs& args);

// How llama.cpp pairs the numbers of a head that are rotated.
ops::RopeLayout rope_layout_of(std::string_view architecture);

// By what the frequency of each pair is divided, under the names of tensors; empty for most models.
std::map<std::string, std::vector<float>> rope_factors(const DecoderArgs& args);

// general.architecture and all settings that belong to it.
void add_architecture(GgufWriter& writer, const DecoderArgs& args);
void add_architecture(GgufWriter& writer, const DecoderArgs& args, std::string_view architecture);
void add_architecture(GgufWriter& writer, const Gpt2Args& args);

// Whether a file that says `read` holds a model that computes what `written` says. Numbers in files have the precision of fp32.
bool is_same_model(DecoderArgs written, DecoderArgs read);
bool is_same_model(Gpt2Args written, Gpt2Args read);

}  // namespace rhea
