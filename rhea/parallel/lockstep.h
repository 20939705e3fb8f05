// Inference with models that fit on no single rank, in any layout.
//
// Before each forward pass, the ranks vote on the model that runs next, and then all-gather it one layer at a time. A rank that
// wants another model, or none, only lends its shards. So each may decode its own requests, for as long as it likes.
#pragma once

#include <functional>
#include <span>

namespace rhea {

class Model;

// Calls `work`, in which each rank may run the models as if it had them whole. It returns, or throws what `work` threw,
// once no rank needs this one's shards. Models that are null, not sharded or gathered are left as they are.
//
// A collective, which may be nested. `work` must not call another collective after a pass, except by way of a nested call.
void run_in_lockstep(std::span<Model* const> models, const std::function<void()>& work);

// Tells whether the model's matrices have values only while their layers compute.
bool is_in_lockstep(const Model& model);

}  // namespace rhea
