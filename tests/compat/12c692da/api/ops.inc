// rhea/ops/activation.h: as in 51d3e38b

// rhea/ops/attention.h: as in ead3562

// rhea/ops/cross_entropy.h: as in ead3562

// rhea/ops/device/host_copy.h: as in ead3562

// rhea/ops/gradient.h: as in ead3562

// rhea/ops/kl_divergence.h: as in ead3562

// rhea/ops/linear.h: as in ead3562

// rhea/ops/norm.h: as in ead3562

// rhea/ops/reference.h: as in ead3562

#if (!defined(SECTION) || SECTION == 105)
#include <rhea/ops/rotary_embedding.h>
namespace rhea::ops {
static_assert(sizeof(rhea::ops::LinearScaling) > 0);
SAME(decltype(rhea::ops::LinearScaling::factor), double);
LINKS(static_cast<Member<rhea::ops::LinearScaling, bool(const LinearScaling &) const>>(&rhea::ops::LinearScaling::operator==));
VALID(rhea::ops::LinearScaling{.factor = value<double>()});
static_assert(sizeof(rhea::ops::Llama3Scaling) > 0);
SAME(decltype(rhea::ops::Llama3Scaling::factor), double);
SAME(decltype(rhea::ops::Llama3Scaling::low_freq_factor), double);
SAME(decltype(rhea::ops::Llama3Scaling::high_freq_factor), double);
SAME(decltype(rhea::ops::Llama3Scaling::original_max_position), std::int64_t);
LINKS(static_cast<Member<rhea::ops::Llama3Scaling, bool(const Llama3Scaling &) const>>(&rhea::ops::Llama3Scaling::operator==));
VALID(rhea::ops::Llama3Scaling{.factor = value<double>(), .low_freq_factor = value<double>(), .high_freq_factor = value<double>(), .original_max_position = value<std::int64_t>()});
static_assert(sizeof(rhea::ops::YarnScaling) > 0);
SAME(decltype(rhea::ops::YarnScaling::factor), double);
SAME(decltype(rhea::ops::YarnScaling::beta_fast), double);
SAME(decltype(rhea::ops::YarnScaling::beta_slow), double);
SAME(decltype(rhea::ops::YarnScaling::original_max_position), std::int64_t);
LINKS(static_cast<Member<rhea::ops::YarnScaling, bool(const YarnScaling &) const>>(&rhea::ops::YarnScaling::operator==));
VALID(rhea::ops::YarnScaling{.factor = value<double>(), .beta_fast = value<double>(), .beta_slow = value<double>(), .original_max_position = value<std::int64_t>()});
static_assert(sizeof(rhea::ops::FactorScaling) > 0);
SAME(decltype(rhea::ops::FactorScaling::short_factors), std::vector<double>);
SAME(decltype(rhea::ops::FactorScaling::long_factors), std::vector<double>);
SAME(decltype(rhea::ops::FactorScaling::original_max_position), std::int64_t);
LINKS(static_cast<Member<rhea::ops::FactorScaling, bool(const FactorScaling &) const>>(&rhea::ops::FactorScaling::operator==));
VALID(rhea::ops::FactorScaling{.short_factors = value<std::vector<double>>(), .long_factors = value<std::vector<double>>(), .original_max_position = value<std::int64_t>()});
SAME(rhea::ops::RopeScaling, std::variant<std::monostate, LinearScaling, Llama3Scaling, YarnScaling, FactorScaling>);
static_assert(sizeof(rhea::ops::RopeOptions) > 0);
SAME(decltype(rhea::ops::RopeOptions::theta), double);
SAME(decltype(rhea::ops::RopeOptions::scaling), RopeScaling);
SAME(decltype(rhea::ops::RopeOptions::rotated), std::int64_t);
SAME(decltype(rhea::ops::RopeOptions::magnitude), double);
LINKS(static_cast<Member<rhea::ops::RopeOptions, bool(const RopeOptions &) const>>(&rhea::ops::RopeOptions::operator==));
VALID(rhea::ops::RopeOptions{.theta = value<double>(), .scaling = value<RopeScaling>(), .rotated = value<std::int64_t>(), .magnitude = value<double>()});
VALID(rhea::ops::RopeLayout::kNeighbours);
VALID(rhea::ops::RopeLayout::kHalves);
LINKS(static_cast<Pointer<std::tuple<at::Tensor, at::Tensor>(std::int64_t, std::int64_t, const RopeOptions &, std::int64_t)>>(&rhea::ops::rope_tables));
VALID(rhea::ops::rope_tables(value<std::int64_t>(), value<std::int64_t>(), value<const RopeOptions &>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t, RopeLayout, at::Tensor *)>>(&rhea::ops::rotary_embedding));
VALID(rhea::ops::rotary_embedding(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<std::int64_t>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &, RopeLayout, at::Tensor *)>>(&rhea::ops::rotary_embedding_at));
VALID(rhea::ops::rotary_embedding_at(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>()));
}
#endif
