#include "rhea/chat/prompt_settings.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

const PromptSettings kEverySetting = {.system_prompt = "It's\n\\n #}",
                                      .chat_date = "2024-02-29",
                                      .thinking = kThinkingOff,
                                      .chat_template_kwargs = R"({"tone": [1, null]})",
                                      .tools = R"([{"name": "f"}])"};
constexpr const char* kShowsSettings =
    "{{ messages | join(',', 'content') }}|{{ strftime_now('%a %d %b') }} {{ strftime_now('%Y') }}|{{ enable_thinking }}|"
    "{{ tone }}|{{ tools }}";

ChatInput asking_input() {
  return {.messages = jinja::Value::list({make_message("user", "Hi")}), .add_generation_prompt = true};
}

ChatTemplate with_generation_prompt(const std::string& prompt) {
  return {"t", "{% for m in messages %}{{ m.content }};{% endfor %}{% if add_generation_prompt %}" + prompt + "{% endif %}\n"};
}

TEST(EmbeddedSettings, AreDefaultsThatTheCallerOverrides) {
  const ChatTemplate chat = with_prompt_settings({"t", kShowsSettings}, kEverySetting, {});
  EXPECT_EQ(chat.render(asking_input()).text, "It's\n\\n #},Hi|Thu 29 Feb 2024|False|[1, None]|[{'name': 'f'}]");
  const ChatInput own = {.messages = jinja::Value::list({make_message("system", "Own")}),
                         .tools = jinja::Value::list({}),
                         .variables = {{"tone", "dry"}, {kThinkingVariable, true}}};
  EXPECT_EQ(chat.render(own).text, "Own|Thu 29 Feb 2024|True|dry|None");
  const ChatTemplate for_llama_cpp = with_prompt_settings({"t", kShowsSettings}, kEverySetting, {}, TemplateEngine::kLlamaCpp);
  EXPECT_EQ(for_llama_cpp.render(own).text, "Own|Thu 29 Feb 2024|False|dry|None");
}

TEST(EmbeddedSettings, AreReadBackAndRemoved) {
  const auto members = [](const PromptSettings& each) {
    return std::vector{each.system_prompt, each.chat_date, each.thinking, each.chat_template_kwargs, each.tools};
  };
  const ChatTemplate chat = with_prompt_settings({"t", kShowsSettings}, kEverySetting, {});
  EXPECT_EQ(members(embedded_prompt_settings(chat.source()).value()), members(kEverySetting));
  EXPECT_EQ(without_prompt_settings(chat.source()), kShowsSettings);
  EXPECT_EQ(with_prompt_settings({"t", kShowsSettings}, {}, {}).source(), kShowsSettings);
}

TEST(EmbeddedSettings, RemoveAThoughtThatTheTemplateAlwaysOpens) {
  const ChatTemplate original = with_generation_prompt("<think>");
  const ChatTemplate chat = with_prompt_settings(original, {.thinking = kThinkingOff}, {});
  ChatInput input = asking_input();
  EXPECT_EQ(chat.render(input).text, "Hi;");
  input.variables = {{kThinkingVariable, true}};
  EXPECT_EQ(chat.render(input).text, "Hi;<think>");
  EXPECT_EQ(without_prompt_settings(chat.source()), original.source());
}

TEST(EmbeddedSettings, DefaultToolsChooseTheToolTemplate) {
  ChatTemplate original("t", "plain");
  original.set_tool_use({"tool_use", "calls {{ tools[0].name }}"});
  EXPECT_EQ(with_prompt_settings(original, {.tools = kEverySetting.tools}, {}).render(asking_input()).text, "calls f");
}

TEST(EmbeddedSettings, ReservedAndUnusedVariablesAreRejected) {
  for (const char* json : {R"({"tools": 1})", R"({"enable_thinking": true})", R"({"mood": 1})", "[]"}) {
    EXPECT_THROW(read_template_kwargs(json, "chat.kwargs", {"t", kShowsSettings}), UsageError) << json;
  }
}

TEST(TemplateThinking, IsFoundFromTheGenerationPrompt) {
  for (const auto& [prompt, support] : {std::pair{"", ThinkingSupport::kNone},
                                        {"<think>\n", ThinkingSupport::kOnByDefault},
                                        {"{{ '<think>' if enable_thinking }}", ThinkingSupport::kOffByDefault},
                                        {"{{ '<think></think>' if enable_thinking is false }}", ThinkingSupport::kOnByDefault}}) {
    EXPECT_TRUE(thinking_support(with_generation_prompt(prompt)) == support) << prompt;
  }
}

}  // namespace
}  // namespace rhea
