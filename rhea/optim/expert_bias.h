// The update of the bias with which a router balances its experts (Wang et al., arXiv 2408.15664).
#pragma once

#include "rhea/optim/optimizer.h"

namespace rhea {

bool is_balancing_bias(const NamedTensor& parameter);

// Subtracts `rate` times the centered signs of the gradient. The learning rate and weight decay do not apply.
std::shared_ptr<const UpdateRule> expert_bias_rule(double rate);
bool is_expert_bias_rule(const UpdateRule& rule);

}  // namespace rhea
