// The GRPO loss (Shao et al. 2024) with one update per generation, as TRL computes it by default. A token's loss is
//
//   ratio * (-advantage + beta * (exp(d) - d - 1)),  d = the reference's log-probability minus the policy's
//
// The ratio to the sampling policy is 1, so only its gradient acts, and there is nothing to clip.
#pragma once

#include "rhea/config/recipes/grpo_config.h"
#include "rhea/finetune/grpo/rollouts.h"
#include "rhea/train/gradients.h"

#include <memory>

namespace rhea {

class Episodes;
struct Provenance;
struct Pretrained;

// Returns the frozen starting model, with its adapter if it had one, or null if beta is 0. It is never sharded, and shares
// the frozen weights of a policy that has them in full.
std::unique_ptr<Model> load_reference_model(const GrpoSection& config, const Pretrained& base, const Provenance& plan,
                                            const Model& policy);

// Leaves the step's gradients in the model, as compute_gradients() does. A collective; ranks may have different numbers of
// rollouts. Microbatches are filled up to local_batch_size x seq_len computed tokens, of which a group's prompt counts once.
// Only sampled tokens are trained on. Completions without a gradient are counted, but not computed. With a reference, the metric
// "kl" is its term's mean per completion token, whatever the loss.
StepLosses compute_policy_gradients(Model& model, Model* reference, const Episodes& episodes, const GrpoConfig& config,
                                    const Layout& layout, MixedPrecision& precision);

}  // namespace rhea
