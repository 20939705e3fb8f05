#include "rhea/finetune/grpo/reward_program.h"

#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/spawn.h"
#include "rhea/core/stop_signal.h"

#include <fcntl.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <sys/wait.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>

namespace rhea {
namespace {

struct Pipe {
  Descriptor reader, writer;
};

Pipe open_pipe() {
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) {
    fail("grpo.reward_command: cannot open a pipe: {}", std::generic_category().message(errno));
  }
  return {.reader = Descriptor(ends[0]), .writer = Descriptor(ends[1])};
}

// A run may have moved to a machine without that directory.
std::string in_directory(const std::string& directory, const std::string& command) {
  if (!std::filesystem::is_directory(directory)) {
    log_warning("grpo.reward_directory = {} is not a directory, so grpo.reward_command starts in the current one", directory);
    return command;
  }
  std::string quoted;
  for (const char c : directory) {
    quoted += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
  }
  return fmt::format("CDPATH= cd -- '{}' || exit\n{}", quoted, command);
}

}  // namespace

std::string rollout_json_members(const Rollout& rollout) {
  return fmt::format(R"("prompt": {}, "completion": {}, "response": {}, "reference": {}, "truncated": {}, "tokens": [{}], )"
                     R"("columns": {})",
                     json_string(rollout.prompt), json_string(rollout.completion), json_string(rollout.response),
                     json_string(rollout.reference), rollout.is_truncated, fmt::join(rollout.tokens, ", "),
                     rollout.record.columns);
}

RewardProgram::RewardProgram(std::string command, double timeout_seconds, const std::string& directory)
    : command_(std::move(command)), timeout_seconds_(timeout_seconds) {
  survive_broken_connections();
  Pipe requests = open_pipe(), answers = open_pipe();
  // A scheduler sends its warning to every process of a job.
  process_ = spawn_process({"/bin/sh", "-c", "trap '' USR1; " + in_directory(directory, command_)}, requests.reader,
                           answers.writer, /*group=*/0);
  Pipe lifeline = open_pipe();
  watchdog_ = spawn_process({"/bin/sh", "-c", "trap '' HUP INT TERM USR1; read -r line; kill -s KILL 0"}, lifeline.reader,
                            lifeline.reader, process_);
  lifeline_ = std::move(lifeline.writer);
  input_ = std::move(requests.writer);
  output_ = std::move(answers.reader);
  fcntl(input_.get(), F_SETFL, O_NONBLOCK);
}

RewardProgram::~RewardProgram() {
  input_ = Descriptor();
  std::ignore = wait_for_exit();
  kill(-process_, SIGKILL);
  waitpid(process_, nullptr, 0);
  waitpid(watchdog_, nullptr, 0);
}

std::vector<double> RewardProgram::score(std::span<const Rollout> rollouts) {
  constexpr std::size_t kLongestLine = 1 << 20;
  constexpr const char* kTooManyLines = "printed more than one short line per completion. Print other output to stderr";
  // A line that is left from the last call would give every completion its neighbor's reward.
  if (pollfd left{.fd = output_.get(), .events = POLLIN, .revents = 0}; poll(&left, 1, 0) > 0 && (left.revents & POLLIN) != 0) {
    report(kTooManyLines);
  }
  std::string requests, received;
  for (const Rollout& rollout : rollouts) {
    requests += fmt::format(R"({{{}, "batch_size": {}}})", rollout_json_members(rollout), rollouts.size());
    requests += '\n';
  }
  std::string_view unsent = requests;
  std::vector<double> rewards;
  double deadline = monotonic_seconds() + timeout_seconds_;
  while (rewards.size() < rollouts.size() && received.size() < kLongestLine) {
    exchange(unsent, received, deadline);
    for (std::size_t end = received.find('\n'); end != std::string::npos; end = received.find('\n')) {
      rewards.push_back(parse_reward(received.substr(0, end)));
      received.erase(0, end + 1);
      deadline = monotonic_seconds() + timeout_seconds_;
    }
  }
  if (rewards.size() > rollouts.size() || !received.empty() || !unsent.empty()) {
    report(kTooManyLines);
  }
  return rewards;
}

// Writes and reads as far as the pipes allow. Doing one after the other would block both sides once a pipe is full.
void RewardProgram::exchange(std::string_view& unsent, std::string& received, double deadline) {
  constexpr int kPollMilliseconds = 20;
  std::array<pollfd, 2> ends = {pollfd{.fd = output_.get(), .events = POLLIN, .revents = 0},
                                pollfd{.fd = unsent.empty() ? -1 : input_.get(), .events = POLLOUT, .revents = 0}};
  poll(ends.data(), ends.size(), kPollMilliseconds);
  if (ends[0].revents != 0) {
    std::array<char, 4096> buffer = {};
    const ssize_t count = read(output_.get(), buffer.data(), buffer.size());
    if (count == 0) {
      report(wait_for_exit());
    }
    received.append(buffer.data(), std::max<ssize_t>(count, 0));
    return;
  }
  if (monotonic_seconds() > deadline) {
    report(fmt::format("printed no line for {} s (grpo.reward_timeout_seconds). It must flush its output after each line",
                       timeout_seconds_));
  }
  if (ends[1].revents != 0) {
    const ssize_t count = write(input_.get(), unsent.data(), unsent.size());
    if (count < 0 && errno == EPIPE) {
      report(wait_for_exit());
    }
    unsent.remove_prefix(std::max<ssize_t>(count, 0));
  }
}

double RewardProgram::parse_reward(std::string line) const {
  constexpr std::size_t kShown = 200;
  const std::string shown = shortened(line, kShown);
  try {
    JsonParser parser;
    const JsonView answer = parser.parse(command_, line);
    return answer.is_object() ? answer["reward"].number() : answer.number();
  } catch (const Error&) {
    report(
        fmt::format(R"(printed {:?} instead of a finite number or {{"reward": NUMBER}}. Print other output to stderr)", shown));
  }
}

// Returns how the program ended. It stays a zombie, so that its id still names its group.
std::string RewardProgram::wait_for_exit() const {
  const double deadline = monotonic_seconds() + 1;
  siginfo_t status = {};
  while (waitid(P_PID, process_, &status, WEXITED | WNOHANG | WNOWAIT) == 0 && monotonic_seconds() < deadline) {
    if (status.si_pid != 0) {
      return fmt::format("{} {}", status.si_code == CLD_EXITED ? "exited with status" : "was killed by signal", status.si_status);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return "closed its input or output";
}

void RewardProgram::report(const std::string& problem) const {
  fail("grpo.reward_command `{}` {}", command_, problem);
}

}  // namespace rhea
