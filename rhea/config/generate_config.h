// The keys of recipes/generate.cpp and recipes/chat.cpp.
#pragma once

#include "rhea/config/key_table.h"

#include <cstdint>
#include <string>

namespace rhea {

// Which model writes, and how it chooses its tokens.
struct WriterConfig {
  static constexpr double kModelsOwn = -1;  // what its authors recommend

  std::string model;
  std::int64_t max_new_tokens = 200;
  double temperature = kModelsOwn;
  std::int64_t top_k = static_cast<std::int64_t>(kModelsOwn);
  double top_p = kModelsOwn;
  double repetition_penalty = kModelsOwn;
  std::int64_t seed = 42;
  std::string dtype = "auto";
  std::string device = "auto";

 protected:
  void declare_keys(KeyTable& keys);  // in the section that was begun last
};

struct GenerateConfig : WriterConfig {
  std::string prompt;
  std::string tokenizer;
  std::int64_t num_samples = 1;
  void declare(KeyTable& keys);
};

struct ChatConfig : WriterConfig {
  ChatConfig() { max_new_tokens = 4096; }
  std::string system;
  std::string chat_template;
  bool thinking = true;
  std::int64_t context = 0;
  std::string template_kwargs = {};
  bool forces_thinking = false;  // chat.thinking=true was given, which overrides the thinking mode of a fine-tune
  std::string schema = {};
  bool has_given_limit = false;  // not a key: max_new_tokens was given, and so applies to the rows of a table too
  void declare(KeyTable& keys);
};

// Throw UsageError if the model is not named.
void check(const GenerateConfig& config);
void check(const ChatConfig& config);

}  // namespace rhea
