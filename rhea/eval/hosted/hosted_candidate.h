// A hosted model among those that `rhea eval` compares. It has the task and the tokenizer of a local one, by which its responses
// are scored. Without a local model, a tokenizer of bytes and a plain chat template stand in.
#pragma once

#include "rhea/core/model_address.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/scores/run_task.h"

namespace rhea {

struct HostedOptions;

inline bool is_hosted(const Candidate& candidate) {
  return is_model_address(candidate.name);
}

// Throws UsageError for an address that may hold a key, and if one key would go to two services.
void check_addresses(const EvalConfig& config);

// Does what build_candidates() does, if eval.models has an address.
std::vector<Candidate> build_candidates_with_hosted(const EvalConfig& config);

// Returns the options of any hosted model of this command. Their replies are saved in the cache for up to a week.
HostedOptions hosted_options_of(const EvalConfig& config, const std::string& address);
// Removes them once the command has its scores.
void forget_replies(const EvalConfig& config);

struct HostedOutcomes {
  std::vector<Outcome> outcomes = {};
  std::string caveat = {};  // about the requests that got no usable response
};

// An example without a usable response is marked with kUnscored. Throws Error if no request got any, if an
// outage has left one without, or if a signal came.
HostedOutcomes run_hosted_task(const EvalConfig& config, const Candidate& candidate, const std::string& json_schema);

}  // namespace rhea
