// A user's program as the reward function, and as the environment of episodes. It runs once for the whole run, and each rank
// starts its own. It reads one JSON object per line, and answers each with one line.
//
//   {"prompt": "2 + 2?", "completion": "4", "response": "4", "reference": "4", "truncated": false, "tokens": [36, 2],
//    "columns": {}, "messages": [{"role": "assistant", "content": "4"}], "request": 1, "batch_size": 64}
//
// "prompt" is the last user message, or the whole prompt if the template's turn markers are not special tokens. "response" is the
// completion without reasoning and surrounding white space. A reference that is not a string comes as JSON text. "columns" has
// those of dataset.columns. "messages" are those after the prompt, with their tool_calls and reasoning_content parsed.
// "batch_size" counts the lines that come together to be scored. Where a table model writes lines, the texts have their JSON.
//
// The answer is a number, null, or an object with "reward", "rewards" or both. "rewards" maps names to numbers or null, and each
// is logged. Their sum is the reward, unless "reward" gives it. A completion whose rewards are all null is not trained on.
// Answers come in the order of the requests, unless each is an object that repeats "request".
//
// With grpo.max_turns above 1, a request also has "episode", which identifies it, "prompt_messages", "turn", which counts the
// responses so far, and "final". "response" is then the last response, and "completion" and "tokens" include the replies.
//
// - Turn 0 comes before the first response, and {} begins the episode. The answer may also replace the first messages ("prompt"),
//   add to them ("messages"), and set the episode's "tools".
// - After a response, "messages" with only the new ones continues the episode. A reward ends it, and so does {}.
// - Episodes that have ended without a reward are scored together, in requests whose "final" is true. Each needs a reward.
//
// An episode also ends after max_turns responses, at grpo.max_new_tokens, or when a reply is overdue. Its last response is then
// seen only in the final request.
#pragma once

#include "rhea/core/descriptor.h"
#include "rhea/finetune/grpo/rollouts.h"

#include <deque>
#include <span>
#include <string>
#include <vector>

namespace rhea {

// Returns the members of a request line that describe the rollout, without braces.
std::string rollout_json_members(const Rollout& rollout);

struct ProgramReply {
  std::int64_t request = 0;  // 0: it names none
  std::optional<EpisodeScore> score = {};
  std::vector<jinja::Value> messages = {};
  std::vector<jinja::Value> prompt = {};
  jinja::Value tools = {};
};

// Reads a line of the program. Only an answer to a turn may have messages, or lack a reward. Throws Error.
ProgramReply parse_program_reply(std::string line, const std::function<bool(std::int64_t request)>& is_turn);

// All members throw Error if the program has exited, or prints anything else than the answers.
class RewardProgram {
 public:
  // Starts `command` with /bin/sh, in its own process group: Ctrl-C must not end it before the step is saved.
  RewardProgram(const std::string& command, double timeout_seconds, const std::string& directory = ".");
  RewardProgram(const RewardProgram&) = delete;
  RewardProgram& operator=(const RewardProgram&) = delete;
  // Closes the program's input, and kills its group if it has not exited a second later.
  ~RewardProgram();

  // Asks for the scores that the program has not given yet. Throws Error if it prints no line for timeout_seconds.
  std::vector<EpisodeScore> score(std::span<const Rollout> batch);

  std::int64_t next_episode() { return ++last_episode_; }
  // Queues the request, and returns its number.
  std::int64_t ask_for_turn(const Rollout& rollout);
  // Sends and reads as far as the pipes allow, and waits at most this long for either.
  std::vector<ProgramReply> receive(double seconds);
  // Throws Error if timeout_seconds have passed since that time.
  void require_reply_since(double time) const;
  [[noreturn]] void report(const std::string& problem) const;

 private:
  struct OpenRequest {
    std::int64_t number = 0;
    bool is_turn = false;
  };

  std::int64_t send(const std::string& members, bool is_turn);
  bool exchange(double seconds);
  ProgramReply take_reply(const std::string& line);
  [[nodiscard]] std::string wait_for_exit() const;

  double timeout_seconds_;
  int process_ = -1;
  Descriptor input_, output_;  // of the program
  // A shell in the program's group, which kills the group when lifeline_ closes: no destructor runs after SIGKILL.
  int watchdog_ = -1;
  Descriptor lifeline_;
  std::string unsent_;
  std::string received_;  // less than a line
  std::deque<OpenRequest> open_;
  std::int64_t last_request_ = 0;
  std::int64_t last_episode_ = 0;
};

}  // namespace rhea
