// A GEMM checks its leading dimensions, and logs its FLOPs and bytes.
#include "tests/null_cuda/null_cuda.h"

namespace null_cuda {
namespace {

constexpr int kInvalidValue = 7;
constexpr int kFp32 = 0;  // every other cudaDataType here has 16 bits

std::int64_t element_bytes(int type) {
  return type == kFp32 ? 4 : 2;
}

}  // namespace

#define NULL_CUDA_LAUNCHES(function) \
  extern "C" int function() {        \
    log_launch("kernel " #function); \
    return 0;                        \
  }

NULL_CUDA_LAUNCHES(cublasDotEx)
NULL_CUDA_LAUNCHES(cublasSdot_v2)
NULL_CUDA_LAUNCHES(cublasSgemv_v2)
NULL_CUDA_LAUNCHES(cublasStrsm_v2)
NULL_CUDA_LAUNCHES(cublasStrsmBatched)
NULL_CUDA_SUCCEEDS(cublasDestroy_v2)
NULL_CUDA_SUCCEEDS(cublasGetMathMode)
NULL_CUDA_SUCCEEDS(cublasGetPointerMode_v2)
NULL_CUDA_SUCCEEDS(cublasSetMathMode)
NULL_CUDA_SUCCEEDS(cublasSetPointerMode_v2)
NULL_CUDA_SUCCEEDS(cublasSetSmCountTarget)
NULL_CUDA_SUCCEEDS(cublasSetStream_v2)
NULL_CUDA_SUCCEEDS(cublasSetWorkspace_v2)

extern "C" {

int cublasCreate_v2(void** handle) {
  *handle = new_handle();
  return 0;
}

int cublasGemmStridedBatchedEx(void* /*handle*/, int transposes_a, int transposes_b, int m, int n, int k, const float* /*alpha*/,
                               void* /*a*/, int a_type, int lda, long /*a_stride*/, void* /*b*/, int /*b_type*/, int ldb,
                               long /*b_stride*/, const float* beta, void* /*c*/, int c_type, int ldc, long /*c_stride*/,
                               int batch) {
  const std::int64_t flops = std::int64_t{2} * m * n * k * batch;
  const std::int64_t operands = element_bytes(a_type) * (m + n) * k;
  const std::int64_t result = element_bytes(c_type) * m * n * (*beta == 0 ? 1 : 2);
  log_launch("gemm " + std::to_string(flops) + " " + std::to_string(batch * (operands + result)) + " " +
             std::to_string(element_bytes(a_type)));
  const bool is_valid = lda >= (transposes_a != 0 ? k : m) && ldb >= (transposes_b != 0 ? n : k) && ldc >= m;
  return is_valid ? 0 : kInvalidValue;
}

int cublasGemmEx(void* handle, int transposes_a, int transposes_b, int m, int n, int k, const float* alpha, void* a, int a_type,
                 int lda, void* b, int b_type, int ldb, const float* beta, void* c, int c_type, int ldc) {
  return cublasGemmStridedBatchedEx(handle, transposes_a, transposes_b, m, n, k, alpha, a, a_type, lda, 0, b, b_type, ldb, 0,
                                    beta, c, c_type, ldc, 0, 1);
}

int cublasSgemmStridedBatched(void* handle, int transposes_a, int transposes_b, int m, int n, int k, const float* alpha, void* a,
                              int lda, long a_stride, void* b, int ldb, long b_stride, const float* beta, void* c, int ldc,
                              long c_stride, int batch) {
  return cublasGemmStridedBatchedEx(handle, transposes_a, transposes_b, m, n, k, alpha, a, kFp32, lda, a_stride, b, kFp32, ldb,
                                    b_stride, beta, c, kFp32, ldc, c_stride, batch);
}

int cublasSgemm_v2(void* handle, int transposes_a, int transposes_b, int m, int n, int k, const float* alpha, void* a, int lda,
                   void* b, int ldb, const float* beta, void* c, int ldc) {
  return cublasGemmEx(handle, transposes_a, transposes_b, m, n, k, alpha, a, kFp32, lda, b, kFp32, ldb, beta, c, kFp32, ldc);
}

}  // extern "C"
}  // namespace null_cuda
