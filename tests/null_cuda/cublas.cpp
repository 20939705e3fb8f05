// A GEMM checks its leading dimensions, and logs its FLOPs and bytes.
#include "tests/null_cuda/null_cuda.h"

#include <memory>

namespace null_cuda {
namespace {

constexpr int kInvalidValue = 7;
constexpr int kFp32 = 0;  // every other cudaDataType here has 16 bits

std::int64_t element_bytes(int type) {
  return type == kFp32 ? 4 : 2;
}

void log_gemm(std::int64_t m, std::int64_t n, std::int64_t k, std::int64_t batch, int a_type, int c_type, float beta) {
  const std::int64_t flops = 2 * m * n * k * batch;
  const std::int64_t operands = element_bytes(a_type) * (m + n) * k;
  const std::int64_t result = element_bytes(c_type) * m * n * (beta == 0 ? 1 : 2);
  log_launch("gemm " + std::to_string(flops) + " " + std::to_string(batch * (operands + result)) + " " +
             std::to_string(element_bytes(a_type)));
}

}  // namespace

// Of cuBLASLt, through which libtorch adds a bias or a single row.
struct MatrixLayout {
  int type;
  std::int64_t rows;
  std::int64_t columns;
};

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
NULL_CUDA_SUCCEEDS(cublasLtMatmulDescCreate)
NULL_CUDA_SUCCEEDS(cublasLtMatmulDescDestroy)
NULL_CUDA_SUCCEEDS(cublasLtMatmulDescSetAttribute)
NULL_CUDA_SUCCEEDS(cublasLtMatmulPreferenceCreate)
NULL_CUDA_SUCCEEDS(cublasLtMatmulPreferenceDestroy)
NULL_CUDA_SUCCEEDS(cublasLtMatmulPreferenceSetAttribute)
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
  log_gemm(m, n, k, batch, a_type, c_type, *beta);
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

int cublasLtMatrixLayoutCreate(MatrixLayout** layout, int type, std::int64_t rows, std::int64_t columns) {
  *layout = std::make_unique<MatrixLayout>(MatrixLayout{.type = type, .rows = rows, .columns = columns}).release();
  return 0;
}

int cublasLtMatrixLayoutDestroy(MatrixLayout* layout) {
  const std::unique_ptr<MatrixLayout> owned(layout);
  return 0;
}

int cublasLtMatmulAlgoGetHeuristic(void* /*handle*/, void* /*operation*/, void* /*a*/, void* /*b*/, void* /*c*/, void* /*d*/,
                                   void* /*preference*/, int /*wanted*/, void* /*algorithms*/, int* found) {
  *found = 1;
  return 0;
}

int cublasLtMatmul(void* /*handle*/, void* /*operation*/, void* /*alpha*/, void* /*a*/, const MatrixLayout* a, void* /*b*/,
                   void* /*b_layout*/, const float* beta, void* /*c*/, const MatrixLayout* c) {
  log_gemm(c->rows, c->columns, a->rows * a->columns / c->rows, 1, a->type, c->type, *beta);
  return 0;
}

}  // extern "C"
}  // namespace null_cuda
