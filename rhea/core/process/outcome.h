// The outcome of a command, for programs: why it ended, its errors, its warnings by kind, and its verdict.
//
// Its processes append it as JSON lines (docs/cli.md) to the file that RHEA_OUTCOME_FILE names, and to outcome.jsonl in the
// command's folder. Only rank 0 of the program that does the work can say "finished", so a killed command never has.
// Any thread may call these functions. A file that cannot be written fails nothing.
#pragma once

#include "rhea/core/log.h"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

inline constexpr const char* kOutcomeName = "outcome.jsonl";

// If processes end differently, the last in this order counts. kUnfinished: the command is running, or was killed.
enum class Ending : std::uint8_t { kUnfinished, kFinished, kStopped, kPeerLost, kFailed, kUsageError };

// The kind of log_warning() is "other". is_detail: a terminal that hides details does not get the line.
void log_warning_of(std::string_view kind, std::string_view message, bool is_detail = false);

template <class... Args>
void warn_about(std::string_view kind, fmt::format_string<Args...> format, Args&&... args) {
  log_warning_of(kind, fmt::format(format, std::forward<Args>(args)...));
}

// Takes the object "summary" of results.json.
void record_verdict(std::string summary_json);

// Saves the outcome, with all that it holds so far, in the folder of a run or an evaluation, where the report and Python read it.
void save_outcome_in(const std::filesystem::path& folder);

// Says how the work has ended, unless an error follows. The last call counts. Without one, a program that returns has finished
// only if no signal has asked it to stop.
void record_ending(Ending ending, std::string_view reason);

// Concludes the outcome of an earlier run of this process, if there was one.
void begin_next_run();

// For the log.
void record_message(LogLevel level, std::string_view kind, std::string_view text);

// For a launcher, before each start of its ranks. From then on, only they can say that the command has finished.
void record_launch();

// For a program's outermost frame. begin_program() hides RHEA_OUTCOME_FILE from the commands that the program starts.
void begin_program();
void record_exit(int status);

struct CommandWarning {
  std::string kind;
  std::string text;
  bool operator==(const CommandWarning&) const = default;
};

struct CommandOutcome {
  Ending ending = Ending::kUnfinished;
  std::string reason;
  std::vector<std::string> errors;
  std::vector<CommandWarning> warnings;
};

// Returns the outcome of the last command that wrote to this file; nothing if there is no file.
std::optional<CommandOutcome> read_outcome(const std::filesystem::path& file);

}  // namespace rhea
