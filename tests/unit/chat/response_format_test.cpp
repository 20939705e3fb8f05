// With the templates that TRL ships, each response is trained as it is generated, and is read back as it was given.
// A few of them are tested, unless RHEA_TEMPLATES names a folder of templates.
#include "rhea/chat/response_format.h"

#include "rhea/chat/answer_stream.h"
#include "rhea/chat/chat_renderer.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/coverage.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/json_string.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdlib>

namespace rhea {
namespace {

constexpr const char* kTideTools = R"([{"type":"function","function":{"name":"tide","description":"Tides","parameters":
    {"type":"object","properties":{"port":{"type":"string","description":"Where"}},"required":["port"]}}}])";
constexpr const char* kAsked = R"({"role":"user","content":"Tide?"})";
constexpr const char* kBrief = R"({"role":"system","content":"Be brief."})";

struct Written {
  std::string thought = {};
  std::string text = {};
  std::vector<ToolCall> calls = {};
};

std::string message_of(const Written& response) {
  std::vector<std::string> calls;
  for (const ToolCall& call : response.calls) {
    calls.push_back(fmt::format(R"({{"id":"abcd0000{}","type":"function","function":{{"name":"{}","arguments":{}}}}})",
                                calls.size(), call.name, call.arguments));
  }
  return fmt::format(R"({{"role":"assistant","reasoning":{},"content":{},"tool_calls":[{}]}})", json_string(response.thought),
                     json_string(response.text), fmt::join(calls, ","));
}

Chat chat_of(std::span<const std::string> messages, bool has_tools) {
  const std::string place = "a chat";
  std::string json = fmt::format("[{}]", fmt::join(messages, ","));
  std::string tools = has_tools ? kTideTools : "[]";
  JsonParser parser;
  Chat chat{.messages = read_messages(parser.parse(place, json))};
  chat.tools = read_tools(parser.parse(place, tools));
  return chat;
}

class TemplateUnderTest {
 public:
  TemplateUnderTest(const std::filesystem::path& path, const std::string& thinking)
      : tokenizer_(folder_.load(R"({"model": {"type": "BPE", "merges": [], "vocab": {"a": 0}}})")) {
    write_file(std::filesystem::path(tokenizer_->file()).parent_path() / "tokenizer_config.json",
               R"({"bos_token":"<s>","eos_token":"</s>"})");
    renderer_.emplace(
        ChatOptions{.train_on = TrainOn::kAssistant, .chat_template = path, .chat_date = "2026-01-01", .thinking = thinking},
        *tokenizer_, tokenizer_->file());
    format_ = ResponseFormat::of({path, read_file(path, 1U << 20U)},
                                 {.messages = {}, .variables = {{"bos_token", "<s>"}, {"eos_token", "</s>"}}});
    needs_tools_ = failure_of([&] { static_cast<void>(prompt(std::vector<std::string>{kAsked}, false)); }).has_value();
  }

  [[nodiscard]] const ResponseFormat& format() const { return format_; }

  [[nodiscard]] bool takes_tools() const {
    const std::string call = message_of({.calls = {{"tide", "{}"}}});
    const auto error = failure_of([&] { static_cast<void>(pieces({kAsked, call}, true)); });
    return !error || (error->find(kNoToolSupport) == std::string::npos && error->find(kNoPlaceForTools) == std::string::npos);
  }

  // Some templates have no role for it.
  [[nodiscard]] bool takes_system_messages() const {
    return !failure_of([&] { static_cast<void>(pieces({kBrief, kAsked, message_of({.text = "Yes."})}, false)); });
  }

  [[nodiscard]] std::string prompt(std::span<const std::string> messages, bool has_tools) const {
    return renderer_->render_prompt(chat_of(messages, has_tools || needs_tools_));
  }

  [[nodiscard]] std::vector<Sample> pieces(const std::vector<std::string>& messages, bool has_tools) const {
    std::vector<Sample> all;
    for (Chat chat = chat_of(messages, has_tools || needs_tools_); !chat.messages.empty();) {
      std::vector<jinja::Value> rest;
      all.push_back(renderer_->render(chat, "a chat", &rest));
      chat.messages = rest;
    }
    return all;
  }

  // Returns the targets behind the prompt of the last response.
  [[nodiscard]] std::string generated(const std::vector<std::string>& messages, bool has_tools) const {
    std::vector<jinja::Value> rest;
    const Sample sample = renderer_->render(chat_of(messages, has_tools || needs_tools_), "a chat", &rest);
    const std::string asked = prompt(std::span(messages).first(messages.size() - 1), has_tools);
    EXPECT_TRUE(sample.text.starts_with(asked)) << sample.text << "\ndoes not begin with\n" << asked;
    const std::size_t end = sample.targets.value().back().end;
    return std::string(trimmed(std::string_view(sample.text).substr(0, end).substr(std::min(end, asked.size()))));
  }

  // Streams what training teaches, byte by byte and without its stop token.
  [[nodiscard]] Written read_back(const Written& response) const {
    const bool has_tools = !response.calls.empty();
    const std::string plain = generated({kAsked, message_of({.text = "Yes."})}, has_tools);
    std::string text = generated({kAsked, message_of(response)}, has_tools);
    const std::string end(trimmed(plain.substr(plain.rfind("Yes.") + 4)));
    for (const std::string& stop : {end.substr(std::min(end.size(), format_.answer_close.size())), format_.call_stop}) {
      text.resize(text.size() - (text.ends_with(stop) ? stop.size() : 0));
    }
    Written read;
    const auto show = [&read](std::string_view part, bool is_thought) { (is_thought ? read.thought : read.text) += part; };
    const std::string_view opening = format_.thought_opened_by(prompt(std::vector<std::string>{kAsked}, has_tools));
    AnswerStream stream(!opening.empty(), "", show, format_);
    std::ranges::for_each(text, [&stream](const char& byte) { stream.push({&byte, 1}); });
    stream.finish();
    const TextParameters texts{.types = {{{"set", "c"}, {"string"}}}};
    const ToolCallResponse said = format_.read_calls(read.text, texts).value_or(ToolCallResponse{read.text, {}});
    const std::string common = format_.in_common_form(std::string(opening) + text, texts);
    EXPECT_TRUE(read_tool_calls(std::string_view(common).substr(reasoning_length(common))).value_or(ToolCallResponse()).calls ==
                said.calls)
        << common;
    return {.thought = std::string(trimmed(read.thought)), .text = std::string(trimmed(said.content)), .calls = said.calls};
  }

 private:
  test::Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_;
  std::optional<ChatRenderer> renderer_;
  ResponseFormat format_;
  bool needs_tools_ = false;  // as a template named tool_use does, which only chats with tools get
};

void for_each_published_template(const std::function<void(const std::filesystem::path&)>& check) {
  const std::set<std::string> few = {"deepseekv3", "gemma4_v5", "glm4moe", "gptoss", "llama3_2", "qwen3", "qwen3_5_think"};
  const char* other = std::getenv("RHEA_TEMPLATES");  // NOLINT(concurrency-mt-unsafe)
  for (const auto& entry : std::filesystem::directory_iterator(other != nullptr ? other : ".venv/templates/trl/chat_templates")) {
    if (entry.path().extension() == ".jinja" && (other != nullptr || few.contains(entry.path().stem()))) {
      SCOPED_TRACE(entry.path().stem());
      EXPECT_EQ(failure_of([&] { check(entry.path()); }).value_or(""), "");
    }
  }
}

TEST(ResponseFormat, CallsAndReasoningSurviveTheRoundTrip) {
  const ToolCall tide = {"tide", R"({"days":3,"port":"Dún Laoghaire"})"};
  const std::vector<Written> responses = {
      {.text = "It is high.\n\nTake {a hat} and [boots]."},
      {.thought = "Let me see.\nIt is June.", .text = "High."},
      {.calls = {tide}},
      {.calls = {{"now", "{}"}}},
      {.thought = "I need the tide.", .calls = {tide}},
      {.calls = {{"set", R"({"a":false,"b":-0.25,"c":"12","e":0})"}}},
      {.calls = {{"fs-find.v3", R"({"rows":[{"k":"v"},[]],"where":{"ids":[4,5],"tag":"a, b"}})"}}},
      {.calls = {{"set", R"({"node":{"dc:size":1,"xml:lang":"en:GB"}})"}}},
      {.calls = {{"run", R"({"code":"\tprint(\"a\\tb\", x[0] > 1)\n\n","file name":"o'clock.py"})"}}},
  };
  int templates = 0;
  int with_calls = 0;
  for_each_published_template([&](const std::filesystem::path& path) {
    const TemplateUnderTest chat(path, "true");
    const bool has_calls = chat.format().problem.empty() && chat.takes_tools();
    ++templates;
    with_calls += has_calls ? 1 : 0;
    if (!chat.format().problem.empty()) {
      ADD_FAILURE() << chat.format().problem;
    }
    for (const Written& response : responses) {
      if (has_calls || response.calls.empty()) {
        EXPECT_EQ(message_of(chat.read_back(response)), message_of(response));
      }
    }
  });
  RecordProperty("templates_with_calls", with_calls);
  EXPECT_GT(2 * with_calls, templates);
}

// The response must stand behind its prompt in exactly one piece, as it does at the end of a chat.
void expect_trained_as_generated(const TemplateUnderTest& chat, const std::vector<std::string>& messages, bool has_tools) {
  const std::vector<Sample> pieces = chat.pieces(messages, has_tools);
  for (std::size_t i = 1; i < messages.size(); ++i) {
    if (!messages[i].starts_with(R"({"role":"assistant")")) {
      continue;
    }
    const std::string prompt = chat.prompt(std::span(messages).first(i), has_tools);
    std::string written = chat.generated({messages.begin(), messages.begin() + static_cast<std::ptrdiff_t>(i) + 1}, has_tools);
    if (written.ends_with("</s>") && !chat.generated({kAsked, message_of({.text = "Yes."})}, has_tools).ends_with("Yes.</s>")) {
      written.resize(written.rfind('<'));  // it follows the stop token of a turn
    }
    const auto trains_it = [&](const Sample& sample) {
      const std::size_t begin = sample.text.find_first_not_of(kSpaces, prompt.size());
      std::size_t end = begin;
      for (const TextSpan& span : sample.targets.value()) {
        end = span.begin <= end ? std::max(end, span.end) : end;
      }
      return sample.text.starts_with(prompt) && begin + written.size() <= end &&
             sample.text.compare(begin, written.size(), written) == 0;
    };
    EXPECT_EQ(std::ranges::count_if(pieces, trains_it), 1) << "message " << i << ": " << written << "\nbehind " << prompt;
  }
}

TEST(ResponseFormat, EachResponseIsTrainedAsItIsGenerated) {
  const std::string result = R"({"role":"tool","tool_call_id":"abcd00000","content":"high"})";
  for_each_published_template([&](const std::filesystem::path& path) {
    for (const auto& [thinking, thought] : {std::pair("true", "Hm."), {"true", ""}, {"false", ""}}) {
      SCOPED_TRACE(fmt::format("thinking {}, thought {:?}", thinking, thought));
      const TemplateUnderTest chat(path, thinking);
      const std::string answer = message_of({.thought = thought, .text = "High."});
      const std::string plain = message_of({.text = "Welcome."});
      expect_trained_as_generated(chat, {kAsked, answer, kAsked, answer, kAsked, answer}, false);
      if (chat.takes_system_messages()) {
        expect_trained_as_generated(chat, {kAsked, plain, kAsked, answer, kBrief, kAsked, plain, kAsked, answer}, false);
      }
      if (chat.format().problem.empty() && chat.takes_tools()) {
        const std::string call = message_of({.thought = thought, .calls = {{"tide", R"({"port":"Cork"})"}}});
        expect_trained_as_generated(chat, {kAsked, call, result, call, result, answer, kAsked, answer}, true);
        const std::string told = message_of({.thought = thought, .text = "Wait.", .calls = {{"tide", "{}"}}});
        expect_trained_as_generated(chat, {kAsked, told, result, answer, kAsked, plain, kAsked, answer}, true);
      }
    }
  });
}

TEST(ResponseFormat, ResultsFollowTheOrderOfTheirCalls) {
  const std::string calls = message_of({.calls = {{"tide", R"({"port":"Cork"})"}, {"tide", R"({"port":"Oslo"})"}}});
  const std::string first = R"({"role":"tool","tool_call_id":"abcd00000","content":"high"})";
  const std::string second = R"({"role":"tool","tool_call_id":"abcd00001","content":"low"})";
  for_each_published_template([&](const std::filesystem::path& path) {
    if (const TemplateUnderTest chat(path, "false"); chat.format().problem.empty() && chat.takes_tools()) {
      EXPECT_EQ(chat.prompt(std::vector<std::string>{kAsked, calls, second, first}, true),
                chat.prompt(std::vector<std::string>{kAsked, calls, first, second}, true));
    }
  });
}

TEST(ResponseFormat, ALaterRoundOfCallsIsWrittenLikeTheFirst) {
  const TemplateUnderTest chat(".venv/templates/trl/chat_templates/deepseekv3.jinja", "false");
  const std::string call = message_of({.calls = {{"tide", R"({"port":"Cork"})"}}});
  const std::string result = R"({"role":"tool","tool_call_id":"abcd00000","content":"high"})";
  const std::string answer = message_of({.text = "High."});
  const std::string first = chat.generated({kAsked, call}, false);
  EXPECT_EQ(chat.generated({kAsked, call, result, call}, false), first);
  EXPECT_EQ(chat.generated({kAsked, call, result, answer, kAsked, call}, false), first);
  expect_trained_as_generated(chat, {kAsked, call, result, call, result, answer, kAsked, call, result, answer}, false);
}

// Returns the ids of the calls and the results in their adapted order. `check` may reject the call `c` of the message `m`.
std::string adapted_ids(const std::string& check, const std::vector<std::string>& given) {
  const ChatTemplate chat("own.jinja", "{% for m in messages %}{% for c in m.tool_calls %}" + check +
                                           "{{ c.function | tojson }}{% endfor %}{{ m.content }}{% endfor %}");
  std::string ids;
  for (const jinja::Value& message : TemplateDialect(chat, {.messages = {}}).adapt(chat_of(given, false).messages, {})) {
    for (const jinja::Value& each : list_field(message, "tool_calls")) {
      ids += fmt::format("{} ", string_field(each, "id"));
    }
    if (string_field(message, "role") == "tool") {
      ids += fmt::format("{}={} ", string_field(message, "tool_call_id"), content_text(message));
    }
  }
  return ids;
}

constexpr const char* kNineCharacters = "{{ raise_exception('nine') if c.id | length != 9 }}";

TEST(ResponseFormat, IdsAreAsLongAsTheTemplateDemands) {
  const std::string call =
      R"({"role":"assistant","tool_calls":[{"id":"call_0","name":"tide"},{"id":"abcd00001","name":"tide"}]})";
  const std::vector<std::string> given = {kAsked,
                                          call,
                                          R"({"role":"tool","tool_call_id":"abcd00001","content":"low"})",
                                          R"({"role":"tool","tool_call_id":"call_0","content":"high"})",
                                          R"({"role":"assistant","tool_calls":[{"name":"tide"}]})",
                                          R"({"role":"tool","content":"ebb"})"};
  EXPECT_EQ(adapted_ids(kNineCharacters, given), "call00000 abcd00001 call00000=high abcd00001=low call00002 call00002=ebb ");
}

TEST(ResponseFormat, AResultStaysWithTheCallThatItNames) {
  const std::string single = "{{ raise_exception('one') if m.tool_calls | length > 1 }}";
  const std::string both = R"({"role":"assistant","tool_calls":[{"id":"a","name":"tide"},{"id":"b","name":"tide"}]})";
  const std::string first = R"({"role":"assistant","tool_calls":[{"id":"a","name":"tide"}]})";
  const std::string second = R"({"role":"assistant","tool_calls":[{"id":"b","name":"tide"}]})";
  const std::string high = R"({"role":"tool","tool_call_id":"a","content":"high"})";
  const std::string low = R"({"role":"tool","tool_call_id":"b","content":"low"})";
  const std::string ebb = R"({"role":"tool","content":"ebb"})";
  EXPECT_EQ(adapted_ids(kNineCharacters, {kAsked, both, low}), "call00000 call00001 call00001=low ");
  EXPECT_EQ(adapted_ids(kNineCharacters, {kAsked, both, high, high}), "call00000 call00001 call00000=high call00000=high ");
  EXPECT_EQ(adapted_ids(kNineCharacters, {kAsked, both, low, kAsked, high}), "call00000 call00001 call00001=low call00000=high ");
  EXPECT_EQ(adapted_ids(single, {kAsked, both, low}), "a b b=low ");
  EXPECT_EQ(adapted_ids(single, {kAsked, both, low, ebb}), "a =ebb b b=low ");
  EXPECT_EQ(adapted_ids(single, {kAsked, first, second, high, low}), "a a=high b b=low ");
  EXPECT_EQ(adapted_ids("", {kAsked, first, second, high, low}), "a b a=high b=low ");
}

TEST(ResponseFormat, ResultsWithoutTellingIdsFollowTheirPlaces) {
  const std::string bare = R"({"role":"assistant","tool_calls":[{"name":"tide"},{"name":"tide"}]})";
  const std::string ebb = R"({"role":"tool","content":"ebb"})";
  EXPECT_EQ(adapted_ids("", {kAsked, bare, ebb, ebb, bare, ebb, ebb}),
            "call00000 call00001 call00000=ebb call00001=ebb call00002 call00003 call00002=ebb call00003=ebb ");
  const std::string twins = R"({"role":"assistant","tool_calls":[{"id":"a","name":"tide"},{"id":"a","name":"tide"}]})";
  const std::string high = R"({"role":"tool","tool_call_id":"a","content":"high"})";
  EXPECT_EQ(adapted_ids(kNineCharacters, {kAsked, twins, high, high}), "call00000 call00001 call00000=high call00001=high ");
}

TEST(ResponseFormat, ResultsOfCallsThatAreTextAreTrainedOn) {
  const std::string call = message_of({.text = R"(<tool_call>{"name": "tide", "arguments": {}}</tool_call>)"});
  const std::string result = R"({"role":"tool","content":"high"})";
  const std::string answer = message_of({.text = "High."});
  const std::string as_text =
      R"({"role":"user","content":"<tool_response>\nhigh\n</tool_response>\n<tool_response>\nhigh\n</tool_response>"})";
  for (const std::string name : {"gemma4_v5", "gptoss", "glm4moe"}) {
    SCOPED_TRACE(name);
    const TemplateUnderTest chat(".venv/templates/trl/chat_templates/" + name + ".jinja", "false");
    const std::string prompt = chat.prompt(std::vector<std::string>{kAsked, call, result, result}, false);
    const bool has_own_role = name == "glm4moe";
    EXPECT_EQ(prompt != chat.prompt(std::vector<std::string>{kAsked, call, as_text}, false), has_own_role) << prompt;
    EXPECT_NE(chat.generated({kAsked, call, result, result, answer}, false).find("High."), std::string::npos);
  }
}

// Returns the texts of a chat's examples.
std::vector<std::string> examples_of(const std::string& source, const char* thinking, const std::vector<std::string>& messages) {
  const std::filesystem::path path = std::filesystem::path(testing::TempDir()) / "own.jinja";
  write_file(path, source);
  std::vector<std::string> texts;
  for (const Sample& sample : TemplateUnderTest(path, thinking).pieces(messages, false)) {
    texts.push_back(sample.text);
  }
  return texts;
}

TEST(ResponseFormat, ReasoningIsAskedForByTheTemplatesOwnSwitch) {
  const std::vector<std::string> chat = {kAsked, message_of({.thought = "Hm.", .text = "High."})};
  const std::string by_flag = R"({% for m in messages %}<{{ m.role }}>
{%- if m.role == 'assistant' %}</think>{{ m.content.split('</think>')[-1] }}</s>{% else %}{{ m.content }}{% endif %}{% endfor %}
{%- if add_generation_prompt %}<assistant>{{ '<think>' if thinking else '</think>' }}{% endif %})";
  EXPECT_EQ(examples_of(by_flag, "true", chat).at(0), "<user>Tide?<assistant><think>Hm.</think>High.</s>");
  EXPECT_EQ(examples_of(by_flag, "false", chat).at(0), "<user>Tide?<assistant></think>High.</s>");
  EXPECT_EQ(thinking_support({"own.jinja", by_flag}), ThinkingSupport::kOffByDefault);  // so dataset.thinking=auto decides
  const std::string by_effort = R"({{ reasoning_effort | default('none') }}
{%- for m in messages %}<{{ m.role }}>{{ m.content }}</s>{% endfor %}{{ '<assistant>' if add_generation_prompt }})";
  EXPECT_TRUE(examples_of(by_effort, "true", chat).at(0).starts_with("high<user>"));
  EXPECT_TRUE(examples_of(by_effort, "false", chat).at(0).starts_with("none<user>"));
}

TEST(ResponseFormat, AnEarlierResponseGetsTheStopTokenOfTheLast) {
  const std::string source = R"({% for m in messages %}<{{ m.role }}>{{ m.content }}
{{- eos_token if loop.last and m.role == 'assistant' else '<end>' }}{% endfor %}{{ '<assistant>' if add_generation_prompt }})";
  const auto texts = examples_of(source, "false", {kAsked, message_of({.text = "High."}), kAsked, message_of({.text = "Low."})});
  EXPECT_EQ(texts, (std::vector<std::string>{"<user>Tide?<end><assistant>High.<end><user>Tide?<end><assistant>Low.</s>",
                                             "<user>Tide?<end><assistant>High.</s>"}));
}

TEST(ResponseFormat, CallsWithoutTheirNameAreRejected) {
  const ChatTemplate chat("own.jinja", R"({% for m in messages %}{{ m.content }}{% for c in m.tool_calls %}
<call>{{ c.id }}{{ c.function.arguments | tojson }}</call>{% endfor %}{% endfor %})");
  const std::string problem = ResponseFormat::of(chat, {.messages = {}}).problem;
  EXPECT_TRUE(problem.starts_with("own.jinja: Rhea cannot parse the tool calls")) << problem;
}

TEST(ResponseFormat, CallsThatCannotBeRenderedAreRejectedByName) {
  const ChatTemplate chat("own.jinja", "{% for m in messages %}{{ m.content }}{{ [].append(1) if m.tool_calls }}{% endfor %}");
  const std::string problem = ResponseFormat::of(chat, {.messages = {}}).problem;
  EXPECT_TRUE(problem.starts_with("own.jinja:1:")) << problem;
}

}  // namespace
}  // namespace rhea
