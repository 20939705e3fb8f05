// Prepares a process to compute on a CPU: call prepare_cpu() once, before its first tensor.
#pragma once

#include <cstdint>
#include <set>
#include <string>

namespace rhea::ops::cpu {

// Freed memory is kept for the next step: returning it to the system would cost a page fault and zeros for every 4 KiB, a quarter
// of the step of a model of 124 M with few tokens. (glibc; others stay as they are.)
// Denormal numbers count as zero: they are a hundred times slower.
// Includes share_cores().
void prepare_cpu(int processes = 1);

// As many threads as the process may use processor cores (num_usable_cores), unless OMP_NUM_THREADS says otherwise; `processes`
// that share them, including this one, get equal parts.
void share_cores(int processes);

// From now on libtorch takes its memory from an allocator that can reuse freed blocks. Up to glibc 2.37, posix_memalign(), which
// libtorch calls, asks the heap for more than it returns: a freed block is too small for the next one of the same size, and a
// training step, which allocates the same sizes over and over, leaves holes in the heap as large as its activations.
void use_reusing_allocator();

// Bytes of tensors that are not on the heap (large_blocks.h).
std::size_t allocated_in_large_blocks();

// Gives the memory of freed large tensors back to the system, before a phase that needs it for mapped files.
void trim_large_blocks();

// The CPUs that this process may run on, by its affinity, or OpenMP's places where it binds threads to them (OMP_PROC_BIND).
std::set<int> usable_cpus();

// The processor cores of usable_cpus, each counted once however many threads it runs, and not more than the control group's
// quota allows. At least 1.
int num_usable_cores();

// Returns how many threads a forward pass over `tokens` tokens keeps busy in a model of width `dim`: a power of two, at least 2.
// Every region wakes the whole team, so more threads would only cost time.
int useful_threads(std::int64_t dim, std::int64_t tokens);

// Returns the present thread count, lowered to useful_threads() unless OMP_NUM_THREADS is set.
int threads_for(std::int64_t dim, std::int64_t tokens);

// Lowers the process's thread count to threads_for(). Returns the count and its reason.
std::string fit_threads_to(std::int64_t dim, std::int64_t tokens);

// Returns the thread count that share_cores() left, and its reason: "4 (the control group's CPU quota)".
std::string describe_threads();

}  // namespace rhea::ops::cpu
