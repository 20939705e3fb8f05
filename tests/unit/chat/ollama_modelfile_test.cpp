// tests/export/ checks the prompts that Ollama renders from these files.
#include "rhea/chat/ollama_modelfile.h"

#include "rhea/core/error.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

constexpr const char* kChatMl =
    "{% if messages[0]['role'] != 'system' %}<|im_start|>system\nBe kind<|im_end|>\n{% endif %}"
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>\n{% endfor %}"
    "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}";

TEST(OllamaModelfile, WritesTurnsAsTheTemplateDoes) {
  ChatInput input;
  input.variables = {{"bos_token", "<|im_start|>"}};  // as SmolLM2 has it
  const std::string text = ollama_modelfile(ChatTemplate("chatml", kChatMl), input,
                                            {.model = "./model.gguf", .stops = {"<|im_end|>"}, .temperature = 0.2});
  for (const char* part : {"FROM ./model.gguf\n", R"({{ "<|im_start|>system\nBe kind<|im_end|>\n<|im_start|>user\n" }})",
                           "PARAMETER stop \"<|im_end|>\"\n", "PARAMETER temperature 0.2\n", "PARAMETER repeat_penalty 1\n",
                           "PARAMETER top_k 0\n"}) {
    EXPECT_NE(text.find(part), std::string::npos) << part << " is not in\n" << text;
  }
}

// Mistral's way: no system prompt of its own, and a token for the beginning, which Ollama adds.
TEST(OllamaModelfile, LeavesOutWhatTheTemplateDoesNotHave) {
  const ChatTemplate chat("inst",
                          "{{ bos_token }}{% for m in messages %}{% if m.role == 'user' %}[INST] {{ m.content }} [/INST]"
                          "{% elif m.role == 'assistant' %}{{ m.content }}</s>{% else %}{{ raise_exception('no') }}{% endif %}"
                          "{% endfor %}");
  ChatInput input;
  input.variables = {{"bos_token", "<s>"}};
  const std::string text = ollama_modelfile(chat, input, {.model = "m.gguf", .adapter = "a.gguf"});
  EXPECT_TRUE(text.starts_with("FROM m.gguf\nADAPTER a.gguf\n")) << text;
  EXPECT_NE(text.find(R"({{ "[INST] " }}{{- $.System }}{{ "\n\n" }})"), std::string::npos) << text;
  EXPECT_EQ(text.find("<s>"), std::string::npos) << text;
  EXPECT_NE(ollama_modelfile(chat, input, {.model = "m.gguf", .adds_bos = false}).find("<s>"), std::string::npos);
}

TEST(OllamaModelfile, RejectsTemplatesThatOllamaWouldRenderDifferently) {
  for (const std::string turn : {"{{ loop.index }}. {{ m.content }}", "{{ m.content | upper }}", "{{ m.content | tojson }}"}) {
    const ChatTemplate chat("odd", "{% for m in messages %}" + turn + "{% endfor %}");
    EXPECT_THROW(ollama_modelfile(chat, {}, {.model = "m.gguf"}), Error) << turn;
  }
}

TEST(OllamaModelfile, RejectsStopTokensThatCannotBeQuoted) {
  const ModelfileOptions options{.model = "m.gguf", .stops = {"\"\"\"\nSYSTEM other"}};
  EXPECT_THROW(ollama_completion_modelfile(options), Error);
}

TEST(OllamaModelfile, RefusesTemplatesThatChangeTheTexts) {
  const ChatTemplate chat("shout", "{% for m in messages %}{{ m.content | lower }}{% endfor %}");
  EXPECT_THROW(ollama_modelfile(chat, {}, {.model = "m.gguf"}), Error);
}

}  // namespace
}  // namespace rhea
