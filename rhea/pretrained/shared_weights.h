// A fine-tuned model beside its base: finds the base, and lets adapters share its weights.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <memory>
#include <optional>

namespace rhea {

// Tells whether both have the same weights under their adapters.
bool has_same_base_weights(const Pretrained& a, const Pretrained& b);

// Like load_model(), but shares the frozen weights, dtype and context of `loaded`, whose source has the same base weights. An
// adapter of `loaded` is not copied, and the result does not depend on the lifetime of `loaded`.
std::unique_ptr<Model> load_model_sharing(const Pretrained& source, const Model& loaded);

}  // namespace rhea
