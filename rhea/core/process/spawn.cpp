#include "rhea/core/process/spawn.h"

#include "rhea/core/error.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>

namespace rhea {

int spawn_process(std::vector<std::string> command, const Descriptor& input, const Descriptor& output, int group) {
  std::vector<char*> arguments(command.size() + 1, nullptr);
  for (std::size_t i = 0; i < command.size(); ++i) {
    arguments[i] = command[i].data();
  }
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, input.get(), STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&files, output.get(), STDOUT_FILENO);
  sigset_t no_signals;
  sigemptyset(&no_signals);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &no_signals);
  posix_spawnattr_setpgroup(&attributes, group);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
  pid_t process = -1;
  const int error = posix_spawn(&process, arguments.front(), &files, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) {
    fail("cannot start {}: {}", command.front(), std::generic_category().message(error));
  }
  return process;
}

std::optional<std::string> output_of(std::vector<std::string> command) {
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) {
    fail("cannot open a pipe: {}", std::generic_category().message(errno));
  }
  const Descriptor reader(ends[0]);
  // In a group of its own, so that Ctrl-C, which asks the caller to stop in good order, does not make it fail.
  const int process = spawn_process(std::move(command), reader, Descriptor(ends[1]), /*group=*/0);
  std::string output;
  std::array<char, 1 << 16> piece = {};
  for (ssize_t count = 0; (count = TEMP_FAILURE_RETRY(read(reader.get(), piece.data(), piece.size()))) > 0;) {
    output.append(piece.data(), static_cast<std::size_t>(count));
  }
  int status = -1;
  TEMP_FAILURE_RETRY(waitpid(process, &status, 0));
  return status == 0 ? std::optional(std::move(output)) : std::nullopt;
}

}  // namespace rhea
