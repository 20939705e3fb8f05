#include "rhea/core/process/outcome.h"

#include "rhea/core/files.h"
#include "rhea/core/stop_signal.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <functional>

namespace rhea {
namespace {

class CommandOutcomeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    make_folder(folder_ / "second");
    write_file(folder_ / "caller", "{\"event\":\"start\"}\n");
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  // A process has one outcome, so each gets a fork. Without a status it ends as if killed.
  void run_process(int rank, std::optional<int> status, const std::function<void()>& body = [] {}) const {
    const pid_t process = fork();
    if (process == 0) {
      setenv("RHEA_OUTCOME_FILE", (folder_ / "caller").c_str(), 1);
      set_log_rank(rank);
      body();
      if (status) {
        record_exit(*status);
      }
      _exit(0);
    }
    waitpid(process, nullptr, 0);
  }

  [[nodiscard]] CommandOutcome outcome_in(const char* name = "caller") const {
    return read_outcome(folder_ / name).value_or(CommandOutcome());
  }

  std::filesystem::path folder_ = std::filesystem::temp_directory_path() / fmt::format("rhea-outcome-{}", getpid());
};

TEST_F(CommandOutcomeTest, OnlyTheFirstRankCanFinish) {
  run_process(0, kExitDone, record_launch);
  run_process(1, kExitDone);
  EXPECT_EQ(outcome_in().ending, Ending::kUnfinished);
  run_process(0, kExitDone, [] { record_ending(Ending::kFinished, ""); });
  EXPECT_EQ(outcome_in().ending, Ending::kFinished);
}

TEST_F(CommandOutcomeTest, TheCauseCountsUntilARestart) {
  run_process(1, kExitUsage);
  run_process(0, kExitPeerLost);
  EXPECT_EQ(outcome_in().ending, Ending::kUsageError);
  run_process(0, std::nullopt, record_launch);
  EXPECT_EQ(outcome_in().ending, Ending::kUnfinished);
}

TEST_F(CommandOutcomeTest, AReturnAfterASignalIsAStop) {
  run_process(0, kExitDone, [] {
    count_stop_requests();
    std::raise(SIGTERM);
  });
  EXPECT_EQ(outcome_in().ending, Ending::kStopped);
}

TEST_F(CommandOutcomeTest, AKilledCommandReplacesAFinishedOne) {
  run_process(0, kExitDone, [this] { save_outcome_in(folder_); });
  run_process(0, std::nullopt, [this] { save_outcome_in(folder_); });
  EXPECT_EQ(outcome_in(kOutcomeName).ending, Ending::kUnfinished);
}

TEST_F(CommandOutcomeTest, EachRunOfAProcessHasItsOwn) {
  run_process(0, kExitFailed, [this] {
    save_outcome_in(folder_);
    record_ending(Ending::kFinished, "");
    begin_next_run();
    log_warning_of("data", "two\nlines \xff");
    log_warning_of("data", "two\nlines \xff");
    save_outcome_in(folder_ / "second");
  });
  EXPECT_EQ(outcome_in(kOutcomeName).ending, Ending::kFinished);
  const CommandOutcome second = outcome_in("second/outcome.jsonl");
  EXPECT_EQ(second.ending, Ending::kFailed);
  EXPECT_EQ(second.warnings, std::vector{CommandWarning({.kind = "data", .text = "two\nlines \\xff"})});
}

TEST_F(CommandOutcomeTest, LeavesDataOfThatNameAlone) {
  write_file(folder_ / kOutcomeName, "{\"text\":\"mine\"}\n");
  run_process(0, kExitDone, [this] { save_outcome_in(folder_); });
  EXPECT_EQ(read_file(folder_ / kOutcomeName), "{\"text\":\"mine\"}\n");
  EXPECT_FALSE(read_outcome(folder_ / kOutcomeName));
}

}  // namespace
}  // namespace rhea
