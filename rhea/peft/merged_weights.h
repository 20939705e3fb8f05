// A model with an adapter, seen as its merged form one matrix at a time.
#pragma once

#include "rhea/ops/weight.h"

namespace rhea {

class Model;
struct Parameter;

// Tells whether merge_lora() would remove the parameter.
bool is_adapter_parameter(const Parameter& parameter);

// Returns what merge_lora() would make of any other. Without an adapter, that is the stored weight.
ops::Weight merged_parameter(const Model& model, const Parameter& parameter, at::ScalarType dtype);

}  // namespace rhea
