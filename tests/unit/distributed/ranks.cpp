#include "ranks.h"

#include "rhea/core/socket.h"

#include <gtest/gtest.h>

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

namespace rhea {
namespace {

void become_rank(int rank, int size, int port) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  const auto set = [](const char* name, const std::string& value) { setenv(name, value.c_str(), 1); };
  set("RANK", std::to_string(rank));
  set("LOCAL_RANK", std::to_string(rank));
  set("WORLD_SIZE", std::to_string(size));
  set("MASTER_ADDR", "127.0.0.1");
  set("MASTER_PORT", std::to_string(port));
}

bool is_single_threaded() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {}) == 1;
}

[[noreturn]] void run_and_exit(const std::function<void()>& body) {
  try {
    body();
  } catch (const std::exception& error) {
    ADD_FAILURE() << error.what();
  }
  std::fflush(stdout);
  std::_Exit(testing::Test::HasFailure() ? 1 : 0);
}

[[noreturn]] void restart_at(const std::string& test) {
  execl("/proc/self/exe", "rank", ("--gtest_filter=" + test).c_str(), "--gtest_brief=1", nullptr);
  _exit(127);
}

}  // namespace

std::vector<int> run_ranks(int size, const std::function<void()>& body) {
  if (std::getenv("WORLD_SIZE") != nullptr) {
    run_and_exit(body);
  }
  const testing::TestInfo& test = *testing::UnitTest::GetInstance()->current_test_info();
  const std::string name = std::string(test.test_suite_name()) + "." + test.name();
  const Socket reservation = reserve_port();
  const int port = port_of(reservation);
  // Loading libtorch again takes longer than most tests, but a fork has none of its parent's thread pools.
  const bool fork_suffices = is_single_threaded();
  std::fflush(stdout);
  std::vector<pid_t> processes;
  for (int rank = 0; rank < size; ++rank) {
    processes.push_back(fork());
    if (processes.back() == 0) {
      become_rank(rank, size, port);
      if (fork_suffices) {
        run_and_exit(body);
      }
      restart_at(name);
    }
  }
  std::vector<int> ends;
  for (const pid_t process : processes) {
    int status = 0;
    waitpid(process, &status, 0);
    ends.push_back(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
  }
  return ends;
}

}  // namespace rhea
