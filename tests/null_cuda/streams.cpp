// Streams and events are always complete, except behind a collective that another rank never starts.
#include "tests/null_cuda/null_cuda.h"

namespace null_cuda {
namespace {

constexpr int kNotReady = 600;

int create(void** handle) {
  *handle = new_handle();
  return 0;
}

int synchronize() {
  log_event("sync");
  streams_are_blocked().wait(true);
  return 0;
}

}  // namespace

std::atomic<bool>& streams_are_blocked() {
  static std::atomic<bool> are_blocked = false;
  return are_blocked;
}

NULL_CUDA_SUCCEEDS(cudaEventDestroy)
NULL_CUDA_SUCCEEDS(cudaEventRecord)
NULL_CUDA_SUCCEEDS(cudaEventRecordWithFlags)
NULL_CUDA_SUCCEEDS(cudaStreamDestroy)
NULL_CUDA_SUCCEEDS(cudaStreamWaitEvent)
NULL_CUDA_SUCCEEDS(cudaThreadExchangeStreamCaptureMode)

extern "C" {

int cudaEventCreate(void** handle) {
  return create(handle);
}

int cudaEventCreateWithFlags(void** handle) {
  return create(handle);
}

int cudaStreamCreateWithFlags(void** handle) {
  return create(handle);
}

int cudaStreamCreateWithPriority(void** handle) {
  return create(handle);
}

int cudaDeviceSynchronize() {
  return synchronize();
}

int cudaEventSynchronize() {
  return synchronize();
}

int cudaStreamSynchronize() {
  return synchronize();
}

int cudaEventQuery() {
  return streams_are_blocked() ? kNotReady : 0;
}

int cudaStreamQuery() {
  return cudaEventQuery();
}

int cudaDeviceGetStreamPriorityRange(int* least, int* greatest) {
  *least = 0;
  *greatest = -5;
  return 0;
}

int cudaStreamIsCapturing(void* /*stream*/, int* status) {
  *status = 0;
  return 0;
}

int cudaStreamGetCaptureInfo(void* stream, int* status) {
  return cudaStreamIsCapturing(stream, status);
}

}  // extern "C"
}  // namespace null_cuda
