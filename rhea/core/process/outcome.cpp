#include "rhea/core/process/outcome.h"

#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"
#include "rhea/core/secrets.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/core/unfinished_status.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>
#include <mutex>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

namespace rhea {
namespace {

constexpr const char* kOutcomeVariable = "RHEA_OUTCOME_FILE";
constexpr std::string_view kStartEvent = "{\"event\":\"start\"}\n";
constexpr auto kEndingNames =  // by Ending
    std::to_array<std::string_view>({"unfinished", "finished", "stopped", "peer_lost", "failed", "usage_error"});

// Keeps its lines until it has a path and a write succeeds.
struct OutcomeFile {
  std::filesystem::path path;
  std::string unsaved;

  void flush() {
    constexpr int kTries = 2;  // nothing follows the last line that would write it again
    for (int i = 0; i < kTries && !path.empty() && !unsaved.empty(); ++i) {
      const Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
      const ssize_t written = file ? write(file.get(), unsaved.data(), unsaved.size()) : 0;
      unsaved.erase(0, static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
    }
  }
};

struct OutcomeState {
  std::mutex mutex;
  OutcomeFile of_caller;
  OutcomeFile of_folder;
  std::set<std::string> messages;
  std::optional<Ending> ending;
  std::string reason;
  bool is_launcher = false;
};

OutcomeState& outcome_state() {
  static OutcomeState instance;
  return instance;
}

// The functions that take the state need its lock.
void find_caller(OutcomeState& outcome) {
  if (const char* path = std::getenv(kOutcomeVariable)) {
    outcome.of_caller.path = path;
  }
}

void add_outcome_event(OutcomeState& outcome, std::string_view line) {
  find_caller(outcome);
  outcome.of_caller.unsaved += line;
  outcome.of_caller.flush();
  outcome.of_folder.unsaved += line;
  if (log_rank() == 0) {  // the others wait for their end, so that their lines follow the start
    outcome.of_folder.flush();
  }
}

// On a machine with a folder of its own, nobody has started the file.
void conclude_folder(OutcomeFile& file) {
  if (log_rank() == 0 || access(file.path.c_str(), F_OK) == 0) {
    file.flush();
  }
  file = {};
}

Ending ending_of_status(const OutcomeState& outcome, int status) {
  switch (status) {
    case kExitDone:
      return outcome.ending.value_or(stop_requested() && !outcome.is_launcher ? Ending::kStopped : Ending::kFinished);
    case kExitUnfinished: return Ending::kStopped;
    case kExitUsage: return Ending::kUsageError;
    case kExitPeerLost: return Ending::kPeerLost;
    default: return Ending::kFailed;
  }
}

std::string event_line(const nlohmann::ordered_json& event) {
  return dump_json(event, kNoIndent, InvalidUtf8::kReplace) + "\n";
}

std::string end_event(const OutcomeState& outcome, int status) {
  const Ending ending = ending_of_status(outcome, status);
  if (ending == Ending::kFinished && (outcome.is_launcher || log_rank() != 0)) {
    return {};
  }
  return event_line({{"event", "end"},
                     {"ending", kEndingNames.at(static_cast<std::size_t>(ending))},
                     {"reason", outcome.ending == ending ? outcome.reason : ""}});
}

// The user may have data of that name.
bool holds_other_than_events(const std::filesystem::path& path) {
  std::ifstream file(path);
  std::string line;
  std::getline(file, line);
  return !kStartEvent.starts_with(line);
}

template <class Message>
void add_if_new(std::vector<Message>& messages, Message message) {
  if (std::ranges::find(messages, message) == messages.end()) {
    messages.push_back(std::move(message));
  }
}

void apply_end_event(const JsonView& event, CommandOutcome& outcome) {
  const auto* name = std::ranges::find(kEndingNames, event["ending"].string());
  const Ending ending = name == kEndingNames.end() ? Ending::kFailed : static_cast<Ending>(name - kEndingNames.begin());
  if (ending > outcome.ending || (ending == outcome.ending && outcome.reason.empty())) {
    outcome.ending = ending;
    outcome.reason = event["reason"].string();
  }
}

void apply_outcome_event(const JsonView& event, CommandOutcome& outcome) {
  const std::string_view name = event["event"].string();
  if (name == "start") {
    outcome = {};
  } else if (name == "warning") {
    add_if_new(outcome.warnings, {.kind = std::string(event["kind"].string()), .text = std::string(event["text"].string())});
  } else if (name == "error") {
    add_if_new(outcome.errors, std::string(event["text"].string()));
  } else if (name == "end") {
    apply_end_event(event, outcome);
  }
}

}  // namespace

void record_message(LogLevel level, std::string_view kind, std::string_view text) {
  constexpr std::size_t kMostWarnings = 1000;  // a server logs without end
  constexpr std::size_t kMostMessages = kMostWarnings + 100;
  const bool is_error = level == LogLevel::kError;
  const std::string line = event_line({{"event", is_error ? "error" : "warning"}, {"kind", kind}, {"text", printable(text)}});
  OutcomeState& outcome = outcome_state();
  const std::lock_guard lock(outcome.mutex);
  if (outcome.messages.size() < (is_error ? kMostMessages : kMostWarnings) && outcome.messages.insert(line).second) {
    add_outcome_event(outcome, line);
  }
}

void record_verdict(std::string summary_json) {
  std::erase(summary_json, '\n');
  const std::lock_guard lock(outcome_state().mutex);
  add_outcome_event(outcome_state(), R"({"event":"verdict","summary":)" + summary_json + "}\n");
}

void save_outcome_in(const std::filesystem::path& folder) {
  const std::filesystem::path path = std::filesystem::absolute(folder / kOutcomeName);
  const std::lock_guard lock(outcome_state().mutex);
  OutcomeFile& file = outcome_state().of_folder;
  if (!file.path.empty() || holds_other_than_events(path)) {  // a run keeps its folder when it evaluates
    return;
  }
  file.path = path;
  if (log_rank() == 0) {
    std::error_code ignored;  // the start event hides what stays
    std::filesystem::remove(path, ignored);
    file.unsaved.insert(0, kStartEvent);
    file.flush();
  }
}

void record_ending(Ending ending, std::string_view reason) {
  OutcomeState& outcome = outcome_state();
  const std::lock_guard lock(outcome.mutex);
  outcome.ending = ending;
  outcome.reason = printable(without_credentials(reason));
}

void begin_next_run() {
  OutcomeState& outcome = outcome_state();
  const std::lock_guard lock(outcome.mutex);
  if (!outcome.of_folder.path.empty()) {
    outcome.of_folder.unsaved += end_event(outcome, kExitDone);
    conclude_folder(outcome.of_folder);
    outcome.messages.clear();
  }
  outcome.ending.reset();
}

void record_launch() {
  OutcomeState& outcome = outcome_state();
  const std::lock_guard lock(outcome.mutex);
  outcome.is_launcher = true;
  outcome.messages.clear();
  add_outcome_event(outcome, kStartEvent);
}

void begin_program() {
  const std::lock_guard lock(outcome_state().mutex);
  find_caller(outcome_state());
  outcome_state().messages.clear();  // of an earlier command of this process
  unsetenv(kOutcomeVariable);
}

void record_exit(int status) {
  OutcomeState& outcome = outcome_state();
  const std::lock_guard lock(outcome.mutex);
  add_outcome_event(outcome, end_event(outcome, status));
  conclude_folder(outcome.of_folder);
}

std::optional<CommandOutcome> read_outcome(const std::filesystem::path& file) {
  if (!path_exists(file) || holds_other_than_events(file)) {
    return std::nullopt;
  }
  const std::string name = file.string();
  std::istringstream lines(read_file(file));
  JsonParser parser;
  CommandOutcome outcome;
  for (std::string line; std::getline(lines, line);) {
    if (is_valid_json(line)) {  // a full disk may have cut it short
      apply_outcome_event(parser.parse(name, line), outcome);
    }
  }
  return outcome;
}

}  // namespace rhea
