#include "rhea/config/generate_config.h"

#include "rhea/config/schema_help.h"
#include "rhea/core/error.h"

namespace rhea {

void WriterConfig::declare_keys(KeyTable& keys) {
  keys.add(
      "model", &model,
      "required: a run's folder or one of its checkpoint/step-N folders, a GGUF file, a Hugging Face folder, or a model's name "
      "on the hub");
  keys.add("max_new_tokens", &max_new_tokens, "generate at most this many tokens", at_least(1));
  keys.add("temperature", &temperature,
           "higher values give more varied text; 0: always take the most likely token; -1: what the model's authors recommend, "
           "else 0.8",
           at_least(kModelsOwn));
  keys.add("top_k", &top_k, "choose only among the k most likely tokens; 0: all; -1: what the model's authors recommend, else 0",
           at_least(kModelsOwn));
  keys.add(
      "top_p", &top_p,
      "choose only among the most likely tokens that together have this probability; -1: what the model's authors recommend, "
      "else 0.95",
      between(kModelsOwn, 1));
  keys.add("repetition_penalty", &repetition_penalty,
           "above 1, tokens of the text so far are less likely to come again; -1: what the model's authors recommend, else 1",
           at_least(kModelsOwn));
  keys.add("seed", &seed, "the same seed gives the same text", at_least(0));
  keys.add("dtype", &dtype, "precision of activations and matmuls; auto: float32 on a CPU, and the fastest on a GPU",
           one_of({"auto", "float32", "bfloat16"}));
  keys.add("device", &device, "where to compute; auto uses a GPU if there is one", one_of({"auto", "cpu", "cuda"}));
}

void GenerateConfig::declare(KeyTable& keys) {
  keys.section("generate", "Generating text with a model");
  declare_keys(keys);
  keys.add("prompt", &prompt, "the text to continue; empty: start from the begin-of-text token");
  keys.add("tokenizer", &tokenizer,
           "a tokenizer.json, .model, .tiktoken or tekken.json, a folder with one, or a run's folder; empty: the model's own");
  keys.add("num_samples", &num_samples, "how many texts to generate", at_least(1));
}

void ChatConfig::declare(KeyTable& keys) {
  keys.section("chat", "Talking with a model");
  declare_keys(keys);
  keys.add("system", &system,
           "what the model is told before the first question; empty: the system prompt of its fine-tuning, else what its chat "
           "template says");
  keys.add(
      "template", &chat_template,
      "how a chat is written for the model: a .jinja file, the name of one of the model's templates, or chatml, llama3, gemma "
      "or alpaca; empty: the model's default");
  keys.add(
      "template_kwargs", &template_kwargs,
      R"(variables for the chat template as a JSON object, such as {"reasoning_effort": "low"}; they override a fine-tune's)");
  keys.add(
      "thinking", &thinking,
      "let the model think before it answers, if it can; unless this is given, a model thinks as in its fine-tuning, or as its "
      "chat template says");
  keys.set_dependent_defaults({.resolve = [this](const KeyTable& table) {
    forces_thinking = thinking && table.is_given("chat.thinking");
    has_given_limit = table.is_given("chat.max_new_tokens");
  }});
  keys.add("schema", &schema, std::string(kSchemaHelp));
  keys.add("context", &context,
           "how many tokens of the conversation the model sees; a longer one loses its oldest turns; 0: as many as the model can "
           "(Phi-3 and Phi-4 mini: see LongRoPE in docs/models.md)",
           at_least(0));
}

void check(const GenerateConfig& config) {
  if (config.model.empty()) {
    fail_usage("generate.model is not set: name a run's folder (generate.model=outputs) or another model");
  }
}

void check(const ChatConfig& config) {
  if (config.model.empty()) {
    fail_usage("chat.model is not set: name a model (chat.model=model.gguf)");
  }
}

}  // namespace rhea
