// The frozen weights of a pretrained model may be quantized, or mapped read-only from its files.
#pragma once

namespace rhea {

class Model;
struct Parameter;

bool is_read_only(const Parameter& parameter);

// Throws UsageError if a recipe has unfrozen such a weight under an adapter.
void require_frozen_base(const Model& model);

}  // namespace rhea
