#include "rhea/chat/chat_renderer.h"

#include "rhea/chat/assistant_spans.h"
#include "rhea/chat/find_template.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/coverage.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/error.h"

#include <algorithm>
#include <charconv>

namespace rhea {
namespace {

namespace fs = std::filesystem;

std::tm parse_date(const std::string& text) {
  std::tm date{};
  const auto number = [&](std::size_t at, std::size_t count, int least, int most) {
    int value = -1;
    const char* end = text.data() + at + count;
    if (text.size() != 10 || std::from_chars(text.data() + at, end, value).ptr != end || value < least || value > most) {
      fail_usage("dataset.chat_date = \"{}\": expected a date like 2024-07-26", text);
    }
    return value;
  };
  date.tm_year = number(0, 4, 1900, 9999) - 1900;
  date.tm_mon = number(5, 2, 1, 12) - 1;
  date.tm_mday = number(8, 2, 1, 31);
  std::tm normal = date;
  if (text[4] != '-' || text[7] != '-' || ::timegm(&normal) == -1 || normal.tm_mday != date.tm_mday) {
    fail_usage("dataset.chat_date = \"{}\": there is no such date; expected a date like 2024-07-26", text);
  }
  return normal;
}

}  // namespace

ChatRenderer::ChatRenderer(const ChatOptions& options, const Tokenizer& tokenizer, const fs::path& tokenizer_path)
    : train_on_(options.train_on),
      keeps_generation_prompt_(options.keeps_generation_prompt),
      template_(find_chat_template(options.chat_template, tokenizer_path, "dataset.chat_template")),
      chat_date_(options.chat_date),
      checker_(tokenizer) {
  fixed_.now = parse_date(chat_date_);
  fixed_.variables = special_token_variables(tokenizer, tokenizer_path);
  dialect_ = TemplateDialect(template_, fixed_);
}

Sample ChatRenderer::render(std::vector<jinja::Value> messages, const jinja::Value& tools, const std::string& place) const {
  try {
    Sample sample;
    for (jinja::Value& message : messages) {
      checker_.check(message, sample.warnings);
      message = dialect_.adapt(message);
      if (train_on_ == TrainOn::kAll && is_assistant(message) && is_masked(message)) {
        sample.warnings.emplace("a response has weight 0, but dataset.train_on=all trains on it");
      }
    }
    ChatInput input = fixed_;
    input.messages = jinja::Value::list(std::move(messages));
    input.tools = tools;
    RenderedChat rendered = render_or_repair(input, sample.warnings);
    check_coverage(template_, input, sample.warnings);
    if (train_on_ != TrainOn::kAll) {
      sample.targets = find_targets(input, rendered);
    }
    sample.text = std::move(rendered.text);
    if (keeps_generation_prompt_ && sample.targets && !sample.targets->empty()) {
      complete_generation_prompt(std::move(input), sample);
    }
    return sample;
  } catch (const std::runtime_error& error) {  // an Error of the template, or a jinja::Problem of the values
    fail("{}: {}", place, error.what());
  }
}

RenderedChat ChatRenderer::render_or_repair(ChatInput& input, std::set<std::string>& warnings) const {
  try {
    return template_.render(input);
  } catch (const Error& error) {
    const std::vector<jinja::Value> messages = jinja::iterate(input.messages);
    const auto has_calls = [](const jinja::Value& message) { return get_field(message, "tool_calls").truth(); };
    if (!dialect_.renders_tool_calls() && std::ranges::any_of(messages, has_calls)) {
      fail("{} ({})", kNoToolSupport, error.what());
    }
    input.messages = jinja::Value::list(make_roles_alternate(messages));
    if (!input.messages.truth()) {
      throw;
    }
  }
  warnings.emplace(
      "the chat template needs alternating roles, so consecutive messages are merged and a leading response gets an empty user "
      "message");
  return template_.render(input);
}

std::vector<TextSpan> ChatRenderer::find_targets(const ChatInput& input, const RenderedChat& rendered) const {
  try {
    return assistant_spans(template_, input, rendered, train_on_);
  } catch (const Error& error) {
    fail("{}. Use {}dataset.train_on=all, or a template with {{% generation %}} marks (dataset.chat_template)", error.what(),
         train_on_ == TrainOn::kLast ? "" : "dataset.train_on=last, ");
  }
}

void ChatRenderer::complete_generation_prompt(ChatInput input, Sample& sample) const {
  std::vector<jinja::Value> messages = jinja::iterate(input.messages);
  messages.pop_back();
  input.messages = jinja::Value::list(std::move(messages));
  input.add_generation_prompt = true;
  const std::string prompt = template_.render(input).text;
  TextSpan& response = sample.targets->back();
  if (!prompt.starts_with(std::string_view(sample.text).substr(0, response.begin)) || sample.text.starts_with(prompt)) {
    return;
  }
  sample.text.replace(0, response.begin, prompt);
  response = {prompt.size(), response.end + prompt.size() - response.begin};
}

std::string ChatRenderer::describe() const {
  std::string text = fmt::format("train on {}, chat template {:016x}, date {}", name_of(train_on_), template_.hash(), chat_date_);
  for (const auto& [name, value] : fixed_.variables) {
    text += fmt::format(", {} {}", name, value.is_string() ? *value.string() : "");
  }
  return text;
}

}  // namespace rhea
