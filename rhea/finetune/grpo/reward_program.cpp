#include "rhea/finetune/grpo/reward_program.h"

#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/spawn.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/stop_signal.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <map>
#include <system_error>
#include <thread>
#include <utility>

namespace rhea {
namespace {

constexpr const char* kTooManyLines = "printed more than one short line per completion. Print other output to stderr";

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

std::string request_members(const Rollout& rollout, bool is_final) {
  std::string members = rollout_json_members(rollout);
  if (rollout.episode > 0) {
    members += fmt::format(R"(, "episode": {}, "final": {})", rollout.episode, is_final);
  }
  return members;
}

}  // namespace

RewardProgram::RewardProgram(const std::string& command, double timeout_seconds, const std::string& directory)
    : timeout_seconds_(timeout_seconds) {
  survive_broken_connections();
  Pipe requests = open_pipe(), answers = open_pipe();
  // A scheduler sends its warning to every process of a job.
  const std::string script = fmt::format("trap '' USR1; CDPATH= cd -- {} || exit\n{}", shell_word(directory), command);
  process_ = spawn_process({"/bin/sh", "-c", script}, requests.reader, answers.writer, /*group=*/0);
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

std::vector<EpisodeScore> RewardProgram::score(std::span<const Rollout> batch) {
  constexpr double kPollSeconds = 0.02;
  std::ignore = receive(0);  // a line that is left from the last call would give every completion its neighbor's reward
  const auto unscored = std::ranges::count_if(batch, [](const Rollout& each) { return !each.score_of_program; });
  std::vector<EpisodeScore> scores(batch.size());
  std::map<std::int64_t, std::size_t> asked;
  for (std::size_t i = 0; i < batch.size(); ++i) {
    const Rollout& rollout = batch[i];
    if (rollout.score_of_program) {
      scores[i] = *rollout.score_of_program;
      continue;
    }
    const std::string members = request_members(rollout, /*is_final=*/true);
    asked[send(fmt::format(R"({}, "batch_size": {})", members, unscored), /*is_turn=*/false)] = i;
  }
  for (double last_line = monotonic_seconds(); !asked.empty(); require_reply_since(last_line)) {
    for (const ProgramReply& reply : receive(kPollSeconds)) {
      last_line = monotonic_seconds();
      if (const auto place = asked.extract(reply.request)) {
        scores[place.mapped()] = reply.score.value_or(EpisodeScore());
      }
    }
  }
  if (!unsent_.empty() || (open_.empty() && !received_.empty())) {
    report(kTooManyLines);
  }
  return scores;
}

std::int64_t RewardProgram::ask_for_turn(const Rollout& rollout) {
  if (open_.empty()) {
    std::ignore = receive(0);
  }
  return send(request_members(rollout, /*is_final=*/false), /*is_turn=*/true);
}

std::int64_t RewardProgram::send(const std::string& members, bool is_turn) {
  open_.push_back({.number = ++last_request_, .is_turn = is_turn});
  unsent_ += fmt::format("{{{}, \"request\": {}}}\n", members, last_request_);
  return last_request_;
}

std::vector<ProgramReply> RewardProgram::receive(double seconds) {
  constexpr std::size_t kLongestLine = 1 << 24;
  std::vector<ProgramReply> replies;
  for (bool has_moved = exchange(seconds); has_moved; has_moved = (replies.empty() || !open_.empty()) && exchange(0)) {
    for (std::size_t end = received_.find('\n'); end != std::string::npos; end = received_.find('\n')) {
      replies.push_back(take_reply(received_.substr(0, end)));
      received_.erase(0, end + 1);
    }
    if (received_.size() > kLongestLine) {
      report(kTooManyLines);
    }
  }
  return replies;
}

// Reads or writes once, and tells whether it has. Doing one after the other would block both sides once a pipe is full.
bool RewardProgram::exchange(double seconds) {
  std::array<pollfd, 2> ends = {pollfd{.fd = output_.get(), .events = POLLIN, .revents = 0},
                                pollfd{.fd = unsent_.empty() ? -1 : input_.get(), .events = POLLOUT, .revents = 0}};
  poll(ends.data(), ends.size(), static_cast<int>(1000 * seconds));
  if (ends[0].revents != 0) {
    std::array<char, 1 << 16> buffer = {};
    const ssize_t count = read(output_.get(), buffer.data(), buffer.size());
    if (count == 0) {
      report(wait_for_exit());
    }
    received_.append(buffer.data(), std::max<ssize_t>(count, 0));
    return count > 0;
  }
  if (ends[1].revents == 0) {
    return false;
  }
  const ssize_t count = write(input_.get(), unsent_.data(), unsent_.size());
  if (count < 0 && errno == EPIPE) {
    report(wait_for_exit());
  }
  unsent_.erase(0, std::max<ssize_t>(count, 0));
  return count > 0;
}

ProgramReply RewardProgram::take_reply(const std::string& line) {
  constexpr std::size_t kShown = 200;
  if (open_.empty()) {
    report(kTooManyLines);
  }
  const auto answered = [this](std::int64_t request) {
    return request == 0 ? open_.begin() : std::ranges::find(open_, request, &OpenRequest::number);
  };
  ProgramReply reply;
  try {
    reply = parse_program_reply(
        line, [&](std::int64_t request) { return answered(request) == open_.end() || answered(request)->is_turn; });
  } catch (const Error& error) {
    if (last_episode_ > 0) {
      report(fmt::format("printed {:?}, which is no answer ({}). Print other output to stderr", shortened(line, kShown),
                         error.what()));
    }
    report(fmt::format(R"(printed {:?} instead of a finite number, null or {{"rewards": {{NAME: NUMBER}}}}. )"
                       "Print other output to stderr",
                       shortened(line, kShown)));
  }
  const auto request = answered(reply.request);
  if (request == open_.end()) {
    report(fmt::format("answered request {}, which it has answered before or never got", reply.request));
  }
  reply.request = request->number;
  open_.erase(request);
  return reply;
}

void RewardProgram::require_reply_since(double time) const {
  if (monotonic_seconds() > time + timeout_seconds_) {
    report(fmt::format("printed no line for {} s (grpo.reward_timeout_seconds). It must flush its output after each line",
                       timeout_seconds_));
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
  fail("grpo.reward_command {}", problem);
}

}  // namespace rhea
