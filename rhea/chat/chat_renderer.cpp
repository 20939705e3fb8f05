#include "rhea/chat/chat_renderer.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/assistant_spans.h"
#include "rhea/chat/find_template.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/coverage.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/response_format.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <map>
#include <ranges>

namespace rhea {
namespace {

using jinja::Value;

bool is_trained_response(const Value& message) {
  return is_assistant(message) && !is_masked(message);
}

// Tells whether text such as a header stands between the prompt and the targets of its response.
bool has_header_after(const std::string& prompt, const Sample& sample) {
  if (!sample.targets || !sample.text.starts_with(prompt) || trimmed(prompt).ends_with(kThinkOpen)) {
    return false;
  }
  const auto first = std::ranges::find_if(*sample.targets, [&prompt](const TextSpan& span) { return span.end > prompt.size(); });
  return first != sample.targets->end() && sample.text.find_first_not_of(kSpaces, prompt.size()) < first->begin;
}

bool begins_with_tokens(const Tokenizer& tokenizer, const std::string& text, const std::string& prompt) {
  const std::vector<LocatedToken> of_text = tokenizer.encode_located(text);
  const std::vector<LocatedToken> of_prompt = tokenizer.encode_located(prompt);
  return std::ranges::mismatch(of_prompt, of_text, {}, &LocatedToken::id, &LocatedToken::id).in1 == of_prompt.end();
}

// Tells whether the assistant's header follows the response too, as in the first revisions of Llama 3.1's template.
bool always_asks_for_response(const ProbeTurn& turn) {
  const std::string_view tail = std::string_view(turn.prompt).substr(turn.prompt_tail);
  return tail.find("assistant") != std::string_view::npos && turn.finished.text.ends_with(tail);
}

bool has_calls(const Value& message) {
  return get_field(message, "tool_calls").truth();
}

// The field of a prepared response that tells its index, since render_arranged() moves and merges messages.
constexpr std::string_view kPlaceField = "rhea_place";

std::size_t place_of(const Value& response) {
  return static_cast<std::size_t>(jinja::to_integer(get_field(response, kPlaceField)).value_or(0));
}

// Masks the responses that came before a system message which has joined the first one.
void mask_before_moved_system(const std::vector<Value>& given, std::vector<Value>& arranged) {
  const auto last_system = [](const std::vector<Value>& messages) {
    const auto systems = indices_of(messages, [](const Value& each) { return string_field(each, "role") == "system"; });
    return systems.empty() ? 0 : systems.back();
  };
  const std::size_t moved = last_system(arranged) == 0 ? last_system(given) : 0;
  for (const std::size_t i : indices_of(arranged, is_assistant)) {
    arranged[i] = place_of(arranged[i]) < moved ? with_field(arranged[i], "weight", 0) : arranged[i];
  }
}

// Returns the beginning of `given` that trains on those responses alone which are masked only in `arranged`.
std::vector<Value> untrained_rest(std::vector<Value> given, const std::vector<Value>& arranged) {
  std::map<std::size_t, bool> is_trained_from;  // a merged response stands for several
  for (const std::size_t i : indices_of(arranged, is_assistant)) {
    is_trained_from[place_of(arranged[i])] = !is_masked(arranged[i]);
  }
  std::size_t end = 0;
  for (const std::size_t i : indices_of(given, is_trained_response)) {
    const bool is_done = std::prev(is_trained_from.upper_bound(i))->second;
    given[i] = is_done ? with_field(given[i], "weight", 0) : given[i];
    end = is_done ? end : i + 1;
  }
  given.resize(end);
  return given;
}

// DeepSeek-V3's template opens only the first calls of a chat.
bool opens_no_further_call(const ResponseFormat& format, std::string_view prompt, std::string_view text) {
  const auto is_added = [&](const std::string& opening) {
    const std::string_view mark = first_mark(opening);
    return std::ranges::distance(std::views::split(text, mark)) > std::ranges::distance(std::views::split(prompt, mark));
  };
  return format.calls && !format.calls->openings.empty() && std::ranges::none_of(format.calls->openings, is_added);
}

std::string roles_of_turns(const Value& messages) {
  std::string roles;
  for (const Value& message : jinja::iterate(messages)) {
    roles += string_field(message, "role") == "system" ? "" : string_field(message, "role");
  }
  return roles;
}

// Appends the token that begins the next turn if the chat ends with a response, and extends each target over the one after it.
void add_next_roles(const Value& last_message, Sample& sample) {
  if (is_assistant(last_message)) {
    sample.text += has_calls(last_message) ? kToolRoleToken : kUserRoleToken;
  }
  for (TextSpan& target : sample.targets ? std::span(*sample.targets) : std::span<TextSpan>()) {
    const std::string_view next = first_mark(std::string_view(sample.text).substr(target.end));
    target.end += is_next_role_token(next) && sample.text[target.end] == '<' ? next.size() : 0;
  }
}

}  // namespace

ChatRenderer::ChatRenderer(const ChatOptions& options, const Tokenizer& tokenizer, const std::filesystem::path& tokenizer_path)
    : ChatRenderer(options, find_chat_template(options.chat_template, tokenizer_path, "dataset.chat_template"),
                   {.messages = {},
                    .variables = special_token_variables(tokenizer, tokenizer_path),
                    .now = parse_chat_date(options.chat_date)},
                   tokenizer) {}

ChatRenderer::ChatRenderer(const ChatOptions& options, ChatTemplate chat, ChatInput fixed, const Tokenizer& tokenizer)
    : options_(options),
      template_(std::move(chat)),
      prompt_template_(
          with_prompt_settings({template_.name(), template_.source()},  // verbatim chats keep the template's own prompt
                               {.thinking = options.thinking == kThinkingVerbatim ? "" : options.thinking}, {})),
      fixed_(std::move(fixed)),
      checker_(tokenizer),
      drops_reasoning_(options.thinking == kThinkingOff || (options.thinking == kThinkingOfTemplate &&
                                                            thinking_support(template_) == ThinkingSupport::kOffByDefault)),
      default_tools_(read_default_tools(options.tools, "dataset.tools")) {
  if (options.thinking == kThinkingOn) {
    std::ranges::move(own_thinking_switch(template_), std::back_inserter(fixed_.variables));
  }
  if (options.thinking == kThinkingOn || options.thinking == kThinkingOff) {
    fixed_.variables.emplace_back(kThinkingVariable, options.thinking == kThinkingOn);
  }
  for (auto& variable : read_template_kwargs(options.chat_template_kwargs, "dataset.chat_template_kwargs", template_)) {
    fixed_.variables.push_back(std::move(variable));
  }
  dialect_ = TemplateDialect(template_, fixed_);
  format_ = std::make_shared<const ResponseFormat>(ResponseFormat::of(template_, fixed_));
  if (options.thinking == kThinkingVerbatim) {
    return;
  }
  opening_ = generation_opening(template_, fixed_);
  check_template(tokenizer);
  if (const ChatTemplate* tool_use = template_.tool_use()) {
    ChatOptions of_tools = options;
    of_tools.chat_template_kwargs.clear();  // fixed_ has them
    ChatInput with_tools = fixed_;
    with_tools.tools = probe_tools();
    tool_renderer_ = std::make_shared<const ChatRenderer>(ChatRenderer(of_tools, *tool_use, with_tools, tokenizer));
  }
}

void ChatRenderer::check_template(const Tokenizer& tokenizer) {
  const std::optional<ProbeTurn> turn = probe_turn(template_, fixed_);
  if (!turn) {
    return;
  }
  ends_with_eos_alone_ =
      trimmed(turn->finished.text.substr(turn->answer + kProbeAnswer.size())) == fixed_.text_variable("eos_token");
  if (always_asks_for_response(*turn)) {
    template_warnings_.emplace(
        "the chat template ends even a finished chat with the assistant's header, which is then trained on. Use a newer revision "
        "of the template (dataset.chat_template)");
  }
  const std::string prompt = prompt_of(turn->input, 1);
  Sample sample{.text = turn->finished.text};
  if (align_with_prompt(prompt, prompt_end(fixed_), /*starts_turn=*/true, sample) &&
      !begins_with_tokens(tokenizer, sample.text, prompt)) {
    template_warnings_.emplace(
        "the end of the chat template's generation prompt and the beginning of a response merge into one token, so the model "
        "gets another prompt in inference than in training");
  }
}

std::string ChatRenderer::render_prompt(Chat chat) const {
  const ChatRenderer& renderer = renderer_for(chat);
  std::set<std::string> warnings;
  try {
    return build_prompt(renderer.prompt_template_, renderer.prepare(std::move(chat), warnings));
  } catch (const jinja::Problem& problem) {
    fail("{}", problem.what());
  }
}

bool ChatRenderer::is_rendered_prompt(std::string_view text) const {
  if (!text.starts_with('<') && !text.starts_with('[')) {
    return false;
  }
  const std::optional<ProbeTurn> turn = probe_turn(template_, fixed_);
  if (!turn) {
    return false;
  }
  const std::string_view tail = std::string_view(turn->prompt).substr(turn->prompt_tail);
  const std::string_view request = trimmed(tail.substr(0, tail.find(kThinkOpen)));
  return request.find_first_of("<[") != std::string_view::npos && text.find(request) != std::string_view::npos;
}

Value ChatRenderer::tools_of(const Value& own_tools) const {
  if (own_tools.is_none()) {
    return default_tools_;
  }
  return own_tools.truth() ? own_tools : Value();
}

const ChatRenderer& ChatRenderer::renderer_for(const Chat& chat) const {
  return tool_renderer_ && !tools_of(chat.tools).is_none() ? *tool_renderer_ : *this;
}

Sample ChatRenderer::render(Chat chat, const std::string& place, std::vector<Value>* rest) const {
  const ChatRenderer& renderer = renderer_for(chat);
  try {
    return renderer.render_chat(std::move(chat), rest);
  } catch (const std::runtime_error& error) {  // an Error of the template, or a jinja::Problem of the values
    fail("{}: {}", place, error.what());
  }
}

Sample ChatRenderer::render_chat(Chat chat, std::vector<Value>* rest) const {
  const TrainOn train_on = chat.trains_all_responses ? TrainOn::kAssistant : options_.train_on;
  Sample sample{.text = "", .warnings = template_warnings_};
  ChatInput input = prepare(std::move(chat), sample.warnings);
  const std::vector<Value> given = jinja::iterate(input.messages);
  RenderedChat rendered = render_or_repair(input, sample.warnings);
  std::vector<Value> messages = jinja::iterate(input.messages);
  std::vector<std::size_t> dropped = check_coverage(template_, input, sample.warnings);
  bool drops_last = !dropped.empty() && dropped.back() + 1 == messages.size();
  dropped.resize(dropped.size() - (drops_last ? 1 : 0));
  const bool is_verbatim = options_.thinking == kThinkingVerbatim;
  const bool can_set_aside = rest != nullptr && train_on == TrainOn::kAssistant && !is_verbatim;
  sample.text = rendered.text;
  sample.has_reasoning = std::ranges::any_of(indices_of(messages, has_reasoning), [&](std::size_t i) {
    const bool is_dropped = i + 1 == messages.size() ? drops_last : std::ranges::count(dropped, i) > 0;
    return is_assistant(messages[i]) && (!is_dropped || (!is_verbatim && !is_masked(messages[i])));
  });
  if (train_on == TrainOn::kAssistant) {
    mask_before_moved_system(given, messages);
  }
  const bool trains_last = !is_verbatim && messages.size() > 1 && is_trained_response(messages.back());
  const std::string prompt = trains_last ? prompt_of(input, messages.size() - 1) : "";
  // gpt-oss's prompt has the reasoning before the calls of its turn, which the finished chat drops.
  Sample aligned{.text = sample.text};
  const bool needs_graft = !prompt.empty() && (can_set_aside || train_on == TrainOn::kLast) &&
                           !align_with_prompt(prompt, prompt_end(input), /*starts_turn=*/true, aligned);
  std::erase_if(dropped, [&](std::size_t i) { return train_on == TrainOn::kLast || is_masked(messages[i]); });
  std::vector<std::size_t> others = indices_of(messages, is_trained_response);
  std::erase(others, messages.size() - 1);
  if (is_verbatim || train_on == TrainOn::kLast || options_.keeps_generation_prompt) {
    others = dropped;
  } else if (!needs_graft) {
    keep_rewritten_responses(input, sample.text, dropped, others);
  }
  if (can_set_aside) {
    for (const std::size_t i : others) {
      messages[i] = with_field(messages[i], "weight", 0);
    }
    dropped.clear();
  } else if (others.size() > dropped.size()) {
    sample.warnings.emplace(
        "the chat template renders earlier responses without the prompt or the stop token that they have in inference. To "
        "train only on responses that have both, end each pair with the first response that differs");
  }
  input.messages = Value::list(messages);
  if (rest != nullptr) {
    *rest = untrained_rest(given, messages);
  } else if (!untrained_rest(given, messages).empty()) {
    fail("the chat template moves a later system message before a response that is scored. Make it the first message");
  }
  if (!dropped.empty() && train_on == TrainOn::kAssistant && !is_verbatim && !options_.keeps_generation_prompt) {
    fail(
        "the chat template drops the reasoning of message {}, which is scored too. End the example with that response, or leave "
        "out all reasoning with dataset.thinking=false",
        dropped.front() + 1);
  }
  if (needs_graft && ((has_calls(messages.back()) && opens_no_further_call(*format_, prompt, sample.text)) ||
                      failure_of([&] { sample.targets = assistant_spans(template_, input, rendered, train_on); }))) {
    input.messages = Value::list({make_message("user", kProbeQuestion), messages.back()});
    rendered = template_.render(input);
    sample.text = rendered.text;
    drops_last = !check_coverage(template_, input, sample.warnings).empty();
  }
  if (train_on != TrainOn::kAll && !sample.targets) {
    sample.targets = find_targets(input, rendered, train_on);
  }
  const bool lacks_last = is_verbatim ? drops_last : !align_last_response(input, prompt, needs_graft, drops_last, sample);
  if (is_verbatim && options_.keeps_generation_prompt && sample.targets && !sample.targets->empty()) {
    complete_generation_prompt(input, sample);
  }
  if ((lacks_last || !dropped.empty()) && !options_.keeps_generation_prompt) {
    sample.warnings.emplace(
        "the chat template drops reasoning traces (all, or those of earlier turns), so they are not trained on");
  }
  if (ends_turns_with_next_role(template_) && !messages.empty()) {
    add_next_roles(messages.back(), sample);
  }
  return sample;
}

ChatInput ChatRenderer::prepare(Chat chat, std::set<std::string>& warnings) const {
  std::vector<Value>& messages = chat.messages;
  if (!options_.system_prompt.empty() && !messages.empty() && string_field(messages.front(), "role") != "system") {
    messages.insert(messages.begin(), make_message("system", options_.system_prompt));
  }
  ChatInput input = fixed_;
  bool drops_reasoning = drops_reasoning_;
  for (auto& [name, value] : chat.variables) {
    drops_reasoning = name == kThinkingVariable ? !value.truth() : drops_reasoning;
    input.variables.emplace_back(name, std::move(value));
  }
  for (Value& message : messages) {
    if (drops_reasoning && get_field(message, kPlaceField).is_none()) {  // a second pass would take text beside a call
      if (has_reasoning(message)) {
        warnings.emplace("reasoning traces are left out, because dataset.thinking is false or the chat template drops reasoning");
      }
      message = without_reasoning(message);
    }
    checker_.check(message, warnings);
    if (!format_->problem.empty() && is_trained_response(message) && has_calls(message)) {
      fail("{}. Choose another with dataset.chat_template", format_->problem);
    }
    if (options_.train_on == TrainOn::kAll && is_assistant(message) && is_masked(message)) {
      warnings.emplace("a response has weight 0, but dataset.train_on=all trains on it");
    }
    if (has_calls(message) && get_field(message, "content").truth() && dialect_.drops_text_beside_calls(input.variables)) {
      warnings.emplace("text beside a tool call is left out, because the chat template has only its thought for it");
    }
  }
  messages = dialect_.adapt(std::move(messages), input.variables);
  for (const std::size_t i : indices_of(messages, is_assistant)) {
    messages[i] = with_field(messages[i], kPlaceField, static_cast<std::int64_t>(i));
  }
  input.messages = Value::list(std::move(messages));
  input.tools = dialect_.adapt_tools(tools_of(chat.tools));
  return input;
}

RenderedChat ChatRenderer::render_or_repair(ChatInput& input, std::set<std::string>& warnings) const {
  const Value given = input.messages;
  if (!dialect_.renders_tool_calls() && std::ranges::any_of(jinja::iterate(given), has_calls)) {
    try {
      return template_.render(input);
    } catch (const Error& error) {
      fail("{} ({})", kNoToolSupport, error.what());
    }
  }
  RenderedChat rendered = render_arranged(template_, input);
  if (roles_of_turns(input.messages) != roles_of_turns(given)) {
    warnings.emplace(
        "the chat template needs alternating roles, so consecutive messages are merged and a leading response gets an empty user "
        "message");
  }
  return rendered;
}

std::vector<TextSpan> ChatRenderer::find_targets(const ChatInput& input, const RenderedChat& rendered, TrainOn train_on) const {
  try {
    return assistant_spans(template_, input, rendered, train_on);
  } catch (const Error& error) {
    const bool finds_last = !failure_of([&] { assistant_spans(template_, input, rendered, TrainOn::kLast); });
    fail("{}. Use {}dataset.train_on=all, or a template with {{% generation %}} marks (dataset.chat_template)", error.what(),
         finds_last ? "dataset.train_on=last, " : "");
  }
}

// Returns nothing if nobody can ask for this response, such as a leading one.
std::string ChatRenderer::prompt_of(const ChatInput& input, std::size_t response) const {
  std::string prompt;
  failure_of([&] { prompt = build_prompt(prompt_template_, input.with_first_messages(response)); });
  return prompt;
}

PromptEnd ChatRenderer::prompt_end(const ChatInput& input) const {
  const bool is_usual = input.variables.size() == fixed_.variables.size();
  return {.opening = is_usual ? opening_ : generation_opening(template_, input), .thought = format_->thought()};
}

// Some templates end only a finished chat with EOS, and train another stop token in earlier responses.
bool ChatRenderer::has_as_generated(const std::string& text, const ChatInput& input, std::size_t response) const {
  const std::string prompt = prompt_of(input, response);
  RenderedChat rendered;
  if (response == 0 || prompt.empty() ||
      failure_of([&] { rendered = template_.render(input.with_first_messages(response + 1)); })) {
    return true;
  }
  const bool starts_turn = string_field(input.messages.sequence()->items[response - 1], "role") == "user";
  Sample own{.text = std::move(rendered.text), .targets = std::move(rendered.generated)};
  const bool is_aligned =
      (starts_turn || !has_header_after(prompt, own)) && align_with_prompt(prompt, prompt_end(input), /*starts_turn=*/true, own);
  if (ends_turns_with_next_role(template_)) {
    add_next_roles(input.messages.sequence()->items[response], own);
  }
  const std::string_view written = std::string_view(own.text).substr(0, own.text.find_last_not_of(kSpaces) + 1);
  const std::string_view eos = input.text_variable("eos_token");
  const bool may_lack_end = written.ends_with(eos) && !ends_with_eos_alone_;
  return is_aligned && text.starts_with(written.substr(0, written.size() - (may_lack_end ? eos.size() : 0)));
}

// To keep the time linear, the first and the last response of each kind stand for those between them.
void ChatRenderer::keep_rewritten_responses(const ChatInput& input, const std::string& text, std::span<const std::size_t> dropped,
                                            std::vector<std::size_t>& responses) const {
  const std::vector<Value> messages = jinja::iterate(input.messages);
  std::size_t end = dropped.empty() ? 0 : dropped.back() + 1;
  std::map<std::string, std::vector<std::size_t>> kinds;
  for (const std::size_t i : responses) {
    const std::string_view before = i == 0 ? "" : string_field(messages[i - 1], "role");
    const std::string_view behind = string_field(messages[i + 1], "role");
    kinds[fmt::format("{} {} {} {}", before, has_calls(messages[i]), has_reasoning(messages[i]), behind)].push_back(i);
  }
  const auto is_rewritten = [&](std::size_t i) { return i < end || !has_as_generated(text, input, i); };
  for (const auto& alike : std::views::values(kinds)) {
    if (is_rewritten(alike.back()) || (alike.size() > 1 && is_rewritten(alike.front()))) {
      end = std::max(end, *std::find_if(alike.rbegin(), alike.rend(), is_rewritten) + 1);
    }
  }
  std::erase_if(responses, [end](std::size_t i) { return i >= end; });
}

bool ChatRenderer::align_last_response(const ChatInput& input, const std::string& prompt, bool needs_graft, bool lacks_reasoning,
                                       Sample& sample) const {
  if (prompt.empty()) {
    return true;
  }
  const std::vector<Value> messages = jinja::iterate(input.messages);
  const std::size_t last = messages.size() - 1;
  const bool starts_turn = string_field(messages[last - 1], "role") == "user";
  if (needs_graft) {
    graft_on_prompt(prompt, prompt_end(input), sample);
  } else if (!(starts_turn && template_.marks_generation() && has_header_after(prompt, sample)) &&
             !align_with_prompt(prompt, prompt_end(input), starts_turn, sample)) {
    sample.warnings.emplace(
        "the chat template renders a finished chat differently from the prompt for its last response, so the model is trained "
        "and evaluated on another prompt than it gets in inference");
    return !lacks_reasoning;
  }
  if (lacks_reasoning && !options_.keeps_generation_prompt) {
    insert_reasoning(prompt, reasoning_of(messages[last]), format_->thought(), sample);
  }
  return true;
}

void ChatRenderer::complete_generation_prompt(const ChatInput& input, Sample& sample) const {
  const std::string prompt = prompt_of(input, jinja::iterate(input.messages).size() - 1);
  TextSpan& response = sample.targets->back();
  if (!prompt.starts_with(std::string_view(sample.text).substr(0, response.begin)) || sample.text.starts_with(prompt)) {
    return;
  }
  sample.text.replace(0, response.begin, prompt);
  response = {prompt.size(), response.end + prompt.size() - response.begin};
}

std::string ChatRenderer::describe() const {
  std::string text = fmt::format("train on {}, chat template {:016x}, date {}", name_of(options_.train_on), template_.hash(),
                                 options_.chat_date);
  for (const auto& [name, value] : fixed_.variables) {
    text += fmt::format(", {} {}", name, value.is_string() ? *value.string() : "");
  }
  if (options_.thinking != kThinkingVerbatim) {
    text += fmt::format(", thinking {}", options_.thinking);
  }
  if (!options_.system_prompt.empty() || !options_.chat_template_kwargs.empty()) {
    text += fmt::format(", system prompt {:?}, variables {}", options_.system_prompt, options_.chat_template_kwargs);
  }
  if (!options_.tools.empty()) {
    text += fmt::format(", tools {}", options_.tools);
  }
  if (tool_renderer_) {
    text += fmt::format(", tool template {:016x}", tool_renderer_->template_.hash());
  }
  return text;
}

}  // namespace rhea
