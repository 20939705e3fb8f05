// What the families of decoders have in common in the settings of their GGUF files.
#pragma once

#include "rhea/pretrained/family.h"
#include "rhea/pretrained/gguf/gguf_keys.h"
#include "rhea/pretrained/gguf/gguf_metadata.h"
#include "rhea/pretrained/layer_kinds.h"

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace rhea {

struct GgufDecoderOptions {
  bool has_sizes_per_layer = false;     // key-value heads and MLP widths may differ; DecoderArgs get those of the first layer
  std::optional<double> norm_eps = {};  // where the file has none; unset: that is an error
  bool has_latent_attention = false;    // values need not be as long as keys
};

// Returns a reader of what all decoders have: sizes, biases, and one kind of layer with the file's RoPE. `read` completes that.
GgufSettingsReader decoder_from_gguf(void (*read)(GgufKeys&, DecoderArgs&) = nullptr, const GgufDecoderOptions& options = {});

// Returns a writer of the sizes, the window and the RoPE, to which `add` adds the family's settings. `has_two_ropes`: llama.cpp
// reads a RoPE base of its own for the layers with a window.
GgufSettingsWriter decoder_to_gguf(void (*add)(const ArchitectureWriter&, const DecoderArgs&) = nullptr,
                                   bool has_two_ropes = false);

bool has_gguf_window(GgufKeys& keys);

// Reads one sliding window for all layers.
void read_gguf_window(GgufKeys& keys, DecoderArgs& args);

// Reads the settings of the architecture "llama", which Mistral and Mixtral share.
void read_gguf_llama(GgufKeys& keys, DecoderArgs& args);

// Reads a sliding window for the layers that the file lists, else for all but every `period`-th. They get `windowed_rope`.
void read_gguf_windows(GgufKeys& keys, DecoderArgs& args, std::int64_t period, const ops::RopeOptions& windowed_rope);

// Read and write a mixture of experts. `normalize` is MoeArgs::normalize, which files do not store.
void read_gguf_experts(GgufKeys& keys, DecoderArgs& args, bool normalize);
void read_gguf_experts_beside_mlps(GgufKeys& keys, DecoderArgs& args);  // normalized, and with a width of their own
void add_experts(const ArchitectureWriter& out, const DecoderArgs& args);

// The last blocks may be for multi-token prediction, which generation does not need.
void drop_prediction_blocks(GgufKeys& keys, DecoderArgs& args);

// Accepts the image and audio encoders that Ollama keeps in the same file.
void ignore_encoders(GgufKeys& keys);

// M-RoPE's sections matter only for pictures. `usual` are written for a model without its image encoder.
void ignore_rope_sections(GgufKeys& keys);
void add_rope_sections(const ArchitectureWriter& out, const std::array<std::int64_t, 3>& usual);

// Throws Error unless the list has one flag for each layer.
std::vector<bool> layer_flags(const GgufValue& listed, std::int64_t layers);

}  // namespace rhea
