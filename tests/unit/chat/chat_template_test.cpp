// Where templates come from, and templates that mean harm. That renderings are right is shown by tests/parity.
#include "rhea/chat/chat_template.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

namespace rhea {
namespace {

using jinja::Value;

Value message(const char* role, const char* content) {
  return Value::dictionary({{"role", role}, {"content", content}});
}

std::string render(const std::string& source) {
  return ChatTemplate("chat.jinja", source)
      .render({.messages = Value::list({message("user", "Hi"), message("assistant", "Yes")})})
      .text;
}

std::string refusal(const std::string& source) {
  try {
    render(source);
  } catch (const Error& error) {
    return error.what();
  }
  return "no refusal";
}

class ChatFolder : public testing::Test {
 protected:
  ChatFolder() : folder_(std::filesystem::path(testing::TempDir()) / "chat_template") {
    std::filesystem::remove_all(folder_);
    std::filesystem::create_directories(folder_);
  }
  void write(const char* name, const std::string& text) const { write_file_atomically(folder_ / name, text); }
  std::string rendered(std::string_view variant = {}) const {
    return load_chat_template(folder_, variant).render({.messages = Value::list({})}).text;
  }

  const std::filesystem::path folder_;
};

TEST(ChatTemplate, MarksWhatTheAssistantSays) {
  const ChatTemplate chat(
      "chat.jinja",
      "{% for m in messages %}<{{ m.role }}>{% if m.role == 'assistant' %}{% generation %}é{{ m.content }}{% endgeneration "
      "%}{% else %}{{ m.content }}{% endif %}{% endfor %}");
  EXPECT_TRUE(chat.marks_generation());
  const RenderedChat rendered = chat.render({.messages = Value::list({message("user", "Hi"), message("assistant", "Yes")})});
  ASSERT_EQ(rendered.generated.size(), 1U);
  EXPECT_EQ(rendered.text.substr(rendered.generated[0].begin, rendered.generated[0].end - rendered.generated[0].begin), "éYes");
  EXPECT_FALSE(ChatTemplate("plain", "{{ 1 }}").marks_generation());
}

TEST(ChatTemplate, TakesItsDateFromTheCaller) {
  std::tm day{};
  day.tm_year = 124;
  day.tm_mon = 6;
  day.tm_mday = 26;
  const ChatTemplate chat("chat.jinja", "{{ strftime_now('%d %b %Y') }}");
  EXPECT_EQ(chat.render({.messages = Value::list({}), .now = day}).text, "26 Jul 2024");
}

TEST(ChatTemplate, AListInANamespaceIsAQueue) {
  EXPECT_EQ(render("{% set ns = namespace(ids=[]) %}{% for m in messages %}{% set _ = ns.ids.append(m.role) %}{% endfor %}"
                   "{{ ns.ids.pop(0) }} {{ ns.ids }}"),
            "user ['assistant']");
}

TEST(ChatTemplate, NamesFileLineAndWhatIsNotSupported) {
  EXPECT_EQ(refusal("a\nb {% include 'x' %}"), "chat.jinja:2: the tag {% include %} is not supported here");
  EXPECT_EQ(refusal("\n\n{{ messages | batch(2) }}"), "chat.jinja:3: the filter \"batch\" is not supported");
  EXPECT_EQ(refusal("{% if\nmessages is weird %}{% endif %}"), "chat.jinja:2: the test \"weird\" is not supported");
  EXPECT_EQ(refusal("{{ 'a'.zfill(3) }}"), "chat.jinja:1: str.zfill is not supported");
  EXPECT_EQ(refusal("{{ lipsum() }}"), "chat.jinja:1: \"lipsum\" is not supported");
  EXPECT_EQ(refusal("{% set x %}{% generation %}a{% endgeneration %}{% endset %}"),
            "chat.jinja:1: {% generation %} inside a macro or a {% set %} block is not supported");
  EXPECT_EQ(refusal("\n{{ raise_exception('roles must alternate') }}"), "chat.jinja:2: roles must alternate");
  EXPECT_EQ(refusal("{{ messages[0].append }}{{ messages.append }}"), "chat.jinja:1: list.append is not supported");
  EXPECT_EQ(refusal("{% set ns = namespace(ids=[]) %}{{ ns.ids.pop(0) }}"),
            "chat.jinja:1: a list can change only by append(item), or by pop(0) if it has items");
  EXPECT_EQ(refusal("{{ 9223372036854775807 + 1 }}"), "chat.jinja:1: 9223372036854775807 + 1 is too large for a 64-bit integer");
  EXPECT_EQ(refusal("{{ 'ß' | upper }}"), "chat.jinja:1: the upper case of ß is not supported");
}

TEST(ChatTemplate, SurvivesTemplatesThatMeanHarm) {
  const auto repeated = [](const char* text, int times) {
    std::string all;
    for (int i = 0; i < times; ++i) {
      all += text;
    }
    return all;
  };
  EXPECT_NE(refusal("{{ " + repeated("(", 100000) + "1" + repeated(")", 100000) + " }}").find("nested deeper"),
            std::string::npos);
  EXPECT_NE(refusal("{{ 1" + repeated(" * 1", 100000) + " }}").find("nested deeper"), std::string::npos);
  EXPECT_NE(refusal("{{ " + repeated("not ", 100000) + "1 }}").find("nested deeper"), std::string::npos);
  EXPECT_NE(refusal("{{ x" + repeated(".y", 100000) + " }}").find("nested deeper"), std::string::npos);
  EXPECT_NE(refusal(repeated("{% if 1 %}", 100000)).find("nested deeper"), std::string::npos);
  EXPECT_NE(refusal("{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}").find("nested deeper"), std::string::npos);
  // Work and memory: text that doubles, lists whose items are the same large text, loops in loops.
  EXPECT_NE(refusal("{% set n = namespace(s='ab') %}{% for i in range(99) %}{% set n.s = n.s ~ n.s %}{% endfor %}")
                .find("rendering takes too long"),
            std::string::npos);
  EXPECT_NE(refusal("{% set n = namespace(s=['ab']) %}{% for i in range(99) %}{% set n.s = [n.s, n.s] %}{% endfor %}{{ n.s }}")
                .find("rendering takes too long"),
            std::string::npos);
  EXPECT_NE(refusal("{{ (['a' * 1000000] * 100000) | tojson }}").find("rendering takes too long"), std::string::npos);
  for (const char* heavy :
       {"{{ ('a' * 1000000) | replace('a', 'b' * 1000000) }}", "{{ ('a' * 1000000).replace('a', 'b' * 1000000) }}",
        "{{ range(100000) | join('x' * 1000000) }}", "{{ ('x' * 16000000) | first }}", "{{ ('a ' * 8000000).split() }}",
        "{{ 'x' | map(*(['map'] * 20000)) }}",
        "{% set n = namespace(a=['x']) %}{% for i in range(60) %}{% set n.a = [n.a, n.a] %}{% endfor %}{{ n.a in [n.a] }}",
        "{% set s = 'a' * 9000000 %}{% for i in range(99) %}{{ s | length }}{% endfor %}",
        "{% set s = 'a' * 9000000 %}{% for i in range(99) %}{{ {s: 1} is mapping }}{% endfor %}"}) {
    EXPECT_NE(refusal(heavy).find("rendering takes too long"), std::string::npos) << heavy << ": " << refusal(heavy);
  }
  // What holds values without being a list: methods and loops.
  EXPECT_NE(refusal("{% set n = namespace(f=1) %}{% for i in range(99999) %}{% set n.f = {'f': n.f}.get %}{% endfor %}")
                .find("nested deeper"),
            std::string::npos);
  EXPECT_EQ(render("{% set n = namespace(l=1) %}{% for i in range(99999) %}{% for x in [n.l, 1] %}{% set n.l = loop %}{% endfor "
                   "%}{% endfor %}"),
            "");
  EXPECT_NE(refusal("{{ 'abc'[:::1] }}").find("expected \"]\""), std::string::npos);
  EXPECT_NE(refusal("{{ 'abc'[::::::::] }}").find("expected \"]\""), std::string::npos);
  EXPECT_NE(refusal("{{ 'a' * 9223372036854775807 }}").find("rendering takes too long"), std::string::npos);
  EXPECT_NE(
      refusal("{% set n = namespace(s=1) %}{% for i in range(999) %}{% set n.s = [n.s] %}{% endfor %}").find("nested deeper"),
      std::string::npos);
  EXPECT_EQ(render("{% set n = namespace() %}{% set n.n = n %}{{ n.n.n is defined }}"), "True");  // freed all the same
}

TEST(ChatTemplate, IsNotValidUtf8) {
  EXPECT_EQ(refusal("a\xff"), "chat.jinja: the template is not valid UTF-8");
}

TEST_F(ChatFolder, PrefersTheFileOfItsOwn) {
  write("tokenizer_config.json", R"({"chat_template": "config"})");
  EXPECT_EQ(rendered(), "config");
  write("chat_template.json", R"({"chat_template": "json"})");
  EXPECT_EQ(rendered(), "json");
  write("chat_template.jinja", "jinja\n");
  EXPECT_EQ(rendered(), "jinja");
}

TEST_F(ChatFolder, FindsNamedTemplates) {
  write("tokenizer_config.json",
        R"({"chat_template": [{"name": "default", "template": "plain"}, {"name": "tool_use", "template": "tools"}]})");
  EXPECT_EQ(rendered(), "plain");
  EXPECT_EQ(rendered("tool_use"), "tools");
  EXPECT_THROW(rendered("rag"), Error);
}

TEST_F(ChatFolder, SaysThatThereIsNone) {
  write("tokenizer_config.json", R"({"bos_token": "<s>"})");
  try {
    rendered();
    FAIL();
  } catch (const Error& error) {
    EXPECT_NE(std::string(error.what()).find("no chat template in this folder"), std::string::npos);
  }
}

}  // namespace
}  // namespace rhea
