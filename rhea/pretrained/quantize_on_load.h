// QLoRA from any base: quantizes the linear layers and the experts to GGUF blocks while they load. Embeddings, routers and the
// head stay as stored.
//
// Results record the scheme by name: "q4_0" and "q8_0" are for the linear layers alone, and with "+experts" for both.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <cstdint>
#include <optional>
#include <string>

namespace rhea {

// Returns the type of a scheme, and nothing for "" and "none". Throws Error for other names.
std::optional<GgmlType> quantization_type(const std::string& name);

// Returns whether the parameter is the weight of a linear layer or a stack of experts, whose rows fill whole blocks.
bool is_quantizable(const Model& model, const Parameter& parameter);

// Returns the parameter's weight from the source, quantized if source.quantization asks for it.
ops::Weight load_weight(const Pretrained& source, const Model& model, const Parameter& parameter);

// Sets source.quantization. Throws UsageError if that would quantize no layer. An adapter that was trained on the scheme
// `earlier` keeps it, if that has this type.
void request_quantization(Pretrained& source, const std::string& name, const std::string& earlier = "");

}  // namespace rhea
