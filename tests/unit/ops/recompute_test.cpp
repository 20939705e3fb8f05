// Cheap ops compute their output again for the backward pass of the product that follows.
#include "compare.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/norm.h"

#include <ATen/ops/equal.h>
#include <c10/util/intrusive_ptr.h>
#include <gtest/gtest.h>

namespace rhea::ops {
namespace {

struct Case {
  const char* name;
  std::function<Recomputable(const at::Tensor&)> op;
};

std::vector<Case> cases(at::ScalarType dtype) {
  const at::Tensor weight = random_tensor({48}, 2), bias = random_tensor({48}, 3), up = random_tensor({5, 7, 48}, 4, dtype);
  return {{"rms_norm", [=](const at::Tensor& x) { return rms_norm(x, weight, 1e-5); }},
          {"layer_norm", [=](const at::Tensor& x) { return layer_norm(x, weight, bias, 1e-5); }},
          {"gelu_tanh", [](const at::Tensor& x) { return gelu_tanh(x); }},
          {"swiglu", [=](const at::Tensor& x) { return swiglu(x, up); }}};
}

// The gradient of a product's weight.
at::Tensor weight_gradient(const Recomputable& x) {
  const at::Tensor weight = random_tensor({33, 48}, 5).set_requires_grad(true);
  linear(x, weight).to(at::kFloat).square().sum().backward();
  return weight.grad();
}

TEST(Recomputable, HasTheSameBitsAgain) {
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    const at::Tensor input = random_tensor({5, 7, 48}, 1, dtype);
    for (const Case& c : cases(dtype)) {
      SCOPED_TRACE(c.name);
      const Recomputable made = c.op(input.detach().set_requires_grad(true)), kept(made.tensor.detach());
      EXPECT_TRUE(at::equal(made.recompute(), made.tensor.detach()));
      EXPECT_FALSE(made.recompute().requires_grad());
      EXPECT_TRUE(at::equal(weight_gradient(made), weight_gradient(kept)));
    }
  }
}

TEST(Recomputable, IsNotKeptByAProduct) {
  for (const Case& c : cases(at::kFloat)) {
    SCOPED_TRACE(c.name);
    const at::Tensor weight = random_tensor({33, 48}, 5).set_requires_grad(true);
    c10::weak_intrusive_ptr<c10::StorageImpl> memory(c10::intrusive_ptr<c10::StorageImpl>{});
    at::Tensor y;
    {
      const Recomputable x = c.op(random_tensor({5, 7, 48}, 1).set_requires_grad(true));
      memory = c10::weak_intrusive_ptr<c10::StorageImpl>(x.tensor.storage().getWeakStorageImpl());
      y = linear(x, weight);
      EXPECT_FALSE(memory.expired());
    }
    EXPECT_TRUE(memory.expired());
    y.sum().backward();
    EXPECT_TRUE(weight.grad().defined());
  }
}

}  // namespace
}  // namespace rhea::ops
