// Takes the place of librhea.so's measurements of the peak speed, which only the logged MFU depends on. Emulated, their large
// matmuls would take minutes, and would be counted as if the model had used the instructions.
#include "rhea/ops/peak_speed.h"

namespace rhea::ops {

constexpr double kAssumedFlops = 1e9;

double measure_gemm_peak(c10::Device /*device*/, c10::ScalarType /*dtype*/) {
  return kAssumedFlops;
}

double measure_integer_gemm_peak(MatmulFormat /*format*/) {
  return kAssumedFlops;
}

}  // namespace rhea::ops
