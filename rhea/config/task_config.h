// The keys that define an evaluation task. They stand apart from eval_config.h, so that scoring depends on no training key.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

class KeyTable;

// The keys of [eval] that `rhea eval` and fine-tuning both have.
struct ScoringConfig {
  std::string kind = "auto";
  std::int64_t max_examples = 0;
  std::int64_t max_new_tokens = 0;
  bool constrain = false;
  std::int64_t batch_size = 32;

 protected:
  void declare_keys(KeyTable& keys);
};

// How records become prompts, as in a task of lm-eval. Templates are Jinja over a record's fields.
struct TaskConfig {
  std::string prompt, answer, text, description;
  std::vector<std::string> choices;
  bool chat = false;
  std::int64_t few_shot = 0;
  std::string few_shot_path, few_shot_split;
  std::string sampler = "random";
  std::vector<std::string> stop, ignore, replace;
  std::string extract, extract_last;
  bool ignore_case = false;
  void declare(KeyTable& keys);
};

}  // namespace rhea
