// Saves the tests the quarter of a second in which a program loads libtorch. Preload it into `rhea`, with RHEA_FORK_SERVERS
// naming a private folder.
//
// Where `rhea` would replace itself with a program, it asks a server instead: a process of that program that has stopped before
// main(). The server forks, and the fork runs main() with the client's arguments, environment, working directory and standard
// streams. There is one server for each program and each setting of the variables that libraries read while they load. The first
// client starts it, and it exits when idle.
//
// RHEA_FORK_PRELOAD is the program's own LD_PRELOAD. Such a library must not read its settings before main().
//
// The ranks of --nproc are clients too. SIGTERM is passed on, but no other signal, CPU affinity or resource limit.
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace {

using Main = int (*)(int, char**, char**);
using Descriptors = std::array<int, 4>;  // the standard streams and the working directory

constexpr const char* kServerVariable = "RHEA_IS_FORK_SERVER";
constexpr int kListener = STDIN_FILENO;  // in the server
constexpr int kIdleMillisecondsPerUse = 15'000;
constexpr int kLongestIdleMilliseconds = 180'000;
constexpr std::array kLoadTimePrefixes = {"ATEN_",   "CUDA_", "DNNL_", "GLIBC_",  "GOMP_",    "LD_",
                                          "MALLOC_", "MKL_",  "OMP_",  "ONEDNN_", "PYTORCH_", "TORCH_"};
constexpr std::size_t kLongestRequest = 1 << 16;

// Both are written once, before main(), by a hook that has no other way to pass them on.
Main program_main = nullptr;
pid_t first_process = 0;

// One packet: the descriptors, and the environment, an empty string and the arguments, each with its terminator.
class Request {
 public:
  explicit Request(std::string& arguments) : data_{arguments.data(), arguments.size()} {
    message_.msg_iov = &data_;
    message_.msg_iovlen = 1;
    message_.msg_control = control_.data();
    message_.msg_controllen = control_.size();
  }

  bool send(int connection, const Descriptors& descriptors) {
    cmsghdr* header = CMSG_FIRSTHDR(&message_);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(sizeof(descriptors));
    std::memcpy(CMSG_DATA(header), descriptors.data(), sizeof(descriptors));
    return sendmsg(connection, &message_, MSG_NOSIGNAL) > 0;
  }

  // Returns the size of the arguments.
  std::size_t receive(int connection, Descriptors& descriptors) {
    const ssize_t size = recvmsg(connection, &message_, 0);
    if (size <= 0) {
      _exit(1);
    }
    std::memcpy(descriptors.data(), CMSG_DATA(CMSG_FIRSTHDR(&message_)), sizeof(descriptors));
    return size;
  }

 private:
  iovec data_;
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(Descriptors))> control_{};
  msghdr message_{};
};

[[noreturn]] void run_program(int connection) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  std::string arguments(kLongestRequest, '\0');
  Descriptors descriptors{};
  const std::size_t size = Request(arguments).receive(connection, descriptors);
  for (int stream = 0; stream < 3; ++stream) {
    dup2(descriptors[stream], stream);
  }
  if (fchdir(descriptors.back()) != 0) {
    std::abort();
  }
  for (const int descriptor : descriptors) {
    close(descriptor);
  }
  close(connection);
  clearenv();
  std::size_t at = 0;
  for (; arguments[at] != '\0'; at = arguments.find('\0', at) + 1) {
    putenv(&arguments[at]);
  }
  std::vector<char*> argv;
  for (++at; at < size; at = arguments.find('\0', at) + 1) {
    argv.push_back(&arguments[at]);
  }
  argv.push_back(nullptr);
  std::exit(program_main(static_cast<int>(argv.size()) - 1, argv.data(), environ));
}

// Sends the client the program's process id, and later its wait status. If the client goes away, the program is killed.
[[noreturn]] void supervise(int connection) {
  dup2(STDOUT_FILENO, kListener);  // which must close when the server exits
  const pid_t program = fork();
  if (program < 0) {
    _exit(1);
  }
  if (program == 0) {
    run_program(connection);
  }
  send(connection, &program, sizeof(program), MSG_NOSIGNAL);
  std::thread([connection] {
    pollfd hangup{connection, POLLRDHUP, 0};
    poll(&hangup, 1, -1);
    _exit(1);
  }).detach();
  int status = 0;
  if (waitpid(program, &status, 0) == program) {
    send(connection, &status, sizeof(status), MSG_NOSIGNAL);
  }
  _exit(0);
}

int serve(int /*argc*/, char** /*argv*/, char** /*environment*/) {
  pollfd listener{kListener, POLLIN, 0};
  int idle = kIdleMillisecondsPerUse;
  while (poll(&listener, 1, idle) > 0) {
    idle = std::min(idle + kIdleMillisecondsPerUse, kLongestIdleMilliseconds);
    const int connection = accept(kListener, nullptr, nullptr);
    if (connection >= 0 && fork() == 0) {
      supervise(connection);
    }
    close(connection);
    while (waitpid(-1, nullptr, WNOHANG) > 0) {  // ignoring SIGCHLD instead would hide their CPU time
    }
  }
  _exit(0);
}

std::string joined(char* const* strings) {
  std::string text;
  for (; *strings != nullptr; ++strings) {
    text.append(*strings, std::strlen(*strings) + 1);
  }
  return text;
}

std::string load_time_variables() {
  std::vector<std::string_view> variables;
  for (char* const* each = environ; *each != nullptr; ++each) {
    const std::string_view variable = *each;
    if (std::ranges::any_of(kLoadTimePrefixes, [variable](const char* prefix) { return variable.starts_with(prefix); })) {
      variables.push_back(variable);
    }
  }
  std::ranges::sort(variables);
  std::string text;
  for (const std::string_view variable : variables) {
    text.append(variable).append("\n");
  }
  return text;
}

void add_own_library_to_preload() {
  Dl_info library{};
  dladdr(&first_process, &library);
  std::string libraries = library.dli_fname;
  if (const char* others = std::getenv("LD_PRELOAD")) {
    libraries = std::string(others) + ":" + libraries;  // they may wrap fsync()
  }
  setenv("LD_PRELOAD", libraries.c_str(), 1);
}

void start_server(const char* program, const sockaddr_un& address) {
  const int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  unlink(address.sun_path);
  const bool listens =
      bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 && listen(listener, 8) == 0;
  if (listens && fork() == 0) {
    setsid();
    const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    dup2(listener, kListener);
    dup2(null, STDOUT_FILENO);
    dup2(null, STDERR_FILENO);
    add_own_library_to_preload();
    setenv(kServerVariable, "1", 1);
    if (chdir("/") == 0) {
      execl(program, program, nullptr);
    }
    _exit(1);
  }
  close(listener);
}

// Returns a connection that a server has accepted, or -1. `process` becomes the fork that will run the program.
int connect_to(const sockaddr_un& address, pid_t& process) {
  const int connection = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (connect(connection, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 &&
      read(connection, &process, sizeof(process)) == sizeof(process)) {
    return connection;
  }
  close(connection);
  return -1;
}

sigset_t only_sigterm() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  return signals;
}

// When one rank has failed, the launcher stops the others with a SIGTERM that carries a value. The signal must be blocked.
void pass_on_sigterm(pid_t program) {
  std::thread([signals = only_sigterm(), program] {
    while (true) {
      siginfo_t request{};
      if (sigwaitinfo(&signals, &request) != SIGTERM) {
        continue;
      }
      if (request.si_code == SI_QUEUE) {
        sigqueue(program, SIGTERM, request.si_value);
      } else {
        kill(program, SIGTERM);
      }
    }
  }).detach();
}

[[noreturn]] void exit_as_the_program_does(int connection) {
  int status = 0;
  if (read(connection, &status, sizeof(status)) != sizeof(status)) {
    std::abort();
  }
  if (WIFSIGNALED(status)) {
    std::signal(WTERMSIG(status), SIG_DFL);
    std::raise(WTERMSIG(status));
    _exit(128 + WTERMSIG(status));  // the signal is blocked
  }
  _exit(WEXITSTATUS(status));
}

// Returns only if no server can run the program.
void run_in_server(const std::string& folder, const char* program, std::string arguments) {
  const std::string path = folder + "/" + std::to_string(std::hash<std::string>()(program + load_time_variables()));
  sockaddr_un address{AF_UNIX, {}};
  if (path.size() >= sizeof(address.sun_path) || arguments.size() > kLongestRequest) {
    return;
  }
  path.copy(address.sun_path, path.size());
  pid_t process = 0;
  int connection = connect_to(address, process);
  if (connection < 0) {
    start_server(program, address);
    connection = connect_to(address, process);
  }
  const Descriptors descriptors = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, open(".", O_PATH | O_CLOEXEC)};
  const sigset_t sigterm = only_sigterm();
  sigset_t earlier_mask;
  pthread_sigmask(SIG_BLOCK, &sigterm, &earlier_mask);  // before the program can say that it is ready
  if (connection >= 0 && Request(arguments).send(connection, descriptors)) {
    pass_on_sigterm(process);
    exit_as_the_program_does(connection);
  }
  pthread_sigmask(SIG_SETMASK, &earlier_mask, nullptr);
}

}  // namespace

extern "C" int execv(const char* program, char* const* argv) noexcept {
  const char* folder = std::getenv("RHEA_FORK_SERVERS");
  const bool is_built_in = std::strstr(program, "/bin/rhea-") != nullptr || std::string_view(program).ends_with("_runner");
  const bool is_launcher_or_rank = getpid() == first_process || getppid() == first_process;
  if (folder != nullptr && is_built_in && is_launcher_or_rank) {
    run_in_server(folder, program, joined(environ) + '\0' + joined(argv));
  }
  return execve(program, argv, environ);
}

// A tiny run syncs about 60 times, which only a power failure could reveal. Programs that are not forked do wait for the disk.
extern "C" int fsync(int descriptor) {
  return fcntl(descriptor, F_GETFD) < 0 ? -1 : 0;
}

// NOLINTNEXTLINE(bugprone-reserved-identifier): it wraps glibc's
extern "C" int __libc_start_main(Main entry, int argc, char** argv, void* init, void* fini, void* loader_fini, void* stack_end) {
  program_main = entry;
  if (std::getenv(kServerVariable) != nullptr) {
    entry = serve;
  } else {
    first_process = getpid();
  }
  unsetenv(kServerVariable);
  unsetenv("LD_PRELOAD");
  if (const char* libraries = std::getenv("RHEA_FORK_PRELOAD")) {
    setenv("LD_PRELOAD", libraries, 1);
  }
  const auto start = reinterpret_cast<decltype(&__libc_start_main)>(dlsym(RTLD_NEXT, "__libc_start_main"));
  return start(entry, argc, argv, init, fini, loader_fini, stack_end);
}
