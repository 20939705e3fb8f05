// NCCL without a transport. The operations of a group are one launch, as they are in NCCL.
#include "tests/null_cuda/null_cuda.h"

#include <array>
#include <utility>

namespace null_cuda {

struct Communicator {
  int size;
  int rank;
};

using UniqueId = std::array<char, 128>;

namespace {

struct Group {
  int depth = 0;
  const char* operation = nullptr;
};

Group& open_group() {
  thread_local Group group;
  return group;
}

void hang_if_due() {
  static std::atomic<std::int64_t> collectives = 0;
  if (++collectives != setting("NULL_CUDA_HANG_AT", 0)) {
    return;
  }
  if (setting("RANK", 0) == 1) {
    this_thread().hangs = true;
  } else {
    streams_are_blocked() = true;
  }
}

int enqueue(const char* operation) {
  if (open_group().depth > 0) {
    open_group().operation = operation;
    return 0;
  }
  log_event(std::string("nccl ") + operation);
  hang_if_due();
  return 0;
}

}  // namespace

#define NULL_CUDA_ENQUEUES(operation) \
  extern "C" int nccl##operation() {  \
    return enqueue(#operation);       \
  }

NULL_CUDA_ENQUEUES(AllGather)
NULL_CUDA_ENQUEUES(AlltoAll)
NULL_CUDA_ENQUEUES(Bcast)
NULL_CUDA_ENQUEUES(Broadcast)
NULL_CUDA_ENQUEUES(Recv)
NULL_CUDA_ENQUEUES(ReduceScatter)
NULL_CUDA_ENQUEUES(Send)
NULL_CUDA_SUCCEEDS(ncclCommDestroy)
NULL_CUDA_SUCCEEDS(ncclCommFinalize)

extern "C" {

// Sums of one int32 or of doubles are right if all ranks have the same, as when they count themselves.
int ncclAllReduce(const void* from, void* to, std::size_t count, int type, int /*op*/, const Communicator* communicator) {
  constexpr int kInt32 = 2;
  constexpr int kFloat64 = 8;
  if (type == kInt32 && count == 1) {
    *static_cast<int*>(to) = *static_cast<const int*>(from) * communicator->size;
  }
  for (std::size_t i = 0; type == kFloat64 && i < count; ++i) {
    static_cast<double*>(to)[i] = static_cast<const double*>(from)[i] * communicator->size;
  }
  return enqueue("AllReduce");
}

int ncclGroupStart() {
  ++open_group().depth;
  return 0;
}

int ncclGroupEnd() {
  Group& group = open_group();
  --group.depth;
  return group.operation != nullptr ? enqueue(std::exchange(group.operation, nullptr)) : 0;
}

int ncclGetUniqueId(UniqueId* id) {
  id->fill(1);
  return 0;
}

int ncclCommInitRankConfig(Communicator** communicator, int size, UniqueId /*id*/, int rank) {
  log_event("communicator");
  *communicator = new Communicator{.size = size, .rank = rank};
  return 0;
}

int ncclCommCount(const Communicator* communicator, int* size) {
  *size = communicator->size;
  return 0;
}

int ncclCommUserRank(const Communicator* communicator, int* rank) {
  *rank = communicator->rank;
  return 0;
}

int ncclCommGetAsyncError(const Communicator* /*communicator*/, int* error) {
  *error = 0;
  return 0;
}

int ncclCommAbort() {
  streams_are_blocked() = false;
  streams_are_blocked().notify_all();
  return 0;
}

}  // extern "C"
}  // namespace null_cuda
