#include "rhea/ft/replicas/memory_holder.h"

#include "rhea/core/system_calls.h"

#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstddef>
#include <cstdint>

namespace rhea {
namespace {

constexpr std::size_t kStack = 64 << 10;

// Shares all variables with the process that it waits for, errno too, so it makes system calls only. It is told of the end of
// each thread that it belongs to; the last one closes the connections.
int hold(void* parent) {
  if (syscall(kSysCloseRange, 0U, ~0U, 0U) != 0) {  // before Linux 5.9; it would keep the connections open
    syscall(SYS_exit_group, 0);
  }
  prctl(PR_SET_PDEATHSIG, SIGUSR1);
  const std::uint64_t signals = std::uint64_t{1} << (SIGUSR1 - 1);
  while (getppid() == *static_cast<const pid_t*>(parent)) {
    syscall(SYS_rt_sigtimedwait, &signals, nullptr, nullptr, sizeof signals);
  }
  syscall(SYS_exit_group, 0);
  return 0;
}

}  // namespace

MemoryHolder::MemoryHolder()
    : stack_(mmap(nullptr, kStack, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0)) {
  if (stack_ == MAP_FAILED) {
    return;
  }
  // Signals to the whole process group must not run this process's handlers a second time.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  process_ = clone(hold, static_cast<std::byte*>(stack_) + kStack, CLONE_VM | SIGCHLD, &parent_);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

MemoryHolder::~MemoryHolder() {
  if (process_ > 0) {
    kill(process_, SIGKILL);
    waitpid(process_, nullptr, 0);
  }
  if (stack_ != MAP_FAILED) {
    munmap(stack_, kStack);
  }
}

}  // namespace rhea
