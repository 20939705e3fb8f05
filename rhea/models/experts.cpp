#include "rhea/models/experts.h"

#include "rhea/ops/activation.h"
#include "rhea/ops/grouped_linear.h"

namespace rhea {

at::Tensor Experts::compute(const ops::Recomputable& tokens, std::span<const std::int64_t> counts) const {
  const at::Tensor gate = ops::grouped_linear(tokens, w1->weight(), counts),
                   up = ops::grouped_linear(tokens, w3->weight(), counts);
  return ops::grouped_linear(ops::swiglu(gate, up), w2->weight(), counts);
}

}  // namespace rhea
