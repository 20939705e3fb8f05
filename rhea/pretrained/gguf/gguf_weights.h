// The tensors of a GGUF file as a model's parameters.
#pragma once

#include "rhea/core/gguf.h"
#include "rhea/pretrained/family.h"
#include "rhea/pretrained/pretrained.h"

#include <memory>

namespace rhea {

// Matrices that are one in the file (q, k and v; w1 and w3) become several.
std::shared_ptr<const WeightSource> gguf_weights(std::shared_ptr<const GgufFile> file, const GgufFormat& format,
                                                 const ModelArgs& args);

}  // namespace rhea
