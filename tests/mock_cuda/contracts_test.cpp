// What libtorch's CUDA ops accept and reject. It runs on the mock and, in the long suite, on the real ops, so the two agree.
#include <ATen/ops/_efficient_attention_forward.h>
#include <ATen/ops/_flash_attention_forward.h>
#include <ATen/ops/_fused_rms_norm.h>
#include <ATen/ops/addmm.h>
#include <ATen/ops/mm.h>
#include <ATen/ops/native_layer_norm.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

namespace {

at::Tensor gpu_zeros(at::IntArrayRef shape, at::ScalarType dtype = at::kHalf) {
  return at::zeros(shape, at::TensorOptions(dtype).device(at::kCUDA));
}

at::Tensor one_span(const at::Tensor& x, at::ScalarType dtype = at::kInt) {
  return at::tensor({std::int64_t{0}, x.size(-3)}).to(at::kCUDA, dtype);
}

void flash(const at::Tensor& query, const at::Tensor& key, at::ScalarType offsets = at::kInt) {
  at::_flash_attention_forward(query, key, key, one_span(query, offsets), one_span(key, offsets), query.size(0), key.size(0), 0.0,
                               true, false);
}

void efficient(const at::Tensor& query, const at::Tensor& key, at::ScalarType offsets = at::kInt) {
  at::_efficient_attention_forward(query, key, key, {}, one_span(query, offsets), one_span(key, offsets), query.size(1),
                                   key.size(1), 0.0, 2);
}

TEST(Contracts, NormsNeedWeightsOfTheInputDtype) {
  const at::Tensor x = gpu_zeros({3, 8});
  const at::Tensor wide = gpu_zeros({8}, at::kFloat);
  EXPECT_EQ(std::get<1>(at::_fused_rms_norm(x, {8}, x[0], 1e-5)).scalar_type(), at::kFloat);
  EXPECT_THROW(at::_fused_rms_norm(x, {8}, wide, 1e-5), c10::Error);
  EXPECT_NO_THROW(at::native_layer_norm(x, {8}, x[0], x[0], 1e-5));
  EXPECT_THROW(at::native_layer_norm(x, {8}, wide, wide, 1e-5), c10::Error);
}

TEST(Contracts, MatmulsWidenOnlyTheirResult) {
  at::Tensor x = gpu_zeros({8, 8});
  at::Tensor sums = gpu_zeros({8, 8}, at::kFloat);
  EXPECT_NO_THROW(at::addmm_out(sums, sums, x, x, at::kFloat));
  EXPECT_THROW(at::addmm_out(x, sums, x, x, at::kFloat), c10::Error);
  EXPECT_THROW(at::mm(x, sums, at::kFloat), c10::Error);
  EXPECT_THROW(sums.addmm_(x, x), c10::Error);
}

TEST(Contracts, FlashAttention) {
  EXPECT_NO_THROW(flash(gpu_zeros({3, 4, 16}), gpu_zeros({9, 2, 16})));
  EXPECT_THROW(flash(gpu_zeros({3, 4, 16}), gpu_zeros({9, 2, 16}), at::kLong), c10::Error);
  for (const at::Tensor& x :
       {gpu_zeros({3, 2, 16}, at::kFloat), gpu_zeros({3, 2, 36}), gpu_zeros({3, 2, 512}), gpu_zeros({3, 16, 2}).mT()}) {
    EXPECT_THROW(flash(x, x), c10::Error) << x.sizes();
  }
}

TEST(Contracts, EfficientAttention) {
  EXPECT_NO_THROW(efficient(gpu_zeros({1, 3, 2, 512}, at::kFloat), gpu_zeros({1, 9, 2, 512}, at::kFloat)));
  EXPECT_THROW(efficient(gpu_zeros({1, 3, 4, 16}), gpu_zeros({1, 9, 2, 16})), c10::Error);
  EXPECT_THROW(efficient(gpu_zeros({2, 3, 2, 16}), gpu_zeros({2, 9, 2, 16})), c10::Error);
  EXPECT_THROW(efficient(gpu_zeros({1, 3, 2, 16}), gpu_zeros({1, 9, 2, 16}), at::kLong), c10::Error);
}

}  // namespace
