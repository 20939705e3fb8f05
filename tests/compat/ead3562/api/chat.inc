#if (!defined(SECTION) || SECTION == 1)
#include <rhea/chat/answer_stream.h>
namespace rhea {
static_assert(sizeof(rhea::AnswerStream) > 0);
SAME(rhea::AnswerStream::Show, std::function<void (std::string_view, bool)>);
LINKS(&construct<rhea::AnswerStream, bool, std::string, rhea::AnswerStream::Show>);
LINKS(static_cast<Member<rhea::AnswerStream, void(std::string_view)>>(&rhea::AnswerStream::push));
LINKS(static_cast<Member<rhea::AnswerStream, void()>>(&rhea::AnswerStream::finish));
LINKS(static_cast<Member<rhea::AnswerStream, bool() const>>(&rhea::AnswerStream::has_ended));
LINKS(static_cast<Member<rhea::AnswerStream, const std::string &() const>>(&rhea::AnswerStream::answer));
}
#endif

#if (!defined(SECTION) || SECTION == 2)
#include <rhea/chat/chat_template.h>
namespace rhea {
static_assert(sizeof(rhea::ChatInput) > 0);
SAME(decltype(rhea::ChatInput::messages), jinja::Value);
SAME(decltype(rhea::ChatInput::tools), jinja::Value);
SAME(decltype(rhea::ChatInput::documents), jinja::Value);
SAME(decltype(rhea::ChatInput::add_generation_prompt), bool);
SAME(decltype(rhea::ChatInput::variables), std::vector<std::pair<std::string, jinja::Value>>);
SAME(decltype(rhea::ChatInput::now), std::tm);
VALID(rhea::ChatInput{.messages = value<jinja::Value>(), .tools = value<jinja::Value>(), .documents = value<jinja::Value>(), .add_generation_prompt = value<bool>(), .variables = value<std::vector<std::pair<std::string, jinja::Value>>>(), .now = value<std::tm>()});
static_assert(sizeof(rhea::RenderedChat) > 0);
SAME(decltype(rhea::RenderedChat::text), std::string);
SAME(decltype(rhea::RenderedChat::generated), std::vector<TextSpan>);
VALID(rhea::RenderedChat{.text = value<std::string>(), .generated = value<std::vector<TextSpan>>()});
static_assert(sizeof(rhea::ChatTemplate) > 0);
LINKS(&construct<rhea::ChatTemplate, std::string, std::string_view>);
LINKS(&construct<rhea::ChatTemplate, ChatTemplate &&>);
LINKS(static_cast<Member<rhea::ChatTemplate, ChatTemplate &(ChatTemplate &&)>>(&rhea::ChatTemplate::operator=));
LINKS(static_cast<Member<rhea::ChatTemplate, RenderedChat(const ChatInput &) const>>(&rhea::ChatTemplate::render));
LINKS(static_cast<Member<rhea::ChatTemplate, std::string(const std::vector<std::pair<std::string, jinja::Value>> &) const>>(&rhea::ChatTemplate::render_prompt));
LINKS(static_cast<Member<rhea::ChatTemplate, const std::string &() const>>(&rhea::ChatTemplate::name));
LINKS(static_cast<Member<rhea::ChatTemplate, const std::string &() const>>(&rhea::ChatTemplate::source));
LINKS(static_cast<Member<rhea::ChatTemplate, std::uint64_t() const>>(&rhea::ChatTemplate::hash));
LINKS(static_cast<Member<rhea::ChatTemplate, bool() const>>(&rhea::ChatTemplate::marks_generation));
LINKS(static_cast<Member<rhea::ChatTemplate, const ChatTemplate *() const>>(&rhea::ChatTemplate::tool_use));
LINKS(static_cast<Member<rhea::ChatTemplate, void(ChatTemplate)>>(&rhea::ChatTemplate::set_tool_use));
LINKS(static_cast<Pointer<ChatTemplate(const std::filesystem::path &, std::string_view)>>(&rhea::load_chat_template));
VALID(rhea::load_chat_template(value<const std::filesystem::path &>()));
LINKS(static_cast<Pointer<std::optional<ChatTemplate>(const std::filesystem::path &, std::string_view)>>(&rhea::find_chat_template));
VALID(rhea::find_chat_template(value<const std::filesystem::path &>()));
SAME(decltype(rhea::kNamedTemplatesFolder), const char *const);
LINKS(static_cast<Pointer<std::map<std::string, std::string>(const std::filesystem::path &)>>(&rhea::read_chat_templates));
static_assert(sizeof(rhea::TextSpan) > 0);
SAME(decltype(rhea::TextSpan::begin), std::size_t);
SAME(decltype(rhea::TextSpan::end), std::size_t);
VALID(rhea::TextSpan{.begin = value<std::size_t>(), .end = value<std::size_t>()});
}
namespace rhea::jinja {
static_assert(sizeof(rhea::jinja::Value) > 0);
SAME(rhea::jinja::Value::Variant, std::variant<Undefined, None, bool, std::int64_t, double, std::shared_ptr<const std::string>, Markup, std::shared_ptr<Sequence>, std::shared_ptr<const Dictionary>, std::shared_ptr<Namespace>, std::shared_ptr<const Callable>>);
LINKS(&construct<rhea::jinja::Value>);
LINKS(&construct<rhea::jinja::Value, bool>);
LINKS(&construct<rhea::jinja::Value, std::int64_t>);
LINKS(&construct<rhea::jinja::Value, int>);
LINKS(&construct<rhea::jinja::Value, double>);
LINKS(&construct<rhea::jinja::Value, std::string>);
LINKS(&construct<rhea::jinja::Value, std::string_view>);
LINKS(&construct<rhea::jinja::Value, const char *>);
LINKS(&construct<rhea::jinja::Value, rhea::jinja::Value::Variant>);
LINKS(static_cast<Pointer<Value(SequenceKind, std::vector<Value>)>>(&rhea::jinja::Value::sequence));
LINKS(static_cast<Pointer<Value(std::vector<Value>)>>(&rhea::jinja::Value::list));
LINKS(static_cast<Pointer<Value(std::vector<std::pair<std::string, Value>>)>>(&rhea::jinja::Value::dictionary));
LINKS(static_cast<Pointer<Value(std::string)>>(&rhea::jinja::Value::undefined));
LINKS(static_cast<Pointer<Value(std::string)>>(&rhea::jinja::Value::markup));
struct UNIQUE(__COUNTER__) : rhea::jinja::Value { using rhea::jinja::Value::get_if; };
LINKS(static_cast<Member<rhea::jinja::Value, bool() const>>(&rhea::jinja::Value::is_undefined));
LINKS(static_cast<Member<rhea::jinja::Value, bool() const>>(&rhea::jinja::Value::is_none));
LINKS(static_cast<Member<rhea::jinja::Value, bool() const>>(&rhea::jinja::Value::is_string));
LINKS(static_cast<Member<rhea::jinja::Value, bool() const>>(&rhea::jinja::Value::is_list_or_tuple));
LINKS(static_cast<Member<rhea::jinja::Value, const std::string *() const>>(&rhea::jinja::Value::string));
LINKS(static_cast<Member<rhea::jinja::Value, Sequence *() const>>(&rhea::jinja::Value::sequence));
LINKS(static_cast<Member<rhea::jinja::Value, const Dictionary *() const>>(&rhea::jinja::Value::dictionary));
LINKS(static_cast<Member<rhea::jinja::Value, const rhea::jinja::Value::Variant &() const>>(&rhea::jinja::Value::variant));
LINKS(static_cast<Member<rhea::jinja::Value, bool() const>>(&rhea::jinja::Value::truth));
LINKS(static_cast<Member<rhea::jinja::Value, std::string_view() const>>(&rhea::jinja::Value::kind));
LINKS(static_cast<Member<rhea::jinja::Value, int() const>>(&rhea::jinja::Value::depth));
LINKS(static_cast<Member<rhea::jinja::Value, std::size_t() const>>(&rhea::jinja::Value::weight));
static_assert(sizeof(rhea::jinja::Undefined) > 0);
SAME(decltype(rhea::jinja::Undefined::why), std::shared_ptr<const std::string>);
VALID(rhea::jinja::Undefined{.why = value<std::shared_ptr<const std::string>>()});
static_assert(sizeof(rhea::jinja::None) > 0);
static_assert(sizeof(rhea::jinja::Markup) > 0);
SAME(decltype(rhea::jinja::Markup::text), std::shared_ptr<const std::string>);
VALID(rhea::jinja::Markup{.text = value<std::shared_ptr<const std::string>>()});
static_assert(sizeof(rhea::jinja::Sequence) > 0);
static_assert(std::is_convertible_v<rhea::jinja::Sequence*, Container*>);
SAME(decltype(rhea::jinja::Sequence::kind), SequenceKind);
SAME(decltype(rhea::jinja::Sequence::items), std::vector<Value>);
SAME(decltype(rhea::jinja::Sequence::is_spent), bool);
static_assert(sizeof(rhea::jinja::Dictionary) > 0);
static_assert(std::is_convertible_v<rhea::jinja::Dictionary*, Container*>);
SAME(decltype(rhea::jinja::Dictionary::items), std::vector<std::pair<std::string, Value>>);
SAME(decltype(rhea::jinja::Dictionary::places), std::unordered_map<std::string_view, std::size_t>);
LINKS(static_cast<Member<rhea::jinja::Dictionary, const Value *(std::string_view) const>>(&rhea::jinja::Dictionary::find));
static_assert(sizeof(rhea::jinja::Namespace) > 0);
SAME(decltype(rhea::jinja::Namespace::values), NamedValues);
SAME(decltype(rhea::jinja::Namespace::is_loop), bool);
VALID(rhea::jinja::Namespace{.values = value<NamedValues>(), .is_loop = value<bool>()});
static_assert(sizeof(rhea::jinja::Callable) > 0);
SAME(decltype(rhea::jinja::Callable::call), std::function<Value (Run &, Arguments)>);
SAME(decltype(rhea::jinja::Callable::held), Container);
VALID(rhea::jinja::Callable{.call = value<std::function<Value (Run &, Arguments)>>(), .held = value<Container>()});
VALID(rhea::jinja::SequenceKind::kList);
VALID(rhea::jinja::SequenceKind::kTuple);
VALID(rhea::jinja::SequenceKind::kGenerator);
VALID(rhea::jinja::SequenceKind::kView);
static_assert(sizeof(rhea::jinja::Container) > 0);
SAME(decltype(rhea::jinja::Container::depth), int);
SAME(decltype(rhea::jinja::Container::weight), std::size_t);
LINKS(static_cast<Member<rhea::jinja::Container, void(const Value &)>>(&rhea::jinja::Container::count));
VALID(rhea::jinja::Container{.depth = value<int>(), .weight = value<std::size_t>()});
SAME(rhea::jinja::NamedValues, std::map<std::string, Value, std::less<>>);
static_assert(sizeof(rhea::jinja::Arguments) > 0);
SAME(decltype(rhea::jinja::Arguments::positional), std::vector<Value>);
SAME(decltype(rhea::jinja::Arguments::named), std::vector<std::pair<std::string, Value>>);
VALID(rhea::jinja::Arguments{.positional = value<std::vector<Value>>(), .named = value<std::vector<std::pair<std::string, Value>>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 3)
#include <rhea/chat/chat_terminal.h>
namespace rhea {
static_assert(sizeof(rhea::ChatTerminal) > 0);
LINKS(&construct<rhea::ChatTerminal>);
LINKS(static_cast<Member<rhea::ChatTerminal, std::optional<std::string>()>>(&rhea::ChatTerminal::read_message));
LINKS(static_cast<Member<rhea::ChatTerminal, void(std::string_view, bool)>>(&rhea::ChatTerminal::show));
LINKS(static_cast<Member<rhea::ChatTerminal, void()>>(&rhea::ChatTerminal::end_answer));
LINKS(static_cast<Member<rhea::ChatTerminal, void(std::string_view) const>>(&rhea::ChatTerminal::say));
LINKS(static_cast<Pointer<bool()>>(&rhea::ChatTerminal::is_interrupted));
}
#endif

#if (!defined(SECTION) || SECTION == 4)
#include <rhea/chat/conversation.h>
namespace rhea {
static_assert(sizeof(rhea::ConversationOptions) > 0);
SAME(decltype(rhea::ConversationOptions::variables), std::vector<std::pair<std::string, jinja::Value>>);
SAME(decltype(rhea::ConversationOptions::system), std::string);
SAME(decltype(rhea::ConversationOptions::thinking), bool);
SAME(decltype(rhea::ConversationOptions::context), std::int64_t);
SAME(decltype(rhea::ConversationOptions::answer_room), std::int64_t);
VALID(rhea::ConversationOptions{.variables = value<std::vector<std::pair<std::string, jinja::Value>>>(), .system = value<std::string>(), .thinking = value<bool>(), .context = value<std::int64_t>(), .answer_room = value<std::int64_t>()});
static_assert(sizeof(rhea::Conversation) > 0);
LINKS(&construct<rhea::Conversation, ChatTemplate, const Tokenizer &, ConversationOptions>);
static_assert(sizeof(rhea::Conversation::Prompt) > 0);
SAME(decltype(rhea::Conversation::Prompt::tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Conversation::Prompt::forgotten), std::int64_t);
SAME(decltype(rhea::Conversation::Prompt::in_thought), bool);
SAME(decltype(rhea::Conversation::Prompt::text), std::string);
VALID(rhea::Conversation::Prompt{.tokens = value<std::vector<std::int32_t>>(), .forgotten = value<std::int64_t>(), .in_thought = value<bool>(), .text = value<std::string>()});
LINKS(static_cast<Member<rhea::Conversation, rhea::Conversation::Prompt(std::string_view)>>(&rhea::Conversation::ask));
LINKS(static_cast<Member<rhea::Conversation, void(std::string_view)>>(&rhea::Conversation::add_answer));
LINKS(static_cast<Member<rhea::Conversation, void()>>(&rhea::Conversation::reset));
LINKS(static_cast<Member<rhea::Conversation, void(std::string)>>(&rhea::Conversation::set_system));
LINKS(static_cast<Member<rhea::Conversation, const AnswerEnd &() const>>(&rhea::Conversation::answer_end));
LINKS(static_cast<Member<rhea::Conversation, const ChatTemplate &() const>>(&rhea::Conversation::chat_template));
static_assert(sizeof(rhea::AnswerEnd) > 0);
SAME(decltype(rhea::AnswerEnd::token), std::optional<std::int32_t>);
SAME(decltype(rhea::AnswerEnd::text), std::string);
VALID(rhea::AnswerEnd{.token = value<std::optional<std::int32_t>>(), .text = value<std::string>()});
}
#endif

#if (!defined(SECTION) || SECTION == 5)
#include <rhea/chat/find_template.h>
namespace rhea {
LINKS(static_cast<Pointer<ChatTemplate(const std::string &, const std::filesystem::path &, std::string_view)>>(&rhea::find_chat_template));
LINKS(static_cast<Pointer<std::string(const Tokenizer &, const std::filesystem::path &, std::string_view)>>(&rhea::advise_template));
LINKS(static_cast<Pointer<std::vector<std::pair<std::string, jinja::Value>>(const Tokenizer &, const std::filesystem::path &)>>(&rhea::special_token_variables));
}
#endif

#if (!defined(SECTION) || SECTION == 6)
#include <rhea/chat/messages.h>
namespace rhea {
LINKS(static_cast<Pointer<jinja::Value(const JsonView &)>>(&rhea::read_message));
LINKS(static_cast<Pointer<std::vector<jinja::Value>(const JsonView &)>>(&rhea::read_messages));
LINKS(static_cast<Pointer<jinja::Value(const JsonView &)>>(&rhea::read_tools));
LINKS(static_cast<Pointer<const std::string *(const jinja::Value &)>>(&rhea::role_of));
LINKS(static_cast<Pointer<bool(const jinja::Value &)>>(&rhea::is_assistant));
LINKS(static_cast<Pointer<jinja::Value(std::string_view, std::string_view)>>(&rhea::make_message));
LINKS(static_cast<Pointer<jinja::Value(const JsonView &)>>(&rhea::to_jinja));
static_assert(sizeof(rhea::JsonView) > 0);
static_assert(sizeof(rhea::JsonView::Element) > 0);
SAME(decltype(rhea::JsonView::Element::document), const void *);
SAME(decltype(rhea::JsonView::Element::index), std::size_t);
VALID(rhea::JsonView::Element{.document = value<const void *>(), .index = value<std::size_t>()});
LINKS(&construct<rhea::JsonView, const std::string &, std::string, rhea::JsonView::Element>);
LINKS(static_cast<Member<rhea::JsonView, const std::string &() const>>(&rhea::JsonView::file));
LINKS(static_cast<Member<rhea::JsonView, const std::string &() const>>(&rhea::JsonView::key));
LINKS(static_cast<Member<rhea::JsonView, rhea::JsonView::Element() const>>(&rhea::JsonView::element));
LINKS(static_cast<Member<rhea::JsonView, bool() const>>(&rhea::JsonView::is_null));
LINKS(static_cast<Member<rhea::JsonView, bool() const>>(&rhea::JsonView::is_object));
LINKS(static_cast<Member<rhea::JsonView, bool() const>>(&rhea::JsonView::is_array));
LINKS(static_cast<Member<rhea::JsonView, bool() const>>(&rhea::JsonView::is_string));
LINKS(static_cast<Member<rhea::JsonView, std::vector<std::string_view>() const>>(&rhea::JsonView::names));
LINKS(static_cast<Member<rhea::JsonView, std::optional<JsonView>(std::string_view) const>>(&rhea::JsonView::find));
LINKS(static_cast<Member<rhea::JsonView, bool(std::string_view) const>>(&rhea::JsonView::has));
LINKS(static_cast<Member<rhea::JsonView, JsonView(std::string_view) const>>(&rhea::JsonView::operator[]));
LINKS(static_cast<Member<rhea::JsonView, std::vector<JsonView>() const>>(&rhea::JsonView::items));
LINKS(static_cast<Member<rhea::JsonView, std::string_view() const>>(&rhea::JsonView::string));
LINKS(static_cast<Member<rhea::JsonView, std::int64_t(std::int64_t, std::int64_t) const>>(&rhea::JsonView::integer));
LINKS(static_cast<Member<rhea::JsonView, std::string_view(std::string_view, std::string_view) const>>(&rhea::JsonView::string));
LINKS(static_cast<Member<rhea::JsonView, double() const>>(&rhea::JsonView::number));
LINKS(static_cast<Member<rhea::JsonView, bool() const>>(&rhea::JsonView::boolean));
LINKS(static_cast<Member<rhea::JsonView, bool(std::string_view, bool) const>>(&rhea::JsonView::boolean));
LINKS(static_cast<Member<rhea::JsonView, std::vector<std::pair<std::string_view, JsonView>>() const>>(&rhea::JsonView::fields));
LINKS(static_cast<Member<rhea::JsonView, std::vector<std::int64_t>() const>>(&rhea::JsonView::shape));
LINKS(static_cast<Member<rhea::JsonView, std::string() const>>(&rhea::JsonView::to_json));
LINKS(static_cast<Member<rhea::JsonView, void() const>>(&rhea::JsonView::refuse_repeated_names));
struct UNIQUE(__COUNTER__) : rhea::JsonView { using rhea::JsonView::refuse; };
}
#endif

#if (!defined(SECTION) || SECTION == 7)
#include <rhea/chat/targets.h>
namespace rhea {
VALID(rhea::TrainOn::kAssistant);
VALID(rhea::TrainOn::kLast);
VALID(rhea::TrainOn::kAll);
LINKS(static_cast<Pointer<std::string_view(TrainOn)>>(&rhea::name_of));
static_assert(sizeof(rhea::Sample) > 0);
SAME(decltype(rhea::Sample::text), std::string);
SAME(decltype(rhea::Sample::targets), std::optional<std::vector<TextSpan>>);
SAME(decltype(rhea::Sample::warnings), std::set<std::string>);
SAME(decltype(rhea::Sample::unused_fields), std::vector<std::string>);
SAME(decltype(rhea::Sample::has_reasoning), bool);
VALID(rhea::Sample{.text = value<std::string>(), .targets = value<std::optional<std::vector<TextSpan>>>(), .warnings = value<std::set<std::string>>(), .unused_fields = value<std::vector<std::string>>(), .has_reasoning = value<bool>()});
VALID(rhea::MaskResult::kExact);
VALID(rhea::MaskResult::kNoTarget);
VALID(rhea::MaskResult::kUnclear);
LINKS(static_cast<Pointer<MaskResult(const Tokenizer &, const Sample &, std::vector<std::int32_t> &, std::vector<std::uint8_t> &)>>(&rhea::encode_sample));
}
#endif

#if (!defined(SECTION) || SECTION == 8)
#include <rhea/chat/terminal_text.h>
namespace rhea {
LINKS(static_cast<Pointer<std::string(std::string_view)>>(&rhea::terminal_text));
}
#endif
