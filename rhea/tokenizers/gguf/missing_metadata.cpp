#include "rhea/tokenizers/gguf/missing_metadata.h"

#include "rhea/core/gguf.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::string_view kGemma3ChatTemplate = R"({{ bos_token }}{% for message in messages if message.role != 'system' %}
<start_of_turn>{{ 'model' if message.role == 'assistant' else message.role }}
{% if loop.first and messages[0].role == 'system' %}
{{ messages[0].content }}

{% endif %}
{{ message.content | trim }}<end_of_turn>
{% endfor %}
{% if add_generation_prompt %}
<start_of_turn>model
{% endif %})";

std::string_view string_or_empty(const GgufFile& file, std::string_view key) {
  const GgufValue* value = file.find(key);
  return value == nullptr ? std::string_view() : value->string();
}

bool has_llama3_vocabulary(const GgufFile& file) {
  const std::vector<std::string_view> tokens = file["tokenizer.ggml.tokens"].strings();
  const auto has = [&](std::string_view token) { return std::ranges::find(tokens, token) != tokens.end(); };
  return string_or_empty(file, "tokenizer.ggml.model") == "gpt2" && has("<|begin_of_text|>") && has("<|eot_id|>");
}

}  // namespace

bool is_ollama_gemma3(const GgufFile& file) {
  const auto has = [&](std::string_view key) { return file.find(key) != nullptr; };
  return string_or_empty(file, "general.architecture") == "gemma3" &&
         (!has("gemma3.attention.layer_norm_rms_epsilon") || has("gemma3.mm.tokens_per_image") ||
          has("gemma3.vision.block_count") || has("gemma3.rope.global.freq_base") || has("gemma3.rope.local.freq_base"));
}

std::string_view pre_tokenizer_name(const GgufFile& file) {
  const std::string_view name = string_or_empty(file, "tokenizer.ggml.pre");
  if (!name.empty() && name != "default") {
    return name;
  }
  if (string_or_empty(file, "general.architecture") == "olmo3") {
    return "dbrx";
  }
  return has_llama3_vocabulary(file) ? "llama-bpe" : "default";
}

std::string_view default_chat_template(const GgufFile& file) {
  const std::string_view own = string_or_empty(file, "tokenizer.chat_template");
  return own.empty() && is_ollama_gemma3(file) ? kGemma3ChatTemplate : own;
}

}  // namespace rhea
