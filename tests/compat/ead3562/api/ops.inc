#if (!defined(SECTION) || SECTION == 82)
#include <rhea/ops/attention.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(&rhea::ops::causal_attention));
VALID(rhea::ops::causal_attention(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(&rhea::ops::cached_attention));
VALID(rhea::ops::cached_attention(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 83)
#include <rhea/ops/cross_entropy.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, std::int64_t)>>(&rhea::ops::linear_cross_entropy));
VALID(rhea::ops::linear_cross_entropy(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, std::int64_t)>>(&rhea::ops::token_logprobs));
VALID(rhea::ops::token_logprobs(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>()));
static_assert(sizeof(rhea::ops::VocabularySlice) > 0);
SAME(decltype(rhea::ops::VocabularySlice::first), std::int64_t);
SAME(decltype(rhea::ops::VocabularySlice::total), std::int64_t);
SAME(decltype(rhea::ops::VocabularySlice::ranks), int);
SAME(decltype(rhea::ops::VocabularySlice::all_gather), std::function<at::Tensor (const at::Tensor &)>);
VALID(rhea::ops::VocabularySlice{.first = value<std::int64_t>(), .total = value<std::int64_t>(), .ranks = value<int>(), .all_gather = value<std::function<at::Tensor (const at::Tensor &)>>()});
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, const VocabularySlice &, std::int64_t)>>(&rhea::ops::linear_cross_entropy));
VALID(rhea::ops::linear_cross_entropy(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>(), value<const VocabularySlice &>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, const VocabularySlice &, std::int64_t)>>(&rhea::ops::token_logprobs));
VALID(rhea::ops::token_logprobs(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>(), value<const VocabularySlice &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 84)
#include <rhea/ops/device/host_copy.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, at::Device)>>(&rhea::ops::to_device));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &)>>(&rhea::ops::with_host_copy));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &)>>(&rhea::ops::on_host));
LINKS(static_cast<Pointer<std::any *(const at::Tensor &)>>(&rhea::ops::derived_slot));
}
#endif

#if (!defined(SECTION) || SECTION == 85)
#include <rhea/ops/gradient.h>
namespace rhea::ops {
SAME(rhea::ops::Backward, std::function<std::vector<at::Tensor> (at::TensorList)>);
LINKS(static_cast<Pointer<bool(at::TensorList)>>(&rhea::ops::needs_gradient));
LINKS(static_cast<Pointer<bool()>>(&rhea::ops::is_inference));
LINKS(static_cast<Pointer<std::vector<at::Tensor>(const char *, at::TensorList, std::vector<at::Tensor>, Backward)>>(&rhea::ops::with_gradient));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, std::function<void ()>)>>(&rhea::ops::when_backward));
static_assert(sizeof(rhea::ops::Recomputable) > 0);
SAME(decltype(rhea::ops::Recomputable::tensor), at::Tensor);
SAME(decltype(rhea::ops::Recomputable::recompute), std::function<at::Tensor ()>);
LINKS(&construct<rhea::ops::Recomputable, at::Tensor, std::function<at::Tensor ()>>);
VALID(new rhea::ops::Recomputable(value<at::Tensor>()));
LINKS(static_cast<Member<rhea::ops::Recomputable, const at::Tensor &() const>>(&rhea::ops::Recomputable::operator const at::Tensor &));
LINKS(static_cast<Pointer<Recomputable(const char *, at::TensorList, const std::function<at::Tensor ()> &, Backward)>>(&rhea::ops::recomputable));
LINKS(static_cast<Pointer<at::Tensor(std::function<at::Tensor (const at::Tensor &)>, const at::Tensor &)>>(&rhea::ops::checkpoint));
}
#endif

#if (!defined(SECTION) || SECTION == 86)
#include <rhea/ops/kl_divergence.h>
namespace rhea::ops {
static_assert(sizeof(rhea::ops::LazyLogits) > 0);
SAME(decltype(rhea::ops::LazyLogits::hidden), at::Tensor);
SAME(decltype(rhea::ops::LazyLogits::head), Weight);
VALID(rhea::ops::LazyLogits{.hidden = value<at::Tensor>(), .head = value<Weight>()});
static_assert(sizeof(rhea::ops::KlOptions) > 0);
SAME(decltype(rhea::ops::KlOptions::is_reverse), bool);
SAME(decltype(rhea::ops::KlOptions::temperature), double);
VALID(rhea::ops::KlOptions{.is_reverse = value<bool>(), .temperature = value<double>()});
static_assert(sizeof(rhea::ops::KlDivergence) > 0);
SAME(decltype(rhea::ops::KlDivergence::loss), at::Tensor);
SAME(decltype(rhea::ops::KlDivergence::forward), at::Tensor);
SAME(decltype(rhea::ops::KlDivergence::reverse), at::Tensor);
VALID(rhea::ops::KlDivergence{.loss = value<at::Tensor>(), .forward = value<at::Tensor>(), .reverse = value<at::Tensor>()});
LINKS(static_cast<Pointer<KlDivergence(const LazyLogits &, const LazyLogits &, const at::Tensor &, const KlOptions &)>>(&rhea::ops::linear_kl_divergence));
}
#endif

#if (!defined(SECTION) || SECTION == 87)
#include <rhea/ops/linear.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const Recomputable &, const Weight &, const at::Tensor &, const LowRank *)>>(&rhea::ops::linear));
VALID(rhea::ops::linear(value<const Recomputable &>(), value<const Weight &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 88)
#include <rhea/ops/norm.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<Recomputable(const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::rms_norm));
LINKS(static_cast<Pointer<Recomputable(const at::Tensor &, const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::layer_norm));
}
#endif

#if (!defined(SECTION) || SECTION == 89)
#include <rhea/ops/reference.h>
namespace rhea::ops::reference {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::causal_attention));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::reference::rms_norm));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::reference::layer_norm));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &)>>(&rhea::ops::reference::gelu_tanh));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t, RopeLayout)>>(&rhea::ops::reference::rotary_embedding));
VALID(rhea::ops::reference::rotary_embedding(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<std::int64_t>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::swiglu));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::linear));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(&rhea::ops::reference::linear_cross_entropy));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::embedding));
}
#endif
