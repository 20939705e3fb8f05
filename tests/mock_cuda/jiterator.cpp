// ATen's jiterator, with the source text of Rhea's fused kernels compiled for the CPU.
#include "rhea/ops/device/fusions/jiterator.h"

#include "tests/mock_cuda/mock_cuda.h"

#include <ATen/ExpandUtils.h>
#include <ATen/OpMathType.h>
#include <ATen/ops/empty.h>

#include <cmath>

namespace mock_cuda {
namespace {

using std::exp;
#include "rhea/ops/device/fusions/dequantize_kernel.h"
#include "rhea/ops/device/fusions/dropout_kernel.h"
#include "rhea/ops/device/fusions/swiglu_kernel.h"

// `operands` are the inputs, then the outputs: contiguous, and of one shape and dtype.
template <class T>
std::vector<T*> pointers_to(at::TensorList operands) {
  std::vector<T*> pointers;
  for (const at::Tensor& operand : operands) {
    pointers.push_back(operand.data_ptr<T>());
  }
  return pointers;
}

void run_swiglu(at::TensorList operands, bool is_backward) {
  const auto x = pointers_to<float>(operands);
  for (std::int64_t i = 0, n = operands[0].numel(); i < n; ++i) {
    if (is_backward) {
      swiglu_backward<float>(x[0][i], x[1][i], x[2][i], x[3][i], x.at(4)[i]);
    } else {
      x.at(2)[i] = swiglu_forward<float>(x[0][i], x[1][i]);
    }
  }
}

void run_dropout(at::TensorList operands, at::ArrayRef<at::Scalar> s) {
  const auto x = pointers_to<int>(operands);
  for (std::int64_t i = 0, n = operands[0].numel(); i < n; ++i) {
    x.at(4)[i] = zero_dropped<int>(x[0][i], x[1][i], x[2][i], x[3][i], s[0].toLong(), s[1].toBool());
  }
}

template <class T>
void run_dequantize(at::TensorList operands, at::ArrayRef<at::Scalar> scalars) {
  const auto x = pointers_to<T>(operands);
  std::vector<int> s;
  for (const at::Scalar& scalar : scalars) {
    s.push_back(scalar.toInt());
  }
  for (std::int64_t i = 0, n = operands[0].numel(); i < n; ++i) {
    x.at(6)[i] =
        dequantize_pair<T>(x[0][i], x[1][i], x[2][i], x[3][i], x[4][i], x[5][i], s[0], s[1], s[2], s[3], s[4], s[5], s.at(6));
  }
}

void run_kernel(const std::string& function, at::TensorList operands, at::ArrayRef<at::Scalar> scalars) {
  if (function.starts_with("swiglu_")) {
    run_swiglu(operands, function == "swiglu_backward");
  } else if (function == "zero_dropped") {
    run_dropout(operands, scalars);
  } else if (function == "dequantize_pair" && operands[0].scalar_type() == at::kInt) {
    run_dequantize<int>(operands, scalars);
  } else {
    TORCH_CHECK(function == "dequantize_pair", "the mock lacks the kernel ", function);
    run_dequantize<std::int64_t>(operands, scalars);
  }
}

}  // namespace
}  // namespace mock_cuda

// As the real one, it rounds every input to the common dtype, and computes in fp32 if that has 16 bits.
c10::SmallVector<at::Tensor> at::cuda::CompileAndLaunchKernel(const std::string& source, const std::string& function, int outputs,
                                                              const c10::SmallVector<Tensor>& tensors,
                                                              const c10::SmallVector<Scalar>& scalars,
                                                              bool returns_by_reference) {
  using namespace mock_cuda;
  TORCH_CHECK(source.find(function + "(") != std::string::npos && tensors.size() <= 8 && returns_by_reference == (outputs > 1));
  if (variable_names("MOCK_CUDA_MISSING", function)) {
    throw std::runtime_error(source);
  }
  log_event(function);
  ScalarType common = tensors[0].scalar_type();
  std::vector<Tensor> operands;
  for (const Tensor& tensor : tensors) {
    common = c10::promoteTypes(common, tensor.scalar_type());
    operands.push_back(host_view(tensor));
  }
  operands = expand_outplace(operands);
  for (Tensor& operand : operands) {
    operand = operand.to(common).to(toOpMathType(common)).contiguous();
  }
  for (int i = 0; i < outputs; ++i) {
    operands.push_back(at::empty(operands[0].sizes(), operands[0].options()));
  }
  run_kernel(function, operands, scalars);
  c10::SmallVector<Tensor> results;
  for (const Tensor& output : TensorList(operands).slice(tensors.size())) {
    results.push_back(upload_as(output.mul_(static_cast<int>(wrong_factor(function))), tensors[0].options().dtype(common)));
  }
  return results;
}
