// The binary operators of <ATen/TensorOperators.h>, which would more than double a recipe's compile time by declaring all of
// ATen. These are templates, so a file may include both headers in any order: overload resolution then prefers ATen's.
#pragma once

#include <ATen/core/Tensor.h>

namespace at {

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are names
#define RHEA_TENSOR_OPERATOR(op, method, with_scalar_first) \
  template <class = void>                                   \
  Tensor operator op(const Tensor& x, const Tensor& y) {    \
    return x.method(y);                                     \
  }                                                         \
  template <class = void>                                   \
  Tensor operator op(const Tensor& x, const Scalar& y) {    \
    return x.method(y);                                     \
  }                                                         \
  template <class = void>                                   \
  Tensor operator op(const Scalar& x, const Tensor& y) {    \
    return with_scalar_first;                               \
  }
// NOLINTEND(bugprone-macro-parentheses)

RHEA_TENSOR_OPERATOR(+, add, y.add(x))
RHEA_TENSOR_OPERATOR(-, sub, y.new_full(y.sizes(), x).sub_(y))
RHEA_TENSOR_OPERATOR(*, mul, y.mul(x))
RHEA_TENSOR_OPERATOR(/, div, y.new_full(y.sizes(), x).div_(y))
RHEA_TENSOR_OPERATOR(%, remainder, y.new_full(y.sizes(), x).remainder_(y))
RHEA_TENSOR_OPERATOR(&, bitwise_and, y.bitwise_and(x))
RHEA_TENSOR_OPERATOR(|, bitwise_or, y.bitwise_or(x))
RHEA_TENSOR_OPERATOR(^, bitwise_xor, y.bitwise_xor(x))
RHEA_TENSOR_OPERATOR(<, lt, y.gt(x))
RHEA_TENSOR_OPERATOR(<=, le, y.ge(x))
RHEA_TENSOR_OPERATOR(>, gt, y.lt(x))
RHEA_TENSOR_OPERATOR(>=, ge, y.le(x))
RHEA_TENSOR_OPERATOR(==, eq, y.eq(x))
RHEA_TENSOR_OPERATOR(!=, ne, y.ne(x))

#undef RHEA_TENSOR_OPERATOR

}  // namespace at
