// QLoRA from any base: quantizes the linear layers to GGUF blocks while they load. Embeddings and the head stay as stored.
#pragma once

#include "rhea/checkpoint/release_pages.h"
#include "rhea/pretrained/pretrained.h"

#include <cstdint>
#include <optional>
#include <string>

namespace rhea {

// Returns the type of "q4_0" or "q8_0", and nothing for "" and "none". Throws Error for other names.
std::optional<GgmlType> quantization_type(const std::string& name);

// Returns whether the parameter is the weight of a linear layer whose rows fill whole blocks.
bool is_quantizable(const Model& model, const Parameter& parameter);

// Returns the parameter's weight from the source, quantized if source.quantization asks for it.
ops::Weight load_weight(const Pretrained& source, const Model& model, const Parameter& parameter);

// Sets source.quantization. Throws UsageError if that would quantize no layer.
void request_quantization(Pretrained& source, const std::string& name);

}  // namespace rhea
