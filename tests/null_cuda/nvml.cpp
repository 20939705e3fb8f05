// The NVML functions that libtorch's allocator calls. They leave their results as they are: no fabric, and no other processes.
#include "tests/null_cuda/null_cuda.h"

NULL_CUDA_SUCCEEDS(nvmlInit_v2)
NULL_CUDA_SUCCEEDS(nvmlDeviceGetHandleByPciBusId_v2)
NULL_CUDA_SUCCEEDS(nvmlDeviceGetNvLinkRemoteDeviceType)
NULL_CUDA_SUCCEEDS(nvmlDeviceGetNvLinkRemotePciInfo_v2)
NULL_CUDA_SUCCEEDS(nvmlDeviceGetGpuFabricInfoV)
NULL_CUDA_SUCCEEDS(nvmlSystemGetCudaDriverVersion_v2)

extern "C" int nvmlDeviceGetComputeRunningProcesses(void* /*gpu*/, unsigned* count) {
  *count = 0;
  return 0;
}
