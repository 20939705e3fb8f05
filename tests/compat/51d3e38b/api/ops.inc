#if (!defined(SECTION) || SECTION == 86)
#include <rhea/ops/activation.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<Recomputable(const at::Tensor &)>>(&rhea::ops::gelu_tanh));
LINKS(static_cast<Pointer<Recomputable(const at::Tensor &, const at::Tensor &)>>(&rhea::ops::swiglu));
}
#endif

// rhea/ops/attention.h: as in ead3562

// rhea/ops/cross_entropy.h: as in ead3562

// rhea/ops/device/host_copy.h: as in ead3562

// rhea/ops/gradient.h: as in ead3562

// rhea/ops/kl_divergence.h: as in ead3562

// rhea/ops/linear.h: as in ead3562

// rhea/ops/norm.h: as in ead3562

// rhea/ops/reference.h: as in ead3562
