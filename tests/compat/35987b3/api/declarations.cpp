// The public declarations of this release, written by write_declarations.py. A declaration that is removed or changed fails to
// compile or link. With -DSECTION=N, only that header is included and checked.
#include <type_traits>
#include <utility>

template <class T> T value();
template <class T> using Pointer = T*;
template <class Class, class T> using Member = T Class::*;
template <class T, class... Arguments>
T* construct(Arguments... arguments) { return new T(std::forward<Arguments>(arguments)...); }
#define SAME(...) static_assert(std::is_same_v<__VA_ARGS__>)
#define VALID(...) static_assert(!std::is_void_v<std::add_pointer_t<decltype(__VA_ARGS__)>>)
#define JOIN(a, b) a##b
#define UNIQUE(line) JOIN(check_, line)
#define LINKS(...) [[gnu::used]] static inline const auto UNIQUE(__LINE__) = __VA_ARGS__

int main() {}

#if (!defined(SECTION) || SECTION == 0) && __has_include(<arrow/type_fwd.h>)
#include <rhea/arrow/append_json.h>
namespace rhea {
SAME(decltype(rhea::kMostJsonBytes), const std::size_t);
VALID(static_cast<Pointer<bool(const arrow::DataType &)>>(&rhea::has_json_form));
VALID(static_cast<Pointer<void(const arrow::Array &, std::int64_t, std::string &)>>(&rhea::append_json));
}
#endif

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
LINKS(static_cast<Pointer<ChatTemplate(const std::filesystem::path &, std::string_view)>>(&rhea::load_chat_template));
VALID(rhea::load_chat_template(value<const std::filesystem::path &>()));
LINKS(static_cast<Pointer<std::optional<ChatTemplate>(const std::filesystem::path &, std::string_view)>>(&rhea::find_chat_template));
VALID(rhea::find_chat_template(value<const std::filesystem::path &>()));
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
struct UNIQUE(__LINE__) : rhea::jinja::Value { using rhea::jinja::Value::get_if; };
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
VALID(rhea::Conversation::Prompt{.tokens = value<std::vector<std::int32_t>>(), .forgotten = value<std::int64_t>(), .in_thought = value<bool>()});
LINKS(static_cast<Member<rhea::Conversation, rhea::Conversation::Prompt(std::string_view)>>(&rhea::Conversation::ask));
LINKS(static_cast<Member<rhea::Conversation, void(std::string_view)>>(&rhea::Conversation::add_answer));
LINKS(static_cast<Member<rhea::Conversation, void()>>(&rhea::Conversation::reset));
LINKS(static_cast<Member<rhea::Conversation, void(std::string)>>(&rhea::Conversation::set_system));
LINKS(static_cast<Member<rhea::Conversation, const AnswerEnd &() const>>(&rhea::Conversation::answer_end));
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
struct UNIQUE(__LINE__) : rhea::JsonView { using rhea::JsonView::refuse; };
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
VALID(rhea::Sample{.text = value<std::string>(), .targets = value<std::optional<std::vector<TextSpan>>>(), .warnings = value<std::set<std::string>>(), .unused_fields = value<std::vector<std::string>>()});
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

#if (!defined(SECTION) || SECTION == 9)
#include <rhea/checkpoint/manager.h>
namespace rhea {
static_assert(sizeof(rhea::CheckpointOptions) > 0);
SAME(decltype(rhea::CheckpointOptions::folder), std::filesystem::path);
SAME(decltype(rhea::CheckpointOptions::keep_latest_k), std::int64_t);
SAME(decltype(rhea::CheckpointOptions::async), bool);
SAME(decltype(rhea::CheckpointOptions::writers), std::shared_ptr<ProcessGroup>);
SAME(decltype(rhea::CheckpointOptions::writes), bool);
SAME(decltype(rhea::CheckpointOptions::shard_bytes), std::uint64_t);
VALID(rhea::CheckpointOptions{.folder = value<std::filesystem::path>(), .keep_latest_k = value<std::int64_t>(), .async = value<bool>(), .writers = value<std::shared_ptr<ProcessGroup>>(), .writes = value<bool>(), .shard_bytes = value<std::uint64_t>()});
static_assert(sizeof(rhea::LoadedSnapshot) > 0);
SAME(decltype(rhea::LoadedSnapshot::step), std::int64_t);
SAME(decltype(rhea::LoadedSnapshot::snapshot), Snapshot);
VALID(rhea::LoadedSnapshot{.step = value<std::int64_t>(), .snapshot = value<Snapshot>()});
static_assert(sizeof(rhea::CheckpointManager) > 0);
LINKS(&construct<rhea::CheckpointManager, CheckpointOptions>);
LINKS(static_cast<Member<rhea::CheckpointManager, void(std::int64_t, const Snapshot &)>>(&rhea::CheckpointManager::save));
LINKS(static_cast<Member<rhea::CheckpointManager, bool() const>>(&rhea::CheckpointManager::is_writing));
LINKS(static_cast<Member<rhea::CheckpointManager, void()>>(&rhea::CheckpointManager::wait));
LINKS(static_cast<Member<rhea::CheckpointManager, std::optional<std::int64_t>() const>>(&rhea::CheckpointManager::latest_step));
LINKS(static_cast<Member<rhea::CheckpointManager, Snapshot(std::int64_t) const>>(&rhea::CheckpointManager::load));
LINKS(static_cast<Member<rhea::CheckpointManager, std::optional<LoadedSnapshot>() const>>(&rhea::CheckpointManager::load_latest));
}
#endif

#if (!defined(SECTION) || SECTION == 10)
#include <rhea/checkpoint/safetensors.h>
namespace rhea {
LINKS(static_cast<Pointer<std::string_view(at::ScalarType)>>(&rhea::safetensors_dtype));
LINKS(static_cast<Pointer<at::ScalarType(const JsonView &)>>(&rhea::scalar_type_of));
LINKS(static_cast<Pointer<std::optional<std::uint64_t>(std::span<const std::int64_t>)>>(&rhea::checked_numel));
static_assert(sizeof(rhea::FileRecord) > 0);
SAME(decltype(rhea::FileRecord::bytes), std::uint64_t);
SAME(decltype(rhea::FileRecord::xxh64), std::uint64_t);
VALID(rhea::FileRecord{.bytes = value<std::uint64_t>(), .xxh64 = value<std::uint64_t>()});
LINKS(static_cast<Pointer<FileRecord(const std::filesystem::path &, std::vector<NamedTensor>)>>(&rhea::write_safetensors));
static_assert(sizeof(rhea::SafetensorsFile) > 0);
static_assert(sizeof(rhea::SafetensorsFile::Entry) > 0);
SAME(decltype(rhea::SafetensorsFile::Entry::dtype), at::ScalarType);
SAME(decltype(rhea::SafetensorsFile::Entry::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::SafetensorsFile::Entry::begin), std::uint64_t);
SAME(decltype(rhea::SafetensorsFile::Entry::end), std::uint64_t);
VALID(rhea::SafetensorsFile::Entry{.dtype = value<at::ScalarType>(), .shape = value<std::vector<std::int64_t>>(), .begin = value<std::uint64_t>(), .end = value<std::uint64_t>()});
LINKS(&construct<rhea::SafetensorsFile, const std::filesystem::path &>);
LINKS(&construct<rhea::SafetensorsFile, SafetensorsFile &&>);
LINKS(static_cast<Member<rhea::SafetensorsFile, const std::map<std::string, rhea::SafetensorsFile::Entry> &() const>>(&rhea::SafetensorsFile::entries));
LINKS(static_cast<Member<rhea::SafetensorsFile, const std::map<std::string, std::string> &() const>>(&rhea::SafetensorsFile::metadata));
LINKS(static_cast<Member<rhea::SafetensorsFile, at::Tensor(const std::string &) const>>(&rhea::SafetensorsFile::load));
LINKS(static_cast<Member<rhea::SafetensorsFile, at::Tensor(const std::string &) const>>(&rhea::SafetensorsFile::view));
LINKS(static_cast<Member<rhea::SafetensorsFile, std::uint64_t(const std::string &) const>>(&rhea::SafetensorsFile::offset_of));
LINKS(static_cast<Member<rhea::SafetensorsFile, std::uint64_t() const>>(&rhea::SafetensorsFile::xxh64));
LINKS(static_cast<Member<rhea::SafetensorsFile, std::uint64_t() const>>(&rhea::SafetensorsFile::checksum));
static_assert(sizeof(rhea::WrittenFile) > 0);
LINKS(&construct<rhea::WrittenFile>);
LINKS(&construct<rhea::WrittenFile, const FileRecord &>);
SAME(decltype(rhea::WrittenFile::bytes), std::uint64_t);
SAME(decltype(rhea::WrittenFile::checksum), std::uint64_t);
LINKS(static_cast<Pointer<at::ScalarType(std::string_view)>>(&rhea::scalar_type_of));
LINKS(static_cast<Pointer<WrittenFile(const std::filesystem::path &, std::span<const NamedTensor>, const std::map<std::string, std::string> &)>>(&rhea::write_safetensors));
namespace by_name { using rhea::write_safetensors; }
}
#endif

#if (!defined(SECTION) || SECTION == 11)
#include <rhea/checkpoint/step_folders.h>
namespace rhea {
LINKS(static_cast<Pointer<std::string(std::int64_t)>>(&rhea::step_folder_name));
LINKS(static_cast<Pointer<std::optional<std::int64_t>(std::string_view)>>(&rhea::step_of));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(const std::filesystem::path &)>>(&rhea::list_steps));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(const std::filesystem::path &)>>(&rhea::list_complete_steps));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, std::int64_t)>>(&rhea::remove_old_checkpoints));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &)>>(&rhea::keep_marker));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &, std::string_view)>>(&rhea::resolve_checkpoint));
VALID(rhea::resolve_checkpoint(value<const std::filesystem::path &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 12)
#include <rhea/checkpoint/store.h>
namespace rhea {
static_assert(sizeof(rhea::SomeRows) > 0);
SAME(decltype(rhea::SomeRows::first), std::int64_t);
SAME(decltype(rhea::SomeRows::all), std::int64_t);
SAME(decltype(rhea::SomeRows::first_column), std::int64_t);
SAME(decltype(rhea::SomeRows::all_columns), std::int64_t);
SAME(decltype(rhea::SomeRows::is_copy), bool);
VALID(rhea::SomeRows{.first = value<std::int64_t>(), .all = value<std::int64_t>(), .first_column = value<std::int64_t>(), .all_columns = value<std::int64_t>(), .is_copy = value<bool>()});
SAME(decltype(rhea::kDefaultShardBytes), const std::uint64_t);
static_assert(sizeof(rhea::Snapshot) > 0);
SAME(decltype(rhea::Snapshot::model), TensorMap);
SAME(decltype(rhea::Snapshot::optimizer), TensorMap);
SAME(decltype(rhea::Snapshot::sharded), std::map<std::string, SomeRows>);
SAME(decltype(rhea::Snapshot::values_json), std::string);
SAME(decltype(rhea::Snapshot::config_toml), std::string);
SAME(decltype(rhea::Snapshot::files), std::map<std::string, std::string>);
SAME(decltype(rhea::Snapshot::shard_bytes), std::uint64_t);
VALID(rhea::Snapshot{.model = value<TensorMap>(), .optimizer = value<TensorMap>(), .sharded = value<std::map<std::string, SomeRows>>(), .values_json = value<std::string>(), .config_toml = value<std::string>(), .files = value<std::map<std::string, std::string>>(), .shard_bytes = value<std::uint64_t>()});
LINKS(static_cast<Pointer<std::uint64_t(const Snapshot &)>>(&rhea::bytes_of));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, const Snapshot &)>>(&rhea::write_checkpoint));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, const Snapshot &, ProcessGroup &)>>(&rhea::write_checkpoint));
LINKS(static_cast<Pointer<CheckpointIndex(const std::filesystem::path &)>>(&rhea::read_checkpoint_index));
LINKS(static_cast<Pointer<TensorMap(const std::filesystem::path &)>>(&rhea::read_checkpoint_model));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const CheckpointIndex &, int, int)>>(&rhea::check_files));
VALID(rhea::check_files(value<const std::filesystem::path &>(), value<const CheckpointIndex &>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const CheckpointIndex &, const Snapshot &)>>(&rhea::copy_tensors));
LINKS(static_cast<Pointer<void(const std::filesystem::path &)>>(&rhea::check_checkpoint));
LINKS(static_cast<Pointer<Snapshot(const std::filesystem::path &)>>(&rhea::read_checkpoint));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, Snapshot, std::uint64_t)>>(&rhea::write_checkpoint));
static_assert(sizeof(rhea::CheckpointIndex) > 0);
SAME(decltype(rhea::CheckpointIndex::step), std::int64_t);
SAME(decltype(rhea::CheckpointIndex::files), std::map<std::string, FileRecord>);
SAME(decltype(rhea::CheckpointIndex::model), TensorRecords);
SAME(decltype(rhea::CheckpointIndex::optimizer), TensorRecords);
SAME(decltype(rhea::CheckpointIndex::values_json), std::string);
VALID(rhea::CheckpointIndex{.step = value<std::int64_t>(), .files = value<std::map<std::string, FileRecord>>(), .model = value<TensorRecords>(), .optimizer = value<TensorRecords>(), .values_json = value<std::string>()});
SAME(rhea::TensorRecords, std::map<std::string, TensorRecord>);
static_assert(sizeof(rhea::TensorRecord) > 0);
SAME(decltype(rhea::TensorRecord::dtype), at::ScalarType);
SAME(decltype(rhea::TensorRecord::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::TensorRecord::slices), std::vector<Slice>);
VALID(rhea::TensorRecord{.dtype = value<at::ScalarType>(), .shape = value<std::vector<std::int64_t>>(), .slices = value<std::vector<Slice>>()});
static_assert(sizeof(rhea::Slice) > 0);
SAME(decltype(rhea::Slice::file), std::string);
SAME(decltype(rhea::Slice::offset), std::vector<std::int64_t>);
SAME(decltype(rhea::Slice::shape), std::vector<std::int64_t>);
VALID(rhea::Slice{.file = value<std::string>(), .offset = value<std::vector<std::int64_t>>(), .shape = value<std::vector<std::int64_t>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 13)
#include <rhea/config/finetune_config.h>
namespace rhea {
static_assert(sizeof(rhea::BaseModelConfig) > 0);
SAME(decltype(rhea::BaseModelConfig::path), std::string);
SAME(decltype(rhea::BaseModelConfig::quantize), std::string);
LINKS(static_cast<Member<rhea::BaseModelConfig, void(KeyTable &)>>(&rhea::BaseModelConfig::declare));
VALID(rhea::BaseModelConfig{.path = value<std::string>(), .quantize = value<std::string>()});
static_assert(sizeof(rhea::LoraConfig) > 0);
SAME(decltype(rhea::LoraConfig::kind), std::string);
SAME(decltype(rhea::LoraConfig::rank), std::int64_t);
SAME(decltype(rhea::LoraConfig::alpha), double);
SAME(decltype(rhea::LoraConfig::dropout), double);
SAME(decltype(rhea::LoraConfig::targets), std::vector<std::string>);
SAME(decltype(rhea::LoraConfig::rank_stabilized), bool);
SAME(decltype(rhea::LoraConfig::train_tokens), std::vector<std::string>);
LINKS(static_cast<Member<rhea::LoraConfig, void(KeyTable &)>>(&rhea::LoraConfig::declare));
VALID(rhea::LoraConfig{.kind = value<std::string>(), .rank = value<std::int64_t>(), .alpha = value<double>(), .dropout = value<double>(), .targets = value<std::vector<std::string>>(), .rank_stabilized = value<bool>(), .train_tokens = value<std::vector<std::string>>()});
static_assert(sizeof(rhea::ResultConfig) > 0);
SAME(decltype(rhea::ResultConfig::merged_model), bool);
SAME(decltype(rhea::ResultConfig::answers), std::int64_t);
SAME(decltype(rhea::ResultConfig::answer_tokens), std::int64_t);
SAME(decltype(rhea::ResultConfig::dtype), std::string);
LINKS(static_cast<Member<rhea::ResultConfig, void(KeyTable &)>>(&rhea::ResultConfig::declare));
VALID(rhea::ResultConfig{.merged_model = value<bool>(), .answers = value<std::int64_t>(), .answer_tokens = value<std::int64_t>(), .dtype = value<std::string>()});
static_assert(sizeof(rhea::UnshardedModels) > 0);
VALID(rhea::UnshardedModels::Reference::kNone);
VALID(rhea::UnshardedModels::Reference::kBeforeTraining);
VALID(rhea::UnshardedModels::Reference::kInEveryStep);
SAME(decltype(rhea::UnshardedModels::reference), rhea::UnshardedModels::Reference);
SAME(decltype(rhea::UnshardedModels::generates), bool);
VALID(rhea::UnshardedModels{.reference = value<rhea::UnshardedModels::Reference>(), .generates = value<bool>()});
static_assert(sizeof(rhea::FinetuneConfig) > 0);
static_assert(std::is_convertible_v<rhea::FinetuneConfig*, TrainConfig*>);
SAME(decltype(rhea::FinetuneConfig::model), BaseModelConfig);
SAME(decltype(rhea::FinetuneConfig::adapter), LoraConfig);
SAME(decltype(rhea::FinetuneConfig::result), ResultConfig);
SAME(decltype(rhea::FinetuneConfig::eval), EvaluatorConfig);
SAME(decltype(rhea::FinetuneConfig::extra_weight_bytes), std::int64_t);
LINKS(&construct<rhea::FinetuneConfig>);
LINKS(static_cast<Member<rhea::FinetuneConfig, void(KeyTable &)>>(&rhea::FinetuneConfig::declare));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::FinetuneConfig::with_defaults));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::string() const>>(&rhea::FinetuneConfig::model_name));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::string() const>>(&rhea::FinetuneConfig::result_name));
LINKS(static_cast<Member<rhea::FinetuneConfig, void() const>>(&rhea::FinetuneConfig::check_recipe));
LINKS(static_cast<Member<rhea::FinetuneConfig, UnshardedModels() const>>(&rhea::FinetuneConfig::unsharded_models));
struct SubclassOfFinetuneConfig : rhea::FinetuneConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  std::string model_name() const override;
  std::string result_name() const override;
  void check_recipe() const override;
  UnshardedModels unsharded_models() const override;
};
static_assert(!std::is_abstract_v<SubclassOfFinetuneConfig>);
LINKS(static_cast<Pointer<void(KeyTable &)>>(&rhea::settle_learning_rate));
LINKS(static_cast<Pointer<void(KeyTable &)>>(&rhea::settle_precision));
LINKS(static_cast<Pointer<std::optional<FinetuneConfig>(const std::filesystem::path &)>>(&rhea::resumed_config));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::configures_finetuning));
LINKS(static_cast<Pointer<void(const FinetuneConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(const FinetuneConfig &)>>(&rhea::check_plan));
LINKS(static_cast<Pointer<void(const FinetuneConfig &)>>(&rhea::check_dropout_layout));
static_assert(sizeof(rhea::TrainConfig) > 0);
SAME(decltype(rhea::TrainConfig::job), JobConfig);
SAME(decltype(rhea::TrainConfig::tokenizer), TokenizerConfig);
SAME(decltype(rhea::TrainConfig::dataset), DatasetConfig);
SAME(decltype(rhea::TrainConfig::training), TrainingConfig);
SAME(decltype(rhea::TrainConfig::optimizer), OptimizerConfig);
SAME(decltype(rhea::TrainConfig::lr_scheduler), LrSchedulerConfig);
SAME(decltype(rhea::TrainConfig::parallelism), ParallelismConfig);
SAME(decltype(rhea::TrainConfig::comm), CommConfig);
SAME(decltype(rhea::TrainConfig::checkpoint), CheckpointConfig);
SAME(decltype(rhea::TrainConfig::activation_checkpoint), ActivationCheckpointConfig);
SAME(decltype(rhea::TrainConfig::validation), ValidationConfig);
SAME(decltype(rhea::TrainConfig::metrics), MetricsConfig);
SAME(decltype(rhea::TrainConfig::profiling), ProfilingConfig);
SAME(decltype(rhea::TrainConfig::debug), DebugConfig);
LINKS(static_cast<Member<rhea::TrainConfig, void(KeyTable &)>>(&rhea::TrainConfig::declare));
LINKS(static_cast<Member<rhea::TrainConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::TrainConfig::with_defaults));
LINKS(static_cast<Member<rhea::TrainConfig, std::string() const>>(&rhea::TrainConfig::result_name));
LINKS(static_cast<Member<rhea::TrainConfig, int() const>>(&rhea::TrainConfig::copies_of_weights));
LINKS(static_cast<Member<rhea::TrainConfig, std::string() const>>(&rhea::TrainConfig::model_name));
struct SubclassOfTrainConfig : rhea::TrainConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  std::string result_name() const override;
  int copies_of_weights() const override;
  std::string model_name() const override;
  LINKS(static_cast<Member<rhea::TrainConfig, void(KeyTable &)>>(&SubclassOfTrainConfig::declare_training));
};
static_assert(!std::is_abstract_v<SubclassOfTrainConfig>);
static_assert(sizeof(rhea::EvaluatorConfig) > 0);
static_assert(std::is_convertible_v<rhea::EvaluatorConfig*, ScoringConfig*>);
LINKS(&construct<rhea::EvaluatorConfig>);
SAME(decltype(rhea::EvaluatorConfig::enable), bool);
SAME(decltype(rhea::EvaluatorConfig::freq), std::int64_t);
SAME(decltype(rhea::EvaluatorConfig::metric), std::string);
SAME(decltype(rhea::EvaluatorConfig::keep_best), bool);
SAME(decltype(rhea::EvaluatorConfig::patience), std::int64_t);
LINKS(static_cast<Member<rhea::EvaluatorConfig, void(KeyTable &)>>(&rhea::EvaluatorConfig::declare));
static_assert(sizeof(rhea::JobConfig) > 0);
SAME(decltype(rhea::JobConfig::dump_folder), std::string);
SAME(decltype(rhea::JobConfig::description), std::string);
SAME(decltype(rhea::JobConfig::device), std::string);
SAME(decltype(rhea::JobConfig::print_config), bool);
SAME(decltype(rhea::JobConfig::invocation), Invocation);
SAME(decltype(rhea::JobConfig::recipe), std::string);
LINKS(static_cast<Member<rhea::JobConfig, void(KeyTable &)>>(&rhea::JobConfig::declare));
VALID(rhea::JobConfig{.dump_folder = value<std::string>(), .description = value<std::string>(), .device = value<std::string>(), .print_config = value<bool>(), .invocation = value<Invocation>(), .recipe = value<std::string>()});
static_assert(sizeof(rhea::TokenizerConfig) > 0);
SAME(decltype(rhea::TokenizerConfig::path), std::string);
SAME(decltype(rhea::TokenizerConfig::vocab_size), std::int64_t);
LINKS(static_cast<Member<rhea::TokenizerConfig, void(KeyTable &)>>(&rhea::TokenizerConfig::declare));
VALID(rhea::TokenizerConfig{.path = value<std::string>(), .vocab_size = value<std::int64_t>()});
static_assert(sizeof(rhea::DatasetConfig) > 0);
SAME(decltype(rhea::DatasetConfig::path), std::vector<std::string>);
SAME(decltype(rhea::DatasetConfig::weights), std::vector<double>);
SAME(decltype(rhea::DatasetConfig::split), std::string);
SAME(decltype(rhea::DatasetConfig::format), std::string);
SAME(decltype(rhea::DatasetConfig::text_key), std::string);
SAME(decltype(rhea::DatasetConfig::document_start), std::string);
SAME(decltype(rhea::DatasetConfig::column_map), std::vector<std::string>);
SAME(decltype(rhea::DatasetConfig::prompt_template), std::string);
SAME(decltype(rhea::DatasetConfig::chat_template), std::string);
SAME(decltype(rhea::DatasetConfig::chat_date), std::string);
SAME(decltype(rhea::DatasetConfig::train_on), std::string);
SAME(decltype(rhea::DatasetConfig::packing), std::string);
SAME(decltype(rhea::DatasetConfig::overlong), std::string);
SAME(decltype(rhea::DatasetConfig::document_mask), bool);
SAME(decltype(rhea::DatasetConfig::add_bos), std::string);
SAME(decltype(rhea::DatasetConfig::add_eos), bool);
SAME(decltype(rhea::DatasetConfig::shuffle), bool);
SAME(decltype(rhea::DatasetConfig::epochs), std::int64_t);
SAME(decltype(rhea::DatasetConfig::prefetch), std::int64_t);
SAME(decltype(rhea::DatasetConfig::cache_folder), std::string);
SAME(decltype(rhea::DatasetConfig::subset), std::string);
SAME(decltype(rhea::DatasetConfig::small_dataset_epochs), std::int64_t);
LINKS(static_cast<Member<rhea::DatasetConfig, void(KeyTable &)>>(&rhea::DatasetConfig::declare));
VALID(rhea::DatasetConfig{.path = value<std::vector<std::string>>(), .weights = value<std::vector<double>>(), .split = value<std::string>(), .format = value<std::string>(), .text_key = value<std::string>(), .document_start = value<std::string>(), .column_map = value<std::vector<std::string>>(), .prompt_template = value<std::string>(), .chat_template = value<std::string>(), .chat_date = value<std::string>(), .train_on = value<std::string>(), .packing = value<std::string>(), .overlong = value<std::string>(), .document_mask = value<bool>(), .add_bos = value<std::string>(), .add_eos = value<bool>(), .shuffle = value<bool>(), .epochs = value<std::int64_t>(), .prefetch = value<std::int64_t>(), .cache_folder = value<std::string>(), .subset = value<std::string>(), .small_dataset_epochs = value<std::int64_t>()});
static_assert(sizeof(rhea::TrainingConfig) > 0);
SAME(decltype(rhea::TrainingConfig::local_batch_size), std::int64_t);
SAME(decltype(rhea::TrainingConfig::global_batch_size), std::int64_t);
SAME(decltype(rhea::TrainingConfig::seq_len), std::int64_t);
SAME(decltype(rhea::TrainingConfig::steps), std::int64_t);
SAME(decltype(rhea::TrainingConfig::max_tokens), std::int64_t);
SAME(decltype(rhea::TrainingConfig::max_seconds), double);
SAME(decltype(rhea::TrainingConfig::max_flops), double);
SAME(decltype(rhea::TrainingConfig::target_loss), double);
SAME(decltype(rhea::TrainingConfig::max_norm), double);
SAME(decltype(rhea::TrainingConfig::norm_type), std::string);
SAME(decltype(rhea::TrainingConfig::mixed_precision_param), std::string);
SAME(decltype(rhea::TrainingConfig::accumulate_unsharded), bool);
SAME(decltype(rhea::TrainingConfig::check_memory), bool);
SAME(decltype(rhea::TrainingConfig::share_prefixes), bool);
LINKS(static_cast<Member<rhea::TrainingConfig, void(KeyTable &)>>(&rhea::TrainingConfig::declare));
VALID(rhea::TrainingConfig{.local_batch_size = value<std::int64_t>(), .global_batch_size = value<std::int64_t>(), .seq_len = value<std::int64_t>(), .steps = value<std::int64_t>(), .max_tokens = value<std::int64_t>(), .max_seconds = value<double>(), .max_flops = value<double>(), .target_loss = value<double>(), .max_norm = value<double>(), .norm_type = value<std::string>(), .mixed_precision_param = value<std::string>(), .accumulate_unsharded = value<bool>(), .check_memory = value<bool>(), .share_prefixes = value<bool>()});
static_assert(sizeof(rhea::OptimizerConfig) > 0);
SAME(decltype(rhea::OptimizerConfig::name), std::string);
SAME(decltype(rhea::OptimizerConfig::lr), double);
SAME(decltype(rhea::OptimizerConfig::beta1), double);
SAME(decltype(rhea::OptimizerConfig::beta2), double);
SAME(decltype(rhea::OptimizerConfig::eps), double);
SAME(decltype(rhea::OptimizerConfig::weight_decay), double);
SAME(decltype(rhea::OptimizerConfig::decay_parameters), std::string);
SAME(decltype(rhea::OptimizerConfig::momentum), double);
SAME(decltype(rhea::OptimizerConfig::skip_loss_zscore), double);
SAME(decltype(rhea::OptimizerConfig::skip_grad_norm_zscore), double);
SAME(decltype(rhea::OptimizerConfig::loraplus_lr_ratio), double);
SAME(decltype(rhea::OptimizerConfig::embedding_lr_ratio), double);
SAME(decltype(rhea::OptimizerConfig::muon_lr_ratio), double);
SAME(decltype(rhea::OptimizerConfig::muon_momentum), double);
SAME(decltype(rhea::OptimizerConfig::muon_ns_steps), std::int64_t);
SAME(decltype(rhea::OptimizerConfig::muon_adjust_lr), std::string);
SAME(decltype(rhea::OptimizerConfig::muon_dtype), std::string);
LINKS(static_cast<Member<rhea::OptimizerConfig, void(KeyTable &)>>(&rhea::OptimizerConfig::declare));
VALID(rhea::OptimizerConfig{.name = value<std::string>(), .lr = value<double>(), .beta1 = value<double>(), .beta2 = value<double>(), .eps = value<double>(), .weight_decay = value<double>(), .decay_parameters = value<std::string>(), .momentum = value<double>(), .skip_loss_zscore = value<double>(), .skip_grad_norm_zscore = value<double>(), .loraplus_lr_ratio = value<double>(), .embedding_lr_ratio = value<double>(), .muon_lr_ratio = value<double>(), .muon_momentum = value<double>(), .muon_ns_steps = value<std::int64_t>(), .muon_adjust_lr = value<std::string>(), .muon_dtype = value<std::string>()});
static_assert(sizeof(rhea::LrSchedulerConfig) > 0);
SAME(decltype(rhea::LrSchedulerConfig::warmup_steps), std::int64_t);
SAME(decltype(rhea::LrSchedulerConfig::total_steps), std::int64_t);
SAME(decltype(rhea::LrSchedulerConfig::decay_ratio), double);
SAME(decltype(rhea::LrSchedulerConfig::decay_type), std::string);
SAME(decltype(rhea::LrSchedulerConfig::min_lr_factor), double);
LINKS(static_cast<Member<rhea::LrSchedulerConfig, void(KeyTable &)>>(&rhea::LrSchedulerConfig::declare));
VALID(rhea::LrSchedulerConfig{.warmup_steps = value<std::int64_t>(), .total_steps = value<std::int64_t>(), .decay_ratio = value<double>(), .decay_type = value<std::string>(), .min_lr_factor = value<double>()});
static_assert(sizeof(rhea::ParallelismConfig) > 0);
SAME(decltype(rhea::ParallelismConfig::data_parallel_replicate_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::data_parallel_shard_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::fsdp_reshard_after_forward), std::string);
SAME(decltype(rhea::ParallelismConfig::tensor_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_schedule), std::string);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_layers_per_stage), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_first_stage_less_layers), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_last_stage_less_layers), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::context_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::expert_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::frozen_weights), std::string);
LINKS(static_cast<Member<rhea::ParallelismConfig, std::int64_t() const>>(&rhea::ParallelismConfig::model_parallel_size));
LINKS(static_cast<Member<rhea::ParallelismConfig, void(KeyTable &)>>(&rhea::ParallelismConfig::declare));
VALID(rhea::ParallelismConfig{.data_parallel_replicate_degree = value<std::int64_t>(), .data_parallel_shard_degree = value<std::int64_t>(), .fsdp_reshard_after_forward = value<std::string>(), .tensor_parallel_degree = value<std::int64_t>(), .pipeline_parallel_degree = value<std::int64_t>(), .pipeline_parallel_schedule = value<std::string>(), .pipeline_parallel_layers_per_stage = value<std::int64_t>(), .pipeline_parallel_first_stage_less_layers = value<std::int64_t>(), .pipeline_parallel_last_stage_less_layers = value<std::int64_t>(), .context_parallel_degree = value<std::int64_t>(), .expert_parallel_degree = value<std::int64_t>(), .frozen_weights = value<std::string>()});
static_assert(sizeof(rhea::CommConfig) > 0);
SAME(decltype(rhea::CommConfig::init_timeout_seconds), std::int64_t);
SAME(decltype(rhea::CommConfig::train_timeout_seconds), std::int64_t);
SAME(decltype(rhea::CommConfig::collectives), std::string);
LINKS(static_cast<Member<rhea::CommConfig, void(KeyTable &)>>(&rhea::CommConfig::declare));
VALID(rhea::CommConfig{.init_timeout_seconds = value<std::int64_t>(), .train_timeout_seconds = value<std::int64_t>(), .collectives = value<std::string>()});
static_assert(sizeof(rhea::CheckpointConfig) > 0);
SAME(decltype(rhea::CheckpointConfig::enable), bool);
SAME(decltype(rhea::CheckpointConfig::folder), std::string);
SAME(decltype(rhea::CheckpointConfig::interval), std::int64_t);
SAME(decltype(rhea::CheckpointConfig::keep_latest_k), std::int64_t);
SAME(decltype(rhea::CheckpointConfig::load_step), std::int64_t);
SAME(decltype(rhea::CheckpointConfig::async_mode), std::string);
SAME(decltype(rhea::CheckpointConfig::initial_load_path), std::string);
SAME(decltype(rhea::CheckpointConfig::initial_load_model_only), bool);
SAME(decltype(rhea::CheckpointConfig::last_save_model_only), bool);
SAME(decltype(rhea::CheckpointConfig::exclude_from_loading), std::vector<std::string>);
LINKS(static_cast<Member<rhea::CheckpointConfig, void(KeyTable &)>>(&rhea::CheckpointConfig::declare));
VALID(rhea::CheckpointConfig{.enable = value<bool>(), .folder = value<std::string>(), .interval = value<std::int64_t>(), .keep_latest_k = value<std::int64_t>(), .load_step = value<std::int64_t>(), .async_mode = value<std::string>(), .initial_load_path = value<std::string>(), .initial_load_model_only = value<bool>(), .last_save_model_only = value<bool>(), .exclude_from_loading = value<std::vector<std::string>>()});
static_assert(sizeof(rhea::ActivationCheckpointConfig) > 0);
SAME(decltype(rhea::ActivationCheckpointConfig::mode), std::string);
SAME(decltype(rhea::ActivationCheckpointConfig::selective_ac_option), std::int64_t);
LINKS(static_cast<Member<rhea::ActivationCheckpointConfig, void(KeyTable &)>>(&rhea::ActivationCheckpointConfig::declare));
VALID(rhea::ActivationCheckpointConfig{.mode = value<std::string>(), .selective_ac_option = value<std::int64_t>()});
static_assert(sizeof(rhea::ValidationConfig) > 0);
SAME(decltype(rhea::ValidationConfig::enable), bool);
SAME(decltype(rhea::ValidationConfig::path), std::string);
SAME(decltype(rhea::ValidationConfig::split), std::string);
SAME(decltype(rhea::ValidationConfig::share), double);
SAME(decltype(rhea::ValidationConfig::freq), std::int64_t);
SAME(decltype(rhea::ValidationConfig::steps), std::int64_t);
SAME(decltype(rhea::ValidationConfig::local_batch_size), std::int64_t);
LINKS(static_cast<Member<rhea::ValidationConfig, void(KeyTable &)>>(&rhea::ValidationConfig::declare));
VALID(rhea::ValidationConfig{.enable = value<bool>(), .path = value<std::string>(), .split = value<std::string>(), .share = value<double>(), .freq = value<std::int64_t>(), .steps = value<std::int64_t>(), .local_batch_size = value<std::int64_t>()});
static_assert(sizeof(rhea::MetricsConfig) > 0);
SAME(decltype(rhea::MetricsConfig::log_freq), std::int64_t);
SAME(decltype(rhea::MetricsConfig::enable_tensorboard), bool);
SAME(decltype(rhea::MetricsConfig::save_tb_folder), std::string);
SAME(decltype(rhea::MetricsConfig::disable_color_printing), bool);
SAME(decltype(rhea::MetricsConfig::progress_bar), std::string);
SAME(decltype(rhea::MetricsConfig::final_plot), bool);
SAME(decltype(rhea::MetricsConfig::final_sample_tokens), std::int64_t);
LINKS(static_cast<Member<rhea::MetricsConfig, void(KeyTable &)>>(&rhea::MetricsConfig::declare));
VALID(rhea::MetricsConfig{.log_freq = value<std::int64_t>(), .enable_tensorboard = value<bool>(), .save_tb_folder = value<std::string>(), .disable_color_printing = value<bool>(), .progress_bar = value<std::string>(), .final_plot = value<bool>(), .final_sample_tokens = value<std::int64_t>()});
static_assert(sizeof(rhea::ProfilingConfig) > 0);
SAME(decltype(rhea::ProfilingConfig::summary), bool);
SAME(decltype(rhea::ProfilingConfig::enable_profiling), bool);
SAME(decltype(rhea::ProfilingConfig::save_traces_folder), std::string);
SAME(decltype(rhea::ProfilingConfig::profile_freq), std::int64_t);
SAME(decltype(rhea::ProfilingConfig::profiler_warmup), std::int64_t);
SAME(decltype(rhea::ProfilingConfig::profiler_active), std::int64_t);
LINKS(static_cast<Member<rhea::ProfilingConfig, void(KeyTable &)>>(&rhea::ProfilingConfig::declare));
VALID(rhea::ProfilingConfig{.summary = value<bool>(), .enable_profiling = value<bool>(), .save_traces_folder = value<std::string>(), .profile_freq = value<std::int64_t>(), .profiler_warmup = value<std::int64_t>(), .profiler_active = value<std::int64_t>()});
static_assert(sizeof(rhea::DebugConfig) > 0);
SAME(decltype(rhea::DebugConfig::seed), std::int64_t);
LINKS(static_cast<Member<rhea::DebugConfig, void(KeyTable &)>>(&rhea::DebugConfig::declare));
VALID(rhea::DebugConfig{.seed = value<std::int64_t>()});
static_assert(sizeof(rhea::ScoringConfig) > 0);
SAME(decltype(rhea::ScoringConfig::kind), std::string);
SAME(decltype(rhea::ScoringConfig::max_examples), std::int64_t);
SAME(decltype(rhea::ScoringConfig::max_new_tokens), std::int64_t);
SAME(decltype(rhea::ScoringConfig::constrain), bool);
SAME(decltype(rhea::ScoringConfig::batch_size), std::int64_t);
VALID(rhea::ScoringConfig{.kind = value<std::string>(), .max_examples = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .constrain = value<bool>(), .batch_size = value<std::int64_t>()});
struct SubclassOfScoringConfig : rhea::ScoringConfig {
  LINKS(static_cast<Member<rhea::ScoringConfig, void(KeyTable &)>>(&SubclassOfScoringConfig::declare_keys));
};
static_assert(!std::is_abstract_v<SubclassOfScoringConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 14)
#include <rhea/config/finetune_recipes.h>
namespace rhea {
static_assert(sizeof(rhea::FinetuneRecipe) > 0);
SAME(decltype(rhea::FinetuneRecipe::name), std::string_view);
SAME(decltype(rhea::FinetuneRecipe::summary), std::string_view);
SAME(decltype(rhea::FinetuneRecipe::make_config), std::unique_ptr<FinetuneConfig> (*)());
SAME(decltype(rhea::FinetuneRecipe::full_lr), double);
VALID(rhea::FinetuneRecipe{.name = value<std::string_view>(), .summary = value<std::string_view>(), .make_config = value<std::unique_ptr<FinetuneConfig> (*)()>(), .full_lr = value<double>()});
LINKS(static_cast<Pointer<std::span<const FinetuneRecipe>()>>(&rhea::finetune_recipes));
LINKS(static_cast<Pointer<const FinetuneRecipe *(std::string_view)>>(&rhea::find_finetune_recipe));
LINKS(static_cast<Pointer<const FinetuneRecipe *(const std::filesystem::path &)>>(&rhea::finetune_recipe_of));
}
#endif

#if (!defined(SECTION) || SECTION == 15)
#include <rhea/config/generate_config.h>
namespace rhea {
static_assert(sizeof(rhea::WriterConfig) > 0);
SAME(decltype(rhea::WriterConfig::kModelsOwn), const double);
SAME(decltype(rhea::WriterConfig::model), std::string);
SAME(decltype(rhea::WriterConfig::max_new_tokens), std::int64_t);
SAME(decltype(rhea::WriterConfig::temperature), double);
SAME(decltype(rhea::WriterConfig::top_k), std::int64_t);
SAME(decltype(rhea::WriterConfig::top_p), double);
SAME(decltype(rhea::WriterConfig::repetition_penalty), double);
SAME(decltype(rhea::WriterConfig::seed), std::int64_t);
SAME(decltype(rhea::WriterConfig::dtype), std::string);
SAME(decltype(rhea::WriterConfig::device), std::string);
VALID(rhea::WriterConfig{.model = value<std::string>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .top_k = value<std::int64_t>(), .top_p = value<double>(), .repetition_penalty = value<double>(), .seed = value<std::int64_t>(), .dtype = value<std::string>(), .device = value<std::string>()});
struct SubclassOfWriterConfig : rhea::WriterConfig {
  LINKS(static_cast<Member<rhea::WriterConfig, void(KeyTable &)>>(&SubclassOfWriterConfig::declare_keys));
};
static_assert(!std::is_abstract_v<SubclassOfWriterConfig>);
static_assert(sizeof(rhea::GenerateConfig) > 0);
static_assert(std::is_convertible_v<rhea::GenerateConfig*, WriterConfig*>);
SAME(decltype(rhea::GenerateConfig::prompt), std::string);
SAME(decltype(rhea::GenerateConfig::tokenizer), std::string);
SAME(decltype(rhea::GenerateConfig::num_samples), std::int64_t);
SAME(decltype(rhea::GenerateConfig::checkpoint), std::string);
LINKS(static_cast<Member<rhea::GenerateConfig, void(KeyTable &)>>(&rhea::GenerateConfig::declare));
static_assert(sizeof(rhea::ChatConfig) > 0);
static_assert(std::is_convertible_v<rhea::ChatConfig*, WriterConfig*>);
LINKS(&construct<rhea::ChatConfig>);
SAME(decltype(rhea::ChatConfig::system), std::string);
SAME(decltype(rhea::ChatConfig::chat_template), std::string);
SAME(decltype(rhea::ChatConfig::thinking), bool);
SAME(decltype(rhea::ChatConfig::context), std::int64_t);
LINKS(static_cast<Member<rhea::ChatConfig, void(KeyTable &)>>(&rhea::ChatConfig::declare));
LINKS(static_cast<Pointer<void(const GenerateConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(const ChatConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(GenerateConfig &)>>(&rhea::check));
}
#endif

#if (!defined(SECTION) || SECTION == 16)
#include <rhea/config/key_table.h>
namespace rhea {
static_assert(sizeof(rhea::Limits) > 0);
SAME(decltype(rhea::Limits::least), double);
SAME(decltype(rhea::Limits::most), double);
SAME(decltype(rhea::Limits::above_least), bool);
SAME(decltype(rhea::Limits::below_most), bool);
SAME(decltype(rhea::Limits::choices), std::vector<std::string>);
VALID(rhea::Limits{.least = value<double>(), .most = value<double>(), .above_least = value<bool>(), .below_most = value<bool>(), .choices = value<std::vector<std::string>>()});
LINKS(static_cast<Pointer<Limits(double)>>(&rhea::at_least));
LINKS(static_cast<Pointer<Limits(double)>>(&rhea::greater_than));
LINKS(static_cast<Pointer<Limits(double, double)>>(&rhea::between));
LINKS(static_cast<Pointer<Limits(std::vector<std::string>)>>(&rhea::one_of));
VALID(rhea::Saved::kAsIs);
VALID(rhea::Saved::kAbsolutePath);
VALID(rhea::Saved::kPathOrName);
VALID(rhea::Saved::kNever);
SAME(rhea::Field, std::variant<bool *, std::int64_t *, double *, std::string *, std::vector<std::string> *, std::vector<double> *>);
SAME(rhea::Value, std::variant<bool, std::int64_t, double, std::string, std::vector<std::string>, std::vector<double>>);
static_assert(sizeof(rhea::Key) > 0);
SAME(decltype(rhea::Key::section), std::string);
SAME(decltype(rhea::Key::name), std::string);
SAME(decltype(rhea::Key::field), Field);
SAME(decltype(rhea::Key::help), std::string);
SAME(decltype(rhea::Key::limits), Limits);
SAME(decltype(rhea::Key::default_value), std::string);
SAME(decltype(rhea::Key::saved), Saved);
SAME(decltype(rhea::Key::is_given), bool);
SAME(decltype(rhea::Key::origin), std::string);
LINKS(static_cast<Member<rhea::Key, std::string() const>>(&rhea::Key::full_name));
LINKS(static_cast<Member<rhea::Key, void(const Value &, const std::string &)>>(&rhea::Key::set));
LINKS(static_cast<Member<rhea::Key, void(std::string_view, const std::string &)>>(&rhea::Key::set_from_text));
VALID(rhea::Key{.section = value<std::string>(), .name = value<std::string>(), .field = value<Field>(), .help = value<std::string>(), .limits = value<Limits>(), .default_value = value<std::string>(), .saved = value<Saved>(), .is_given = value<bool>(), .origin = value<std::string>()});
static_assert(sizeof(rhea::SectionHelp) > 0);
SAME(decltype(rhea::SectionHelp::name), std::string);
SAME(decltype(rhea::SectionHelp::help), std::string);
VALID(rhea::SectionHelp{.name = value<std::string>(), .help = value<std::string>()});
static_assert(sizeof(rhea::Invocation) > 0);
SAME(decltype(rhea::Invocation::command), std::string);
SAME(decltype(rhea::Invocation::sections), std::vector<std::pair<std::string, std::string>>);
VALID(rhea::Invocation{.command = value<std::string>(), .sections = value<std::vector<std::pair<std::string, std::string>>>()});
static_assert(sizeof(rhea::KeyTable) > 0);
LINKS(static_cast<Member<rhea::KeyTable, void(std::string, std::string)>>(&rhea::KeyTable::section));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string, Field, std::string, Limits, Saved)>>(&rhea::KeyTable::add));
VALID(value<rhea::KeyTable&>().rhea::KeyTable::add(value<std::string>(), value<Field>(), value<std::string>()));
LINKS(static_cast<Member<rhea::KeyTable, void(Invocation *)>>(&rhea::KeyTable::record_invocation));
LINKS(static_cast<Member<rhea::KeyTable, Invocation *() const>>(&rhea::KeyTable::invocation));
LINKS(static_cast<Member<rhea::KeyTable, const std::vector<SectionHelp> &() const>>(&rhea::KeyTable::sections));
LINKS(static_cast<Member<rhea::KeyTable, const std::vector<Key> &() const>>(&rhea::KeyTable::keys));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view) const>>(&rhea::KeyTable::has_section));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view) const>>(&rhea::KeyTable::has_key));
LINKS(static_cast<Member<rhea::KeyTable, std::vector<std::string>(std::string_view) const>>(&rhea::KeyTable::keys_named));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string_view, const std::string &) const>>(&rhea::KeyTable::require_section));
LINKS(static_cast<Member<rhea::KeyTable, Key &(std::string_view, std::string_view, const std::string &)>>(&rhea::KeyTable::require_key));
LINKS(static_cast<Member<rhea::KeyTable, void()>>(&rhea::KeyTable::allow_other_sections));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view) const>>(&rhea::KeyTable::ignores));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string_view, std::string_view, const Value &, const std::string &)>>(&rhea::KeyTable::set));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string_view, std::string_view, std::string_view, const std::string &)>>(&rhea::KeyTable::set_from_text));
LINKS(static_cast<Member<rhea::KeyTable, const Key &(std::string_view, std::string_view, const std::string &) const>>(&rhea::KeyTable::require_key));
LINKS(static_cast<Member<rhea::KeyTable, const std::string &(std::string_view) const>>(&rhea::KeyTable::origin));
LINKS(static_cast<Pointer<std::string(const Key &)>>(&rhea::expectation));
LINKS(static_cast<Pointer<std::string(const Field &)>>(&rhea::to_toml));
LINKS(static_cast<Pointer<std::string(const Value &)>>(&rhea::to_toml));
LINKS(static_cast<Pointer<Limits(double, double)>>(&rhea::above_and_at_most));
}
#endif

#if (!defined(SECTION) || SECTION == 17)
#include <rhea/config/parse.h>
namespace rhea {
static_assert(sizeof(rhea::Program) > 0);
SAME(decltype(rhea::Program::name), std::string);
SAME(decltype(rhea::Program::summary), std::string);
VALID(rhea::Program{.name = value<std::string>(), .summary = value<std::string>()});
LINKS(static_cast<Pointer<bool(KeyTable &, const Program &, std::span<const std::string>)>>(&rhea::parse_arguments));
LINKS(static_cast<Pointer<bool(std::span<const std::string>)>>(&rhea::asks_for_help));
LINKS(static_cast<Pointer<std::vector<std::string>(std::vector<std::string> &, std::string_view)>>(&rhea::take_values));
LINKS(static_cast<Pointer<void(KeyTable &, std::span<const std::string>)>>(&rhea::apply_overrides));
namespace by_name { using rhea::key_table_of; }
LINKS(static_cast<Pointer<void(const KeyTable &, const std::string &)>>(&rhea::note_invocation));
namespace by_name { using rhea::parse_config; }
namespace by_name { using rhea::check_arguments; }
LINKS(static_cast<Pointer<std::string(const KeyTable &)>>(&rhea::to_toml));
namespace by_name { using rhea::config_to_toml; }
LINKS(static_cast<Pointer<std::string(const KeyTable &, const Program &)>>(&rhea::help_text));
LINKS(static_cast<Pointer<std::string(const KeyTable &, const Program &)>>(&rhea::help_markdown));
}
#endif

#if (!defined(SECTION) || SECTION == 18)
#include <rhea/config/pretrain_config.h>
namespace rhea {
static_assert(sizeof(rhea::ModelConfig) > 0);
SAME(decltype(rhea::ModelConfig::name), std::string);
SAME(decltype(rhea::ModelConfig::flavor), std::string);
SAME(decltype(rhea::ModelConfig::vocab_size), std::int64_t);
SAME(decltype(rhea::ModelConfig::depth_init), bool);
SAME(decltype(rhea::ModelConfig::qk_norm), bool);
SAME(decltype(rhea::ModelConfig::tie_embeddings), std::string);
SAME(decltype(rhea::ModelConfig::custom), std::function<std::unique_ptr<Model> (const PretrainConfig &)>);
SAME(decltype(rhea::ModelConfig::document_mask), bool);
LINKS(static_cast<Member<rhea::ModelConfig, void(KeyTable &)>>(&rhea::ModelConfig::declare));
VALID(rhea::ModelConfig{.name = value<std::string>(), .flavor = value<std::string>(), .vocab_size = value<std::int64_t>(), .depth_init = value<bool>(), .qk_norm = value<bool>(), .tie_embeddings = value<std::string>(), .custom = value<std::function<std::unique_ptr<Model> (const PretrainConfig &)>>(), .document_mask = value<bool>()});
static_assert(sizeof(rhea::PretrainConfig) > 0);
static_assert(std::is_convertible_v<rhea::PretrainConfig*, TrainConfig*>);
SAME(decltype(rhea::PretrainConfig::model), ModelConfig);
LINKS(static_cast<Member<rhea::PretrainConfig, void(KeyTable &)>>(&rhea::PretrainConfig::declare));
LINKS(static_cast<Member<rhea::PretrainConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::PretrainConfig::with_defaults));
LINKS(static_cast<Member<rhea::PretrainConfig, std::string() const>>(&rhea::PretrainConfig::model_name));
struct SubclassOfPretrainConfig : rhea::PretrainConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  std::string model_name() const override;
};
static_assert(!std::is_abstract_v<SubclassOfPretrainConfig>);
LINKS(static_cast<Pointer<void(const PretrainConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(const PretrainConfig &)>>(&rhea::check_data));
LINKS(static_cast<Pointer<void(const PretrainConfig &)>>(&rhea::check_plan));
LINKS(static_cast<Pointer<void(PretrainConfig &)>>(&rhea::check));
}
#endif

#if (!defined(SECTION) || SECTION == 19)
#include <rhea/config/recipes/distill_config.h>
namespace rhea {
static_assert(sizeof(rhea::DistillationConfig) > 0);
SAME(decltype(rhea::DistillationConfig::teacher), std::string);
SAME(decltype(rhea::DistillationConfig::loss), std::string);
SAME(decltype(rhea::DistillationConfig::temperature), double);
LINKS(static_cast<Member<rhea::DistillationConfig, void(KeyTable &)>>(&rhea::DistillationConfig::declare));
VALID(rhea::DistillationConfig{.teacher = value<std::string>(), .loss = value<std::string>(), .temperature = value<double>()});
static_assert(sizeof(rhea::DistillConfig) > 0);
static_assert(std::is_convertible_v<rhea::DistillConfig*, FinetuneConfig*>);
SAME(decltype(rhea::DistillConfig::distill), DistillationConfig);
LINKS(&construct<rhea::DistillConfig>);
LINKS(static_cast<Member<rhea::DistillConfig, void(KeyTable &)>>(&rhea::DistillConfig::declare));
LINKS(static_cast<Member<rhea::DistillConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::DistillConfig::with_defaults));
LINKS(static_cast<Member<rhea::DistillConfig, void() const>>(&rhea::DistillConfig::check_recipe));
struct SubclassOfDistillConfig : rhea::DistillConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  void check_recipe() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDistillConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 20)
#include <rhea/config/recipes/dpo_config.h>
namespace rhea {
static_assert(sizeof(rhea::PreferenceLossConfig) > 0);
SAME(decltype(rhea::PreferenceLossConfig::loss), std::string);
SAME(decltype(rhea::PreferenceLossConfig::beta), double);
SAME(decltype(rhea::PreferenceLossConfig::simpo_gamma), double);
LINKS(static_cast<Member<rhea::PreferenceLossConfig, void(KeyTable &)>>(&rhea::PreferenceLossConfig::declare));
LINKS(static_cast<Member<rhea::PreferenceLossConfig, double() const>>(&rhea::PreferenceLossConfig::resolved_beta));
LINKS(static_cast<Member<rhea::PreferenceLossConfig, bool() const>>(&rhea::PreferenceLossConfig::needs_reference));
VALID(rhea::PreferenceLossConfig{.loss = value<std::string>(), .beta = value<double>(), .simpo_gamma = value<double>()});
static_assert(sizeof(rhea::DpoConfig) > 0);
static_assert(std::is_convertible_v<rhea::DpoConfig*, FinetuneConfig*>);
SAME(decltype(rhea::DpoConfig::dpo), PreferenceLossConfig);
LINKS(&construct<rhea::DpoConfig>);
LINKS(static_cast<Member<rhea::DpoConfig, void(KeyTable &)>>(&rhea::DpoConfig::declare));
LINKS(static_cast<Member<rhea::DpoConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::DpoConfig::with_defaults));
LINKS(static_cast<Member<rhea::DpoConfig, void() const>>(&rhea::DpoConfig::check_recipe));
LINKS(static_cast<Member<rhea::DpoConfig, UnshardedModels() const>>(&rhea::DpoConfig::unsharded_models));
struct SubclassOfDpoConfig : rhea::DpoConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  void check_recipe() const override;
  UnshardedModels unsharded_models() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDpoConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 21)
#include <rhea/config/recipes/grpo_config.h>
namespace rhea {
static_assert(sizeof(rhea::GrpoSection) > 0);
SAME(decltype(rhea::GrpoSection::rewards), std::vector<std::string>);
SAME(decltype(rhea::GrpoSection::reward_weights), std::vector<double>);
SAME(decltype(rhea::GrpoSection::regex), std::string);
SAME(decltype(rhea::GrpoSection::reward_command), std::string);
SAME(decltype(rhea::GrpoSection::reward_timeout_seconds), double);
SAME(decltype(rhea::GrpoSection::group_size), std::int64_t);
SAME(decltype(rhea::GrpoSection::max_new_tokens), std::int64_t);
SAME(decltype(rhea::GrpoSection::temperature), double);
SAME(decltype(rhea::GrpoSection::beta), double);
SAME(decltype(rhea::GrpoSection::loss), std::string);
SAME(decltype(rhea::GrpoSection::scale_rewards), bool);
SAME(decltype(rhea::GrpoSection::rollout_batch_size), std::int64_t);
SAME(decltype(rhea::GrpoSection::save_completions_freq), std::int64_t);
LINKS(static_cast<Member<rhea::GrpoSection, void(KeyTable &)>>(&rhea::GrpoSection::declare));
VALID(rhea::GrpoSection{.rewards = value<std::vector<std::string>>(), .reward_weights = value<std::vector<double>>(), .regex = value<std::string>(), .reward_command = value<std::string>(), .reward_timeout_seconds = value<double>(), .group_size = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .beta = value<double>(), .loss = value<std::string>(), .scale_rewards = value<bool>(), .rollout_batch_size = value<std::int64_t>(), .save_completions_freq = value<std::int64_t>()});
static_assert(sizeof(rhea::GrpoConfig) > 0);
static_assert(std::is_convertible_v<rhea::GrpoConfig*, FinetuneConfig*>);
SAME(decltype(rhea::GrpoConfig::grpo), GrpoSection);
LINKS(&construct<rhea::GrpoConfig>);
LINKS(static_cast<Member<rhea::GrpoConfig, void(KeyTable &)>>(&rhea::GrpoConfig::declare));
LINKS(static_cast<Member<rhea::GrpoConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::GrpoConfig::with_defaults));
LINKS(static_cast<Member<rhea::GrpoConfig, void() const>>(&rhea::GrpoConfig::check_recipe));
LINKS(static_cast<Member<rhea::GrpoConfig, UnshardedModels() const>>(&rhea::GrpoConfig::unsharded_models));
struct SubclassOfGrpoConfig : rhea::GrpoConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  void check_recipe() const override;
  UnshardedModels unsharded_models() const override;
};
static_assert(!std::is_abstract_v<SubclassOfGrpoConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 22)
#include <rhea/config/serve_config.h>
namespace rhea {
static_assert(sizeof(rhea::ServeConfig) > 0);
SAME(decltype(rhea::ServeConfig::models), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::names), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::with_base), bool);
SAME(decltype(rhea::ServeConfig::chat_template), std::string);
SAME(decltype(rhea::ServeConfig::dtype), std::string);
SAME(decltype(rhea::ServeConfig::device), std::string);
SAME(decltype(rhea::ServeConfig::host), std::string);
SAME(decltype(rhea::ServeConfig::port), std::int64_t);
SAME(decltype(rhea::ServeConfig::api_key), std::string);
SAME(decltype(rhea::ServeConfig::allowed_hosts), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::allowed_origins), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::context), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_new_tokens), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_batch), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_requests), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_body_mib), std::int64_t);
SAME(decltype(rhea::ServeConfig::cache_mib), std::int64_t);
LINKS(static_cast<Member<rhea::ServeConfig, void(KeyTable &)>>(&rhea::ServeConfig::declare));
VALID(rhea::ServeConfig{.models = value<std::vector<std::string>>(), .names = value<std::vector<std::string>>(), .with_base = value<bool>(), .chat_template = value<std::string>(), .dtype = value<std::string>(), .device = value<std::string>(), .host = value<std::string>(), .port = value<std::int64_t>(), .api_key = value<std::string>(), .allowed_hosts = value<std::vector<std::string>>(), .allowed_origins = value<std::vector<std::string>>(), .context = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .max_batch = value<std::int64_t>(), .max_requests = value<std::int64_t>(), .max_body_mib = value<std::int64_t>(), .cache_mib = value<std::int64_t>()});
LINKS(static_cast<Pointer<void(const ServeConfig &)>>(&rhea::check));
}
#endif

#if (!defined(SECTION) || SECTION == 23)
#include <rhea/core/error.h>
namespace rhea {
VALID(rhea::ExitStatus::kExitDone);
VALID(rhea::ExitStatus::kExitFailed);
VALID(rhea::ExitStatus::kExitUsage);
VALID(rhea::ExitStatus::kExitPeerLost);
static_assert(sizeof(rhea::Error) > 0);
static_assert(std::is_convertible_v<rhea::Error*, std::runtime_error*>);
LINKS(&construct<rhea::Error, const std::string &, ExitStatus>);
VALID(new rhea::Error(value<const std::string &>()));
LINKS(static_cast<Member<rhea::Error, ExitStatus() const>>(&rhea::Error::status));
static_assert(sizeof(rhea::UsageError) > 0);
static_assert(std::is_convertible_v<rhea::UsageError*, Error*>);
LINKS(&construct<rhea::UsageError, const std::string &>);
namespace by_name { using rhea::fail; }
namespace by_name { using rhea::fail_usage; }
}
#endif

#if (!defined(SECTION) || SECTION == 24)
#include <rhea/core/files.h>
namespace rhea {
LINKS(static_cast<Pointer<Descriptor(const std::filesystem::path &)>>(&rhea::open_for_reading));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &, std::uint64_t)>>(&rhea::read_file));
VALID(rhea::read_file(value<const std::filesystem::path &>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::string_view)>>(&rhea::write_file_atomically));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const std::function<void (FileWriter &)> &)>>(&rhea::write_file_atomically));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::string_view)>>(&rhea::write_file));
LINKS(static_cast<Pointer<void(const std::filesystem::path &)>>(&rhea::make_folder));
LINKS(static_cast<Pointer<std::vector<std::string>(const std::filesystem::path &)>>(&rhea::names_in));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::string_view)>>(&rhea::require_writable_folder));
LINKS(static_cast<Pointer<void(const std::filesystem::path &)>>(&rhea::sync_folder));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &)>>(&rhea::looked_for));
static_assert(sizeof(rhea::FileWriter) > 0);
LINKS(&construct<rhea::FileWriter, const std::filesystem::path &>);
LINKS(static_cast<Member<rhea::FileWriter, void(const void *, std::size_t)>>(&rhea::FileWriter::write));
LINKS(static_cast<Member<rhea::FileWriter, void(std::string_view)>>(&rhea::FileWriter::write));
LINKS(static_cast<Member<rhea::FileWriter, void(std::uint64_t, const void *, std::size_t)>>(&rhea::FileWriter::overwrite));
LINKS(static_cast<Member<rhea::FileWriter, void()>>(&rhea::FileWriter::close));
static_assert(sizeof(rhea::MappedFile) > 0);
LINKS(&construct<rhea::MappedFile, const std::filesystem::path &>);
LINKS(static_cast<Member<rhea::MappedFile, std::span<const std::byte>() const>>(&rhea::MappedFile::bytes));
static_assert(sizeof(rhea::Descriptor) > 0);
LINKS(&construct<rhea::Descriptor>);
LINKS(&construct<rhea::Descriptor, int>);
LINKS(&construct<rhea::Descriptor, Descriptor &&>);
LINKS(static_cast<Member<rhea::Descriptor, Descriptor &(Descriptor &&)>>(&rhea::Descriptor::operator=));
LINKS(static_cast<Member<rhea::Descriptor, int() const>>(&rhea::Descriptor::get));
LINKS(static_cast<Member<rhea::Descriptor, int()>>(&rhea::Descriptor::release));
LINKS(static_cast<Member<rhea::Descriptor, bool() const>>(&rhea::Descriptor::operator bool));
}
#endif

#if (!defined(SECTION) || SECTION == 25)
#include <rhea/core/gguf.h>
namespace rhea {
VALID(rhea::GgufValueType::kU8);
VALID(rhea::GgufValueType::kI8);
VALID(rhea::GgufValueType::kU16);
VALID(rhea::GgufValueType::kI16);
VALID(rhea::GgufValueType::kU32);
VALID(rhea::GgufValueType::kI32);
VALID(rhea::GgufValueType::kF32);
VALID(rhea::GgufValueType::kBool);
VALID(rhea::GgufValueType::kString);
VALID(rhea::GgufValueType::kArray);
VALID(rhea::GgufValueType::kU64);
VALID(rhea::GgufValueType::kI64);
VALID(rhea::GgufValueType::kF64);
static_assert(sizeof(rhea::GgufValue) > 0);
LINKS(static_cast<Member<rhea::GgufValue, std::string_view() const>>(&rhea::GgufValue::string));
LINKS(static_cast<Member<rhea::GgufValue, std::int64_t(std::int64_t, std::int64_t) const>>(&rhea::GgufValue::integer));
LINKS(static_cast<Member<rhea::GgufValue, double() const>>(&rhea::GgufValue::number));
LINKS(static_cast<Member<rhea::GgufValue, bool() const>>(&rhea::GgufValue::boolean));
LINKS(static_cast<Member<rhea::GgufValue, bool() const>>(&rhea::GgufValue::is_array));
LINKS(static_cast<Member<rhea::GgufValue, std::size_t() const>>(&rhea::GgufValue::size));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<std::string_view>() const>>(&rhea::GgufValue::strings));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<std::int64_t>() const>>(&rhea::GgufValue::integers));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<double>() const>>(&rhea::GgufValue::numbers));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<bool>() const>>(&rhea::GgufValue::booleans));
struct UNIQUE(__LINE__) : rhea::GgufValue { using rhea::GgufValue::refuse; };
static_assert(sizeof(rhea::GgufTensor) > 0);
SAME(decltype(rhea::GgufTensor::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::GgufTensor::type), GgmlType);
SAME(decltype(rhea::GgufTensor::bytes), std::span<const std::byte>);
VALID(rhea::GgufTensor{.shape = value<std::vector<std::int64_t>>(), .type = value<GgmlType>(), .bytes = value<std::span<const std::byte>>()});
static_assert(sizeof(rhea::GgufFile) > 0);
LINKS(&construct<rhea::GgufFile, const std::filesystem::path &>);
LINKS(static_cast<Member<rhea::GgufFile, const std::string &() const>>(&rhea::GgufFile::name));
LINKS(static_cast<Member<rhea::GgufFile, const std::map<std::string_view, GgufValue> &() const>>(&rhea::GgufFile::metadata));
LINKS(static_cast<Member<rhea::GgufFile, const GgufValue *(std::string_view) const>>(&rhea::GgufFile::find));
LINKS(static_cast<Member<rhea::GgufFile, const GgufValue &(std::string_view) const>>(&rhea::GgufFile::operator[]));
LINKS(static_cast<Member<rhea::GgufFile, const std::map<std::string, GgufTensor, std::less<>> &() const>>(&rhea::GgufFile::tensors));
LINKS(static_cast<Pointer<bool(const std::string &, std::string_view)>>(&rhea::is_partial_gguf_header));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::is_gguf));
VALID(rhea::GgmlType::kF32);
VALID(rhea::GgmlType::kF16);
VALID(rhea::GgmlType::kQ4_0);
VALID(rhea::GgmlType::kQ4_1);
VALID(rhea::GgmlType::kQ5_0);
VALID(rhea::GgmlType::kQ5_1);
VALID(rhea::GgmlType::kQ8_0);
VALID(rhea::GgmlType::kQ4_K);
VALID(rhea::GgmlType::kQ5_K);
VALID(rhea::GgmlType::kQ6_K);
VALID(rhea::GgmlType::kBF16);
}
#endif

#if (!defined(SECTION) || SECTION == 26)
#include <rhea/core/log.h>
namespace rhea {
VALID(rhea::LogLevel::kInfo);
VALID(rhea::LogLevel::kWarning);
VALID(rhea::LogLevel::kError);
LINKS(static_cast<Pointer<bool(int)>>(&rhea::wants_colour));
LINKS(static_cast<Pointer<void(LogLevel, std::string_view)>>(&rhea::log_line));
LINKS(static_cast<Pointer<void(int)>>(&rhea::set_log_rank));
LINKS(static_cast<Pointer<int()>>(&rhea::log_rank));
static_assert(sizeof(rhea::LogInterruption) > 0);
SAME(decltype(rhea::LogInterruption::before), void (*)(void *));
SAME(decltype(rhea::LogInterruption::after), void (*)(void *));
SAME(decltype(rhea::LogInterruption::context), void *);
VALID(rhea::LogInterruption{.before = value<void (*)(void *)>(), .after = value<void (*)(void *)>(), .context = value<void *>()});
LINKS(static_cast<Pointer<void(LogInterruption)>>(&rhea::set_log_interruption));
namespace by_name { using rhea::log_info; }
namespace by_name { using rhea::log_warning; }
namespace by_name { using rhea::log_error; }
}
#endif

#if (!defined(SECTION) || SECTION == 27)
#include <rhea/core/progress_bar.h>
namespace rhea {
LINKS(static_cast<Pointer<int(int)>>(&rhea::terminal_width));
LINKS(static_cast<Pointer<std::string(double, std::string_view, double, int)>>(&rhea::progress_line));
LINKS(static_cast<Pointer<std::string(double)>>(&rhea::clock_text));
static_assert(sizeof(rhea::TimeLeft) > 0);
LINKS(static_cast<Member<rhea::TimeLeft, void(double, double)>>(&rhea::TimeLeft::update));
LINKS(static_cast<Member<rhea::TimeLeft, double(double) const>>(&rhea::TimeLeft::seconds));
static_assert(sizeof(rhea::ProgressBar) > 0);
LINKS(&construct<rhea::ProgressBar, int>);
LINKS(static_cast<Member<rhea::ProgressBar, void(double, std::string_view, double)>>(&rhea::ProgressBar::update));
}
#endif

#if (!defined(SECTION) || SECTION == 28)
#include <rhea/core/random.h>
namespace rhea {
SAME(rhea::PhiloxBlock, std::array<std::uint32_t, 4>);
LINKS(static_cast<Pointer<PhiloxBlock(std::uint64_t, std::uint64_t, std::uint64_t)>>(&rhea::philox));
VALID(rhea::philox(value<std::uint64_t>(), value<std::uint64_t>()));
LINKS(static_cast<Pointer<std::uint64_t(std::uint64_t, std::string_view)>>(&rhea::stream_key));
LINKS(static_cast<Pointer<void(std::span<float>, std::uint64_t, std::uint64_t)>>(&rhea::fill_normal));
LINKS(static_cast<Pointer<void(std::span<float>, std::uint64_t, std::uint64_t, double)>>(&rhea::fill_truncated_normal));
LINKS(static_cast<Pointer<double(std::uint64_t, std::uint64_t)>>(&rhea::uniform));
LINKS(static_cast<Pointer<std::uint64_t(std::uint64_t, std::uint64_t, std::uint64_t)>>(&rhea::uniform_below));
}
#endif

#if (!defined(SECTION) || SECTION == 29)
#include <rhea/core/stop_signal.h>
namespace rhea {
LINKS(static_cast<Pointer<void()>>(&rhea::install_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::survive_broken_connections));
LINKS(static_cast<Pointer<bool()>>(&rhea::stop_requested));
static_assert(sizeof(rhea::Stopped) > 0);
static_assert(std::is_convertible_v<rhea::Stopped*, Error*>);
LINKS(&construct<rhea::Stopped, const std::string &>);
LINKS(static_cast<Pointer<void()>>(&rhea::throw_if_stop_requested));
LINKS(static_cast<Pointer<void()>>(&rhea::hold_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::release_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::wait_for_stop_signal));
LINKS(static_cast<Pointer<void()>>(&rhea::reset_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::count_stop_requests));
static_assert(sizeof(rhea::StopRequests) > 0);
SAME(decltype(rhea::StopRequests::count), int);
SAME(decltype(rhea::StopRequests::signal), int);
VALID(rhea::StopRequests{.count = value<int>(), .signal = value<int>()});
LINKS(static_cast<Pointer<StopRequests()>>(&rhea::stop_requests));
LINKS(static_cast<Pointer<void(int, const StopRequests &)>>(&rhea::send_stop_request));
}
#endif

#if (!defined(SECTION) || SECTION == 30)
#include <rhea/data/files/find_sources.h>
namespace rhea {
static_assert(sizeof(rhea::SourceOptionNames) > 0);
SAME(decltype(rhea::SourceOptionNames::text_field), std::string);
SAME(decltype(rhea::SourceOptionNames::format), std::string);
VALID(rhea::SourceOptionNames{.text_field = value<std::string>(), .format = value<std::string>()});
static_assert(sizeof(rhea::SourceOptions) > 0);
SAME(decltype(rhea::SourceOptions::paths), std::vector<std::string>);
SAME(decltype(rhea::SourceOptions::split), std::string);
SAME(decltype(rhea::SourceOptions::text_field), std::string);
SAME(decltype(rhea::SourceOptions::document_start), std::string);
SAME(decltype(rhea::SourceOptions::format), std::shared_ptr<const SampleFormat>);
SAME(decltype(rhea::SourceOptions::bos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::SourceOptions::eos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::SourceOptions::names), SourceOptionNames);
SAME(decltype(rhea::SourceOptions::subset), std::string);
SAME(decltype(rhea::SourceOptions::subset_must_apply), bool);
VALID(rhea::SourceOptions{.paths = value<std::vector<std::string>>(), .split = value<std::string>(), .text_field = value<std::string>(), .document_start = value<std::string>(), .format = value<std::shared_ptr<const SampleFormat>>(), .bos_id = value<std::optional<std::int32_t>>(), .eos_id = value<std::optional<std::int32_t>>(), .names = value<SourceOptionNames>(), .subset = value<std::string>(), .subset_must_apply = value<bool>()});
SAME(decltype(rhea::kCacheTag), const char *const);
VALID(rhea::SourceKind::kText);
VALID(rhea::SourceKind::kJsonLines);
VALID(rhea::SourceKind::kJson);
VALID(rhea::SourceKind::kCsv);
VALID(rhea::SourceKind::kTsv);
VALID(rhea::SourceKind::kParquet);
VALID(rhea::SourceKind::kArrow);
VALID(rhea::SourceKind::kTokenShard);
VALID(rhea::SourceKind::kXlsx);
LINKS(static_cast<Pointer<bool(SourceKind)>>(&rhea::is_records));
static_assert(sizeof(rhea::SourceFile) > 0);
SAME(decltype(rhea::SourceFile::path), std::filesystem::path);
SAME(decltype(rhea::SourceFile::kind), SourceKind);
SAME(decltype(rhea::SourceFile::size), std::uint64_t);
SAME(decltype(rhea::SourceFile::modified), std::int64_t);
SAME(decltype(rhea::SourceFile::sheet), std::string);
LINKS(static_cast<Member<rhea::SourceFile, std::filesystem::path() const>>(&rhea::SourceFile::folder));
VALID(rhea::SourceFile{.path = value<std::filesystem::path>(), .kind = value<SourceKind>(), .size = value<std::uint64_t>(), .modified = value<std::int64_t>(), .sheet = value<std::string>()});
LINKS(static_cast<Pointer<SourceKind(const std::filesystem::path &)>>(&rhea::kind_of));
LINKS(static_cast<Pointer<std::vector<SourceFile>(const SourceOptions &)>>(&rhea::find_sources));
}
#endif

#if (!defined(SECTION) || SECTION == 31)
#include <rhea/data/loader/data_loader.h>
namespace rhea {
static_assert(sizeof(rhea::DataLoader) > 0);
LINKS(&construct<rhea::DataLoader, const Corpora &, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, std::shared_ptr<const TokenCorpus>, const DataLoaderOptions &>);
LINKS(static_cast<Member<rhea::DataLoader, std::optional<std::vector<Batch>>()>>(&rhea::DataLoader::next_step));
LINKS(static_cast<Member<rhea::DataLoader, const DataPosition &() const>>(&rhea::DataLoader::position));
LINKS(static_cast<Member<rhea::DataLoader, void(DataPosition)>>(&rhea::DataLoader::seek));
LINKS(static_cast<Member<rhea::DataLoader, void()>>(&rhea::DataLoader::rewind));
LINKS(static_cast<Member<rhea::DataLoader, std::optional<std::int64_t>() const>>(&rhea::DataLoader::steps_left));
LINKS(static_cast<Member<rhea::DataLoader, std::int64_t() const>>(&rhea::DataLoader::global_batch_size));
LINKS(static_cast<Member<rhea::DataLoader, const Corpora &() const>>(&rhea::DataLoader::corpora));
LINKS(static_cast<Member<rhea::DataLoader, const DataLoaderOptions &() const>>(&rhea::DataLoader::options));
LINKS(static_cast<Member<rhea::DataLoader, double()>>(&rhea::DataLoader::waited_seconds));
LINKS(static_cast<Member<rhea::DataLoader, const std::string &() const>>(&rhea::DataLoader::packing_summary));
LINKS(static_cast<Member<rhea::DataLoader, std::int64_t() const>>(&rhea::DataLoader::num_documents));
LINKS(static_cast<Member<rhea::DataLoader, std::int64_t() const>>(&rhea::DataLoader::num_tokens_per_epoch));
static_assert(sizeof(rhea::FramingOptions) > 0);
SAME(decltype(rhea::FramingOptions::add_bos), bool);
SAME(decltype(rhea::FramingOptions::add_eos), bool);
VALID(rhea::FramingOptions{.add_bos = value<bool>(), .add_eos = value<bool>()});
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const Corpora &, const Tokenizer &, FramingOptions, DataLoaderOptions)>>(&rhea::build_dataloader));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const Corpora &, const Tokenizer &, FramingOptions, DataLoaderOptions)>>(&rhea::build_validation_loader));
SAME(rhea::Corpora, std::vector<std::shared_ptr<const TokenCorpus>>);
static_assert(sizeof(rhea::DataLoaderOptions) > 0);
SAME(decltype(rhea::DataLoaderOptions::local_batch_size), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::microbatches), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::seq_len), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::rank), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::world), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::seed), std::uint64_t);
SAME(decltype(rhea::DataLoaderOptions::shuffle), bool);
SAME(decltype(rhea::DataLoaderOptions::epochs), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::prefetch), int);
SAME(decltype(rhea::DataLoaderOptions::document_mask), bool);
SAME(decltype(rhea::DataLoaderOptions::packing), Packing);
SAME(decltype(rhea::DataLoaderOptions::overlong), Overlong);
SAME(decltype(rhea::DataLoaderOptions::packing_window), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::bos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::DataLoaderOptions::eos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::DataLoaderOptions::split), Split);
SAME(decltype(rhea::DataLoaderOptions::held_out_share), double);
SAME(decltype(rhea::DataLoaderOptions::weights), std::vector<double>);
SAME(decltype(rhea::DataLoaderOptions::side), Split);
SAME(decltype(rhea::DataLoaderOptions::share_prefixes), bool);
SAME(decltype(rhea::DataLoaderOptions::pairs), bool);
LINKS(static_cast<Member<rhea::DataLoaderOptions, Split() const>>(&rhea::DataLoaderOptions::effective_split));
VALID(rhea::DataLoaderOptions{.local_batch_size = value<std::int64_t>(), .microbatches = value<std::int64_t>(), .seq_len = value<std::int64_t>(), .rank = value<std::int64_t>(), .world = value<std::int64_t>(), .seed = value<std::uint64_t>(), .shuffle = value<bool>(), .epochs = value<std::int64_t>(), .prefetch = value<int>(), .document_mask = value<bool>(), .packing = value<Packing>(), .overlong = value<Overlong>(), .packing_window = value<std::int64_t>(), .bos_id = value<std::optional<std::int32_t>>(), .eos_id = value<std::optional<std::int32_t>>(), .split = value<Split>(), .held_out_share = value<double>(), .weights = value<std::vector<double>>(), .side = value<Split>(), .share_prefixes = value<bool>(), .pairs = value<bool>()});
static_assert(sizeof(rhea::Batch) > 0);
SAME(decltype(rhea::Batch::rows), std::int64_t);
SAME(decltype(rhea::Batch::seq_len), std::int64_t);
SAME(decltype(rhea::Batch::tokens), std::vector<std::int64_t>);
SAME(decltype(rhea::Batch::labels), std::vector<std::int64_t>);
SAME(decltype(rhea::Batch::document_starts), std::vector<std::int32_t>);
SAME(decltype(rhea::Batch::valid_labels), std::int64_t);
SAME(decltype(rhea::Batch::share_prefixes), bool);
VALID(rhea::Batch{.rows = value<std::int64_t>(), .seq_len = value<std::int64_t>(), .tokens = value<std::vector<std::int64_t>>(), .labels = value<std::vector<std::int64_t>>(), .document_starts = value<std::vector<std::int32_t>>(), .valid_labels = value<std::int64_t>(), .share_prefixes = value<bool>()});
static_assert(sizeof(rhea::DataPosition) > 0);
SAME(decltype(rhea::DataPosition::corpora), std::vector<RowPlace>);
SAME(decltype(rhea::DataPosition::seq_len), std::int64_t);
SAME(decltype(rhea::DataPosition::rows), std::int64_t);
SAME(decltype(rhea::DataPosition::stream), std::string);
VALID(rhea::DataPosition{.corpora = value<std::vector<RowPlace>>(), .seq_len = value<std::int64_t>(), .rows = value<std::int64_t>(), .stream = value<std::string>()});
VALID(rhea::Packing::kConcat);
VALID(rhea::Packing::kFirstFit);
VALID(rhea::Packing::kBestFit);
VALID(rhea::Packing::kNone);
VALID(rhea::Overlong::kSplit);
VALID(rhea::Overlong::kTruncate);
VALID(rhea::Overlong::kDrop);
VALID(rhea::Split::kAll);
VALID(rhea::Split::kTraining);
VALID(rhea::Split::kHeldOut);
static_assert(sizeof(rhea::RowPlace) > 0);
SAME(decltype(rhea::RowPlace::epoch), std::int64_t);
SAME(decltype(rhea::RowPlace::document), std::int64_t);
SAME(decltype(rhea::RowPlace::token), std::int64_t);
SAME(decltype(rhea::RowPlace::served), std::int64_t);
SAME(decltype(rhea::RowPlace::rows), std::int64_t);
VALID(rhea::RowPlace{.epoch = value<std::int64_t>(), .document = value<std::int64_t>(), .token = value<std::int64_t>(), .served = value<std::int64_t>(), .rows = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 32)
#include <rhea/data/readers/record_formats.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(std::string, InputBuffer, char, std::size_t)>>(&rhea::open_csv));
VALID(rhea::open_csv(value<std::string>(), value<InputBuffer>(), value<char>()));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(const std::string &, const std::string &)>>(&rhea::open_xlsx));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(std::unique_ptr<RecordReader>)>>(&rhea::with_windows_1252_fallback));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(std::string, InputBuffer, bool)>>(&rhea::open_json));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(const SourceFile &, const std::string &)>>(&rhea::open_arrow_records));
static_assert(sizeof(rhea::InputBuffer) > 0);
LINKS(&construct<rhea::InputBuffer, std::unique_ptr<ByteStream>>);
LINKS(static_cast<Member<rhea::InputBuffer, bool()>>(&rhea::InputBuffer::refill));
LINKS(static_cast<Member<rhea::InputBuffer, bool()>>(&rhea::InputBuffer::skip_space));
LINKS(static_cast<Member<rhea::InputBuffer, void()>>(&rhea::InputBuffer::skip_byte_order_mark));
LINKS(static_cast<Member<rhea::InputBuffer, std::string_view() const>>(&rhea::InputBuffer::rest));
LINKS(static_cast<Member<rhea::InputBuffer, void(std::size_t)>>(&rhea::InputBuffer::use));
LINKS(static_cast<Member<rhea::InputBuffer, std::uint64_t() const>>(&rhea::InputBuffer::offset));
static_assert(sizeof(rhea::ByteStream) > 0);
LINKS(static_cast<Member<rhea::ByteStream, std::size_t(std::span<char>)>>(&rhea::ByteStream::read));
struct SubclassOfByteStream : rhea::ByteStream {
  std::size_t read(std::span<char>) override;
};
static_assert(!std::is_abstract_v<SubclassOfByteStream>);
}
#endif

#if (!defined(SECTION) || SECTION == 33)
#include <rhea/data/readers/record_reader.h>
namespace rhea {
static_assert(sizeof(rhea::MissingColumn) > 0);
static_assert(std::is_convertible_v<rhea::MissingColumn*, Error*>);
LINKS(&construct<rhea::MissingColumn, const std::string &, std::vector<std::string>>);
LINKS(static_cast<Member<rhea::MissingColumn, const std::vector<std::string> &() const>>(&rhea::MissingColumn::columns));
static_assert(sizeof(rhea::RecordReader) > 0);
LINKS(static_cast<Member<rhea::RecordReader, bool(std::string &)>>(&rhea::RecordReader::next));
LINKS(static_cast<Member<rhea::RecordReader, std::string() const>>(&rhea::RecordReader::place));
LINKS(static_cast<Member<rhea::RecordReader, std::vector<std::string>() const>>(&rhea::RecordReader::warnings));
struct SubclassOfRecordReader : rhea::RecordReader {
  bool next(std::string &) override;
  std::string place() const override;
  std::vector<std::string> warnings() const override;
};
static_assert(!std::is_abstract_v<SubclassOfRecordReader>);
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(const SourceFile &, const std::string &)>>(&rhea::open_records));
VALID(rhea::open_records(value<const SourceFile &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 34)
#include <rhea/data/sample_formats/sample_format.h>
namespace rhea {
static_assert(sizeof(rhea::SampleFormat) > 0);
LINKS(static_cast<Member<rhea::SampleFormat, void(const JsonView &, std::vector<Sample> &) const>>(&rhea::SampleFormat::add_samples));
LINKS(static_cast<Member<rhea::SampleFormat, void(const JsonView &, std::set<std::string> &) const>>(&rhea::SampleFormat::add_speakers));
LINKS(static_cast<Member<rhea::SampleFormat, const std::string &() const>>(&rhea::SampleFormat::description));
struct SubclassOfSampleFormat : rhea::SampleFormat {
  void add_samples(const JsonView &, std::vector<Sample> &) const override;
  void add_speakers(const JsonView &, std::set<std::string> &) const override;
};
static_assert(!std::is_abstract_v<SubclassOfSampleFormat>);
static_assert(sizeof(rhea::FormatOptions) > 0);
SAME(decltype(rhea::FormatOptions::name), std::string);
SAME(decltype(rhea::FormatOptions::train_on), TrainOn);
SAME(decltype(rhea::FormatOptions::prompt_template), std::string);
SAME(decltype(rhea::FormatOptions::column_map), std::vector<std::string>);
SAME(decltype(rhea::FormatOptions::chat_template), std::string);
SAME(decltype(rhea::FormatOptions::chat_date), std::string);
VALID(rhea::FormatOptions{.name = value<std::string>(), .train_on = value<TrainOn>(), .prompt_template = value<std::string>(), .column_map = value<std::vector<std::string>>(), .chat_template = value<std::string>(), .chat_date = value<std::string>()});
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &, const Tokenizer &, const std::filesystem::path &)>>(&rhea::build_sample_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &)>>(&rhea::build_instruct_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &)>>(&rhea::build_preference_text_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &, ChatRenderer)>>(&rhea::build_chat_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &, ChatRenderer)>>(&rhea::build_preference_format));
}
#endif

#if (!defined(SECTION) || SECTION == 35)
#include <rhea/data/token_files/token_corpus.h>
namespace rhea {
static_assert(sizeof(rhea::TokenSpan) > 0);
SAME(rhea::TokenSpan::Ids, std::variant<std::span<const std::uint16_t>, std::span<const std::uint32_t>>);
LINKS(&construct<rhea::TokenSpan, const std::byte *, std::int64_t, std::size_t>);
LINKS(static_cast<Member<rhea::TokenSpan, const rhea::TokenSpan::Ids &() const>>(&rhea::TokenSpan::ids));
LINKS(static_cast<Member<rhea::TokenSpan, std::int64_t() const>>(&rhea::TokenSpan::size));
LINKS(static_cast<Member<rhea::TokenSpan, void(std::int64_t, std::span<std::int64_t>) const>>(&rhea::TokenSpan::copy));
static_assert(sizeof(rhea::TargetSpan) > 0);
LINKS(&construct<rhea::TargetSpan, const std::uint8_t *, std::int64_t>);
LINKS(static_cast<Member<rhea::TargetSpan, bool() const>>(&rhea::TargetSpan::all));
LINKS(static_cast<Member<rhea::TargetSpan, bool(std::int64_t) const>>(&rhea::TargetSpan::operator[]));
static_assert(sizeof(rhea::TokenCorpus) > 0);
LINKS(static_cast<Member<rhea::TokenCorpus, const std::string &() const>>(&rhea::TokenCorpus::name));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::num_documents));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::num_tokens));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::vocab_size));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t(std::int64_t) const>>(&rhea::TokenCorpus::length));
LINKS(static_cast<Member<rhea::TokenCorpus, TokenSpan(std::int64_t) const>>(&rhea::TokenCorpus::tokens));
LINKS(static_cast<Member<rhea::TokenCorpus, TargetSpan(std::int64_t) const>>(&rhea::TokenCorpus::targets));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::num_targets));
LINKS(static_cast<Member<rhea::TokenCorpus, std::uint64_t() const>>(&rhea::TokenCorpus::fingerprint));
LINKS(static_cast<Member<rhea::TokenCorpus, const EncodingReport &() const>>(&rhea::TokenCorpus::report));
static_assert(sizeof(rhea::EncodingReport) > 0);
SAME(decltype(rhea::EncodingReport::changed_texts), std::int64_t);
SAME(decltype(rhea::EncodingReport::rows_without_target), std::int64_t);
SAME(decltype(rhea::EncodingReport::rows_without_mask), std::int64_t);
SAME(decltype(rhea::EncodingReport::warnings), std::vector<std::string>);
VALID(rhea::EncodingReport{.changed_texts = value<std::int64_t>(), .rows_without_target = value<std::int64_t>(), .rows_without_mask = value<std::int64_t>(), .warnings = value<std::vector<std::string>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 36)
#include <rhea/distributed/mesh.h>
namespace rhea {
static_assert(sizeof(rhea::MeshDim) > 0);
SAME(decltype(rhea::MeshDim::name), std::string);
SAME(decltype(rhea::MeshDim::size), int);
VALID(rhea::MeshDim{.name = value<std::string>(), .size = value<int>()});
static_assert(sizeof(rhea::Mesh) > 0);
LINKS(&construct<rhea::Mesh, const Ranks &, std::vector<MeshDim>>);
LINKS(&construct<rhea::Mesh, const World &, std::vector<MeshDim>>);
LINKS(static_cast<Member<rhea::Mesh, int(std::string_view) const>>(&rhea::Mesh::size));
LINKS(static_cast<Member<rhea::Mesh, int(std::string_view) const>>(&rhea::Mesh::rank));
LINKS(static_cast<Member<rhea::Mesh, ProcessGroup &(std::string_view) const>>(&rhea::Mesh::group));
LINKS(static_cast<Member<rhea::Mesh, ProcessGroup &(std::initializer_list<std::string_view>) const>>(&rhea::Mesh::flattened_group));
static_assert(sizeof(rhea::BatchDimInfo) > 0);
SAME(decltype(rhea::BatchDimInfo::size), int);
SAME(decltype(rhea::BatchDimInfo::rank), int);
VALID(rhea::BatchDimInfo{.size = value<int>(), .rank = value<int>()});
LINKS(static_cast<Pointer<BatchDimInfo(const Mesh &)>>(&rhea::batch_dim_info));
SAME(decltype(rhea::kDataParallelReplicate), const std::string_view);
SAME(decltype(rhea::kDataParallelShard), const std::string_view);
SAME(decltype(rhea::kPipelineParallel), const std::string_view);
SAME(decltype(rhea::kContextParallel), const std::string_view);
SAME(decltype(rhea::kTensorParallel), const std::string_view);
SAME(decltype(rhea::kExpertParallel), const std::string_view);
}
#endif

#if (!defined(SECTION) || SECTION == 37)
#include <rhea/distributed/process_group.h>
namespace rhea {
VALID(rhea::ReduceOp::kSum);
VALID(rhea::ReduceOp::kMax);
VALID(rhea::ReduceOp::kMin);
static_assert(sizeof(rhea::Pending) > 0);
LINKS(&construct<rhea::Pending>);
LINKS(&construct<rhea::Pending, std::function<void ()>>);
LINKS(static_cast<Member<rhea::Pending, void()>>(&rhea::Pending::wait));
static_assert(sizeof(rhea::ProcessGroup) > 0);
LINKS(static_cast<Member<rhea::ProcessGroup, int() const>>(&rhea::ProcessGroup::rank));
LINKS(static_cast<Member<rhea::ProcessGroup, int() const>>(&rhea::ProcessGroup::size));
LINKS(static_cast<Member<rhea::ProcessGroup, void(at::Tensor &, ReduceOp)>>(&rhea::ProcessGroup::all_reduce));
LINKS(static_cast<Member<rhea::ProcessGroup, void(at::Tensor &, int)>>(&rhea::ProcessGroup::broadcast));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(std::vector<at::Tensor>)>>(&rhea::ProcessGroup::all_gather));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(std::vector<at::Tensor>)>>(&rhea::ProcessGroup::reduce_scatter));
LINKS(static_cast<Member<rhea::ProcessGroup, void()>>(&rhea::ProcessGroup::barrier));
LINKS(static_cast<Member<rhea::ProcessGroup, void() const>>(&rhea::ProcessGroup::require_all));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(const std::vector<at::Tensor> &, const std::vector<at::Tensor> &)>>(&rhea::ProcessGroup::all_to_all));
SAME(decltype(rhea::ProcessGroup::kMessageTags), const int);
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(const at::Tensor &, int, int)>>(&rhea::ProcessGroup::send));
LINKS(static_cast<Member<rhea::ProcessGroup, Pending(const at::Tensor &, int, int)>>(&rhea::ProcessGroup::recv));
struct SubclassOfProcessGroup : rhea::ProcessGroup {
  int rank() const override;
  int size() const override;
  void all_reduce(at::Tensor &, ReduceOp) override;
  void broadcast(at::Tensor &, int) override;
  Pending all_gather(std::vector<at::Tensor>) override;
  Pending reduce_scatter(std::vector<at::Tensor>) override;
  void barrier() override;
  void require_all() const override;
  Pending all_to_all(const std::vector<at::Tensor> &, const std::vector<at::Tensor> &) override;
  Pending send(const at::Tensor &, int, int) override;
  Pending recv(const at::Tensor &, int, int) override;
};
static_assert(!std::is_abstract_v<SubclassOfProcessGroup>);
LINKS(static_cast<Pointer<std::shared_ptr<ProcessGroup>()>>(&rhea::single_rank_group));
LINKS(static_cast<Pointer<void(ProcessGroup &, std::vector<at::Tensor> &)>>(&rhea::all_reduce_sum));
LINKS(static_cast<Pointer<double(ProcessGroup &, double, ReduceOp)>>(&rhea::all_reduce));
LINKS(static_cast<Pointer<std::int64_t(ProcessGroup &, std::int64_t, ReduceOp)>>(&rhea::all_reduce));
LINKS(static_cast<Pointer<std::vector<std::string>(ProcessGroup &, std::string_view)>>(&rhea::all_gather));
}
#endif

#if (!defined(SECTION) || SECTION == 38)
#include <rhea/distributed/world.h>
namespace rhea {
static_assert(sizeof(rhea::WorldOptions) > 0);
SAME(decltype(rhea::WorldOptions::device), std::string);
SAME(decltype(rhea::WorldOptions::init_timeout), std::chrono::seconds);
SAME(decltype(rhea::WorldOptions::train_timeout), std::chrono::seconds);
SAME(decltype(rhea::WorldOptions::collectives), std::string);
VALID(rhea::WorldOptions{.device = value<std::string>(), .init_timeout = value<std::chrono::seconds>(), .train_timeout = value<std::chrono::seconds>(), .collectives = value<std::string>()});
static_assert(sizeof(rhea::World) > 0);
LINKS(&construct<rhea::World, const WorldOptions &>);
LINKS(static_cast<Member<rhea::World, int() const>>(&rhea::World::rank));
LINKS(static_cast<Member<rhea::World, int() const>>(&rhea::World::size));
LINKS(static_cast<Member<rhea::World, int() const>>(&rhea::World::local_rank));
LINKS(static_cast<Member<rhea::World, at::Device() const>>(&rhea::World::device));
LINKS(static_cast<Member<rhea::World, const std::string &() const>>(&rhea::World::device_name));
LINKS(static_cast<Member<rhea::World, ProcessGroup &() const>>(&rhea::World::group));
LINKS(static_cast<Member<rhea::World, void() const>>(&rhea::World::wait_for_all));
LINKS(static_cast<Member<rhea::World, const Ranks &() const>>(&rhea::World::ranks));
LINKS(static_cast<Member<rhea::World, std::shared_ptr<ProcessGroup>(const std::string &, const std::vector<int> &) const>>(&rhea::World::subgroup));
static_assert(sizeof(rhea::Ranks) > 0);
LINKS(&construct<rhea::Ranks>);
LINKS(&construct<rhea::Ranks, std::shared_ptr<c10d::Store>, int, int, GlooOptions, std::chrono::seconds, std::optional<at::Device>>);
VALID(new rhea::Ranks(value<std::shared_ptr<c10d::Store>>(), value<int>(), value<int>(), value<GlooOptions>(), value<std::chrono::seconds>()));
LINKS(static_cast<Member<rhea::Ranks, int() const>>(&rhea::Ranks::rank));
LINKS(static_cast<Member<rhea::Ranks, int() const>>(&rhea::Ranks::size));
LINKS(static_cast<Member<rhea::Ranks, ProcessGroup &() const>>(&rhea::Ranks::group));
LINKS(static_cast<Member<rhea::Ranks, const PeerWatch *() const>>(&rhea::Ranks::watch));
LINKS(static_cast<Member<rhea::Ranks, std::shared_ptr<ProcessGroup>(const std::string &, const std::vector<int> &) const>>(&rhea::Ranks::subgroup));
LINKS(static_cast<Member<rhea::Ranks, std::shared_ptr<ProcessGroup>(const std::string &) const>>(&rhea::Ranks::background_group));
static_assert(sizeof(rhea::GlooOptions) > 0);
SAME(decltype(rhea::GlooOptions::addresses), std::vector<std::string>);
SAME(decltype(rhea::GlooOptions::timeout), std::chrono::seconds);
SAME(decltype(rhea::GlooOptions::watch), std::shared_ptr<PeerWatch>);
SAME(decltype(rhea::GlooOptions::waits_for_ever), bool);
SAME(decltype(rhea::GlooOptions::collectives_wait_too), bool);
VALID(rhea::GlooOptions{.addresses = value<std::vector<std::string>>(), .timeout = value<std::chrono::seconds>(), .watch = value<std::shared_ptr<PeerWatch>>(), .waits_for_ever = value<bool>(), .collectives_wait_too = value<bool>()});
static_assert(sizeof(rhea::PeerWatch) > 0);
LINKS(&construct<rhea::PeerWatch>);
LINKS(&construct<rhea::PeerWatch, c10d::Store &, int, int, const std::string &, std::chrono::seconds>);
LINKS(static_cast<Member<rhea::PeerWatch, bool(c10::ivalue::Future &, std::chrono::milliseconds) const>>(&rhea::PeerWatch::wait));
LINKS(static_cast<Member<rhea::PeerWatch, std::optional<Loss>(std::chrono::milliseconds) const>>(&rhea::PeerWatch::lost));
LINKS(static_cast<Member<rhea::PeerWatch, std::optional<Loss>() const>>(&rhea::PeerWatch::find_hanging));
LINKS(static_cast<Member<rhea::PeerWatch, void() const>>(&rhea::PeerWatch::find_silent));
LINKS(static_cast<Member<rhea::PeerWatch, void() const>>(&rhea::PeerWatch::break_off));
static_assert(sizeof(rhea::PeerWatch::Interrupt) > 0);
LINKS(&construct<rhea::PeerWatch::Interrupt, const PeerWatch &, std::function<void ()>>);
static_assert(sizeof(rhea::PeerWatch::Waiting) > 0);
LINKS(&construct<rhea::PeerWatch::Waiting, const PeerWatch &>);
static_assert(sizeof(rhea::Loss) > 0);
SAME(decltype(rhea::Loss::rank), int);
SAME(decltype(rhea::Loss::hangs), bool);
VALID(rhea::Loss{.rank = value<int>(), .hangs = value<bool>()});
}
#endif

#if (!defined(SECTION) || SECTION == 39)
#include <rhea/eval/engine.h>
namespace rhea {
static_assert(sizeof(rhea::EngineOptions) > 0);
SAME(decltype(rhea::EngineOptions::max_requests), std::int64_t);
SAME(decltype(rhea::EngineOptions::step_tokens), std::int64_t);
SAME(decltype(rhea::EngineOptions::cache_tokens), std::int64_t);
SAME(decltype(rhea::EngineOptions::idle_tokens), std::int64_t);
SAME(decltype(rhea::EngineOptions::vocab_size), std::int64_t);
VALID(rhea::EngineOptions{.max_requests = value<std::int64_t>(), .step_tokens = value<std::int64_t>(), .cache_tokens = value<std::int64_t>(), .idle_tokens = value<std::int64_t>(), .vocab_size = value<std::int64_t>()});
static_assert(sizeof(rhea::ScoredToken) > 0);
SAME(decltype(rhea::ScoredToken::id), std::int32_t);
SAME(decltype(rhea::ScoredToken::logprob), float);
SAME(decltype(rhea::ScoredToken::is_greedy), bool);
SAME(decltype(rhea::ScoredToken::top), std::vector<std::pair<std::int32_t, float>>);
VALID(rhea::ScoredToken{.id = value<std::int32_t>(), .logprob = value<float>(), .is_greedy = value<bool>(), .top = value<std::vector<std::pair<std::int32_t, float>>>()});
VALID(rhea::FinishReason::kEndToken);
VALID(rhea::FinishReason::kLength);
VALID(rhea::FinishReason::kStopped);
static_assert(sizeof(rhea::Completion) > 0);
SAME(decltype(rhea::Completion::prompt), std::vector<ScoredToken>);
SAME(decltype(rhea::Completion::tokens), std::vector<ScoredToken>);
SAME(decltype(rhea::Completion::reason), FinishReason);
SAME(decltype(rhea::Completion::cached_tokens), std::int64_t);
SAME(decltype(rhea::Completion::choice), std::int64_t);
VALID(rhea::Completion{.prompt = value<std::vector<ScoredToken>>(), .tokens = value<std::vector<ScoredToken>>(), .reason = value<FinishReason>(), .cached_tokens = value<std::int64_t>(), .choice = value<std::int64_t>()});
static_assert(sizeof(rhea::Request) > 0);
SAME(decltype(rhea::Request::prompt), std::vector<std::int32_t>);
SAME(decltype(rhea::Request::max_new_tokens), std::int64_t);
SAME(decltype(rhea::Request::sampling), SamplingOptions);
SAME(decltype(rhea::Request::repetition_penalty), double);
SAME(decltype(rhea::Request::presence_penalty), double);
SAME(decltype(rhea::Request::frequency_penalty), double);
SAME(decltype(rhea::Request::logit_bias), std::vector<std::pair<std::int32_t, float>>);
SAME(decltype(rhea::Request::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Request::choices), std::vector<std::vector<std::int32_t>>);
SAME(decltype(rhea::Request::score_from), std::int64_t);
SAME(decltype(rhea::Request::logprobs), bool);
SAME(decltype(rhea::Request::top_logprobs), std::int64_t);
SAME(decltype(rhea::Request::on_prompt), std::function<void (const std::vector<ScoredToken> &)>);
SAME(decltype(rhea::Request::on_token), std::function<bool (const ScoredToken &)>);
SAME(decltype(rhea::Request::on_finish), std::function<void (Completion)>);
VALID(rhea::Request{.prompt = value<std::vector<std::int32_t>>(), .max_new_tokens = value<std::int64_t>(), .sampling = value<SamplingOptions>(), .repetition_penalty = value<double>(), .presence_penalty = value<double>(), .frequency_penalty = value<double>(), .logit_bias = value<std::vector<std::pair<std::int32_t, float>>>(), .end_tokens = value<std::vector<std::int32_t>>(), .choices = value<std::vector<std::vector<std::int32_t>>>(), .score_from = value<std::int64_t>(), .logprobs = value<bool>(), .top_logprobs = value<std::int64_t>(), .on_prompt = value<std::function<void (const std::vector<ScoredToken> &)>>(), .on_token = value<std::function<bool (const ScoredToken &)>>(), .on_finish = value<std::function<void (Completion)>>()});
static_assert(sizeof(rhea::EngineStats) > 0);
SAME(decltype(rhea::EngineStats::running), std::int64_t);
SAME(decltype(rhea::EngineStats::waiting), std::int64_t);
SAME(decltype(rhea::EngineStats::cache_tokens), std::int64_t);
SAME(decltype(rhea::EngineStats::computed_tokens), std::int64_t);
SAME(decltype(rhea::EngineStats::preemptions), std::int64_t);
VALID(rhea::EngineStats{.running = value<std::int64_t>(), .waiting = value<std::int64_t>(), .cache_tokens = value<std::int64_t>(), .computed_tokens = value<std::int64_t>(), .preemptions = value<std::int64_t>()});
LINKS(static_cast<Pointer<std::int64_t(const Model &)>>(&rhea::cache_bytes_per_token));
static_assert(sizeof(rhea::Engine) > 0);
SAME(rhea::Engine::RequestId, std::int64_t);
LINKS(&construct<rhea::Engine, Model &, const EngineOptions &>);
VALID(new rhea::Engine(value<Model &>()));
LINKS(static_cast<Member<rhea::Engine, std::int64_t() const>>(&rhea::Engine::context));
LINKS(static_cast<Member<rhea::Engine, rhea::Engine::RequestId(Request)>>(&rhea::Engine::submit));
LINKS(static_cast<Member<rhea::Engine, void(rhea::Engine::RequestId)>>(&rhea::Engine::cancel));
LINKS(static_cast<Member<rhea::Engine, bool()>>(&rhea::Engine::step));
LINKS(static_cast<Member<rhea::Engine, EngineStats() const>>(&rhea::Engine::stats));
static_assert(sizeof(rhea::SamplingOptions) > 0);
SAME(decltype(rhea::SamplingOptions::temperature), double);
SAME(decltype(rhea::SamplingOptions::top_k), std::int64_t);
SAME(decltype(rhea::SamplingOptions::top_p), double);
SAME(decltype(rhea::SamplingOptions::seed), std::uint64_t);
SAME(decltype(rhea::SamplingOptions::min_p), double);
VALID(rhea::SamplingOptions{.temperature = value<double>(), .top_k = value<std::int64_t>(), .top_p = value<double>(), .seed = value<std::uint64_t>(), .min_p = value<double>()});
}
#endif

#if (!defined(SECTION) || SECTION == 40)
#include <rhea/eval/generate.h>
namespace rhea {
static_assert(sizeof(rhea::GenerateOptions) > 0);
SAME(decltype(rhea::GenerateOptions::sampling), SamplingOptions);
SAME(decltype(rhea::GenerateOptions::repetition_penalty), double);
SAME(decltype(rhea::GenerateOptions::max_new_tokens), std::int64_t);
SAME(decltype(rhea::GenerateOptions::vocab_size), std::int64_t);
SAME(decltype(rhea::GenerateOptions::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::GenerateOptions::should_stop), std::function<bool ()>);
SAME(decltype(rhea::GenerateOptions::stop_token), std::optional<std::int64_t>);
VALID(rhea::GenerateOptions{.sampling = value<SamplingOptions>(), .repetition_penalty = value<double>(), .max_new_tokens = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .end_tokens = value<std::vector<std::int32_t>>(), .should_stop = value<std::function<bool ()>>(), .stop_token = value<std::optional<std::int64_t>>()});
static_assert(sizeof(rhea::TokenCache) > 0);
SAME(decltype(rhea::TokenCache::tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::TokenCache::values), KeyValueCache);
VALID(rhea::TokenCache{.tokens = value<std::vector<std::int32_t>>(), .values = value<KeyValueCache>()});
LINKS(static_cast<Pointer<std::vector<std::int32_t>(Model &, std::span<const std::int32_t>, const GenerateOptions &, const std::function<void (std::int32_t)> &, TokenCache *)>>(&rhea::generate));
VALID(rhea::generate(value<Model &>(), value<std::span<const std::int32_t>>(), value<const GenerateOptions &>()));
namespace by_name { using rhea::generate; }
}
namespace rhea::compat {
LINKS(static_cast<Pointer<std::vector<std::int64_t>(Model &, std::span<const std::int64_t>, GenerateOptions, const std::function<void (std::int64_t)> &)>>(&rhea::compat::generate));
}
#endif

#if (!defined(SECTION) || SECTION == 41)
#include <rhea/eval/scores/results.h>
namespace rhea {
static_assert(sizeof(rhea::ModelResults) > 0);
SAME(decltype(rhea::ModelResults::name), std::string);
SAME(decltype(rhea::ModelResults::outcomes), std::vector<Outcome>);
SAME(decltype(rhea::ModelResults::metrics), std::vector<Metric>);
VALID(rhea::ModelResults{.name = value<std::string>(), .outcomes = value<std::vector<Outcome>>(), .metrics = value<std::vector<Metric>>()});
static_assert(sizeof(rhea::Results) > 0);
LINKS(static_cast<Member<rhea::Results, void(std::string, const Task &, std::vector<Outcome>)>>(&rhea::Results::add));
LINKS(static_cast<Member<rhea::Results, const std::vector<ModelResults> &() const>>(&rhea::Results::models));
LINKS(static_cast<Member<rhea::Results, std::string() const>>(&rhea::Results::table));
LINKS(static_cast<Member<rhea::Results, void(const std::filesystem::path &, std::optional<std::int64_t>) const>>(&rhea::Results::write));
VALID(value<rhea::Results&>().rhea::Results::write(value<const std::filesystem::path &>()));
LINKS(static_cast<Pointer<std::string(const Metric &)>>(&rhea::metric_text));
LINKS(static_cast<Pointer<nlohmann::ordered_json(std::span<const Metric>)>>(&rhea::metrics_json));
static_assert(sizeof(rhea::Metric) > 0);
SAME(decltype(rhea::Metric::name), std::string);
SAME(decltype(rhea::Metric::value), double);
SAME(decltype(rhea::Metric::is_fraction), bool);
SAME(decltype(rhea::Metric::is_binary), bool);
SAME(decltype(rhea::Metric::deviations), std::vector<double>);
LINKS(static_cast<Member<rhea::Metric, bool() const>>(&rhea::Metric::higher_is_better));
LINKS(static_cast<Member<rhea::Metric, double() const>>(&rhea::Metric::standard_error));
VALID(rhea::Metric{.name = value<std::string>(), .value = value<double>(), .is_fraction = value<bool>(), .is_binary = value<bool>(), .deviations = value<std::vector<double>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 42)
#include <rhea/eval/scores/run_task.h>
namespace rhea {
static_assert(sizeof(rhea::Outcome) > 0);
SAME(decltype(rhea::Outcome::index), std::int64_t);
SAME(decltype(rhea::Outcome::question), std::string);
SAME(decltype(rhea::Outcome::reference), std::string);
SAME(decltype(rhea::Outcome::choices), std::vector<std::string>);
SAME(decltype(rhea::Outcome::bytes), std::int64_t);
SAME(decltype(rhea::Outcome::words), std::int64_t);
SAME(decltype(rhea::Outcome::text), std::string);
SAME(decltype(rhea::Outcome::answer), std::string);
SAME(decltype(rhea::Outcome::scores), std::map<std::string, double>);
SAME(decltype(rhea::Outcome::correct), bool);
SAME(decltype(rhea::Outcome::logprob), double);
SAME(decltype(rhea::Outcome::tokens), std::int64_t);
SAME(decltype(rhea::Outcome::choice_logprobs), std::vector<double>);
SAME(decltype(rhea::Outcome::is_truncated), bool);
SAME(decltype(rhea::Outcome::is_cut_off), bool);
SAME(decltype(rhea::Outcome::generated), std::vector<std::int32_t>);
VALID(rhea::Outcome{.index = value<std::int64_t>(), .question = value<std::string>(), .reference = value<std::string>(), .choices = value<std::vector<std::string>>(), .bytes = value<std::int64_t>(), .words = value<std::int64_t>(), .text = value<std::string>(), .answer = value<std::string>(), .scores = value<std::map<std::string, double>>(), .correct = value<bool>(), .logprob = value<double>(), .tokens = value<std::int64_t>(), .choice_logprobs = value<std::vector<double>>(), .is_truncated = value<bool>(), .is_cut_off = value<bool>(), .generated = value<std::vector<std::int32_t>>()});
static_assert(sizeof(rhea::RunTaskOptions) > 0);
SAME(decltype(rhea::RunTaskOptions::batch_size), std::int64_t);
SAME(decltype(rhea::RunTaskOptions::cache_tokens), std::int64_t);
SAME(decltype(rhea::RunTaskOptions::generates), bool);
SAME(decltype(rhea::RunTaskOptions::title), std::string);
SAME(decltype(rhea::RunTaskOptions::teacher), Model *);
VALID(rhea::RunTaskOptions{.batch_size = value<std::int64_t>(), .cache_tokens = value<std::int64_t>(), .generates = value<bool>(), .title = value<std::string>(), .teacher = value<Model *>()});
LINKS(static_cast<Pointer<std::optional<std::vector<Outcome>>(Model &, const Tokenizer &, const Task &, ProcessGroup &, const RunTaskOptions &)>>(&rhea::run_task));
}
#endif

#if (!defined(SECTION) || SECTION == 43)
#include <rhea/eval/tasks/task.h>
namespace rhea {
VALID(rhea::TaskKind::kText);
VALID(rhea::TaskKind::kGeneration);
VALID(rhea::TaskKind::kLabels);
VALID(rhea::TaskKind::kMultipleChoice);
VALID(rhea::TaskKind::kCompletion);
VALID(rhea::TaskKind::kPreference);
LINKS(static_cast<Pointer<std::string_view(TaskKind)>>(&rhea::name_of));
static_assert(sizeof(rhea::Continuation) > 0);
SAME(decltype(rhea::Continuation::tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Continuation::score_from), std::int64_t);
VALID(rhea::Continuation{.tokens = value<std::vector<std::int32_t>>(), .score_from = value<std::int64_t>()});
static_assert(sizeof(rhea::Example) > 0);
SAME(decltype(rhea::Example::index), std::int64_t);
SAME(decltype(rhea::Example::question), std::string);
SAME(decltype(rhea::Example::reference), std::string);
SAME(decltype(rhea::Example::choices), std::vector<std::string>);
SAME(decltype(rhea::Example::gold), std::int64_t);
SAME(decltype(rhea::Example::scored), std::vector<Continuation>);
SAME(decltype(rhea::Example::prompt), std::vector<std::int32_t>);
SAME(decltype(rhea::Example::max_new_tokens), std::int64_t);
SAME(decltype(rhea::Example::bytes), std::int64_t);
SAME(decltype(rhea::Example::words), std::int64_t);
VALID(rhea::Example{.index = value<std::int64_t>(), .question = value<std::string>(), .reference = value<std::string>(), .choices = value<std::vector<std::string>>(), .gold = value<std::int64_t>(), .scored = value<std::vector<Continuation>>(), .prompt = value<std::vector<std::int32_t>>(), .max_new_tokens = value<std::int64_t>(), .bytes = value<std::int64_t>(), .words = value<std::int64_t>()});
static_assert(sizeof(rhea::Task) > 0);
SAME(decltype(rhea::Task::kind), TaskKind);
SAME(decltype(rhea::Task::dataset), std::string);
SAME(decltype(rhea::Task::size), std::int64_t);
SAME(decltype(rhea::Task::example), std::function<Example (std::int64_t, std::int64_t)>);
SAME(decltype(rhea::Task::labels), std::map<std::string, std::vector<std::int32_t>>);
SAME(decltype(rhea::Task::constrain), bool);
SAME(decltype(rhea::Task::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Task::matching), TaskConfig);
SAME(decltype(rhea::Task::keeps_prompts), bool);
VALID(rhea::Task{.kind = value<TaskKind>(), .dataset = value<std::string>(), .size = value<std::int64_t>(), .example = value<std::function<Example (std::int64_t, std::int64_t)>>(), .labels = value<std::map<std::string, std::vector<std::int32_t>>>(), .constrain = value<bool>(), .end_tokens = value<std::vector<std::int32_t>>(), .matching = value<TaskConfig>(), .keeps_prompts = value<bool>()});
LINKS(static_cast<Pointer<Task(const Corpora &, const DataLoaderOptions &, const Tokenizer &, const ScoringConfig &, std::vector<std::int32_t>)>>(&rhea::corpus_task));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(std::int64_t, std::int64_t)>>(&rhea::sample_indices));
LINKS(static_cast<Pointer<Example(std::string_view, std::vector<std::int32_t>, const Tokenizer &, std::int64_t)>>(&rhea::text_example));
LINKS(static_cast<Pointer<std::map<std::string, std::int64_t>(const ScoringConfig &, std::int64_t, const std::function<std::string (std::int64_t)> &)>>(&rhea::find_labels));
LINKS(static_cast<Pointer<void(const Task &, const ScoringConfig &)>>(&rhea::check_generation_settings));
static_assert(sizeof(rhea::TaskConfig) > 0);
SAME(decltype(rhea::TaskConfig::prompt), std::string);
SAME(decltype(rhea::TaskConfig::answer), std::string);
SAME(decltype(rhea::TaskConfig::text), std::string);
SAME(decltype(rhea::TaskConfig::description), std::string);
SAME(decltype(rhea::TaskConfig::choices), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::chat), bool);
SAME(decltype(rhea::TaskConfig::few_shot), std::int64_t);
SAME(decltype(rhea::TaskConfig::few_shot_path), std::string);
SAME(decltype(rhea::TaskConfig::few_shot_split), std::string);
SAME(decltype(rhea::TaskConfig::sampler), std::string);
SAME(decltype(rhea::TaskConfig::stop), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::ignore), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::replace), std::vector<std::string>);
SAME(decltype(rhea::TaskConfig::extract), std::string);
SAME(decltype(rhea::TaskConfig::extract_last), std::string);
SAME(decltype(rhea::TaskConfig::ignore_case), bool);
LINKS(static_cast<Member<rhea::TaskConfig, void(KeyTable &)>>(&rhea::TaskConfig::declare));
VALID(rhea::TaskConfig{.prompt = value<std::string>(), .answer = value<std::string>(), .text = value<std::string>(), .description = value<std::string>(), .choices = value<std::vector<std::string>>(), .chat = value<bool>(), .few_shot = value<std::int64_t>(), .few_shot_path = value<std::string>(), .few_shot_split = value<std::string>(), .sampler = value<std::string>(), .stop = value<std::vector<std::string>>(), .ignore = value<std::vector<std::string>>(), .replace = value<std::vector<std::string>>(), .extract = value<std::string>(), .extract_last = value<std::string>(), .ignore_case = value<bool>()});
}
#endif

#if (!defined(SECTION) || SECTION == 44)
#include <rhea/ft/config/fault_tolerant_config.h>
namespace rhea {
static_assert(sizeof(rhea::FaultToleranceConfig) > 0);
SAME(decltype(rhea::FaultToleranceConfig::enable), bool);
SAME(decltype(rhea::FaultToleranceConfig::group_size), std::int64_t);
SAME(decltype(rhea::FaultToleranceConfig::replica_id), std::int64_t);
SAME(decltype(rhea::FaultToleranceConfig::lighthouse), std::string);
SAME(decltype(rhea::FaultToleranceConfig::sync_steps), std::int64_t);
LINKS(static_cast<Member<rhea::FaultToleranceConfig, void(KeyTable &)>>(&rhea::FaultToleranceConfig::declare));
VALID(rhea::FaultToleranceConfig{.enable = value<bool>(), .group_size = value<std::int64_t>(), .replica_id = value<std::int64_t>(), .lighthouse = value<std::string>(), .sync_steps = value<std::int64_t>()});
static_assert(sizeof(rhea::FaultTolerantConfig) > 0);
static_assert(std::is_convertible_v<rhea::FaultTolerantConfig*, PretrainConfig*>);
SAME(decltype(rhea::FaultTolerantConfig::fault_tolerance), FaultToleranceConfig);
LINKS(static_cast<Member<rhea::FaultTolerantConfig, void(KeyTable &)>>(&rhea::FaultTolerantConfig::declare));
LINKS(static_cast<Member<rhea::FaultTolerantConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::FaultTolerantConfig::with_defaults));
struct SubclassOfFaultTolerantConfig : rhea::FaultTolerantConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
};
static_assert(!std::is_abstract_v<SubclassOfFaultTolerantConfig>);
static_assert(sizeof(rhea::DilocoConfig) > 0);
static_assert(std::is_convertible_v<rhea::DilocoConfig*, FaultTolerantConfig*>);
LINKS(&construct<rhea::DilocoConfig>);
SAME(decltype(rhea::DilocoConfig::num_fragments), std::int64_t);
SAME(decltype(rhea::DilocoConfig::outer_lr), double);
SAME(decltype(rhea::DilocoConfig::outer_momentum), double);
LINKS(static_cast<Member<rhea::DilocoConfig, void(KeyTable &)>>(&rhea::DilocoConfig::declare));
LINKS(static_cast<Member<rhea::DilocoConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::DilocoConfig::with_defaults));
LINKS(static_cast<Member<rhea::DilocoConfig, int() const>>(&rhea::DilocoConfig::copies_of_weights));
struct SubclassOfDilocoConfig : rhea::DilocoConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  int copies_of_weights() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDilocoConfig>);
LINKS(static_cast<Pointer<std::size_t(const DilocoConfig &, int)>>(&rhea::microbatches_of_local_step));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::configures_replica_groups));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::configures_diloco));
LINKS(static_cast<Pointer<std::string(const FaultTolerantConfig &)>>(&rhea::shared_settings));
LINKS(static_cast<Pointer<std::string(const std::string &, const std::string &)>>(&rhea::differences));
LINKS(static_cast<Pointer<void(const FaultTolerantConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(FaultTolerantConfig &, int)>>(&rhea::adapt_to_group));
namespace by_name { using rhea::for_this_group; }
LINKS(static_cast<Pointer<FaultTolerantConfig(const FaultTolerantConfig &, int)>>(&rhea::for_this_torchft_group));
}
#endif

#if (!defined(SECTION) || SECTION == 45)
#include <rhea/ft/replicas/local_weights.h>
namespace rhea {
static_assert(sizeof(rhea::LocalWeights) > 0);
LINKS(&construct<rhea::LocalWeights, const Model &, const DilocoConfig &>);
LINKS(static_cast<Member<rhea::LocalWeights, void(std::int64_t, const std::function<StepLosses ()> &)>>(&rhea::LocalWeights::train));
LINKS(static_cast<Member<rhea::LocalWeights, StepLosses(ProcessGroup &)>>(&rhea::LocalWeights::average_changes));
LINKS(static_cast<Member<rhea::LocalWeights, void()>>(&rhea::LocalWeights::update));
LINKS(static_cast<Member<rhea::LocalWeights, Optimizer &()>>(&rhea::LocalWeights::outer_optimizer));
}
#endif

#if (!defined(SECTION) || SECTION == 46)
#include <rhea/ft/replicas/replica_steps.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Replicas>(const FaultTolerantConfig &, RunContext &, ReplicaMesh &, LrSchedule &, std::function<StepTotals (std::span<const Microbatch>)>, std::function<Update (const StepTotals &)>)>>(&rhea::build_replicas));
LINKS(static_cast<Pointer<std::optional<StepTotals>(RunContext &, Replicas &, LrSchedule &)>>(&rhea::compute_with_quorum));
LINKS(static_cast<Pointer<void(RunContext &, const Replicas &, ReplicaMesh &, const StepLosses &, const StepTotals &, Update, double)>>(&rhea::end_step));
LINKS(static_cast<Pointer<void(RunContext &, std::unique_ptr<Replicas>)>>(&rhea::end_run));
static_assert(sizeof(rhea::ReplicaMesh) > 0);
LINKS(&construct<rhea::ReplicaMesh, const World &, const Mesh &>);
LINKS(static_cast<Member<rhea::ReplicaMesh, ParallelGroups()>>(&rhea::ReplicaMesh::groups));
LINKS(static_cast<Member<rhea::ReplicaMesh, BatchDimInfo() const>>(&rhea::ReplicaMesh::own_batch_dim));
LINKS(static_cast<Member<rhea::ReplicaMesh, std::vector<MeshDim>(int) const>>(&rhea::ReplicaMesh::dims));
LINKS(static_cast<Member<rhea::ReplicaMesh, void(const std::function<void ()> &)>>(&rhea::ReplicaMesh::alone));
LINKS(static_cast<Member<rhea::ReplicaMesh, void(std::unique_ptr<MetRanks>)>>(&rhea::ReplicaMesh::meet));
LINKS(static_cast<Member<rhea::ReplicaMesh, void()>>(&rhea::ReplicaMesh::leave));
LINKS(static_cast<Member<rhea::ReplicaMesh, const MetRanks *() const>>(&rhea::ReplicaMesh::met));
static_assert(sizeof(rhea::MetRanks) > 0);
SAME(decltype(rhea::MetRanks::ranks), Ranks);
SAME(decltype(rhea::MetRanks::mesh), Mesh);
SAME(decltype(rhea::MetRanks::addresses), std::vector<std::string>);
VALID(rhea::MetRanks{.ranks = value<Ranks>(), .mesh = value<Mesh>(), .addresses = value<std::vector<std::string>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 47)
#include <rhea/ft/replicas/replicas.h>
namespace rhea {
static_assert(sizeof(rhea::ReplicaOptions) > 0);
SAME(decltype(rhea::ReplicaOptions::lighthouse), std::string);
SAME(decltype(rhea::ReplicaOptions::name), std::string);
SAME(decltype(rhea::ReplicaOptions::settings), std::string);
SAME(decltype(rhea::ReplicaOptions::microbatches), std::int64_t);
SAME(decltype(rhea::ReplicaOptions::folder), std::filesystem::path);
SAME(decltype(rhea::ReplicaOptions::timeout), std::chrono::seconds);
SAME(decltype(rhea::ReplicaOptions::tokenizer), std::filesystem::path);
VALID(rhea::ReplicaOptions{.lighthouse = value<std::string>(), .name = value<std::string>(), .settings = value<std::string>(), .microbatches = value<std::int64_t>(), .folder = value<std::filesystem::path>(), .timeout = value<std::chrono::seconds>(), .tokenizer = value<std::filesystem::path>()});
LINKS(static_cast<Pointer<ReplicaOptions(const FaultTolerantConfig &)>>(&rhea::replica_options));
static_assert(sizeof(rhea::StepFunctions) > 0);
SAME(decltype(rhea::StepFunctions::goes_on), std::function<bool ()>);
SAME(decltype(rhea::StepFunctions::read), std::function<std::optional<std::vector<Batch>> ()>);
SAME(decltype(rhea::StepFunctions::add_up), std::function<StepTotals (std::span<const Microbatch>)>);
SAME(decltype(rhea::StepFunctions::update), std::function<void (const StepTotals &)>);
VALID(rhea::StepFunctions{.goes_on = value<std::function<bool ()>>(), .read = value<std::function<std::optional<std::vector<Batch>> ()>>(), .add_up = value<std::function<StepTotals (std::span<const Microbatch>)>>(), .update = value<std::function<void (const StepTotals &)>>()});
static_assert(sizeof(rhea::Replicas) > 0);
LINKS(&construct<rhea::Replicas, ReplicaOptions, const World &, ReplicaMesh &, const Layout &, const TrainingState &, StepFunctions>);
LINKS(static_cast<Member<rhea::Replicas, bool()>>(&rhea::Replicas::begin_step));
LINKS(static_cast<Member<rhea::Replicas, std::optional<StepTotals>(std::span<const Batch>)>>(&rhea::Replicas::attempt));
LINKS(static_cast<Member<rhea::Replicas, bool() const>>(&rhea::Replicas::saves));
LINKS(static_cast<Member<rhea::Replicas, bool() const>>(&rhea::Replicas::is_leaving));
}
#endif

#if (!defined(SECTION) || SECTION == 48)
#include <rhea/ft/torchft/manager.h>
namespace rhea {
static_assert(sizeof(rhea::TorchftOptions) > 0);
SAME(decltype(rhea::TorchftOptions::lighthouse), std::string);
SAME(decltype(rhea::TorchftOptions::name), std::string);
SAME(decltype(rhea::TorchftOptions::folder), std::filesystem::path);
SAME(decltype(rhea::TorchftOptions::timeout), std::chrono::seconds);
VALID(rhea::TorchftOptions{.lighthouse = value<std::string>(), .name = value<std::string>(), .folder = value<std::filesystem::path>(), .timeout = value<std::chrono::seconds>()});
LINKS(static_cast<Pointer<TorchftOptions(const FaultTolerantConfig &)>>(&rhea::torchft_options));
static_assert(sizeof(rhea::StateFunctions) > 0);
SAME(decltype(rhea::StateFunctions::save), std::function<void (const std::filesystem::path &, const TorchftProgress &)>);
SAME(decltype(rhea::StateFunctions::load), std::function<TorchftProgress (const std::filesystem::path &)>);
VALID(rhea::StateFunctions{.save = value<std::function<void (const std::filesystem::path &, const TorchftProgress &)>>(), .load = value<std::function<TorchftProgress (const std::filesystem::path &)>>()});
static_assert(sizeof(rhea::TorchftManager) > 0);
LINKS(&construct<rhea::TorchftManager, TorchftOptions, StateFunctions, std::int64_t>);
LINKS(static_cast<Member<rhea::TorchftManager, bool()>>(&rhea::TorchftManager::begin_step));
LINKS(static_cast<Member<rhea::TorchftManager, void(const at::Tensor &)>>(&rhea::TorchftManager::average_gradient));
LINKS(static_cast<Member<rhea::TorchftManager, bool()>>(&rhea::TorchftManager::should_commit));
}
#endif

#if (!defined(SECTION) || SECTION == 49)
#include <rhea/ft/torchft/state.h>
namespace rhea {
LINKS(static_cast<Pointer<std::vector<NamedTensor>(const Model &)>>(&rhea::parameters_by_name));
static_assert(sizeof(rhea::TorchftProgress) > 0);
SAME(decltype(rhea::TorchftProgress::step), std::int64_t);
SAME(decltype(rhea::TorchftProgress::batches), std::int64_t);
VALID(rhea::TorchftProgress{.step = value<std::int64_t>(), .batches = value<std::int64_t>()});
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Optimizer &, const OptimizerConfig &, const TorchftProgress &)>>(&rhea::write_torchft_state));
LINKS(static_cast<Pointer<TorchftProgress(const std::filesystem::path &, const Model &, Optimizer &)>>(&rhea::read_torchft_state));
}
#endif

#if (!defined(SECTION) || SECTION == 50)
#include <rhea/hub/hub.h>
namespace rhea {
LINKS(static_cast<Pointer<bool(const std::string &)>>(&rhea::looks_like_hub_name));
LINKS(static_cast<Pointer<std::filesystem::path(const std::string &, const std::function<void (const std::filesystem::path &)> &, const std::function<void (const std::filesystem::path &)> &)>>(&rhea::find_or_download_model));
VALID(rhea::find_or_download_model(value<const std::string &>()));
LINKS(static_cast<Pointer<std::filesystem::path(const std::string &, const std::function<void (const std::filesystem::path &)> &)>>(&rhea::find_or_download_model_config));
VALID(rhea::find_or_download_model_config(value<const std::string &>()));
LINKS(static_cast<Pointer<bool(const std::string &)>>(&rhea::is_hub_dataset));
static_assert(sizeof(rhea::HubDataset) > 0);
LINKS(&construct<rhea::HubDataset, const std::string &>);
LINKS(static_cast<Member<rhea::HubDataset, const std::filesystem::path &() const>>(&rhea::HubDataset::folder));
LINKS(static_cast<Member<rhea::HubDataset, const std::vector<std::filesystem::path> &() const>>(&rhea::HubDataset::files));
LINKS(static_cast<Member<rhea::HubDataset, void(const std::vector<std::filesystem::path> &) const>>(&rhea::HubDataset::download));
}
#endif

#if (!defined(SECTION) || SECTION == 51)
#include <rhea/metrics/logger.h>
namespace rhea {
VALID(rhea::ShowProgress::kAuto);
VALID(rhea::ShowProgress::kOn);
VALID(rhea::ShowProgress::kOff);
static_assert(sizeof(rhea::LoggerOptions) > 0);
SAME(decltype(rhea::LoggerOptions::rank), int);
SAME(decltype(rhea::LoggerOptions::jsonl), std::filesystem::path);
SAME(decltype(rhea::LoggerOptions::tensorboard), std::filesystem::path);
SAME(decltype(rhea::LoggerOptions::resume_step), std::optional<std::int64_t>);
SAME(decltype(rhea::LoggerOptions::progress), ShowProgress);
SAME(decltype(rhea::LoggerOptions::console), bool);
SAME(decltype(rhea::LoggerOptions::colour), bool);
SAME(decltype(rhea::LoggerOptions::total_steps), std::int64_t);
VALID(rhea::LoggerOptions{.rank = value<int>(), .jsonl = value<std::filesystem::path>(), .tensorboard = value<std::filesystem::path>(), .resume_step = value<std::optional<std::int64_t>>(), .progress = value<ShowProgress>(), .console = value<bool>(), .colour = value<bool>(), .total_steps = value<std::int64_t>()});
static_assert(sizeof(rhea::Logger) > 0);
LINKS(&construct<rhea::Logger, const LoggerOptions &>);
LINKS(static_cast<Member<rhea::Logger, void(const StepMetrics &)>>(&rhea::Logger::log));
LINKS(static_cast<Member<rhea::Logger, void(const ValidationMetrics &)>>(&rhea::Logger::log));
LINKS(static_cast<Member<rhea::Logger, void(std::int64_t, std::int64_t, double)>>(&rhea::Logger::show_progress));
LINKS(static_cast<Member<rhea::Logger, void()>>(&rhea::Logger::close));
LINKS(static_cast<Member<rhea::Logger, void(std::int64_t, double)>>(&rhea::Logger::show_progress));
LINKS(static_cast<Pointer<std::unique_ptr<Logger>(const LoggerOptions &)>>(&rhea::build_logger));
static_assert(sizeof(rhea::StepMetrics) > 0);
SAME(decltype(rhea::StepMetrics::step), std::int64_t);
SAME(decltype(rhea::StepMetrics::loss), double);
SAME(decltype(rhea::StepMetrics::max_loss), double);
SAME(decltype(rhea::StepMetrics::grad_norm), double);
SAME(decltype(rhea::StepMetrics::lr), double);
SAME(decltype(rhea::StepMetrics::tokens), std::int64_t);
SAME(decltype(rhea::StepMetrics::tokens_per_second), double);
SAME(decltype(rhea::StepMetrics::tflops), double);
SAME(decltype(rhea::StepMetrics::mfu), double);
SAME(decltype(rhea::StepMetrics::memory_gib), double);
SAME(decltype(rhea::StepMetrics::memory_share), double);
SAME(decltype(rhea::StepMetrics::step_seconds), double);
SAME(decltype(rhea::StepMetrics::data_wait_seconds), double);
SAME(decltype(rhea::StepMetrics::seconds), double);
SAME(decltype(rhea::StepMetrics::skipped_steps), std::int64_t);
SAME(decltype(rhea::StepMetrics::named), std::vector<std::pair<std::string, double>>);
VALID(rhea::StepMetrics{.step = value<std::int64_t>(), .loss = value<double>(), .max_loss = value<double>(), .grad_norm = value<double>(), .lr = value<double>(), .tokens = value<std::int64_t>(), .tokens_per_second = value<double>(), .tflops = value<double>(), .mfu = value<double>(), .memory_gib = value<double>(), .memory_share = value<double>(), .step_seconds = value<double>(), .data_wait_seconds = value<double>(), .seconds = value<double>(), .skipped_steps = value<std::int64_t>(), .named = value<std::vector<std::pair<std::string, double>>>()});
static_assert(sizeof(rhea::ValidationMetrics) > 0);
SAME(decltype(rhea::ValidationMetrics::step), std::int64_t);
SAME(decltype(rhea::ValidationMetrics::loss), double);
SAME(decltype(rhea::ValidationMetrics::tokens), std::int64_t);
SAME(decltype(rhea::ValidationMetrics::tokens_per_second), double);
SAME(decltype(rhea::ValidationMetrics::memory_gib), double);
SAME(decltype(rhea::ValidationMetrics::memory_share), double);
SAME(decltype(rhea::ValidationMetrics::seconds), double);
SAME(decltype(rhea::ValidationMetrics::named), std::vector<std::pair<std::string, double>>);
VALID(rhea::ValidationMetrics{.step = value<std::int64_t>(), .loss = value<double>(), .tokens = value<std::int64_t>(), .tokens_per_second = value<double>(), .memory_gib = value<double>(), .memory_share = value<double>(), .seconds = value<double>(), .named = value<std::vector<std::pair<std::string, double>>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 52)
#include <rhea/metrics/meters.h>
namespace rhea {
static_assert(sizeof(rhea::ThroughputWindow) > 0);
SAME(decltype(rhea::ThroughputWindow::steps), std::int64_t);
SAME(decltype(rhea::ThroughputWindow::tokens), std::int64_t);
SAME(decltype(rhea::ThroughputWindow::seconds), double);
SAME(decltype(rhea::ThroughputWindow::data_wait_seconds), double);
SAME(decltype(rhea::ThroughputWindow::flops), double);
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::flops_per_second));
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::tokens_per_second));
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::step_seconds));
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::step_data_wait_seconds));
VALID(rhea::ThroughputWindow{.steps = value<std::int64_t>(), .tokens = value<std::int64_t>(), .seconds = value<double>(), .data_wait_seconds = value<double>(), .flops = value<double>()});
static_assert(sizeof(rhea::ThroughputMeter) > 0);
LINKS(&construct<rhea::ThroughputMeter, double>);
LINKS(static_cast<Member<rhea::ThroughputMeter, void(std::int64_t, double)>>(&rhea::ThroughputMeter::add_step));
LINKS(static_cast<Member<rhea::ThroughputMeter, void(double)>>(&rhea::ThroughputMeter::add_flops));
LINKS(static_cast<Member<rhea::ThroughputMeter, void(double)>>(&rhea::ThroughputMeter::exclude));
LINKS(static_cast<Member<rhea::ThroughputMeter, ThroughputWindow(double)>>(&rhea::ThroughputMeter::take_window));
LINKS(static_cast<Pointer<std::optional<double>(std::string_view)>>(&rhea::peak_flops));
static_assert(sizeof(rhea::PeakFlops) > 0);
LINKS(&construct<rhea::PeakFlops, std::function<double ()>>);
LINKS(static_cast<Member<rhea::PeakFlops, void(double, double)>>(&rhea::PeakFlops::measure_if_due));
LINKS(static_cast<Member<rhea::PeakFlops, double() const>>(&rhea::PeakFlops::value));
LINKS(static_cast<Member<rhea::PeakFlops, double(double) const>>(&rhea::PeakFlops::utilization));
}
#endif

#if (!defined(SECTION) || SECTION == 53)
#include <rhea/metrics/plot.h>
namespace rhea {
LINKS(static_cast<Pointer<std::string(std::span<const std::filesystem::path>, const TerminalPlotOptions &)>>(&rhea::plot_runs));
LINKS(static_cast<Pointer<void(std::span<const std::filesystem::path>, const std::filesystem::path &)>>(&rhea::plot_runs_to_svg));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &, bool)>>(&rhea::terminal_loss_plot));
static_assert(sizeof(rhea::RunHistory) > 0);
SAME(decltype(rhea::RunHistory::name), std::string);
SAME(decltype(rhea::RunHistory::loss), std::vector<Point>);
SAME(decltype(rhea::RunHistory::validation_loss), std::vector<Point>);
SAME(decltype(rhea::RunHistory::lr), std::vector<Point>);
SAME(decltype(rhea::RunHistory::tokens_per_second), std::vector<Point>);
SAME(decltype(rhea::RunHistory::broken_lines), std::size_t);
SAME(decltype(rhea::RunHistory::named), std::map<std::string, std::vector<Point>>);
VALID(rhea::RunHistory{.name = value<std::string>(), .loss = value<std::vector<Point>>(), .validation_loss = value<std::vector<Point>>(), .lr = value<std::vector<Point>>(), .tokens_per_second = value<std::vector<Point>>(), .broken_lines = value<std::size_t>(), .named = value<std::map<std::string, std::vector<Point>>>()});
LINKS(static_cast<Pointer<RunHistory(const std::filesystem::path &)>>(&rhea::read_run_history));
LINKS(static_cast<Pointer<std::vector<Chart>(std::span<const RunHistory>)>>(&rhea::run_charts));
static_assert(sizeof(rhea::TerminalPlotOptions) > 0);
SAME(decltype(rhea::TerminalPlotOptions::width), int);
SAME(decltype(rhea::TerminalPlotOptions::height), int);
SAME(decltype(rhea::TerminalPlotOptions::colour), bool);
VALID(rhea::TerminalPlotOptions{.width = value<int>(), .height = value<int>(), .colour = value<bool>()});
static_assert(sizeof(rhea::Point) > 0);
SAME(decltype(rhea::Point::x), double);
SAME(decltype(rhea::Point::y), double);
VALID(rhea::Point{.x = value<double>(), .y = value<double>()});
static_assert(sizeof(rhea::Chart) > 0);
SAME(decltype(rhea::Chart::title), std::string);
SAME(decltype(rhea::Chart::lines), std::vector<Line>);
VALID(rhea::Chart{.title = value<std::string>(), .lines = value<std::vector<Line>>()});
static_assert(sizeof(rhea::Line) > 0);
SAME(decltype(rhea::Line::label), std::string);
SAME(decltype(rhea::Line::points), std::vector<Point>);
SAME(decltype(rhea::Line::joined), bool);
SAME(decltype(rhea::Line::errors), std::vector<double>);
VALID(rhea::Line{.label = value<std::string>(), .points = value<std::vector<Point>>(), .joined = value<bool>(), .errors = value<std::vector<double>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 54)
#include <rhea/models/build_model.h>
namespace rhea {
static_assert(sizeof(rhea::ModelOptions) > 0);
SAME(decltype(rhea::ModelOptions::family), std::string);
SAME(decltype(rhea::ModelOptions::flavor), std::string);
SAME(decltype(rhea::ModelOptions::vocab_size), std::int64_t);
SAME(decltype(rhea::ModelOptions::max_seq_len), std::int64_t);
SAME(decltype(rhea::ModelOptions::depth_init), bool);
SAME(decltype(rhea::ModelOptions::qk_norm), bool);
SAME(decltype(rhea::ModelOptions::tied), std::optional<bool>);
VALID(rhea::ModelOptions{.family = value<std::string>(), .flavor = value<std::string>(), .vocab_size = value<std::int64_t>(), .max_seq_len = value<std::int64_t>(), .depth_init = value<bool>(), .qk_norm = value<bool>(), .tied = value<std::optional<bool>>()});
SAME(rhea::ModelArgs, std::variant<DecoderArgs, Gpt2Args>);
LINKS(static_cast<Pointer<ModelArgs(const ModelOptions &)>>(&rhea::model_args));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const ModelArgs &)>>(&rhea::build_model));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const ModelOptions &)>>(&rhea::build_model));
LINKS(static_cast<Pointer<std::vector<std::string>()>>(&rhea::model_families));
LINKS(static_cast<Pointer<std::vector<std::string>(const std::string &)>>(&rhea::model_sizes));
}
#endif

#if (!defined(SECTION) || SECTION == 55)
#include <rhea/models/decoder.h>
namespace rhea {
static_assert(sizeof(rhea::RopeTables) > 0);
SAME(decltype(rhea::RopeTables::cos), at::Tensor);
SAME(decltype(rhea::RopeTables::sin), at::Tensor);
VALID(rhea::RopeTables{.cos = value<at::Tensor>(), .sin = value<at::Tensor>()});
static_assert(sizeof(rhea::Decoder) > 0);
static_assert(std::is_convertible_v<rhea::Decoder*, Model*>);
LINKS(&construct<rhea::Decoder, const DecoderArgs &>);
LINKS(static_cast<Member<rhea::Decoder, const DecoderArgs &() const>>(&rhea::Decoder::args));
LINKS(static_cast<Member<rhea::Decoder, const Parameter &() const>>(&rhea::Decoder::output_weight));
LINKS(static_cast<Member<rhea::Decoder, bool() const>>(&rhea::Decoder::supports_positions));
LINKS(static_cast<Member<rhea::Decoder, std::string(Parallelism) const>>(&rhea::Decoder::why_unsupported));
LINKS(static_cast<Member<rhea::Decoder, std::deque<Experts> &()>>(&rhea::Decoder::experts));
struct SubclassOfDecoder : rhea::Decoder {
  const Parameter & output_weight() const override;
  bool supports_positions() const override;
  std::string why_unsupported(Parallelism) const override;
  void begin_forward(const Context &) override;
  ops::TiedEmbedding embed(const at::Tensor &, const Context &) override;
  at::Tensor run_layer(std::int64_t, const at::Tensor &, const Context &) override;
  at::Tensor final_norm(const at::Tensor &) const override;
  const Parameter * lookup_table() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDecoder>);
static_assert(sizeof(rhea::Parameter) > 0);
SAME(decltype(rhea::Parameter::name), std::string);
SAME(decltype(rhea::Parameter::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::Parameter::initializer), Initializer);
SAME(decltype(rhea::Parameter::tensor), at::Tensor);
SAME(decltype(rhea::Parameter::blocks), std::optional<GgmlType>);
SAME(decltype(rhea::Parameter::shard), at::Tensor);
SAME(decltype(rhea::Parameter::first_row), std::int64_t);
SAME(decltype(rhea::Parameter::token_rows), std::shared_ptr<const ops::TokenRows>);
SAME(decltype(rhea::Parameter::int16_matmuls), bool);
SAME(decltype(rhea::Parameter::unit), std::optional<std::int64_t>);
SAME(decltype(rhea::Parameter::placement), Placement);
SAME(decltype(rhea::Parameter::host), ops::Weight);
SAME(decltype(rhea::Parameter::logit_softcap), double);
SAME(decltype(rhea::Parameter::active_fraction), double);
LINKS(static_cast<Member<rhea::Parameter, bool() const>>(&rhea::Parameter::is_trained));
LINKS(static_cast<Member<rhea::Parameter, bool() const>>(&rhea::Parameter::is_sharded));
LINKS(static_cast<Member<rhea::Parameter, const at::Tensor &() const>>(&rhea::Parameter::kept));
LINKS(static_cast<Member<rhea::Parameter, std::int64_t() const>>(&rhea::Parameter::numel));
LINKS(static_cast<Member<rhea::Parameter, std::vector<std::int64_t>() const>>(&rhea::Parameter::local_shape));
LINKS(static_cast<Member<rhea::Parameter, std::vector<std::int64_t>() const>>(&rhea::Parameter::shard_offset));
LINKS(static_cast<Member<rhea::Parameter, at::Tensor(const at::Tensor &) const>>(&rhea::Parameter::shard_of));
LINKS(static_cast<Member<rhea::Parameter, at::Tensor(at::ScalarType) const>>(&rhea::Parameter::unpacked));
LINKS(static_cast<Member<rhea::Parameter, ops::Weight() const>>(&rhea::Parameter::weight));
VALID(rhea::Parameter{.name = value<std::string>(), .shape = value<std::vector<std::int64_t>>(), .initializer = value<Initializer>(), .tensor = value<at::Tensor>(), .blocks = value<std::optional<GgmlType>>(), .shard = value<at::Tensor>(), .first_row = value<std::int64_t>(), .token_rows = value<std::shared_ptr<const ops::TokenRows>>(), .int16_matmuls = value<bool>(), .unit = value<std::optional<std::int64_t>>(), .placement = value<Placement>(), .host = value<ops::Weight>(), .logit_softcap = value<double>(), .active_fraction = value<double>()});
static_assert(sizeof(rhea::Experts) > 0);
SAME(decltype(rhea::Experts::w1), Parameter *);
SAME(decltype(rhea::Experts::w3), Parameter *);
SAME(decltype(rhea::Experts::w2), Parameter *);
LINKS(static_cast<Member<rhea::Experts, at::Tensor(const ops::Recomputable &, std::span<const std::int64_t>) const>>(&rhea::Experts::compute));
SAME(decltype(rhea::Experts::dispatch), std::function<at::Tensor (const ops::Recomputable &, std::span<const std::int64_t>)>);
VALID(rhea::Experts{.w1 = value<Parameter *>(), .w3 = value<Parameter *>(), .w2 = value<Parameter *>(), .dispatch = value<std::function<at::Tensor (const ops::Recomputable &, std::span<const std::int64_t>)>>()});
static_assert(sizeof(rhea::Initializer) > 0);
VALID(rhea::Initializer::Kind::kZeros);
VALID(rhea::Initializer::Kind::kOnes);
VALID(rhea::Initializer::Kind::kNormal);
VALID(rhea::Initializer::Kind::kTruncatedNormal);
VALID(rhea::Initializer::Kind::kUniform);
SAME(decltype(rhea::Initializer::kind), rhea::Initializer::Kind);
SAME(decltype(rhea::Initializer::std), double);
SAME(decltype(rhea::Initializer::bound), double);
LINKS(static_cast<Pointer<Initializer()>>(&rhea::Initializer::zeros));
LINKS(static_cast<Pointer<Initializer()>>(&rhea::Initializer::ones));
LINKS(static_cast<Pointer<Initializer(double)>>(&rhea::Initializer::normal));
LINKS(static_cast<Pointer<Initializer(double, double)>>(&rhea::Initializer::truncated_normal));
LINKS(static_cast<Pointer<Initializer(double)>>(&rhea::Initializer::uniform));
VALID(rhea::Initializer{.kind = value<rhea::Initializer::Kind>(), .std = value<double>(), .bound = value<double>()});
static_assert(sizeof(rhea::Placement) > 0);
SAME(decltype(rhea::Placement::dim), std::int64_t);
SAME(decltype(rhea::Placement::rank), int);
SAME(decltype(rhea::Placement::size), int);
SAME(decltype(rhea::Placement::is_present), bool);
SAME(decltype(rhea::Placement::is_copy), bool);
LINKS(static_cast<Member<rhea::Placement, RowRange(std::int64_t) const>>(&rhea::Placement::range));
VALID(rhea::Placement{.dim = value<std::int64_t>(), .rank = value<int>(), .size = value<int>(), .is_present = value<bool>(), .is_copy = value<bool>()});
static_assert(sizeof(rhea::RowRange) > 0);
SAME(decltype(rhea::RowRange::first), std::int64_t);
SAME(decltype(rhea::RowRange::count), std::int64_t);
VALID(rhea::RowRange{.first = value<std::int64_t>(), .count = value<std::int64_t>()});
}
namespace rhea::ops {
static_assert(sizeof(rhea::ops::TiedEmbedding) > 0);
SAME(decltype(rhea::ops::TiedEmbedding::rows), at::Tensor);
SAME(decltype(rhea::ops::TiedEmbedding::head), Weight);
VALID(rhea::ops::TiedEmbedding{.rows = value<at::Tensor>(), .head = value<Weight>()});
static_assert(sizeof(rhea::ops::TokenRows) > 0);
SAME(decltype(rhea::ops::TokenRows::ids), at::Tensor);
SAME(decltype(rhea::ops::TokenRows::values), at::Tensor);
VALID(rhea::ops::TokenRows{.ids = value<at::Tensor>(), .values = value<at::Tensor>()});
static_assert(sizeof(rhea::ops::Weight) > 0);
SAME(decltype(rhea::ops::Weight::tensor), at::Tensor);
SAME(decltype(rhea::ops::Weight::blocks), std::optional<GgmlType>);
SAME(decltype(rhea::ops::Weight::token_rows), std::shared_ptr<const TokenRows>);
SAME(decltype(rhea::ops::Weight::int16_matmuls), bool);
SAME(decltype(rhea::ops::Weight::logit_softcap), double);
LINKS(&construct<rhea::ops::Weight>);
LINKS(&construct<rhea::ops::Weight, at::Tensor, std::optional<GgmlType>, std::shared_ptr<const TokenRows>, bool, double>);
VALID(new rhea::ops::Weight(value<at::Tensor>()));
LINKS(static_cast<Member<rhea::ops::Weight, Weight() const>>(&rhea::ops::Weight::detached));
LINKS(static_cast<Member<rhea::ops::Weight, std::int64_t() const>>(&rhea::ops::Weight::rows));
LINKS(static_cast<Member<rhea::ops::Weight, std::int64_t() const>>(&rhea::ops::Weight::columns));
LINKS(static_cast<Member<rhea::ops::Weight, at::Tensor(at::ScalarType) const>>(&rhea::ops::Weight::unpacked));
LINKS(static_cast<Member<rhea::ops::Weight, at::Tensor(const at::Tensor &, at::ScalarType) const>>(&rhea::ops::Weight::unpacked_rows));
LINKS(static_cast<Member<rhea::ops::Weight, void(std::int64_t, std::int64_t, const at::Tensor &) const>>(&rhea::ops::Weight::unpack));
LINKS(static_cast<Member<rhea::ops::Weight, bool() const>>(&rhea::ops::Weight::has_kernels));
LINKS(static_cast<Member<rhea::ops::Weight, GgmlType() const>>(&rhea::ops::Weight::type));
LINKS(static_cast<Member<rhea::ops::Weight, cpu::WeightRows() const>>(&rhea::ops::Weight::cpu_rows));
}
namespace rhea::ops::cpu {
static_assert(sizeof(rhea::ops::cpu::WeightRows) > 0);
SAME(decltype(rhea::ops::cpu::WeightRows::data), const std::uint8_t *);
SAME(decltype(rhea::ops::cpu::WeightRows::stride), std::int64_t);
SAME(decltype(rhea::ops::cpu::WeightRows::columns), std::int64_t);
VALID(rhea::ops::cpu::WeightRows{.data = value<const std::uint8_t *>(), .stride = value<std::int64_t>(), .columns = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 56)
#include <rhea/models/decoder_args.h>
namespace rhea {
VALID(rhea::QkNorm::kNone);
VALID(rhea::QkNorm::kEachHead);
VALID(rhea::QkNorm::kWhole);
VALID(rhea::Gate::kSilu);
VALID(rhea::Gate::kGeluTanh);
VALID(rhea::Mixer::kAttention);
VALID(rhea::Mixer::kShortConv);
VALID(rhea::Mixer::kDeltaNet);
static_assert(sizeof(rhea::LayerKind) > 0);
SAME(decltype(rhea::LayerKind::window), std::int64_t);
SAME(decltype(rhea::LayerKind::rope), std::optional<ops::RopeOptions>);
SAME(decltype(rhea::LayerKind::mixer), Mixer);
SAME(decltype(rhea::LayerKind::head_dim), std::int64_t);
SAME(decltype(rhea::LayerKind::kv_heads), std::int64_t);
SAME(decltype(rhea::LayerKind::hidden_dim), std::int64_t);
SAME(decltype(rhea::LayerKind::shares_kv), bool);
SAME(decltype(rhea::LayerKind::values_from_keys), bool);
LINKS(static_cast<Member<rhea::LayerKind, bool(const LayerKind &) const>>(&rhea::LayerKind::operator==));
VALID(rhea::LayerKind{.window = value<std::int64_t>(), .rope = value<std::optional<ops::RopeOptions>>(), .mixer = value<Mixer>(), .head_dim = value<std::int64_t>(), .kv_heads = value<std::int64_t>(), .hidden_dim = value<std::int64_t>(), .shares_kv = value<bool>(), .values_from_keys = value<bool>()});
static_assert(sizeof(rhea::QueryTemperature) > 0);
SAME(decltype(rhea::QueryTemperature::beta), double);
SAME(decltype(rhea::QueryTemperature::period), std::int64_t);
LINKS(static_cast<Member<rhea::QueryTemperature, bool(const QueryTemperature &) const>>(&rhea::QueryTemperature::operator==));
VALID(rhea::QueryTemperature{.beta = value<double>(), .period = value<std::int64_t>()});
static_assert(sizeof(rhea::MoeArgs) > 0);
SAME(decltype(rhea::MoeArgs::experts), std::int64_t);
SAME(decltype(rhea::MoeArgs::top_k), std::int64_t);
SAME(decltype(rhea::MoeArgs::normalize), bool);
SAME(decltype(rhea::MoeArgs::balance_coefficient), double);
LINKS(static_cast<Member<rhea::MoeArgs, bool(const MoeArgs &) const>>(&rhea::MoeArgs::operator==));
VALID(rhea::MoeArgs{.experts = value<std::int64_t>(), .top_k = value<std::int64_t>(), .normalize = value<bool>(), .balance_coefficient = value<double>()});
static_assert(sizeof(rhea::DecoderArgs) > 0);
SAME(decltype(rhea::DecoderArgs::dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::layers), std::int64_t);
SAME(decltype(rhea::DecoderArgs::heads), std::int64_t);
SAME(decltype(rhea::DecoderArgs::kv_heads), std::int64_t);
SAME(decltype(rhea::DecoderArgs::head_dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::hidden_dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::vocab_size), std::int64_t);
SAME(decltype(rhea::DecoderArgs::max_seq_len), std::int64_t);
SAME(decltype(rhea::DecoderArgs::tied), bool);
SAME(decltype(rhea::DecoderArgs::norm_eps), double);
SAME(decltype(rhea::DecoderArgs::norm_offset), double);
SAME(decltype(rhea::DecoderArgs::norm_before), bool);
SAME(decltype(rhea::DecoderArgs::norm_after), bool);
SAME(decltype(rhea::DecoderArgs::qk_norm), QkNorm);
SAME(decltype(rhea::DecoderArgs::qkv_bias), bool);
SAME(decltype(rhea::DecoderArgs::attention_out_bias), bool);
SAME(decltype(rhea::DecoderArgs::feed_forward_bias), bool);
SAME(decltype(rhea::DecoderArgs::gate), Gate);
SAME(decltype(rhea::DecoderArgs::embedding_scale), double);
SAME(decltype(rhea::DecoderArgs::attention_scale), double);
SAME(decltype(rhea::DecoderArgs::rope_layout), ops::RopeLayout);
SAME(decltype(rhea::DecoderArgs::kinds), std::vector<LayerKind>);
SAME(decltype(rhea::DecoderArgs::kind_of_layer), std::vector<std::size_t>);
SAME(decltype(rhea::DecoderArgs::depth_init), bool);
SAME(decltype(rhea::DecoderArgs::residual_scale), double);
SAME(decltype(rhea::DecoderArgs::logits_divisor), double);
SAME(decltype(rhea::DecoderArgs::logit_softcap), double);
SAME(decltype(rhea::DecoderArgs::query_temperature), QueryTemperature);
SAME(decltype(rhea::DecoderArgs::attention_gate), bool);
SAME(decltype(rhea::DecoderArgs::value_norm), bool);
SAME(decltype(rhea::DecoderArgs::layer_scale), bool);
SAME(decltype(rhea::DecoderArgs::per_layer_dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::conv_taps), std::int64_t);
SAME(decltype(rhea::DecoderArgs::delta_net), ops::DeltaHeads);
SAME(decltype(rhea::DecoderArgs::moe), MoeArgs);
LINKS(static_cast<Member<rhea::DecoderArgs, bool(const DecoderArgs &) const>>(&rhea::DecoderArgs::operator==));
LINKS(static_cast<Member<rhea::DecoderArgs, std::size_t(std::int64_t) const>>(&rhea::DecoderArgs::kind_index));
LINKS(static_cast<Member<rhea::DecoderArgs, const LayerKind &(std::int64_t) const>>(&rhea::DecoderArgs::kind));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(const LayerKind &) const>>(&rhea::DecoderArgs::head_dim_of));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(const LayerKind &) const>>(&rhea::DecoderArgs::kv_heads_of));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(const LayerKind &) const>>(&rhea::DecoderArgs::hidden_dim_of));
LINKS(static_cast<Member<rhea::DecoderArgs, bool(Mixer) const>>(&rhea::DecoderArgs::has_mixer));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(std::int64_t) const>>(&rhea::DecoderArgs::kv_source));
VALID(rhea::DecoderArgs{.dim = value<std::int64_t>(), .layers = value<std::int64_t>(), .heads = value<std::int64_t>(), .kv_heads = value<std::int64_t>(), .head_dim = value<std::int64_t>(), .hidden_dim = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .max_seq_len = value<std::int64_t>(), .tied = value<bool>(), .norm_eps = value<double>(), .norm_offset = value<double>(), .norm_before = value<bool>(), .norm_after = value<bool>(), .qk_norm = value<QkNorm>(), .qkv_bias = value<bool>(), .attention_out_bias = value<bool>(), .feed_forward_bias = value<bool>(), .gate = value<Gate>(), .embedding_scale = value<double>(), .attention_scale = value<double>(), .rope_layout = value<ops::RopeLayout>(), .kinds = value<std::vector<LayerKind>>(), .kind_of_layer = value<std::vector<std::size_t>>(), .depth_init = value<bool>(), .residual_scale = value<double>(), .logits_divisor = value<double>(), .logit_softcap = value<double>(), .query_temperature = value<QueryTemperature>(), .attention_gate = value<bool>(), .value_norm = value<bool>(), .layer_scale = value<bool>(), .per_layer_dim = value<std::int64_t>(), .conv_taps = value<std::int64_t>(), .delta_net = value<ops::DeltaHeads>(), .moe = value<MoeArgs>()});
LINKS(static_cast<Pointer<ModelShape(const DecoderArgs &)>>(&rhea::decoder_shape));
}
namespace rhea::ops {
static_assert(sizeof(rhea::ops::RopeOptions) > 0);
SAME(decltype(rhea::ops::RopeOptions::theta), double);
SAME(decltype(rhea::ops::RopeOptions::scaling), RopeScaling);
SAME(decltype(rhea::ops::RopeOptions::rotated), std::int64_t);
SAME(decltype(rhea::ops::RopeOptions::magnitude), double);
LINKS(static_cast<Member<rhea::ops::RopeOptions, bool(const RopeOptions &) const>>(&rhea::ops::RopeOptions::operator==));
VALID(rhea::ops::RopeOptions{.theta = value<double>(), .scaling = value<RopeScaling>(), .rotated = value<std::int64_t>(), .magnitude = value<double>()});
VALID(rhea::ops::RopeLayout::kNeighbours);
VALID(rhea::ops::RopeLayout::kHalves);
static_assert(sizeof(rhea::ops::DeltaHeads) > 0);
SAME(decltype(rhea::ops::DeltaHeads::key_heads), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::value_heads), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::key_dim), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::value_dim), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::tiled), bool);
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::key_width));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::value_width));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::qkv_width));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::group_size));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t(std::int64_t, std::int64_t) const>>(&rhea::ops::DeltaHeads::value_head));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, bool(const DeltaHeads &) const>>(&rhea::ops::DeltaHeads::operator==));
VALID(rhea::ops::DeltaHeads{.key_heads = value<std::int64_t>(), .value_heads = value<std::int64_t>(), .key_dim = value<std::int64_t>(), .value_dim = value<std::int64_t>(), .tiled = value<bool>()});
SAME(rhea::ops::RopeScaling, std::variant<std::monostate, LinearScaling, Llama3Scaling, YarnScaling, FactorScaling>);
static_assert(sizeof(rhea::ops::LinearScaling) > 0);
SAME(decltype(rhea::ops::LinearScaling::factor), double);
LINKS(static_cast<Member<rhea::ops::LinearScaling, bool(const LinearScaling &) const>>(&rhea::ops::LinearScaling::operator==));
VALID(rhea::ops::LinearScaling{.factor = value<double>()});
static_assert(sizeof(rhea::ops::Llama3Scaling) > 0);
SAME(decltype(rhea::ops::Llama3Scaling::factor), double);
SAME(decltype(rhea::ops::Llama3Scaling::low_freq_factor), double);
SAME(decltype(rhea::ops::Llama3Scaling::high_freq_factor), double);
SAME(decltype(rhea::ops::Llama3Scaling::original_max_position), std::int64_t);
LINKS(static_cast<Member<rhea::ops::Llama3Scaling, bool(const Llama3Scaling &) const>>(&rhea::ops::Llama3Scaling::operator==));
VALID(rhea::ops::Llama3Scaling{.factor = value<double>(), .low_freq_factor = value<double>(), .high_freq_factor = value<double>(), .original_max_position = value<std::int64_t>()});
static_assert(sizeof(rhea::ops::YarnScaling) > 0);
SAME(decltype(rhea::ops::YarnScaling::factor), double);
SAME(decltype(rhea::ops::YarnScaling::beta_fast), double);
SAME(decltype(rhea::ops::YarnScaling::beta_slow), double);
SAME(decltype(rhea::ops::YarnScaling::original_max_position), std::int64_t);
LINKS(static_cast<Member<rhea::ops::YarnScaling, bool(const YarnScaling &) const>>(&rhea::ops::YarnScaling::operator==));
VALID(rhea::ops::YarnScaling{.factor = value<double>(), .beta_fast = value<double>(), .beta_slow = value<double>(), .original_max_position = value<std::int64_t>()});
static_assert(sizeof(rhea::ops::FactorScaling) > 0);
SAME(decltype(rhea::ops::FactorScaling::short_factors), std::vector<double>);
SAME(decltype(rhea::ops::FactorScaling::long_factors), std::vector<double>);
SAME(decltype(rhea::ops::FactorScaling::original_max_position), std::int64_t);
LINKS(static_cast<Member<rhea::ops::FactorScaling, bool(const FactorScaling &) const>>(&rhea::ops::FactorScaling::operator==));
VALID(rhea::ops::FactorScaling{.short_factors = value<std::vector<double>>(), .long_factors = value<std::vector<double>>(), .original_max_position = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 57)
#include <rhea/models/gpt2.h>
namespace rhea {
static_assert(sizeof(rhea::Gpt2Args) > 0);
SAME(decltype(rhea::Gpt2Args::dim), std::int64_t);
SAME(decltype(rhea::Gpt2Args::layers), std::int64_t);
SAME(decltype(rhea::Gpt2Args::heads), std::int64_t);
SAME(decltype(rhea::Gpt2Args::vocab_size), std::int64_t);
SAME(decltype(rhea::Gpt2Args::norm_eps), double);
SAME(decltype(rhea::Gpt2Args::max_seq_len), std::int64_t);
LINKS(static_cast<Member<rhea::Gpt2Args, bool(const Gpt2Args &) const>>(&rhea::Gpt2Args::operator==));
VALID(rhea::Gpt2Args{.dim = value<std::int64_t>(), .layers = value<std::int64_t>(), .heads = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .norm_eps = value<double>(), .max_seq_len = value<std::int64_t>()});
static_assert(sizeof(rhea::Gpt2) > 0);
static_assert(std::is_convertible_v<rhea::Gpt2*, Model*>);
LINKS(&construct<rhea::Gpt2, const Gpt2Args &>);
LINKS(static_cast<Member<rhea::Gpt2, const Parameter &() const>>(&rhea::Gpt2::output_weight));
LINKS(static_cast<Member<rhea::Gpt2, bool() const>>(&rhea::Gpt2::supports_positions));
LINKS(static_cast<Member<rhea::Gpt2, std::string(Parallelism) const>>(&rhea::Gpt2::why_unsupported));
struct SubclassOfGpt2 : rhea::Gpt2 {
  const Parameter & output_weight() const override;
  bool supports_positions() const override;
  std::string why_unsupported(Parallelism) const override;
  ops::TiedEmbedding embed(const at::Tensor &, const Context &) override;
  at::Tensor run_layer(std::int64_t, const at::Tensor &, const Context &) override;
  at::Tensor final_norm(const at::Tensor &) const override;
  const Parameter * lookup_table() const override;
};
static_assert(!std::is_abstract_v<SubclassOfGpt2>);
}
#endif

#if (!defined(SECTION) || SECTION == 58)
#include <rhea/models/model.h>
namespace rhea {
static_assert(sizeof(rhea::ModelInputs) > 0);
SAME(decltype(rhea::ModelInputs::tokens), at::Tensor);
SAME(decltype(rhea::ModelInputs::document_starts), at::Tensor);
SAME(decltype(rhea::ModelInputs::positions), at::Tensor);
SAME(decltype(rhea::ModelInputs::sequence_ids), at::Tensor);
SAME(decltype(rhea::ModelInputs::share_prefixes), bool);
VALID(rhea::ModelInputs{.tokens = value<at::Tensor>(), .document_starts = value<at::Tensor>(), .positions = value<at::Tensor>(), .sequence_ids = value<at::Tensor>(), .share_prefixes = value<bool>()});
static_assert(sizeof(rhea::KeyValueCache) > 0);
SAME(decltype(rhea::KeyValueCache::keys), std::vector<at::Tensor>);
SAME(decltype(rhea::KeyValueCache::values), std::vector<at::Tensor>);
SAME(decltype(rhea::KeyValueCache::length), std::int64_t);
SAME(decltype(rhea::KeyValueCache::states), std::vector<RecurrentState>);
VALID(rhea::KeyValueCache{.keys = value<std::vector<at::Tensor>>(), .values = value<std::vector<at::Tensor>>(), .length = value<std::int64_t>(), .states = value<std::vector<RecurrentState>>()});
static_assert(sizeof(rhea::ModelShape) > 0);
SAME(decltype(rhea::ModelShape::dim), std::int64_t);
SAME(decltype(rhea::ModelShape::layers), std::int64_t);
SAME(decltype(rhea::ModelShape::heads), std::int64_t);
SAME(decltype(rhea::ModelShape::kv_heads), std::int64_t);
SAME(decltype(rhea::ModelShape::head_dim), std::int64_t);
SAME(decltype(rhea::ModelShape::hidden_dim), std::int64_t);
SAME(decltype(rhea::ModelShape::vocab_size), std::int64_t);
SAME(decltype(rhea::ModelShape::max_seq_len), std::int64_t);
SAME(decltype(rhea::ModelShape::tied), bool);
SAME(decltype(rhea::ModelShape::gated), bool);
SAME(decltype(rhea::ModelShape::qk_norm), bool);
SAME(decltype(rhea::ModelShape::is_recurrent), bool);
SAME(decltype(rhea::ModelShape::has_auxiliary_loss), bool);
SAME(decltype(rhea::ModelShape::attention_width), std::optional<std::int64_t>);
SAME(decltype(rhea::ModelShape::kv_width), std::optional<std::int64_t>);
SAME(decltype(rhea::ModelShape::kept_by_layer), std::optional<std::int64_t>);
VALID(rhea::ModelShape{.dim = value<std::int64_t>(), .layers = value<std::int64_t>(), .heads = value<std::int64_t>(), .kv_heads = value<std::int64_t>(), .head_dim = value<std::int64_t>(), .hidden_dim = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .max_seq_len = value<std::int64_t>(), .tied = value<bool>(), .gated = value<bool>(), .qk_norm = value<bool>(), .is_recurrent = value<bool>(), .has_auxiliary_loss = value<bool>(), .attention_width = value<std::optional<std::int64_t>>(), .kv_width = value<std::optional<std::int64_t>>(), .kept_by_layer = value<std::optional<std::int64_t>>()});
static_assert(sizeof(rhea::AuxiliaryLoss) > 0);
SAME(decltype(rhea::AuxiliaryLoss::labeled), at::Tensor);
SAME(decltype(rhea::AuxiliaryLoss::gradient), at::Tensor);
VALID(rhea::AuxiliaryLoss{.labeled = value<at::Tensor>(), .gradient = value<at::Tensor>()});
VALID(rhea::Parallelism::kTensor);
VALID(rhea::Parallelism::kPipeline);
VALID(rhea::Parallelism::kContext);
static_assert(sizeof(rhea::Model) > 0);
static_assert(sizeof(rhea::Model::Outputs) > 0);
SAME(decltype(rhea::Model::Outputs::hidden_states), at::Tensor);
SAME(decltype(rhea::Model::Outputs::head), ops::Weight);
VALID(rhea::Model::Outputs{.hidden_states = value<at::Tensor>(), .head = value<ops::Weight>()});
LINKS(static_cast<Member<rhea::Model, rhea::Model::Outputs(const ModelInputs &)>>(&rhea::Model::forward));
LINKS(static_cast<Member<rhea::Model, at::Tensor(const ModelInputs &)>>(&rhea::Model::hidden_states));
LINKS(static_cast<Member<rhea::Model, at::Tensor(const at::Tensor &, KeyValueCache &)>>(&rhea::Model::hidden_states_cached));
LINKS(static_cast<Member<rhea::Model, at::Tensor(const ModelInputs &, PagedKvCache &, PagedKvCache::Sequences)>>(&rhea::Model::hidden_states_cached));
LINKS(static_cast<Member<rhea::Model, bool() const>>(&rhea::Model::supports_positions));
LINKS(static_cast<Member<rhea::Model, const Parameter &() const>>(&rhea::Model::output_weight));
LINKS(static_cast<Member<rhea::Model, at::Tensor(const at::Tensor &) const>>(&rhea::Model::logits));
LINKS(static_cast<Member<rhea::Model, at::Tensor(const ModelInputs &, const at::Tensor &)>>(&rhea::Model::loss_sum));
LINKS(static_cast<Member<rhea::Model, at::Tensor(const ModelInputs &, const at::Tensor &)>>(&rhea::Model::token_logprobs));
LINKS(static_cast<Member<rhea::Model, const ModelShape &() const>>(&rhea::Model::shape));
LINKS(static_cast<Member<rhea::Model, std::deque<Parameter> &()>>(&rhea::Model::parameters));
LINKS(static_cast<Member<rhea::Model, const std::deque<Parameter> &() const>>(&rhea::Model::parameters));
LINKS(static_cast<Member<rhea::Model, std::int64_t() const>>(&rhea::Model::num_parameters));
LINKS(static_cast<Member<rhea::Model, std::deque<Linear> &()>>(&rhea::Model::linears));
LINKS(static_cast<Member<rhea::Model, const std::deque<Linear> &() const>>(&rhea::Model::linears));
LINKS(static_cast<Member<rhea::Model, std::int64_t(std::int64_t) const>>(&rhea::Model::flops_per_token));
LINKS(static_cast<Member<rhea::Model, std::int64_t(std::int64_t) const>>(&rhea::Model::causal_flops_per_token));
LINKS(static_cast<Member<rhea::Model, Parameter &(std::string, std::vector<std::int64_t>, Initializer)>>(&rhea::Model::add_parameter));
LINKS(static_cast<Member<rhea::Model, void(at::Device, std::uint64_t)>>(&rhea::Model::materialize));
LINKS(static_cast<Member<rhea::Model, at::ScalarType() const>>(&rhea::Model::compute_dtype));
LINKS(static_cast<Member<rhea::Model, void(at::ScalarType)>>(&rhea::Model::set_compute_dtype));
LINKS(static_cast<Member<rhea::Model, at::Device() const>>(&rhea::Model::device));
SAME(rhea::Model::Body, std::function<at::Tensor (const at::Tensor &)>);
SAME(rhea::Model::Around, std::function<at::Tensor (std::int64_t, const rhea::Model::Body &, const at::Tensor &)>);
LINKS(static_cast<Member<rhea::Model, void(rhea::Model::Around)>>(&rhea::Model::set_around));
LINKS(static_cast<Member<rhea::Model, std::int64_t(const Parameter &) const>>(&rhea::Model::unit_of));
LINKS(static_cast<Member<rhea::Model, const Parameter &() const>>(&rhea::Model::input_embedding));
static_assert(sizeof(rhea::Model::Context) > 0);
SAME(decltype(rhea::Model::Context::document_starts), at::Tensor);
SAME(decltype(rhea::Model::Context::cache), KeyValueCache *);
LINKS(static_cast<Member<rhea::Model::Context, std::int64_t() const>>(&rhea::Model::Context::first_position));
SAME(decltype(rhea::Model::Context::positions), at::Tensor);
SAME(decltype(rhea::Model::Context::num_positions), std::int64_t);
SAME(decltype(rhea::Model::Context::attention), std::function<at::Tensor (std::int64_t, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>);
SAME(decltype(rhea::Model::Context::output_tokens), at::Tensor);
SAME(decltype(rhea::Model::Context::batch), std::int64_t);
SAME(decltype(rhea::Model::Context::seq), std::int64_t);
SAME(decltype(rhea::Model::Context::tokens), at::Tensor);
SAME(decltype(rhea::Model::Context::recurrent), std::vector<RecurrentSegment>);
SAME(decltype(rhea::Model::Context::auxiliary_loss), std::shared_ptr<AuxiliaryLoss>);
SAME(decltype(rhea::Model::Context::handover), std::shared_ptr<Handover>);
VALID(rhea::Model::Context{.document_starts = value<at::Tensor>(), .cache = value<KeyValueCache *>(), .positions = value<at::Tensor>(), .num_positions = value<std::int64_t>(), .attention = value<std::function<at::Tensor (std::int64_t, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(), .output_tokens = value<at::Tensor>(), .batch = value<std::int64_t>(), .seq = value<std::int64_t>(), .tokens = value<at::Tensor>(), .recurrent = value<std::vector<RecurrentSegment>>(), .auxiliary_loss = value<std::shared_ptr<AuxiliaryLoss>>(), .handover = value<std::shared_ptr<Handover>>()});
LINKS(static_cast<Pointer<at::Tensor(std::int64_t, const at::Tensor &, const at::Tensor &, const at::Tensor &, const rhea::Model::Context &, std::int64_t)>>(&rhea::Model::attend));
VALID(rhea::Model::attend(value<std::int64_t>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const rhea::Model::Context &>()));
SAME(rhea::Model::Block, std::function<at::Tensor (const ops::Recomputable &)>);
static_assert(sizeof(rhea::Model::HeadInputs) > 0);
SAME(decltype(rhea::Model::HeadInputs::hidden), at::Tensor);
SAME(decltype(rhea::Model::HeadInputs::head), ops::Weight);
SAME(decltype(rhea::Model::HeadInputs::labels), at::Tensor);
SAME(decltype(rhea::Model::HeadInputs::is_per_token), bool);
VALID(rhea::Model::HeadInputs{.hidden = value<at::Tensor>(), .head = value<ops::Weight>(), .labels = value<at::Tensor>(), .is_per_token = value<bool>()});
SAME(rhea::Model::Head, std::function<at::Tensor (const rhea::Model::HeadInputs &)>);
static_assert(sizeof(rhea::Model::Hooks) > 0);
SAME(decltype(rhea::Model::Hooks::before_forward), std::function<void (at::Tensor &, rhea::Model::Context &)>);
SAME(decltype(rhea::Model::Hooks::part), std::function<at::Tensor (std::int64_t, const at::Tensor &, const rhea::Model::Context &, const rhea::Model::Body &)>);
SAME(decltype(rhea::Model::Hooks::block), std::function<at::Tensor (const ops::Recomputable &, const rhea::Model::Context &, const rhea::Model::Block &)>);
SAME(decltype(rhea::Model::Hooks::head), std::function<at::Tensor (const rhea::Model::HeadInputs &, const rhea::Model::Head &)>);
SAME(decltype(rhea::Model::Hooks::full_head), std::function<ops::Weight (const ops::Weight &)>);
SAME(decltype(rhea::Model::Hooks::allows_prefix_sharing), bool);
VALID(rhea::Model::Hooks{.before_forward = value<std::function<void (at::Tensor &, rhea::Model::Context &)>>(), .part = value<std::function<at::Tensor (std::int64_t, const at::Tensor &, const rhea::Model::Context &, const rhea::Model::Body &)>>(), .block = value<std::function<at::Tensor (const ops::Recomputable &, const rhea::Model::Context &, const rhea::Model::Block &)>>(), .head = value<std::function<at::Tensor (const rhea::Model::HeadInputs &, const rhea::Model::Head &)>>(), .full_head = value<std::function<ops::Weight (const ops::Weight &)>>(), .allows_prefix_sharing = value<bool>()});
LINKS(static_cast<Member<rhea::Model, std::vector<rhea::Model::Hooks> &()>>(&rhea::Model::hooks));
LINKS(static_cast<Member<rhea::Model, std::string(Parallelism) const>>(&rhea::Model::why_unsupported));
LINKS(static_cast<Member<rhea::Model, void(std::int64_t)>>(&rhea::Model::set_recompute_every));
struct SubclassOfModel : rhea::Model {
  bool supports_positions() const override;
  const Parameter & output_weight() const override;
  const Parameter & input_embedding() const override;
  std::string why_unsupported(Parallelism) const override;
  void begin_forward(const rhea::Model::Context &) override;
  ops::TiedEmbedding embed(const at::Tensor &, const rhea::Model::Context &) override;
  at::Tensor run_layer(std::int64_t, const at::Tensor &, const rhea::Model::Context &) override;
  at::Tensor final_norm(const at::Tensor &) const override;
  const Parameter * lookup_table() const override;
  SubclassOfModel(ModelShape p0) : rhea::Model(std::forward<decltype(p0)>(p0)) {}
  LINKS(static_cast<Member<rhea::Model, Linear &(const std::string &, std::int64_t, std::int64_t, Initializer, bool)>>(&SubclassOfModel::add_linear));
  VALID(value<SubclassOfModel&>().SubclassOfModel::add_linear(value<const std::string &>(), value<std::int64_t>(), value<std::int64_t>(), value<Initializer>()));
  LINKS(static_cast<Member<rhea::Model, void(std::optional<std::int64_t>)>>(&SubclassOfModel::begin_unit));
  LINKS(static_cast<Member<rhea::Model, at::Tensor(const ops::Recomputable &, const rhea::Model::Context &, const rhea::Model::Block &) const>>(&SubclassOfModel::run_block));
  LINKS(static_cast<Member<rhea::Model, at::Tensor(std::int64_t, const at::Tensor &, const rhea::Model::Context &) const>>(&SubclassOfModel::needed_tokens));
};
static_assert(!std::is_abstract_v<SubclassOfModel>);
static_assert(sizeof(rhea::RecurrentState) > 0);
SAME(decltype(rhea::RecurrentState::length), std::int64_t);
SAME(decltype(rhea::RecurrentState::tensors), std::map<std::int64_t, at::Tensor>);
LINKS(static_cast<Member<rhea::RecurrentState, void(std::int64_t, std::int64_t)>>(&rhea::RecurrentState::advance));
VALID(rhea::RecurrentState{.length = value<std::int64_t>(), .tensors = value<std::map<std::int64_t, at::Tensor>>()});
static_assert(sizeof(rhea::PagedKvCache) > 0);
SAME(rhea::PagedKvCache::Sequences, std::span<const std::span<const std::int32_t>>);
LINKS(static_cast<Member<rhea::PagedKvCache, void(rhea::PagedKvCache::Sequences, const at::Tensor &, const at::Tensor &)>>(&rhea::PagedKvCache::begin_pass));
LINKS(static_cast<Member<rhea::PagedKvCache, at::Tensor(std::int64_t, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(&rhea::PagedKvCache::attend));
LINKS(static_cast<Member<rhea::PagedKvCache, std::vector<RecurrentSegment>(rhea::PagedKvCache::Sequences)>>(&rhea::PagedKvCache::advance_states));
LINKS(static_cast<Member<rhea::PagedKvCache, void(at::Tensor &, const at::Tensor &) const>>(&rhea::PagedKvCache::store));
static_assert(sizeof(rhea::Linear) > 0);
SAME(decltype(rhea::Linear::name), std::string);
SAME(decltype(rhea::Linear::weight), Parameter *);
SAME(decltype(rhea::Linear::bias), Parameter *);
SAME(decltype(rhea::Linear::addition), std::shared_ptr<const ops::LowRank>);
SAME(decltype(rhea::Linear::split), TensorSplit);
SAME(decltype(rhea::Linear::fused), std::int64_t);
SAME(decltype(rhea::Linear::slice), int);
SAME(decltype(rhea::Linear::slices), int);
LINKS(static_cast<Member<rhea::Linear, at::Tensor(const ops::Recomputable &) const>>(&rhea::Linear::operator()));
LINKS(static_cast<Member<rhea::Linear, at::Tensor(const ops::Recomputable &) const>>(&rhea::Linear::run_slice));
VALID(rhea::Linear{.name = value<std::string>(), .weight = value<Parameter *>(), .bias = value<Parameter *>(), .addition = value<std::shared_ptr<const ops::LowRank>>(), .split = value<TensorSplit>(), .fused = value<std::int64_t>(), .slice = value<int>(), .slices = value<int>()});
static_assert(sizeof(rhea::RecurrentSegment) > 0);
SAME(decltype(rhea::RecurrentSegment::first), std::int64_t);
SAME(decltype(rhea::RecurrentSegment::tokens), std::int64_t);
SAME(decltype(rhea::RecurrentSegment::state), RecurrentState *);
VALID(rhea::RecurrentSegment{.first = value<std::int64_t>(), .tokens = value<std::int64_t>(), .state = value<RecurrentState *>()});
VALID(rhea::TensorSplit::kNone);
VALID(rhea::TensorSplit::kColumnwise);
VALID(rhea::TensorSplit::kRowwise);
}
namespace rhea::ops {
static_assert(sizeof(rhea::ops::LowRank) > 0);
SAME(decltype(rhea::ops::LowRank::down), at::Tensor);
SAME(decltype(rhea::ops::LowRank::up), at::Tensor);
SAME(decltype(rhea::ops::LowRank::scale), double);
SAME(decltype(rhea::ops::LowRank::dropout), Dropout);
SAME(decltype(rhea::ops::LowRank::magnitude), std::shared_ptr<const Magnitude>);
VALID(rhea::ops::LowRank{.down = value<at::Tensor>(), .up = value<at::Tensor>(), .scale = value<double>(), .dropout = value<Dropout>(), .magnitude = value<std::shared_ptr<const Magnitude>>()});
static_assert(sizeof(rhea::ops::Dropout) > 0);
SAME(decltype(rhea::ops::Dropout::probability), double);
SAME(decltype(rhea::ops::Dropout::row_keys), std::vector<std::uint64_t>);
VALID(rhea::ops::Dropout{.probability = value<double>(), .row_keys = value<std::vector<std::uint64_t>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 59)
#include <rhea/ops/attention.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(&rhea::ops::causal_attention));
VALID(rhea::ops::causal_attention(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(&rhea::ops::cached_attention));
VALID(rhea::ops::cached_attention(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 60)
#include <rhea/ops/cross_entropy.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, std::int64_t)>>(&rhea::ops::linear_cross_entropy));
VALID(rhea::ops::linear_cross_entropy(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, std::int64_t)>>(&rhea::ops::token_logprobs));
VALID(rhea::ops::token_logprobs(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>()));
static_assert(sizeof(rhea::ops::VocabularySlice) > 0);
SAME(decltype(rhea::ops::VocabularySlice::first), std::int64_t);
SAME(decltype(rhea::ops::VocabularySlice::total), std::int64_t);
SAME(decltype(rhea::ops::VocabularySlice::ranks), int);
SAME(decltype(rhea::ops::VocabularySlice::all_gather), std::function<at::Tensor (const at::Tensor &)>);
VALID(rhea::ops::VocabularySlice{.first = value<std::int64_t>(), .total = value<std::int64_t>(), .ranks = value<int>(), .all_gather = value<std::function<at::Tensor (const at::Tensor &)>>()});
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, const VocabularySlice &, std::int64_t)>>(&rhea::ops::linear_cross_entropy));
VALID(rhea::ops::linear_cross_entropy(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>(), value<const VocabularySlice &>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const Weight &, const at::Tensor &, const VocabularySlice &, std::int64_t)>>(&rhea::ops::token_logprobs));
VALID(rhea::ops::token_logprobs(value<const at::Tensor &>(), value<const Weight &>(), value<const at::Tensor &>(), value<const VocabularySlice &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 61)
#include <rhea/ops/device/host_copy.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, at::Device)>>(&rhea::ops::to_device));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &)>>(&rhea::ops::with_host_copy));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &)>>(&rhea::ops::on_host));
LINKS(static_cast<Pointer<std::any *(const at::Tensor &)>>(&rhea::ops::derived_slot));
}
#endif

#if (!defined(SECTION) || SECTION == 62)
#include <rhea/ops/gradient.h>
namespace rhea::ops {
SAME(rhea::ops::Backward, std::function<std::vector<at::Tensor> (at::TensorList)>);
LINKS(static_cast<Pointer<bool(at::TensorList)>>(&rhea::ops::needs_gradient));
LINKS(static_cast<Pointer<bool()>>(&rhea::ops::is_inference));
LINKS(static_cast<Pointer<std::vector<at::Tensor>(const char *, at::TensorList, std::vector<at::Tensor>, Backward)>>(&rhea::ops::with_gradient));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, std::function<void ()>)>>(&rhea::ops::when_backward));
static_assert(sizeof(rhea::ops::Recomputable) > 0);
SAME(decltype(rhea::ops::Recomputable::tensor), at::Tensor);
SAME(decltype(rhea::ops::Recomputable::recompute), std::function<at::Tensor ()>);
LINKS(&construct<rhea::ops::Recomputable, at::Tensor, std::function<at::Tensor ()>>);
VALID(new rhea::ops::Recomputable(value<at::Tensor>()));
LINKS(static_cast<Member<rhea::ops::Recomputable, const at::Tensor &() const>>(&rhea::ops::Recomputable::operator const at::Tensor &));
LINKS(static_cast<Pointer<Recomputable(const char *, at::TensorList, const std::function<at::Tensor ()> &, Backward)>>(&rhea::ops::recomputable));
LINKS(static_cast<Pointer<at::Tensor(std::function<at::Tensor (const at::Tensor &)>, const at::Tensor &)>>(&rhea::ops::checkpoint));
}
#endif

#if (!defined(SECTION) || SECTION == 63)
#include <rhea/ops/kl_divergence.h>
namespace rhea::ops {
static_assert(sizeof(rhea::ops::LazyLogits) > 0);
SAME(decltype(rhea::ops::LazyLogits::hidden), at::Tensor);
SAME(decltype(rhea::ops::LazyLogits::head), Weight);
VALID(rhea::ops::LazyLogits{.hidden = value<at::Tensor>(), .head = value<Weight>()});
static_assert(sizeof(rhea::ops::KlOptions) > 0);
SAME(decltype(rhea::ops::KlOptions::is_reverse), bool);
SAME(decltype(rhea::ops::KlOptions::temperature), double);
VALID(rhea::ops::KlOptions{.is_reverse = value<bool>(), .temperature = value<double>()});
static_assert(sizeof(rhea::ops::KlDivergence) > 0);
SAME(decltype(rhea::ops::KlDivergence::loss), at::Tensor);
SAME(decltype(rhea::ops::KlDivergence::forward), at::Tensor);
SAME(decltype(rhea::ops::KlDivergence::reverse), at::Tensor);
VALID(rhea::ops::KlDivergence{.loss = value<at::Tensor>(), .forward = value<at::Tensor>(), .reverse = value<at::Tensor>()});
LINKS(static_cast<Pointer<KlDivergence(const LazyLogits &, const LazyLogits &, const at::Tensor &, const KlOptions &)>>(&rhea::ops::linear_kl_divergence));
}
#endif

#if (!defined(SECTION) || SECTION == 64)
#include <rhea/ops/linear.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<at::Tensor(const Recomputable &, const Weight &, const at::Tensor &, const LowRank *)>>(&rhea::ops::linear));
VALID(rhea::ops::linear(value<const Recomputable &>(), value<const Weight &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 65)
#include <rhea/ops/norm.h>
namespace rhea::ops {
LINKS(static_cast<Pointer<Recomputable(const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::rms_norm));
LINKS(static_cast<Pointer<Recomputable(const at::Tensor &, const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::layer_norm));
}
#endif

#if (!defined(SECTION) || SECTION == 66)
#include <rhea/ops/reference.h>
namespace rhea::ops::reference {
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::causal_attention));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::reference::rms_norm));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, double)>>(&rhea::ops::reference::layer_norm));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &)>>(&rhea::ops::reference::gelu_tanh));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t, RopeLayout)>>(&rhea::ops::reference::rotary_embedding));
VALID(rhea::ops::reference::rotary_embedding(value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<const at::Tensor &>(), value<std::int64_t>()));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::swiglu));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::linear));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &, const at::Tensor &, std::int64_t)>>(&rhea::ops::reference::linear_cross_entropy));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, const at::Tensor &)>>(&rhea::ops::reference::embedding));
}
#endif

#if (!defined(SECTION) || SECTION == 67)
#include <rhea/optim/clip.h>
namespace rhea {
LINKS(static_cast<Pointer<std::vector<at::Tensor>(std::span<const NamedTensor>)>>(&rhea::gradients_of));
LINKS(static_cast<Pointer<at::Tensor(at::TensorList, double)>>(&rhea::total_norm));
VALID(rhea::total_norm(value<at::TensorList>()));
LINKS(static_cast<Pointer<at::Tensor(at::TensorList, double)>>(&rhea::part_of_norm));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &, double)>>(&rhea::norm_from_parts));
LINKS(static_cast<Pointer<void(at::TensorList, double, double)>>(&rhea::clip_));
LINKS(static_cast<Pointer<void(at::TensorList, double, double)>>(&rhea::clip_shard_));
LINKS(static_cast<Pointer<bool(at::TensorList, double)>>(&rhea::is_norm_type));
LINKS(static_cast<Pointer<at::Tensor(at::TensorList, double)>>(&rhea::clip_));
}
#endif

#if (!defined(SECTION) || SECTION == 68)
#include <rhea/optim/lr_schedule.h>
namespace rhea {
static_assert(sizeof(rhea::LrScheduleOptions) > 0);
SAME(decltype(rhea::LrScheduleOptions::warmup_steps), std::int64_t);
SAME(decltype(rhea::LrScheduleOptions::decay_ratio), std::optional<double>);
SAME(decltype(rhea::LrScheduleOptions::decay_type), std::string);
SAME(decltype(rhea::LrScheduleOptions::min_lr_factor), double);
SAME(decltype(rhea::LrScheduleOptions::follows_run), bool);
VALID(rhea::LrScheduleOptions{.warmup_steps = value<std::int64_t>(), .decay_ratio = value<std::optional<double>>(), .decay_type = value<std::string>(), .min_lr_factor = value<double>(), .follows_run = value<bool>()});
static_assert(sizeof(rhea::LrSchedule) > 0);
LINKS(&construct<rhea::LrSchedule, const LrScheduleOptions &, std::int64_t>);
LINKS(static_cast<Member<rhea::LrSchedule, double(std::int64_t) const>>(&rhea::LrSchedule::factor));
LINKS(static_cast<Member<rhea::LrSchedule, bool() const>>(&rhea::LrSchedule::follows_run));
LINKS(static_cast<Member<rhea::LrSchedule, void(std::int64_t)>>(&rhea::LrSchedule::set_total_steps));
LINKS(static_cast<Member<rhea::LrSchedule, std::int64_t(std::int64_t) const>>(&rhea::LrSchedule::first_decaying_step));
}
#endif

#if (!defined(SECTION) || SECTION == 69)
#include <rhea/optim/named_tensor.h>
namespace rhea {
static_assert(sizeof(rhea::NamedTensor) > 0);
SAME(decltype(rhea::NamedTensor::name), std::string);
SAME(decltype(rhea::NamedTensor::tensor), at::Tensor);
VALID(rhea::NamedTensor{.name = value<std::string>(), .tensor = value<at::Tensor>()});
SAME(rhea::TensorMap, std::map<std::string, at::Tensor>);
SAME(rhea::ShapeMap, std::map<std::string, std::vector<std::int64_t>>);
LINKS(static_cast<Pointer<void(const ShapeMap &, const ShapeMap &, std::string_view)>>(&rhea::require_same_shapes));
LINKS(static_cast<Pointer<void(const TensorMap &, std::span<const NamedTensor>, std::string_view)>>(&rhea::check_and_copy));
}
#endif

#if (!defined(SECTION) || SECTION == 70)
#include <rhea/optim/optimizer.h>
namespace rhea {
static_assert(sizeof(rhea::GroupUpdate) > 0);
SAME(decltype(rhea::GroupUpdate::names), std::vector<std::string_view>);
SAME(decltype(rhea::GroupUpdate::parameters), std::vector<at::Tensor>);
SAME(decltype(rhea::GroupUpdate::gradients), std::vector<at::Tensor>);
SAME(decltype(rhea::GroupUpdate::state), std::vector<std::vector<at::Tensor>>);
SAME(decltype(rhea::GroupUpdate::step), at::Tensor);
SAME(decltype(rhea::GroupUpdate::lr), double);
SAME(decltype(rhea::GroupUpdate::weight_decay), double);
VALID(rhea::GroupUpdate{.names = value<std::vector<std::string_view>>(), .parameters = value<std::vector<at::Tensor>>(), .gradients = value<std::vector<at::Tensor>>(), .state = value<std::vector<std::vector<at::Tensor>>>(), .step = value<at::Tensor>(), .lr = value<double>(), .weight_decay = value<double>()});
static_assert(sizeof(rhea::UpdateRule) > 0);
LINKS(static_cast<Member<rhea::UpdateRule, std::vector<std::string>() const>>(&rhea::UpdateRule::state_names));
LINKS(static_cast<Member<rhea::UpdateRule, void(const GroupUpdate &) const>>(&rhea::UpdateRule::apply));
LINKS(static_cast<Member<rhea::UpdateRule, bool(std::string_view) const>>(&rhea::UpdateRule::is_shardable));
LINKS(static_cast<Member<rhea::UpdateRule, bool(std::string_view) const>>(&rhea::UpdateRule::is_per_parameter));
struct SubclassOfUpdateRule : rhea::UpdateRule {
  std::vector<std::string> state_names() const override;
  void apply(const GroupUpdate &) const override;
  bool is_shardable(std::string_view) const override;
  bool is_per_parameter(std::string_view) const override;
};
static_assert(!std::is_abstract_v<SubclassOfUpdateRule>);
static_assert(sizeof(rhea::ParameterGroup) > 0);
SAME(decltype(rhea::ParameterGroup::rule), std::shared_ptr<const UpdateRule>);
SAME(decltype(rhea::ParameterGroup::parameters), std::vector<NamedTensor>);
SAME(decltype(rhea::ParameterGroup::weight_decay), double);
SAME(decltype(rhea::ParameterGroup::lr_scale), double);
VALID(rhea::ParameterGroup{.rule = value<std::shared_ptr<const UpdateRule>>(), .parameters = value<std::vector<NamedTensor>>(), .weight_decay = value<double>(), .lr_scale = value<double>()});
static_assert(sizeof(rhea::Optimizer) > 0);
LINKS(&construct<rhea::Optimizer, std::vector<ParameterGroup>>);
LINKS(static_cast<Member<rhea::Optimizer, void(double)>>(&rhea::Optimizer::step));
LINKS(static_cast<Member<rhea::Optimizer, void()>>(&rhea::Optimizer::zero_grad));
LINKS(static_cast<Member<rhea::Optimizer, TensorMap() const>>(&rhea::Optimizer::state));
LINKS(static_cast<Member<rhea::Optimizer, void(const TensorMap &)>>(&rhea::Optimizer::load_state));
LINKS(static_cast<Member<rhea::Optimizer, void(const std::vector<std::string> &) const>>(&rhea::Optimizer::require_shardable));
LINKS(static_cast<Member<rhea::Optimizer, void(const std::function<std::shared_ptr<const UpdateRule> (const ParameterGroup &)> &)>>(&rhea::Optimizer::wrap_rules));
static_assert(sizeof(rhea::MuonOptions) > 0);
SAME(decltype(rhea::MuonOptions::momentum), double);
SAME(decltype(rhea::MuonOptions::ns_steps), std::int64_t);
SAME(decltype(rhea::MuonOptions::match_rms_adamw), bool);
SAME(decltype(rhea::MuonOptions::dtype), at::ScalarType);
VALID(rhea::MuonOptions{.momentum = value<double>(), .ns_steps = value<std::int64_t>(), .match_rms_adamw = value<bool>(), .dtype = value<at::ScalarType>()});
static_assert(sizeof(rhea::OptimizerOptions) > 0);
SAME(decltype(rhea::OptimizerOptions::name), std::string);
SAME(decltype(rhea::OptimizerOptions::beta1), double);
SAME(decltype(rhea::OptimizerOptions::beta2), double);
SAME(decltype(rhea::OptimizerOptions::eps), double);
SAME(decltype(rhea::OptimizerOptions::weight_decay), double);
SAME(decltype(rhea::OptimizerOptions::decay), std::string);
SAME(decltype(rhea::OptimizerOptions::momentum), double);
SAME(decltype(rhea::OptimizerOptions::nesterov), bool);
SAME(decltype(rhea::OptimizerOptions::loraplus_lr_ratio), double);
SAME(decltype(rhea::OptimizerOptions::embedding_lr_ratio), double);
SAME(decltype(rhea::OptimizerOptions::muon_lr_ratio), double);
SAME(decltype(rhea::OptimizerOptions::muon), MuonOptions);
VALID(rhea::OptimizerOptions{.name = value<std::string>(), .beta1 = value<double>(), .beta2 = value<double>(), .eps = value<double>(), .weight_decay = value<double>(), .decay = value<std::string>(), .momentum = value<double>(), .nesterov = value<bool>(), .loraplus_lr_ratio = value<double>(), .embedding_lr_ratio = value<double>(), .muon_lr_ratio = value<double>(), .muon = value<MuonOptions>()});
LINKS(static_cast<Pointer<std::shared_ptr<const UpdateRule>(const OptimizerOptions &)>>(&rhea::adamw));
LINKS(static_cast<Pointer<std::shared_ptr<const UpdateRule>(const OptimizerOptions &)>>(&rhea::sgd));
LINKS(static_cast<Pointer<std::shared_ptr<const UpdateRule>(const MuonOptions &)>>(&rhea::muon));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const OptimizerOptions &, std::vector<NamedTensor>)>>(&rhea::build_optimizer));
}
#endif

#if (!defined(SECTION) || SECTION == 71)
#include <rhea/parallel/layout.h>
namespace rhea {
static_assert(sizeof(rhea::Layout) > 0);
LINKS(&construct<rhea::Layout, ProcessGroup &>);
SAME(decltype(rhea::Layout::ranks), ProcessGroup *);
SAME(decltype(rhea::Layout::shards), ProcessGroup *);
SAME(decltype(rhea::Layout::is_first_copy), bool);
SAME(decltype(rhea::Layout::exchange), std::shared_ptr<Exchange>);
SAME(decltype(rhea::Layout::tensor), ProcessGroup *);
SAME(decltype(rhea::Layout::context), ProcessGroup *);
SAME(decltype(rhea::Layout::pipeline), std::shared_ptr<PipelineRunner>);
SAME(decltype(rhea::Layout::full_weights), std::shared_ptr<FullWeights>);
SAME(decltype(rhea::Layout::experts), ProcessGroup *);
SAME(decltype(rhea::Layout::expert_shards), ProcessGroup *);
LINKS(static_cast<Member<rhea::Layout, bool() const>>(&rhea::Layout::is_sharded));
LINKS(static_cast<Member<rhea::Layout, int() const>>(&rhea::Layout::model_parallel_size));
LINKS(static_cast<Member<rhea::Layout, bool() const>>(&rhea::Layout::reports_loss));
LINKS(static_cast<Member<rhea::Layout, int() const>>(&rhea::Layout::loss_copies));
VALID(rhea::Reshard::kDefault);
VALID(rhea::Reshard::kAlways);
VALID(rhea::Reshard::kNever);
static_assert(sizeof(rhea::PipelineOptions) > 0);
SAME(decltype(rhea::PipelineOptions::schedule), std::string);
SAME(decltype(rhea::PipelineOptions::layers_per_stage), std::int64_t);
SAME(decltype(rhea::PipelineOptions::first_stage_less_layers), std::int64_t);
SAME(decltype(rhea::PipelineOptions::last_stage_less_layers), std::int64_t);
VALID(rhea::PipelineOptions{.schedule = value<std::string>(), .layers_per_stage = value<std::int64_t>(), .first_stage_less_layers = value<std::int64_t>(), .last_stage_less_layers = value<std::int64_t>()});
static_assert(sizeof(rhea::ParallelOptions) > 0);
SAME(decltype(rhea::ParallelOptions::reshard_after_forward), Reshard);
SAME(decltype(rhea::ParallelOptions::accumulate_unsharded), bool);
SAME(decltype(rhea::ParallelOptions::pipeline), PipelineOptions);
VALID(rhea::ParallelOptions{.reshard_after_forward = value<Reshard>(), .accumulate_unsharded = value<bool>(), .pipeline = value<PipelineOptions>()});
static_assert(sizeof(rhea::ModelParallelDegrees) > 0);
SAME(decltype(rhea::ModelParallelDegrees::tensor), int);
SAME(decltype(rhea::ModelParallelDegrees::pipeline), int);
SAME(decltype(rhea::ModelParallelDegrees::context), int);
SAME(decltype(rhea::ModelParallelDegrees::expert), int);
VALID(rhea::ModelParallelDegrees{.tensor = value<int>(), .pipeline = value<int>(), .context = value<int>(), .expert = value<int>()});
LINKS(static_cast<Pointer<void(const Model &, const ModelParallelDegrees &, const PipelineOptions &)>>(&rhea::check_parallelism));
LINKS(static_cast<Pointer<Layout(Model &, const World &, const Mesh &, const ParallelOptions &)>>(&rhea::parallelize));
static_assert(sizeof(rhea::ParallelGroups) > 0);
SAME(decltype(rhea::ParallelGroups::ranks), ProcessGroup &);
SAME(decltype(rhea::ParallelGroups::shards), ProcessGroup &);
SAME(decltype(rhea::ParallelGroups::replicas), ProcessGroup &);
SAME(decltype(rhea::ParallelGroups::tensor), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::context), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::pipeline), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::experts), ProcessGroup *);
SAME(decltype(rhea::ParallelGroups::expert_shards), ProcessGroup *);
VALID(rhea::ParallelGroups{.ranks = value<ProcessGroup &>(), .shards = value<ProcessGroup &>(), .replicas = value<ProcessGroup &>(), .tensor = value<ProcessGroup *>(), .context = value<ProcessGroup *>(), .pipeline = value<ProcessGroup *>(), .experts = value<ProcessGroup *>(), .expert_shards = value<ProcessGroup *>()});
LINKS(static_cast<Pointer<ParallelGroups(ProcessGroup &, const Mesh &)>>(&rhea::parallel_groups));
LINKS(static_cast<Pointer<Layout(Model &, const ParallelGroups &, const ParallelOptions &)>>(&rhea::parallelize));
LINKS(static_cast<Pointer<void(const Layout &, bool)>>(&rhea::begin_microbatch));
LINKS(static_cast<Pointer<void(const Layout &, Model &, bool)>>(&rhea::end_microbatch));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::begin_pipelined_step));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::abandon_microbatch));
LINKS(static_cast<Pointer<bool(const Parameter &)>>(&rhea::is_split));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::gather_weights));
LINKS(static_cast<Pointer<void(const Layout &)>>(&rhea::release_weights));
}
#endif

#if (!defined(SECTION) || SECTION == 72)
#include <rhea/parallel/schedule.h>
namespace rhea {
static_assert(sizeof(rhea::PipelineStage) > 0);
SAME(decltype(rhea::PipelineStage::first_part), std::int64_t);
SAME(decltype(rhea::PipelineStage::end_part), std::int64_t);
LINKS(static_cast<Member<rhea::PipelineStage, bool(std::int64_t) const>>(&rhea::PipelineStage::has));
VALID(rhea::PipelineStage{.first_part = value<std::int64_t>(), .end_part = value<std::int64_t>()});
LINKS(static_cast<Pointer<std::vector<PipelineStage>(std::int64_t, int, const PipelineOptions &)>>(&rhea::split_into_stages));
static_assert(sizeof(rhea::Action) > 0);
SAME(decltype(rhea::Action::is_backward), bool);
SAME(decltype(rhea::Action::stage), int);
SAME(decltype(rhea::Action::microbatch), int);
LINKS(static_cast<Member<rhea::Action, bool(const Action &) const>>(&rhea::Action::operator==));
VALID(rhea::Action{.is_backward = value<bool>(), .stage = value<int>(), .microbatch = value<int>()});
SAME(rhea::Schedule, std::vector<std::vector<Action>>);
LINKS(static_cast<Pointer<Schedule(const std::string &, int, int, int)>>(&rhea::build_schedule));
LINKS(static_cast<Pointer<Schedule(Schedule)>>(&rhea::without_backward));
static_assert(sizeof(rhea::Timeline) > 0);
SAME(decltype(rhea::Timeline::stages), int);
SAME(decltype(rhea::Timeline::starts), std::vector<double>);
SAME(decltype(rhea::Timeline::bubble), double);
LINKS(static_cast<Member<rhea::Timeline, double(const Action &) const>>(&rhea::Timeline::start));
LINKS(static_cast<Member<rhea::Timeline, std::size_t(const Action &) const>>(&rhea::Timeline::index));
VALID(rhea::Timeline{.stages = value<int>(), .starts = value<std::vector<double>>(), .bubble = value<double>()});
LINKS(static_cast<Pointer<Timeline(const Schedule &, std::span<const double>)>>(&rhea::simulate));
LINKS(static_cast<Pointer<double(std::span<const Action>, std::span<const double>)>>(&rhea::peak_in_flight));
}
#endif

#if (!defined(SECTION) || SECTION == 73)
#include <rhea/parallel/sharded_optimizer.h>
namespace rhea {
LINKS(static_cast<Pointer<void(Optimizer &, const Model &, const Layout &)>>(&rhea::shard_optimizer));
}
#endif

#if (!defined(SECTION) || SECTION == 74)
#include <rhea/peft/adapter_folder.h>
namespace rhea {
static_assert(sizeof(rhea::AdapterConfig) > 0);
SAME(decltype(rhea::AdapterConfig::base_revision), std::string);
SAME(decltype(rhea::AdapterConfig::base_model), std::string);
SAME(decltype(rhea::AdapterConfig::dropout), double);
SAME(decltype(rhea::AdapterConfig::has_transposed_weights), bool);
SAME(decltype(rhea::AdapterConfig::has_other_layers), bool);
VALID(rhea::AdapterConfig{.base_revision = value<std::string>(), .base_model = value<std::string>(), .dropout = value<double>(), .has_transposed_weights = value<bool>(), .has_other_layers = value<bool>()});
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::is_adapter_folder));
LINKS(static_cast<Pointer<void(Model &, const std::filesystem::path &, const ModuleNames &)>>(&rhea::load_adapter));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const ModuleNames &, const AdapterConfig &, const std::function<void (const std::filesystem::path &)> &)>>(&rhea::save_adapter));
VALID(rhea::save_adapter(value<const std::filesystem::path &>(), value<const Model &>(), value<const ModuleNames &>(), value<const AdapterConfig &>()));
SAME(rhea::ModuleNames, std::function<ModulePart (const std::string &)>);
static_assert(sizeof(rhea::ModulePart) > 0);
SAME(decltype(rhea::ModulePart::module), std::string);
SAME(decltype(rhea::ModulePart::head_dim), std::int64_t);
SAME(decltype(rhea::ModulePart::layout), ops::RopeLayout);
SAME(decltype(rhea::ModulePart::order), at::Tensor);
SAME(decltype(rhea::ModulePart::order_dim), std::int64_t);
VALID(rhea::ModulePart{.module = value<std::string>(), .head_dim = value<std::int64_t>(), .layout = value<ops::RopeLayout>(), .order = value<at::Tensor>(), .order_dim = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 75)
#include <rhea/peft/dropout.h>
namespace rhea {
static_assert(sizeof(rhea::AdapterDropout) > 0);
LINKS(&construct<rhea::AdapterDropout, Model &, double, std::uint64_t, std::int64_t>);
LINKS(static_cast<Member<rhea::AdapterDropout, void(std::span<const std::uint64_t>)>>(&rhea::AdapterDropout::begin_rows));
namespace by_name { using rhea::with_dropout; }
}
#endif

#if (!defined(SECTION) || SECTION == 76)
#include <rhea/peft/lora.h>
namespace rhea {
static_assert(sizeof(rhea::LoraOptions) > 0);
SAME(decltype(rhea::LoraOptions::rank), std::int64_t);
SAME(decltype(rhea::LoraOptions::alpha), double);
SAME(decltype(rhea::LoraOptions::rank_stabilized), bool);
SAME(decltype(rhea::LoraOptions::targets), std::vector<std::string>);
SAME(decltype(rhea::LoraOptions::use_dora), bool);
VALID(rhea::LoraOptions{.rank = value<std::int64_t>(), .alpha = value<double>(), .rank_stabilized = value<bool>(), .targets = value<std::vector<std::string>>(), .use_dora = value<bool>()});
LINKS(static_cast<Pointer<void(Model &, const LoraOptions &, std::uint64_t)>>(&rhea::add_lora));
LINKS(static_cast<Pointer<void(Model &)>>(&rhea::freeze));
LINKS(static_cast<Pointer<bool(const Linear &, const std::vector<std::string> &)>>(&rhea::gets_lora));
LINKS(static_cast<Pointer<void(Model &, Linear &, std::int64_t, double, std::optional<std::uint64_t>)>>(&rhea::attach_lora));
LINKS(static_cast<Pointer<at::Tensor(Model &, Linear &)>>(&rhea::attach_magnitude));
LINKS(static_cast<Pointer<void(Model &, at::ScalarType)>>(&rhea::merge_lora));
}
#endif

#if (!defined(SECTION) || SECTION == 77)
#include <rhea/peft/trainable_tokens.h>
namespace rhea {
LINKS(static_cast<Pointer<std::vector<Parameter *>(Model &)>>(&rhea::token_matrices));
LINKS(static_cast<Pointer<std::vector<std::int32_t>(const ops::Weight &, std::span<const std::int32_t>)>>(&rhea::untrained_tokens));
LINKS(static_cast<Pointer<void(Model &, Parameter &, std::span<const std::int32_t>)>>(&rhea::add_token_rows));
LINKS(static_cast<Pointer<std::vector<std::int32_t>(const Parameter &)>>(&rhea::token_row_ids));
LINKS(static_cast<Pointer<bool(const Model &)>>(&rhea::has_token_rows));
LINKS(static_cast<Pointer<void(Model &, at::ScalarType)>>(&rhea::merge_token_rows));
}
#endif

#if (!defined(SECTION) || SECTION == 78)
#include <rhea/pretrained/adapter.h>
namespace rhea {
LINKS(static_cast<Pointer<ModuleNames(const Model &, const Pretrained &)>>(&rhea::transformers_names));
LINKS(static_cast<Pointer<void(Model &, const Pretrained &)>>(&rhea::load_adapter));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, at::ScalarType, at::Device, std::int64_t)>>(&rhea::load_model));
VALID(rhea::load_model(value<const Pretrained &>(), value<at::ScalarType>(), value<at::Device>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &, double)>>(&rhea::save_adapter));
VALID(rhea::save_adapter(value<const std::filesystem::path &>(), value<const Model &>(), value<const Pretrained &>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &)>>(&rhea::save_gguf_adapter));
}
#endif

#if (!defined(SECTION) || SECTION == 79)
#include <rhea/pretrained/inference_defaults.h>
namespace rhea {
LINKS(static_cast<Pointer<GenerationDefaults(const Pretrained &)>>(&rhea::sampling_defaults));
LINKS(static_cast<Pointer<std::tm(const Pretrained &)>>(&rhea::prompt_date));
LINKS(static_cast<Pointer<ChatTemplate(const ChatTemplate &, const Pretrained &)>>(&rhea::with_training_defaults));
}
#endif

#if (!defined(SECTION) || SECTION == 80)
#include <rhea/pretrained/pretrained.h>
namespace rhea {
static_assert(sizeof(rhea::WeightSource) > 0);
LINKS(static_cast<Member<rhea::WeightSource, std::vector<std::string>() const>>(&rhea::WeightSource::names));
LINKS(static_cast<Member<rhea::WeightSource, ops::Weight(const std::string &) const>>(&rhea::WeightSource::load));
LINKS(static_cast<Member<rhea::WeightSource, std::string(const std::string &) const>>(&rhea::WeightSource::name_in_file));
struct SubclassOfWeightSource : rhea::WeightSource {
  std::vector<std::string> names() const override;
  ops::Weight load(const std::string &) const override;
  std::string name_in_file(const std::string &) const override;
};
static_assert(!std::is_abstract_v<SubclassOfWeightSource>);
static_assert(sizeof(rhea::GenerationDefaults) > 0);
SAME(decltype(rhea::GenerationDefaults::temperature), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::top_p), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::repetition_penalty), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::top_k), std::optional<std::int64_t>);
SAME(decltype(rhea::GenerationDefaults::min_p), double);
VALID(rhea::GenerationDefaults{.temperature = value<std::optional<double>>(), .top_p = value<std::optional<double>>(), .repetition_penalty = value<std::optional<double>>(), .top_k = value<std::optional<std::int64_t>>(), .min_p = value<double>()});
static_assert(sizeof(rhea::Pretrained) > 0);
SAME(decltype(rhea::Pretrained::name), std::string);
SAME(decltype(rhea::Pretrained::base), std::string);
SAME(decltype(rhea::Pretrained::args), ModelArgs);
SAME(decltype(rhea::Pretrained::sees_images), bool);
SAME(decltype(rhea::Pretrained::config), std::filesystem::path);
SAME(decltype(rhea::Pretrained::tokenizer), std::filesystem::path);
SAME(decltype(rhea::Pretrained::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Pretrained::generation), GenerationDefaults);
SAME(decltype(rhea::Pretrained::generation_config), std::filesystem::path);
SAME(decltype(rhea::Pretrained::weights), std::shared_ptr<const WeightSource>);
SAME(decltype(rhea::Pretrained::adapter), std::filesystem::path);
SAME(decltype(rhea::Pretrained::adds_bos), std::optional<bool>);
SAME(decltype(rhea::Pretrained::system_prompt), std::string);
SAME(decltype(rhea::Pretrained::chat_date), std::string);
SAME(decltype(rhea::Pretrained::pinned_base), std::string);
SAME(decltype(rhea::Pretrained::quantization), std::string);
VALID(rhea::Pretrained{.name = value<std::string>(), .base = value<std::string>(), .args = value<ModelArgs>(), .sees_images = value<bool>(), .config = value<std::filesystem::path>(), .tokenizer = value<std::filesystem::path>(), .end_tokens = value<std::vector<std::int32_t>>(), .generation = value<GenerationDefaults>(), .generation_config = value<std::filesystem::path>(), .weights = value<std::shared_ptr<const WeightSource>>(), .adapter = value<std::filesystem::path>(), .adds_bos = value<std::optional<bool>>(), .system_prompt = value<std::string>(), .chat_date = value<std::string>(), .pinned_base = value<std::string>(), .quantization = value<std::string>()});
LINKS(static_cast<Pointer<bool(const Pretrained &, const Tokenizer &)>>(&rhea::begins_with_bos));
LINKS(static_cast<Pointer<Pretrained(const std::string &)>>(&rhea::open_pretrained));
LINKS(static_cast<Pointer<ModelArgs(const std::string &)>>(&rhea::read_model_args));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, std::int64_t)>>(&rhea::build_model));
VALID(rhea::build_model(value<const Pretrained &>()));
LINKS(static_cast<Pointer<void(Model &, const Pretrained &, at::Device)>>(&rhea::load_weights));
LINKS(static_cast<Pointer<void(Model &)>>(&rhea::train_weights));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &, at::ScalarType)>>(&rhea::save_pretrained));
}
#endif

#if (!defined(SECTION) || SECTION == 81)
#include <rhea/pretrained/provenance.h>
namespace rhea {
SAME(decltype(rhea::kProvenanceName), const char *const);
static_assert(sizeof(rhea::Provenance) > 0);
SAME(decltype(rhea::Provenance::base), std::string);
SAME(decltype(rhea::Provenance::pinned_base), std::string);
SAME(decltype(rhea::Provenance::base_fingerprint), std::string);
SAME(decltype(rhea::Provenance::system_prompt), std::string);
SAME(decltype(rhea::Provenance::chat_date), std::string);
SAME(decltype(rhea::Provenance::stop_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Provenance::trained_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Provenance::data_fingerprint), std::string);
SAME(decltype(rhea::Provenance::quantization), std::string);
VALID(rhea::Provenance{.base = value<std::string>(), .pinned_base = value<std::string>(), .base_fingerprint = value<std::string>(), .system_prompt = value<std::string>(), .chat_date = value<std::string>(), .stop_tokens = value<std::vector<std::int32_t>>(), .trained_tokens = value<std::vector<std::int32_t>>(), .data_fingerprint = value<std::string>(), .quantization = value<std::string>()});
LINKS(static_cast<Pointer<std::string(const Provenance &)>>(&rhea::provenance_json));
LINKS(static_cast<Pointer<std::optional<Provenance>(const std::filesystem::path &)>>(&rhea::read_provenance));
LINKS(static_cast<Pointer<void(const Provenance &, Pretrained &)>>(&rhea::apply_provenance));
LINKS(static_cast<Pointer<std::string(const Pretrained &, bool)>>(&rhea::weights_fingerprint));
LINKS(static_cast<Pointer<std::string(const Model &)>>(&rhea::frozen_fingerprint));
LINKS(static_cast<Pointer<void(const Provenance &, const std::filesystem::path &, const std::string &, const std::string &)>>(&rhea::require_recorded_base));
LINKS(static_cast<Pointer<std::string(const Provenance &, const std::string &)>>(&rhea::base_to_open));
}
#endif

#if (!defined(SECTION) || SECTION == 82)
#include <rhea/pretrained/shared_weights.h>
namespace rhea {
LINKS(static_cast<Pointer<std::optional<Pretrained>(const Pretrained &)>>(&rhea::open_base_model));
LINKS(static_cast<Pointer<bool(const Pretrained &, const Pretrained &)>>(&rhea::has_same_base_weights));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, const Model &)>>(&rhea::load_model_sharing));
}
#endif

#if (!defined(SECTION) || SECTION == 83)
#include <rhea/recipe.h>
#endif

#if (!defined(SECTION) || SECTION == 84)
#include <rhea/serve/engine_loop.h>
namespace rhea::serve {
static_assert(sizeof(rhea::serve::Job) > 0);
static_assert(sizeof(rhea::serve::Job::Finished) > 0);
SAME(decltype(rhea::serve::Job::Finished::reason), FinishReason);
SAME(decltype(rhea::serve::Job::Finished::cached_tokens), std::int64_t);
VALID(rhea::serve::Job::Finished{.reason = value<FinishReason>(), .cached_tokens = value<std::int64_t>()});
static_assert(sizeof(rhea::serve::Job::Event) > 0);
SAME(decltype(rhea::serve::Job::Event::sequence), std::size_t);
SAME(decltype(rhea::serve::Job::Event::what), std::variant<std::vector<ScoredToken>, ScoredToken, rhea::serve::Job::Finished>);
VALID(rhea::serve::Job::Event{.sequence = value<std::size_t>(), .what = value<std::variant<std::vector<ScoredToken>, ScoredToken, rhea::serve::Job::Finished>>()});
LINKS(&construct<rhea::serve::Job, Engine &, std::vector<Request>>);
LINKS(static_cast<Member<rhea::serve::Job, std::vector<rhea::serve::Job::Event>(std::chrono::milliseconds)>>(&rhea::serve::Job::wait));
LINKS(static_cast<Member<rhea::serve::Job, void(std::size_t)>>(&rhea::serve::Job::stop));
LINKS(static_cast<Member<rhea::serve::Job, void()>>(&rhea::serve::Job::abandon));
static_assert(sizeof(rhea::serve::EngineLoop) > 0);
LINKS(&construct<rhea::serve::EngineLoop, std::span<const ServedModel>, std::int64_t>);
LINKS(static_cast<Member<rhea::serve::EngineLoop, void(const std::function<bool ()> &)>>(&rhea::serve::EngineLoop::run));
LINKS(static_cast<Member<rhea::serve::EngineLoop, std::shared_ptr<Job>(const ServedModel &, std::vector<Request>)>>(&rhea::serve::EngineLoop::submit));
LINKS(static_cast<Member<rhea::serve::EngineLoop, void()>>(&rhea::serve::EngineLoop::close));
LINKS(static_cast<Member<rhea::serve::EngineLoop, std::int64_t() const>>(&rhea::serve::EngineLoop::jobs));
LINKS(static_cast<Member<rhea::serve::EngineLoop, std::int64_t() const>>(&rhea::serve::EngineLoop::sequences));
static_assert(sizeof(rhea::serve::ServedModel) > 0);
SAME(decltype(rhea::serve::ServedModel::name), std::string);
SAME(decltype(rhea::serve::ServedModel::base_name), std::string);
SAME(decltype(rhea::serve::ServedModel::tokenizer), std::unique_ptr<Tokenizer>);
SAME(decltype(rhea::serve::ServedModel::adds_bos), bool);
SAME(decltype(rhea::serve::ServedModel::chat), std::optional<ChatFormat>);
SAME(decltype(rhea::serve::ServedModel::no_chat_reason), std::string);
SAME(decltype(rhea::serve::ServedModel::defaults), Request);
SAME(decltype(rhea::serve::ServedModel::vocab_size), std::int64_t);
SAME(decltype(rhea::serve::ServedModel::context), std::int64_t);
SAME(decltype(rhea::serve::ServedModel::model), std::shared_ptr<Model>);
SAME(decltype(rhea::serve::ServedModel::engine), std::unique_ptr<Engine>);
VALID(rhea::serve::ServedModel{.name = value<std::string>(), .base_name = value<std::string>(), .tokenizer = value<std::unique_ptr<Tokenizer>>(), .adds_bos = value<bool>(), .chat = value<std::optional<ChatFormat>>(), .no_chat_reason = value<std::string>(), .defaults = value<Request>(), .vocab_size = value<std::int64_t>(), .context = value<std::int64_t>(), .model = value<std::shared_ptr<Model>>(), .engine = value<std::unique_ptr<Engine>>()});
static_assert(sizeof(rhea::serve::ChatFormat) > 0);
LINKS(&construct<rhea::serve::ChatFormat, ChatTemplate, const Tokenizer &, TemplateVariables>);
LINKS(static_cast<Member<rhea::serve::ChatFormat, std::string(std::vector<jinja::Value>, const jinja::Value &, const TemplateVariables &) const>>(&rhea::serve::ChatFormat::render));
LINKS(static_cast<Member<rhea::serve::ChatFormat, const AnswerEnd &() const>>(&rhea::serve::ChatFormat::answer_end));
LINKS(static_cast<Member<rhea::serve::ChatFormat, const std::string &() const>>(&rhea::serve::ChatFormat::source));
SAME(rhea::serve::TemplateVariables, std::vector<std::pair<std::string, jinja::Value>>);
}
#endif

#if (!defined(SECTION) || SECTION == 85)
#include <rhea/serve/http_server.h>
namespace rhea::serve {
static_assert(sizeof(rhea::serve::HttpServer) > 0);
LINKS(&construct<rhea::serve::HttpServer, const ServeConfig &, std::span<const ServedModel>, EngineLoop &>);
LINKS(static_cast<Member<rhea::serve::HttpServer, const std::string &() const>>(&rhea::serve::HttpServer::url));
}
#endif

#if (!defined(SECTION) || SECTION == 86)
#include <rhea/serve/load_models.h>
namespace rhea::serve {
LINKS(static_cast<Pointer<std::vector<ServedModel>(const ServeConfig &, at::Device)>>(&rhea::serve::load_models));
}
#endif

#if (!defined(SECTION) || SECTION == 87)
#include <rhea/tokenizers/text_stream.h>
namespace rhea {
static_assert(sizeof(rhea::TextStream) > 0);
LINKS(static_cast<Member<rhea::TextStream, std::string(std::string_view)>>(&rhea::TextStream::push));
LINKS(static_cast<Member<rhea::TextStream, std::string()>>(&rhea::TextStream::finish));
LINKS(static_cast<Pointer<std::string(std::string_view)>>(&rhea::to_valid_text));
}
#endif

#if (!defined(SECTION) || SECTION == 88)
#include <rhea/tokenizers/token_decoder.h>
namespace rhea {
static_assert(sizeof(rhea::TokenDecoder) > 0);
LINKS(&construct<rhea::TokenDecoder, const Tokenizer &, std::optional<std::int32_t>>);
VALID(new rhea::TokenDecoder(value<const Tokenizer &>()));
LINKS(static_cast<Member<rhea::TokenDecoder, std::string(std::int32_t)>>(&rhea::TokenDecoder::decode));
}
#endif

#if (!defined(SECTION) || SECTION == 89)
#include <rhea/tokenizers/tokenizer.h>
namespace rhea {
static_assert(sizeof(rhea::LocatedToken) > 0);
SAME(decltype(rhea::LocatedToken::id), std::int32_t);
SAME(decltype(rhea::LocatedToken::span), TextSpan);
SAME(decltype(rhea::LocatedToken::exact), bool);
VALID(rhea::LocatedToken{.id = value<std::int32_t>(), .span = value<TextSpan>(), .exact = value<bool>()});
static_assert(sizeof(rhea::Tokenizer) > 0);
LINKS(static_cast<Member<rhea::Tokenizer, std::vector<std::int32_t>(std::string_view) const>>(&rhea::Tokenizer::encode));
LINKS(static_cast<Member<rhea::Tokenizer, void(std::string_view, std::vector<std::int32_t> &) const>>(&rhea::Tokenizer::encode));
LINKS(static_cast<Member<rhea::Tokenizer, std::vector<LocatedToken>(std::string_view) const>>(&rhea::Tokenizer::encode_located));
LINKS(static_cast<Member<rhea::Tokenizer, std::vector<std::int32_t>(std::string_view) const>>(&rhea::Tokenizer::encode_with_special_tokens));
LINKS(static_cast<Member<rhea::Tokenizer, std::string(std::span<const std::int32_t>, bool) const>>(&rhea::Tokenizer::decode));
VALID(value<rhea::Tokenizer&>().rhea::Tokenizer::decode(value<std::span<const std::int32_t>>()));
LINKS(static_cast<Member<rhea::Tokenizer, std::int64_t() const>>(&rhea::Tokenizer::vocab_size));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>() const>>(&rhea::Tokenizer::bos_id));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>() const>>(&rhea::Tokenizer::eos_id));
LINKS(static_cast<Member<rhea::Tokenizer, bool() const>>(&rhea::Tokenizer::adds_bos));
LINKS(static_cast<Member<rhea::Tokenizer, bool() const>>(&rhea::Tokenizer::published_adds_bos));
LINKS(static_cast<Member<rhea::Tokenizer, bool(std::int32_t) const>>(&rhea::Tokenizer::is_special));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>() const>>(&rhea::Tokenizer::unknown_id));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>(std::string_view) const>>(&rhea::Tokenizer::id_of));
LINKS(static_cast<Member<rhea::Tokenizer, std::string_view(std::int32_t) const>>(&rhea::Tokenizer::token));
LINKS(static_cast<Member<rhea::Tokenizer, const std::string &() const>>(&rhea::Tokenizer::file));
LINKS(static_cast<Member<rhea::Tokenizer, std::uint64_t() const>>(&rhea::Tokenizer::hash));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const std::filesystem::path &)>>(&rhea::load_tokenizer));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &)>>(&rhea::find_tokenizer_file));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &)>>(&rhea::tokenizer_file_in));
}
#endif

#if (!defined(SECTION) || SECTION == 90)
#include <rhea/tokenizers/training/train_bpe.h>
namespace rhea {
static_assert(sizeof(rhea::BpeTrainOptions) > 0);
SAME(decltype(rhea::BpeTrainOptions::vocab_size), std::int64_t);
SAME(decltype(rhea::BpeTrainOptions::special_tokens), std::vector<std::string>);
SAME(decltype(rhea::BpeTrainOptions::pattern), std::string);
SAME(decltype(rhea::BpeTrainOptions::threads), int);
VALID(rhea::BpeTrainOptions{.vocab_size = value<std::int64_t>(), .special_tokens = value<std::vector<std::string>>(), .pattern = value<std::string>(), .threads = value<int>()});
SAME(rhea::NextText, std::function<bool (std::string &)>);
LINKS(static_cast<Pointer<std::string(const NextText &, const BpeTrainOptions &)>>(&rhea::train_bpe));
}
#endif

#if (!defined(SECTION) || SECTION == 91)
#include <rhea/train/answers.h>
namespace rhea {
LINKS(static_cast<Pointer<std::vector<std::vector<std::int32_t>>(DataLoader &, std::int64_t)>>(&rhea::held_out_prompts));
LINKS(static_cast<Pointer<std::string(const Tokenizer &, std::span<const std::int32_t>)>>(&rhea::question_of));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, const Model &)>>(&rhea::load_untuned));
LINKS(static_cast<Pointer<void(const ResultConfig &, Model &, const Pretrained &, const Tokenizer &, DataLoader *)>>(&rhea::print_answers));
LINKS(static_cast<Pointer<void(Pretrained &, const DatasetConfig &, const Dataset &, const Tokenizer &)>>(&rhea::learn_answer_end));
}
#endif

#if (!defined(SECTION) || SECTION == 92)
#include <rhea/train/budget.h>
namespace rhea {
static_assert(sizeof(rhea::Budget) > 0);
SAME(decltype(rhea::Budget::steps), std::int64_t);
SAME(decltype(rhea::Budget::tokens), std::int64_t);
SAME(decltype(rhea::Budget::flops), double);
SAME(decltype(rhea::Budget::seconds), double);
SAME(decltype(rhea::Budget::target_loss), double);
SAME(decltype(rhea::Budget::step_tokens), std::int64_t);
SAME(decltype(rhea::Budget::step_flops), double);
VALID(rhea::Budget{.steps = value<std::int64_t>(), .tokens = value<std::int64_t>(), .flops = value<double>(), .seconds = value<double>(), .target_loss = value<double>(), .step_tokens = value<std::int64_t>(), .step_flops = value<double>()});
LINKS(static_cast<Pointer<bool(const Progress &, const Budget &)>>(&rhea::should_continue_training));
LINKS(static_cast<Pointer<std::string(const Progress &, const Budget &)>>(&rhea::reason_to_stop));
LINKS(static_cast<Pointer<bool(const Progress &, const Budget &)>>(&rhea::has_last_step));
LINKS(static_cast<Pointer<double(const Progress &, const Budget &)>>(&rhea::share_done));
}
#endif

#if (!defined(SECTION) || SECTION == 93)
#include <rhea/train/build.h>
namespace rhea {
LINKS(static_cast<Pointer<WorldOptions(const TrainConfig &)>>(&rhea::world_options));
static_assert(sizeof(rhea::DataParallelDegrees) > 0);
SAME(decltype(rhea::DataParallelDegrees::replicate), int);
SAME(decltype(rhea::DataParallelDegrees::shard), int);
LINKS(static_cast<Member<rhea::DataParallelDegrees, int() const>>(&rhea::DataParallelDegrees::size));
LINKS(static_cast<Member<rhea::DataParallelDegrees, int(int) const>>(&rhea::DataParallelDegrees::fsdp_size));
VALID(rhea::DataParallelDegrees{.replicate = value<int>(), .shard = value<int>()});
LINKS(static_cast<Pointer<DataParallelDegrees(const ParallelismConfig &, int)>>(&rhea::data_parallel_degrees));
LINKS(static_cast<Pointer<ModelParallelDegrees(const ParallelismConfig &)>>(&rhea::model_parallel_degrees));
LINKS(static_cast<Pointer<Mesh(const World &, const ParallelismConfig &)>>(&rhea::build_mesh));
LINKS(static_cast<Pointer<ParallelOptions(const TrainConfig &)>>(&rhea::parallel_options));
LINKS(static_cast<Pointer<bool(const TrainConfig &, at::Device)>>(&rhea::shards_frozen_weights));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const PretrainConfig &, std::int64_t)>>(&rhea::build_model));
LINKS(static_cast<Pointer<std::int64_t(const ActivationCheckpointConfig &)>>(&rhea::recompute_every));
LINKS(static_cast<Pointer<std::int64_t(const TrainingConfig &, int)>>(&rhea::microbatches_per_step));
LINKS(static_cast<Pointer<std::string(const TrainingConfig &, int)>>(&rhea::describe_batch));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const PretrainConfig &, const std::filesystem::path &)>>(&rhea::build_tokenizer));
VALID(rhea::build_tokenizer(value<const PretrainConfig &>()));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const TokenizerConfig &, const std::filesystem::path &)>>(&rhea::build_tokenizer));
static_assert(sizeof(rhea::Dataset) > 0);
SAME(decltype(rhea::Dataset::corpora), Corpora);
SAME(decltype(rhea::Dataset::framing), FramingOptions);
SAME(decltype(rhea::Dataset::format), std::shared_ptr<const SampleFormat>);
VALID(rhea::Dataset{.corpora = value<Corpora>(), .framing = value<FramingOptions>(), .format = value<std::shared_ptr<const SampleFormat>>()});
LINKS(static_cast<Pointer<Dataset(const DatasetConfig &, const Tokenizer &)>>(&rhea::build_dataset));
LINKS(static_cast<Pointer<DatasetConfig(const DatasetConfig &)>>(&rhea::resolve_format));
LINKS(static_cast<Pointer<bool(const DatasetConfig &)>>(&rhea::uses_chat_template));
LINKS(static_cast<Pointer<bool(const DatasetConfig &)>>(&rhea::has_preference_pairs));
LINKS(static_cast<Pointer<std::optional<std::string>(const DatasetConfig &)>>(&rhea::common_system_prompt));
LINKS(static_cast<Pointer<void(const Dataset &, const Tokenizer &, const Model &)>>(&rhea::require_embeddings));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const TrainConfig &, const Dataset &, const Tokenizer &, const BatchDimInfo &)>>(&rhea::build_dataloader));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const TrainConfig &, const Dataset &, const Tokenizer &, const BatchDimInfo &)>>(&rhea::build_validation_loader));
static_assert(sizeof(rhea::DataPlan) > 0);
SAME(decltype(rhea::DataPlan::files), std::size_t);
SAME(decltype(rhea::DataPlan::bytes), std::uint64_t);
SAME(decltype(rhea::DataPlan::tokenizer_entries), std::int64_t);
VALID(rhea::DataPlan{.files = value<std::size_t>(), .bytes = value<std::uint64_t>(), .tokenizer_entries = value<std::int64_t>()});
LINKS(static_cast<Pointer<DataPlan(const TrainConfig &)>>(&rhea::plan_data));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const OptimizerConfig &, std::vector<NamedTensor>)>>(&rhea::build_optimizer));
LINKS(static_cast<Pointer<LrSchedule(const LrSchedulerConfig &, std::int64_t)>>(&rhea::build_lr_schedule));
LINKS(static_cast<Pointer<std::unique_ptr<OutlierGuard>(const OptimizerConfig &)>>(&rhea::build_outlier_guard));
LINKS(static_cast<Pointer<ProfilerOptions(const TrainConfig &)>>(&rhea::profiler_options));
LINKS(static_cast<Pointer<Budget(const TrainingConfig &)>>(&rhea::build_budget));
LINKS(static_cast<Pointer<Budget(const TrainingConfig &, const Model &, int)>>(&rhea::build_budget));
static_assert(sizeof(rhea::NormType) > 0);
SAME(decltype(rhea::NormType::p), double);
LINKS(static_cast<Member<rhea::NormType, double() const>>(&rhea::NormType::operator double));
VALID(rhea::NormType{.p = value<double>()});
LINKS(static_cast<Pointer<NormType(const TrainingConfig &)>>(&rhea::norm_type));
static_assert(sizeof(rhea::TrainingData) > 0);
SAME(decltype(rhea::TrainingData::tokenizer), std::unique_ptr<Tokenizer>);
SAME(decltype(rhea::TrainingData::tokenizer_path), std::filesystem::path);
SAME(decltype(rhea::TrainingData::corpora), Corpora);
SAME(decltype(rhea::TrainingData::loader), std::unique_ptr<DataLoader>);
SAME(decltype(rhea::TrainingData::validation), std::unique_ptr<DataLoader>);
VALID(rhea::TrainingData{.tokenizer = value<std::unique_ptr<Tokenizer>>(), .tokenizer_path = value<std::filesystem::path>(), .corpora = value<Corpora>(), .loader = value<std::unique_ptr<DataLoader>>(), .validation = value<std::unique_ptr<DataLoader>>()});
LINKS(static_cast<Pointer<TrainingData(const PretrainConfig &, const BatchDimInfo &)>>(&rhea::build_data));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const PretrainConfig &, const Model &)>>(&rhea::build_optimizer));
LINKS(static_cast<Pointer<LrSchedule(const PretrainConfig &)>>(&rhea::build_lr_schedule));
LINKS(static_cast<Pointer<at::Tensor(Model &, double, NormType)>>(&rhea::clip_gradients));
namespace by_name { using rhea::build_mesh; }
namespace by_name { using rhea::build_outlier_guard; }
namespace by_name { using rhea::build_budget; }
static_assert(sizeof(rhea::OutlierGuard) > 0);
LINKS(&construct<rhea::OutlierGuard, const OutlierGuardOptions &>);
LINKS(static_cast<Member<rhea::OutlierGuard, bool(double, double)>>(&rhea::OutlierGuard::is_outlier));
LINKS(static_cast<Member<rhea::OutlierGuard, double() const>>(&rhea::OutlierGuard::loss_z));
LINKS(static_cast<Member<rhea::OutlierGuard, double() const>>(&rhea::OutlierGuard::grad_norm_z));
LINKS(static_cast<Member<rhea::OutlierGuard, std::vector<double>() const>>(&rhea::OutlierGuard::state));
LINKS(static_cast<Member<rhea::OutlierGuard, void(std::span<const double>)>>(&rhea::OutlierGuard::load_state));
static_assert(sizeof(rhea::OutlierGuardOptions) > 0);
SAME(decltype(rhea::OutlierGuardOptions::max_loss_z), double);
SAME(decltype(rhea::OutlierGuardOptions::max_grad_norm_z), double);
SAME(decltype(rhea::OutlierGuardOptions::window), std::size_t);
VALID(rhea::OutlierGuardOptions{.max_loss_z = value<double>(), .max_grad_norm_z = value<double>(), .window = value<std::size_t>()});
}
namespace rhea::compat {
LINKS(static_cast<Pointer<Mesh(const World &, const ParallelismConfig &)>>(&rhea::compat::build_replicated_mesh));
}
#endif

#if (!defined(SECTION) || SECTION == 94)
#include <rhea/train/checkpointer.h>
namespace rhea {
static_assert(sizeof(rhea::Checkpointer) > 0);
LINKS(&construct<rhea::Checkpointer, const TrainConfig &, const World &, const Layout &, RunFolder &, const Tokenizer &>);
LINKS(static_cast<Member<rhea::Checkpointer, std::optional<std::int64_t>(const TrainingState &)>>(&rhea::Checkpointer::load));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &)>>(&rhea::Checkpointer::save_if_due));
LINKS(static_cast<Member<rhea::Checkpointer, std::string(const TrainingState &, bool)>>(&rhea::Checkpointer::finish));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &, const std::filesystem::path &, std::map<std::string, std::string>)>>(&rhea::Checkpointer::save_weights));
LINKS(static_cast<Member<rhea::Checkpointer, void(const std::string &, std::string)>>(&rhea::Checkpointer::add_file));
LINKS(static_cast<Member<rhea::Checkpointer, void(std::chrono::milliseconds)>>(&rhea::Checkpointer::set_retry_pause));
LINKS(&construct<rhea::Checkpointer, const PretrainConfig &, const World &>);
}
#endif

#if (!defined(SECTION) || SECTION == 95)
#include <rhea/train/distillation/teacher.h>
namespace rhea {
LINKS(static_cast<Pointer<void(const std::string &, const Tokenizer &, const std::string &, const Tokenizer &)>>(&rhea::require_same_vocabulary));
LINKS(static_cast<Pointer<Pretrained(const DistillConfig &, const Tokenizer &)>>(&rhea::open_teacher));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const DistillConfig &, const Pretrained &, at::Device)>>(&rhea::load_teacher));
LINKS(static_cast<Pointer<void(const Pretrained &, const RunFolder &, Checkpointer &)>>(&rhea::pin_teacher));
LINKS(static_cast<Pointer<std::int64_t(const Model &)>>(&rhea::teacher_bytes));
LINKS(static_cast<Pointer<Objective(const DistillationConfig &, Model &)>>(&rhea::distillation_objective));
}
#endif

#if (!defined(SECTION) || SECTION == 96)
#include <rhea/train/evaluation/build_evaluator.h>
namespace rhea {
LINKS(static_cast<Pointer<std::shared_ptr<Evaluator>(const FinetuneConfig &, const Pretrained &, RunContext &, ExtraScores)>>(&rhea::build_evaluator));
VALID(rhea::build_evaluator(value<const FinetuneConfig &>(), value<const Pretrained &>(), value<RunContext &>()));
static_assert(sizeof(rhea::ExtraScores) > 0);
SAME(decltype(rhea::ExtraScores::teacher), Model *);
SAME(decltype(rhea::ExtraScores::add_rewards), std::function<void (const Task &, std::span<Outcome>)>);
VALID(rhea::ExtraScores{.teacher = value<Model *>(), .add_rewards = value<std::function<void (const Task &, std::span<Outcome>)>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 97)
#include <rhea/train/evaluation/candidates.h>
namespace rhea {
static_assert(sizeof(rhea::Candidate) > 0);
SAME(decltype(rhea::Candidate::name), std::string);
SAME(decltype(rhea::Candidate::source), Pretrained);
SAME(decltype(rhea::Candidate::tokenizer), std::unique_ptr<Tokenizer>);
SAME(decltype(rhea::Candidate::task), Task);
VALID(rhea::Candidate{.name = value<std::string>(), .source = value<Pretrained>(), .tokenizer = value<std::unique_ptr<Tokenizer>>(), .task = value<Task>()});
LINKS(static_cast<Pointer<std::vector<Candidate>(const EvalConfig &)>>(&rhea::build_candidates));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const EvalConfig &, std::span<const Candidate>, at::ScalarType, at::Device)>>(&rhea::load_eval_teacher));
LINKS(static_cast<Pointer<Task(const EvalConfig &, const Pretrained &, const Tokenizer &)>>(&rhea::build_task));
LINKS(static_cast<Pointer<std::filesystem::path(const EvalConfig &)>>(&rhea::make_results_folder));
static_assert(sizeof(rhea::EvalConfig) > 0);
LINKS(&construct<rhea::EvalConfig>);
SAME(decltype(rhea::EvalConfig::eval), EvalSection);
SAME(decltype(rhea::EvalConfig::dataset), DatasetConfig);
SAME(decltype(rhea::EvalConfig::task), TaskConfig);
LINKS(static_cast<Member<rhea::EvalConfig, void(KeyTable &)>>(&rhea::EvalConfig::declare));
static_assert(sizeof(rhea::EvalSection) > 0);
static_assert(std::is_convertible_v<rhea::EvalSection*, ScoringConfig*>);
SAME(decltype(rhea::EvalSection::models), std::vector<std::string>);
SAME(decltype(rhea::EvalSection::with_base), bool);
SAME(decltype(rhea::EvalSection::output), std::string);
SAME(decltype(rhea::EvalSection::context), std::int64_t);
SAME(decltype(rhea::EvalSection::dtype), std::string);
SAME(decltype(rhea::EvalSection::device), std::string);
SAME(decltype(rhea::EvalSection::teacher), std::string);
LINKS(static_cast<Member<rhea::EvalSection, void(KeyTable &)>>(&rhea::EvalSection::declare));
}
#endif

#if (!defined(SECTION) || SECTION == 98)
#include <rhea/train/evaluation/evaluator.h>
namespace rhea {
static_assert(sizeof(rhea::Evaluator) > 0);
LINKS(&construct<rhea::Evaluator, EvaluatorConfig, Task, RunContext &, ExtraScores>);
VALID(new rhea::Evaluator(value<EvaluatorConfig>(), value<Task>(), value<RunContext &>()));
LINKS(static_cast<Member<rhea::Evaluator, void(Model &)>>(&rhea::Evaluator::score_reference));
LINKS(static_cast<Member<rhea::Evaluator, void()>>(&rhea::Evaluator::evaluate_if_due));
LINKS(static_cast<Member<rhea::Evaluator, bool()>>(&rhea::Evaluator::select_result));
LINKS(static_cast<Member<rhea::Evaluator, std::string(Model &)>>(&rhea::Evaluator::compare_with));
}
#endif

#if (!defined(SECTION) || SECTION == 99)
#include <rhea/train/finetuned_model.h>
namespace rhea {
LINKS(static_cast<Pointer<void(Model &, const LoraConfig &, std::uint64_t)>>(&rhea::make_trainable));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const Pretrained &, std::int64_t)>>(&rhea::save_finetuned));
}
#endif

#if (!defined(SECTION) || SECTION == 100)
#include <rhea/train/gradients.h>
namespace rhea {
static_assert(sizeof(rhea::StepLosses) > 0);
SAME(decltype(rhea::StepLosses::loss_sum), at::Tensor);
SAME(decltype(rhea::StepLosses::valid_labels), std::int64_t);
SAME(decltype(rhea::StepLosses::global_valid_labels), std::int64_t);
SAME(decltype(rhea::StepLosses::tokens), std::int64_t);
SAME(decltype(rhea::StepLosses::computed_tokens), std::int64_t);
SAME(decltype(rhea::StepLosses::activation_bytes), std::int64_t);
SAME(decltype(rhea::StepLosses::flops), double);
SAME(decltype(rhea::StepLosses::metrics), NamedMetrics);
VALID(rhea::StepLosses{.loss_sum = value<at::Tensor>(), .valid_labels = value<std::int64_t>(), .global_valid_labels = value<std::int64_t>(), .tokens = value<std::int64_t>(), .computed_tokens = value<std::int64_t>(), .activation_bytes = value<std::int64_t>(), .flops = value<double>(), .metrics = value<NamedMetrics>()});
LINKS(static_cast<Pointer<StepLosses(std::span<const StepLosses>)>>(&rhea::sum_of));
SAME(rhea::LossFunction, std::function<at::Tensor (Model &, const Microbatch &)>);
LINKS(static_cast<Pointer<at::Tensor(Model &, const Microbatch &)>>(&rhea::cross_entropy));
LINKS(static_cast<Pointer<StepLosses(Model &, std::span<const Microbatch>, const Layout &, MixedPrecision &, const LossFunction &)>>(&rhea::compute_gradients));
VALID(rhea::compute_gradients(value<Model &>(), value<std::span<const Microbatch>>(), value<const Layout &>(), value<MixedPrecision &>()));
LINKS(static_cast<Pointer<StepLosses(Model &, std::span<const Microbatch>, const Layout &, MixedPrecision &, const Objective &)>>(&rhea::compute_gradients));
LINKS(static_cast<Pointer<std::vector<NamedTensor>(const Model &)>>(&rhea::named_parameters));
LINKS(static_cast<Pointer<std::vector<NamedTensor>(const Model &)>>(&rhea::trained_parameters));
LINKS(static_cast<Pointer<at::Tensor(const Model &, const Layout &, double)>>(&rhea::gradient_norm));
VALID(rhea::gradient_norm(value<const Model &>(), value<const Layout &>()));
LINKS(static_cast<Pointer<void(Model &, double, double)>>(&rhea::clip_gradients));
LINKS(static_cast<Pointer<Microbatch(const Batch &, at::Device, bool)>>(&rhea::to_microbatch));
LINKS(static_cast<Pointer<std::vector<Microbatch>(std::span<const Batch>, at::Device, bool)>>(&rhea::to_microbatches));
LINKS(static_cast<Pointer<at::Tensor(Model &, double)>>(&rhea::clip_gradients));
LINKS(static_cast<Pointer<Update(Optimizer &, double, MixedPrecision &, OutlierGuard *, const StepLosses &, const at::Tensor &, ProcessGroup &, const Progress &)>>(&rhea::run_optimizer_step));
LINKS(static_cast<Pointer<void(Progress &, const StepLosses &, Update, const Model &, std::int64_t, const TrainingClock &, ProcessGroup &)>>(&rhea::advance));
LINKS(static_cast<Pointer<ValidationResult(Model &, DataLoader &, std::int64_t, ProcessGroup &, at::Device, bool)>>(&rhea::validate));
LINKS(static_cast<Pointer<void(Model &, const Tokenizer &, std::int64_t, std::uint64_t)>>(&rhea::print_sample));
LINKS(static_cast<Pointer<void(Model &, const TensorMap &, const std::string &)>>(&rhea::restore_model));
}
#endif

#if (!defined(SECTION) || SECTION == 101)
#include <rhea/train/grpo/policy_gradients.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const GrpoSection &, const Pretrained &, const Provenance &, const Model &)>>(&rhea::load_reference_model));
LINKS(static_cast<Pointer<StepLosses(Model &, Model *, std::span<const Rollout>, const GrpoConfig &, const Layout &, MixedPrecision &)>>(&rhea::compute_policy_gradients));
}
#endif

#if (!defined(SECTION) || SECTION == 102)
#include <rhea/train/grpo/reward_evaluator.h>
namespace rhea {
LINKS(static_cast<Pointer<std::shared_ptr<Evaluator>(GrpoConfig, const Pretrained &, RunContext &, const Reward &, bool)>>(&rhea::build_reward_evaluator));
}
#endif

#if (!defined(SECTION) || SECTION == 103)
#include <rhea/train/grpo/rewards.h>
namespace rhea {
static_assert(sizeof(rhea::Reward) > 0);
SAME(decltype(rhea::Reward::score), std::function<std::vector<double> (std::span<const Rollout>)>);
SAME(decltype(rhea::Reward::check_reference), std::function<std::string (const std::string &)>);
VALID(rhea::Reward{.score = value<std::function<std::vector<double> (std::span<const Rollout>)>>(), .check_reference = value<std::function<std::string (const std::string &)>>()});
LINKS(static_cast<Pointer<Reward(std::function<double (const Rollout &)>)>>(&rhea::reward_from));
LINKS(static_cast<Pointer<Reward(const GrpoSection &)>>(&rhea::build_reward));
LINKS(static_cast<Pointer<void(std::span<Rollout>, bool)>>(&rhea::compute_advantages));
}
#endif

#if (!defined(SECTION) || SECTION == 104)
#include <rhea/train/grpo/rollout_steps.h>
namespace rhea {
LINKS(static_cast<Pointer<bool(const DataLoader &, const Reward &, const Tokenizer &, const Pretrained &)>>(&rhea::check_references));
LINKS(static_cast<Pointer<RolloutOptions(const GrpoSection &, const Pretrained &, const RunContext &)>>(&rhea::rollout_options));
LINKS(static_cast<Pointer<std::vector<Rollout>(RunContext &, std::span<const Batch>, const RolloutOptions &)>>(&rhea::sample_rollouts));
LINKS(static_cast<Pointer<void(RunContext &, std::span<Rollout>, const Reward &, const DataPosition &)>>(&rhea::score_rollouts));
LINKS(static_cast<Pointer<Objective(RunContext &, const RolloutOptions &, const Reward &)>>(&rhea::held_out_reward));
static_assert(sizeof(rhea::RolloutLog) > 0);
LINKS(&construct<rhea::RolloutLog, const GrpoSection &, RunContext &>);
LINKS(static_cast<Member<rhea::RolloutLog, void(std::span<const Rollout>, StepTotals &)>>(&rhea::RolloutLog::add));
}
#endif

#if (!defined(SECTION) || SECTION == 105)
#include <rhea/train/grpo/rollouts.h>
namespace rhea {
static_assert(sizeof(rhea::Rollout) > 0);
SAME(decltype(rhea::Rollout::group), std::int64_t);
SAME(decltype(rhea::Rollout::prompt_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Rollout::prompt), std::string);
SAME(decltype(rhea::Rollout::reference), std::string);
SAME(decltype(rhea::Rollout::tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Rollout::completion), std::string);
SAME(decltype(rhea::Rollout::response), std::string);
SAME(decltype(rhea::Rollout::is_truncated), bool);
SAME(decltype(rhea::Rollout::reward), double);
SAME(decltype(rhea::Rollout::advantage), double);
VALID(rhea::Rollout{.group = value<std::int64_t>(), .prompt_tokens = value<std::vector<std::int32_t>>(), .prompt = value<std::string>(), .reference = value<std::string>(), .tokens = value<std::vector<std::int32_t>>(), .completion = value<std::string>(), .response = value<std::string>(), .is_truncated = value<bool>(), .reward = value<double>(), .advantage = value<double>()});
static_assert(sizeof(rhea::RolloutOptions) > 0);
SAME(decltype(rhea::RolloutOptions::group_size), std::int64_t);
SAME(decltype(rhea::RolloutOptions::max_new_tokens), std::int64_t);
SAME(decltype(rhea::RolloutOptions::temperature), double);
SAME(decltype(rhea::RolloutOptions::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::RolloutOptions::engine), EngineOptions);
VALID(rhea::RolloutOptions{.group_size = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .end_tokens = value<std::vector<std::int32_t>>(), .engine = value<EngineOptions>()});
LINKS(static_cast<Pointer<void(Rollout &, const Tokenizer &, std::span<const std::int32_t>)>>(&rhea::decode_completion));
LINKS(static_cast<Pointer<std::vector<Rollout>(const Microbatch &, std::int64_t, const Tokenizer &, std::span<const std::int32_t>)>>(&rhea::read_prompts));
LINKS(static_cast<Pointer<std::vector<Rollout>(Model &, const Tokenizer &, std::span<const Rollout>, const RolloutOptions &, std::uint64_t)>>(&rhea::complete_prompts));
namespace by_name { using rhea::groups_of; }
}
#endif

#if (!defined(SECTION) || SECTION == 106)
#include <rhea/train/losses.h>
namespace rhea {
static_assert(sizeof(rhea::GlobalLosses) > 0);
SAME(decltype(rhea::GlobalLosses::mean), double);
SAME(decltype(rhea::GlobalLosses::max), double);
VALID(rhea::GlobalLosses{.mean = value<double>(), .max = value<double>()});
LINKS(static_cast<Pointer<GlobalLosses(const StepLosses &, const Layout &)>>(&rhea::compute_global_losses));
LINKS(static_cast<Pointer<StepTotals(const StepLosses &, const at::Tensor &, double, const Layout &)>>(&rhea::compute_global_losses));
}
#endif

#if (!defined(SECTION) || SECTION == 107)
#include <rhea/train/memory/memory_check.h>
namespace rhea {
static_assert(sizeof(rhea::RunPlace) > 0);
SAME(decltype(rhea::RunPlace::ranks), int);
SAME(decltype(rhea::RunPlace::device), at::Device);
SAME(decltype(rhea::RunPlace::free), FreeMemory);
VALID(rhea::RunPlace{.ranks = value<int>(), .device = value<at::Device>(), .free = value<FreeMemory>()});
LINKS(static_cast<Pointer<RunPlace(int, int, at::Device)>>(&rhea::run_place_here));
LINKS(static_cast<Pointer<double(const World &)>>(&rhea::free_bytes_per_rank));
LINKS(static_cast<Pointer<int(int)>>(&rhea::ranks_on_this_machine));
LINKS(static_cast<Pointer<std::string(const PretrainConfig &, const RunPlace &)>>(&rhea::overrides_that_fit));
LINKS(static_cast<Pointer<void(const PretrainConfig &, const RunPlace &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<void(const PretrainConfig &, const World &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<MemoryPlan(const FinetuneConfig &, Model &, int, at::Device)>>(&rhea::plan_finetuning));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const RunPlace &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const World &)>>(&rhea::check_memory));
static_assert(sizeof(rhea::FreeMemory) > 0);
SAME(decltype(rhea::FreeMemory::bytes), double);
SAME(decltype(rhea::FreeMemory::limit), std::string);
VALID(rhea::FreeMemory{.bytes = value<double>(), .limit = value<std::string>()});
}
#endif

#if (!defined(SECTION) || SECTION == 108)
#include <rhea/train/microbatch.h>
namespace rhea {
static_assert(sizeof(rhea::Microbatch) > 0);
SAME(decltype(rhea::Microbatch::inputs), ModelInputs);
SAME(decltype(rhea::Microbatch::labels), at::Tensor);
SAME(decltype(rhea::Microbatch::valid_labels), std::int64_t);
SAME(decltype(rhea::Microbatch::left_out), std::int64_t);
SAME(decltype(rhea::Microbatch::row_hashes), std::vector<std::uint64_t>);
LINKS(static_cast<Member<rhea::Microbatch, std::int64_t() const>>(&rhea::Microbatch::num_computed));
LINKS(static_cast<Member<rhea::Microbatch, std::int64_t() const>>(&rhea::Microbatch::num_tokens));
VALID(rhea::Microbatch{.inputs = value<ModelInputs>(), .labels = value<at::Tensor>(), .valid_labels = value<std::int64_t>(), .left_out = value<std::int64_t>(), .row_hashes = value<std::vector<std::uint64_t>>()});
LINKS(static_cast<Pointer<Microbatch(const Batch &, at::Device)>>(&rhea::to_microbatch));
LINKS(static_cast<Pointer<std::vector<Microbatch>(std::span<const Batch>, at::Device)>>(&rhea::to_microbatches));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(std::span<const Microbatch>, ProcessGroup &)>>(&rhea::count_labels));
}
#endif

#if (!defined(SECTION) || SECTION == 109)
#include <rhea/train/mixed_precision.h>
namespace rhea {
static_assert(sizeof(rhea::MixedPrecision) > 0);
LINKS(&construct<rhea::MixedPrecision, std::string_view, Model &, at::Device>);
LINKS(static_cast<Member<rhea::MixedPrecision, at::Tensor(const at::Tensor &) const>>(&rhea::MixedPrecision::scale));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const std::vector<at::Tensor> &, ProcessGroup &)>>(&rhea::MixedPrecision::unscale));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const std::vector<at::Tensor> &)>>(&rhea::MixedPrecision::unscale));
LINKS(static_cast<Member<rhea::MixedPrecision, bool() const>>(&rhea::MixedPrecision::found_overflow));
LINKS(static_cast<Member<rhea::MixedPrecision, void()>>(&rhea::MixedPrecision::update));
LINKS(static_cast<Member<rhea::MixedPrecision, std::optional<LossScaleState>() const>>(&rhea::MixedPrecision::state));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const LossScaleState &)>>(&rhea::MixedPrecision::load_state));
LINKS(static_cast<Pointer<std::string_view(std::string_view, at::Device)>>(&rhea::resolve_precision));
LINKS(static_cast<Pointer<bool(const Model &)>>(&rhea::uses_int16_matmuls));
LINKS(static_cast<Pointer<void(Model &, const Model &)>>(&rhea::match_int16_matmuls));
static_assert(sizeof(rhea::LossScaleState) > 0);
SAME(decltype(rhea::LossScaleState::scale), double);
SAME(decltype(rhea::LossScaleState::steps_since_change), std::int64_t);
VALID(rhea::LossScaleState{.scale = value<double>(), .steps_since_change = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 110)
#include <rhea/train/objectives/objective.h>
namespace rhea {
static_assert(sizeof(rhea::ObjectiveSums) > 0);
SAME(decltype(rhea::ObjectiveSums::loss), at::Tensor);
SAME(decltype(rhea::ObjectiveSums::metrics), std::vector<at::Tensor>);
VALID(rhea::ObjectiveSums{.loss = value<at::Tensor>(), .metrics = value<std::vector<at::Tensor>>()});
static_assert(sizeof(rhea::Objective) > 0);
SAME(decltype(rhea::Objective::metric_names), std::vector<std::string>);
SAME(decltype(rhea::Objective::normalizer), std::function<std::int64_t (const Microbatch &)>);
SAME(decltype(rhea::Objective::evaluate), std::function<ObjectiveSums (Model &, const Microbatch &)>);
VALID(rhea::Objective{.metric_names = value<std::vector<std::string>>(), .normalizer = value<std::function<std::int64_t (const Microbatch &)>>(), .evaluate = value<std::function<ObjectiveSums (Model &, const Microbatch &)>>()});
SAME(rhea::NamedMetrics, std::vector<std::pair<std::string, double>>);
LINKS(static_cast<Pointer<NamedMetrics(const Objective &)>>(&rhea::zero_metrics));
LINKS(static_cast<Pointer<void(NamedMetrics &, const ObjectiveSums &)>>(&rhea::add_metrics));
LINKS(static_cast<Pointer<NamedMetrics(NamedMetrics, std::int64_t, ProcessGroup &)>>(&rhea::mean_metrics));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(const Objective &, std::span<const Microbatch>, ProcessGroup &)>>(&rhea::count_items));
}
#endif

#if (!defined(SECTION) || SECTION == 111)
#include <rhea/train/objectives/objective_dropout.h>
namespace rhea {
LINKS(static_cast<Pointer<Objective(Objective, Model &, double, std::uint64_t, std::int64_t)>>(&rhea::with_dropout));
}
#endif

#if (!defined(SECTION) || SECTION == 112)
#include <rhea/train/preference/preference_objective.h>
namespace rhea {
LINKS(static_cast<Pointer<Objective(const PreferenceLossConfig &, const LogprobTable &, std::span<const Microbatch>, ProcessGroup &)>>(&rhea::preference_objective));
LINKS(static_cast<Pointer<Objective(const PreferenceLossConfig &, const LogprobTable &, DataLoader *, ProcessGroup &)>>(&rhea::preference_objective));
SAME(rhea::LogprobTable, std::unordered_map<std::uint64_t, double>);
}
#endif

#if (!defined(SECTION) || SECTION == 113)
#include <rhea/train/preference/reference.h>
namespace rhea {
LINKS(static_cast<Pointer<LogprobTable(const DpoConfig &, const Pretrained &, const Provenance &, RunContext &)>>(&rhea::compute_reference_logprobs));
}
#endif

#if (!defined(SECTION) || SECTION == 114)
#include <rhea/train/profiler.h>
namespace rhea {
static_assert(sizeof(rhea::ProfilerOptions) > 0);
SAME(decltype(rhea::ProfilerOptions::summary), bool);
SAME(decltype(rhea::ProfilerOptions::enabled), bool);
SAME(decltype(rhea::ProfilerOptions::folder), std::filesystem::path);
SAME(decltype(rhea::ProfilerOptions::every), std::int64_t);
SAME(decltype(rhea::ProfilerOptions::warmup), std::int64_t);
SAME(decltype(rhea::ProfilerOptions::active), std::int64_t);
VALID(rhea::ProfilerOptions{.summary = value<bool>(), .enabled = value<bool>(), .folder = value<std::filesystem::path>(), .every = value<std::int64_t>(), .warmup = value<std::int64_t>(), .active = value<std::int64_t>()});
static_assert(sizeof(rhea::Profiler) > 0);
LINKS(&construct<rhea::Profiler, ProfilerOptions, int, c10::Device>);
LINKS(static_cast<Member<rhea::Profiler, void(std::int64_t)>>(&rhea::Profiler::begin_step));
LINKS(static_cast<Member<rhea::Profiler, void(std::int64_t)>>(&rhea::Profiler::end_step));
LINKS(static_cast<Member<rhea::Profiler, void(c10::ScalarType)>>(&rhea::Profiler::finish));
}
#endif

#if (!defined(SECTION) || SECTION == 115)
#include <rhea/train/program.h>
namespace rhea {
LINKS(static_cast<Pointer<void(const std::function<void ()> &)>>(&rhea::run_program));
}
#endif

#if (!defined(SECTION) || SECTION == 116)
#include <rhea/train/progress.h>
namespace rhea {
static_assert(sizeof(rhea::Pace) > 0);
static_assert(sizeof(rhea::Pace::Mark) > 0);
SAME(decltype(rhea::Pace::Mark::steps), std::int64_t);
SAME(decltype(rhea::Pace::Mark::seconds), double);
VALID(rhea::Pace::Mark{.steps = value<std::int64_t>(), .seconds = value<double>()});
SAME(decltype(rhea::Pace::steps), std::int64_t);
SAME(decltype(rhea::Pace::begin), rhea::Pace::Mark);
SAME(decltype(rhea::Pace::from), rhea::Pace::Mark);
SAME(decltype(rhea::Pace::halfway), rhea::Pace::Mark);
VALID(rhea::Pace{.steps = value<std::int64_t>(), .begin = value<rhea::Pace::Mark>(), .from = value<rhea::Pace::Mark>(), .halfway = value<rhea::Pace::Mark>()});
static_assert(sizeof(rhea::Progress) > 0);
SAME(decltype(rhea::Progress::step), std::int64_t);
SAME(decltype(rhea::Progress::schedule_step), std::int64_t);
SAME(decltype(rhea::Progress::tokens), std::int64_t);
SAME(decltype(rhea::Progress::flops), double);
SAME(decltype(rhea::Progress::seconds), double);
SAME(decltype(rhea::Progress::loss), double);
SAME(decltype(rhea::Progress::skipped_steps), std::int64_t);
SAME(decltype(rhea::Progress::pace), Pace);
SAME(decltype(rhea::Progress::last_step), std::int64_t);
SAME(decltype(rhea::Progress::last_step_for_seconds), double);
SAME(decltype(rhea::Progress::planned_steps), std::int64_t);
SAME(decltype(rhea::Progress::stopped), bool);
SAME(decltype(rhea::Progress::stopped_early), bool);
VALID(rhea::Progress{.step = value<std::int64_t>(), .schedule_step = value<std::int64_t>(), .tokens = value<std::int64_t>(), .flops = value<double>(), .seconds = value<double>(), .loss = value<double>(), .skipped_steps = value<std::int64_t>(), .pace = value<Pace>(), .last_step = value<std::int64_t>(), .last_step_for_seconds = value<double>(), .planned_steps = value<std::int64_t>(), .stopped = value<bool>(), .stopped_early = value<bool>()});
static_assert(sizeof(rhea::TrainingClock) > 0);
LINKS(&construct<rhea::TrainingClock, double>);
LINKS(static_cast<Member<rhea::TrainingClock, double() const>>(&rhea::TrainingClock::seconds));
}
#endif

#if (!defined(SECTION) || SECTION == 117)
#include <rhea/train/run/base_model.h>
namespace rhea {
LINKS(static_cast<Pointer<Pretrained(const FinetuneConfig &, const RunFolder &)>>(&rhea::open_base_model));
LINKS(static_cast<Pointer<Provenance(const FinetuneConfig &, const RunFolder &, Pretrained &, const Dataset &, const Tokenizer &)>>(&rhea::plan_finetune));
}
#endif

#if (!defined(SECTION) || SECTION == 118)
#include <rhea/train/run/bookkeeping.h>
namespace rhea {
static_assert(sizeof(rhea::RunParts) > 0);
SAME(decltype(rhea::RunParts::config), const TrainConfig &);
SAME(decltype(rhea::RunParts::world), const World &);
SAME(decltype(rhea::RunParts::layout), const Layout &);
SAME(decltype(rhea::RunParts::tokenizer), const Tokenizer &);
SAME(decltype(rhea::RunParts::state), const TrainingState &);
SAME(decltype(rhea::RunParts::budget), const Budget &);
SAME(decltype(rhea::RunParts::validation), DataLoader *);
VALID(rhea::RunParts{.config = value<const TrainConfig &>(), .world = value<const World &>(), .layout = value<const Layout &>(), .tokenizer = value<const Tokenizer &>(), .state = value<const TrainingState &>(), .budget = value<const Budget &>(), .validation = value<DataLoader *>()});
static_assert(sizeof(rhea::RunContext) > 0);
static_assert(std::is_convertible_v<rhea::RunContext*, RunParts*>);
LINKS(&construct<rhea::RunContext, RunFolder &, const RunParts &>);
SAME(decltype(rhea::RunContext::checkpointer), Checkpointer);
SAME(decltype(rhea::RunContext::log), RunLog);
SAME(decltype(rhea::RunContext::profiler), Profiler);
SAME(decltype(rhea::RunContext::clock), TrainingClock);
SAME(decltype(rhea::RunContext::evaluator), std::shared_ptr<Evaluator>);
SAME(decltype(rhea::RunContext::objective), Objective);
LINKS(static_cast<Pointer<std::optional<std::vector<Batch>>(RunContext &, LrSchedule &)>>(&rhea::begin_step));
LINKS(static_cast<Pointer<void(RunContext &, const StepLosses &, const StepTotals &, Update, double)>>(&rhea::end_step));
LINKS(static_cast<Pointer<void(RunContext &, bool)>>(&rhea::end_run));
VALID(rhea::end_run(value<RunContext &>()));
LINKS(static_cast<Pointer<void(RunContext &, const StepLosses &, const StepTotals &, double)>>(&rhea::log_step));
LINKS(static_cast<Pointer<void(RunContext &)>>(&rhea::validate_if_due));
}
#endif

#if (!defined(SECTION) || SECTION == 119)
#include <rhea/train/run/finetune_results.h>
namespace rhea {
LINKS(static_cast<Pointer<void(RunContext &, const FinetuneConfig &, const Pretrained &)>>(&rhea::write_results));
}
#endif

#if (!defined(SECTION) || SECTION == 120)
#include <rhea/train/run/prepare_model.h>
namespace rhea {
static_assert(sizeof(rhea::PreparedModel) > 0);
SAME(decltype(rhea::PreparedModel::precision), MixedPrecision);
SAME(decltype(rhea::PreparedModel::layout), Layout);
VALID(rhea::PreparedModel{.precision = value<MixedPrecision>(), .layout = value<Layout>()});
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const Mesh &)>>(&rhea::prepare_model));
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const ParallelGroups &)>>(&rhea::prepare_model));
LINKS(static_cast<Pointer<void(const Model &, const FinetuneConfig &)>>(&rhea::check_adapter_layout));
LINKS(static_cast<Pointer<PreparedModel(Model &, const FinetuneConfig &, const World &, const Mesh &, const Pretrained &, const Provenance &)>>(&rhea::prepare_model));
}
#endif

#if (!defined(SECTION) || SECTION == 121)
#include <rhea/train/run/tuned_defaults.h>
namespace rhea {
LINKS(static_cast<Pointer<double(std::int64_t)>>(&rhea::lora_learning_rate));
LINKS(static_cast<Pointer<void(FinetuneConfig &, KeyTable &)>>(&rhea::apply_tuned_defaults));
LINKS(static_cast<Pointer<bool(FinetuneConfig &, const Program &, int, char **)>>(&rhea::parse_finetune_config));
}
#endif

#if (!defined(SECTION) || SECTION == 122)
#include <rhea/train/run_folder.h>
namespace rhea {
static_assert(sizeof(rhea::StartingPoint) > 0);
SAME(decltype(rhea::StartingPoint::checkpoints), std::vector<std::filesystem::path>);
SAME(decltype(rhea::StartingPoint::resumes), bool);
SAME(decltype(rhea::StartingPoint::model_only), bool);
SAME(decltype(rhea::StartingPoint::exclude), std::vector<std::string>);
SAME(decltype(rhea::StartingPoint::tokenizer), std::filesystem::path);
VALID(rhea::StartingPoint{.checkpoints = value<std::vector<std::filesystem::path>>(), .resumes = value<bool>(), .model_only = value<bool>(), .exclude = value<std::vector<std::string>>(), .tokenizer = value<std::filesystem::path>()});
static_assert(sizeof(rhea::RunFolder) > 0);
LINKS(&construct<rhea::RunFolder, const PretrainConfig &, const World &>);
LINKS(&construct<rhea::RunFolder, const FinetuneConfig &, const World &>);
SAME(rhea::RunFolder::RequireSameModel, std::function<void (const TrainConfig &, const std::string &, std::string_view)>);
LINKS(&construct<rhea::RunFolder, const TrainConfig &, const World &, rhea::RunFolder::RequireSameModel>);
LINKS(static_cast<Member<rhea::RunFolder, const StartingPoint &() const>>(&rhea::RunFolder::start));
LINKS(static_cast<Member<rhea::RunFolder, bool() const>>(&rhea::RunFolder::is_writer));
LINKS(static_cast<Member<rhea::RunFolder, void()>>(&rhea::RunFolder::look_again));
LINKS(static_cast<Member<rhea::RunFolder, void(const std::filesystem::path &, bool) const>>(&rhea::RunFolder::stop_if_complete));
VALID(value<rhea::RunFolder&>().rhea::RunFolder::stop_if_complete(value<const std::filesystem::path &>()));
LINKS(static_cast<Member<rhea::RunFolder, void(std::int64_t)>>(&rhea::RunFolder::begin));
LINKS(static_cast<Member<rhea::RunFolder, const std::string &() const>>(&rhea::RunFolder::request));
}
#endif

#if (!defined(SECTION) || SECTION == 123)
#include <rhea/train/run_length.h>
namespace rhea {
SAME(decltype(rhea::kOverrun), const double);
LINKS(static_cast<Pointer<void(Progress &, const Budget &, std::optional<std::int64_t>, LrSchedule &)>>(&rhea::plan_run_length));
}
#endif

#if (!defined(SECTION) || SECTION == 124)
#include <rhea/train/run_log.h>
namespace rhea {
static_assert(sizeof(rhea::RunLog) > 0);
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const Tokenizer &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const StepLosses &, double)>>(&rhea::RunLog::count_step));
LINKS(static_cast<Member<rhea::RunLog, bool(const Progress &, const Budget &) const>>(&rhea::RunLog::is_due));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const StepTotals &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const ValidationResult &)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(double)>>(&rhea::RunLog::exclude));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const std::string &)>>(&rhea::RunLog::finish));
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const std::string &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const GlobalLosses &, const at::Tensor &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(Progress, const Budget &, const std::string &, bool)>>(&rhea::RunLog::finish));
}
#endif

#if (!defined(SECTION) || SECTION == 125)
#include <rhea/train/sample.h>
namespace rhea {
LINKS(static_cast<Pointer<void(Model &, const Layout &, const Tokenizer &, std::int64_t, std::uint64_t)>>(&rhea::print_sample));
}
#endif

#if (!defined(SECTION) || SECTION == 126)
#include <rhea/train/step.h>
namespace rhea {
static_assert(sizeof(rhea::StepTotals) > 0);
SAME(decltype(rhea::StepTotals::loss), double);
SAME(decltype(rhea::StepTotals::max_loss), double);
SAME(decltype(rhea::StepTotals::gradient_norm), double);
SAME(decltype(rhea::StepTotals::valid_labels), std::int64_t);
SAME(decltype(rhea::StepTotals::tokens), std::int64_t);
SAME(decltype(rhea::StepTotals::diverged_rank), std::int64_t);
SAME(decltype(rhea::StepTotals::seconds), double);
SAME(decltype(rhea::StepTotals::stop_requested), bool);
SAME(decltype(rhea::StepTotals::metrics), std::vector<std::pair<std::string, double>>);
VALID(rhea::StepTotals{.loss = value<double>(), .max_loss = value<double>(), .gradient_norm = value<double>(), .valid_labels = value<std::int64_t>(), .tokens = value<std::int64_t>(), .diverged_rank = value<std::int64_t>(), .seconds = value<double>(), .stop_requested = value<bool>(), .metrics = value<std::vector<std::pair<std::string, double>>>()});
LINKS(static_cast<Pointer<StepTotals(const StepLosses &, const at::Tensor &, double, const Layout &)>>(&rhea::agree_on_step));
LINKS(static_cast<Pointer<bool(ProcessGroup &)>>(&rhea::stop_requested_anywhere));
VALID(rhea::Update::kMade);
VALID(rhea::Update::kSkippedNoTargets);
VALID(rhea::Update::kSkippedOverflow);
VALID(rhea::Update::kSkippedOutlier);
LINKS(static_cast<Pointer<Update(Optimizer &, double, MixedPrecision &, OutlierGuard *, const StepTotals &, const Progress &)>>(&rhea::run_optimizer_step));
LINKS(static_cast<Pointer<void(Progress &, Update)>>(&rhea::count_skipped));
LINKS(static_cast<Pointer<void(Progress &, const StepTotals &, Update, const Model &, std::int64_t)>>(&rhea::advance));
LINKS(static_cast<Pointer<std::string_view(Update)>>(&rhea::name_of));
}
#endif

#if (!defined(SECTION) || SECTION == 127)
#include <rhea/train/training_state.h>
namespace rhea {
static_assert(sizeof(rhea::TrainingState) > 0);
SAME(decltype(rhea::TrainingState::model), Model &);
SAME(decltype(rhea::TrainingState::optimizer), Optimizer &);
SAME(decltype(rhea::TrainingState::progress), Progress &);
SAME(decltype(rhea::TrainingState::loader), DataLoader &);
SAME(decltype(rhea::TrainingState::precision), MixedPrecision &);
SAME(decltype(rhea::TrainingState::guard), OutlierGuard *);
SAME(decltype(rhea::TrainingState::base), std::string);
SAME(decltype(rhea::TrainingState::outer_optimizer), Optimizer *);
VALID(rhea::TrainingState{.model = value<Model &>(), .optimizer = value<Optimizer &>(), .progress = value<Progress &>(), .loader = value<DataLoader &>(), .precision = value<MixedPrecision &>(), .guard = value<OutlierGuard *>(), .base = value<std::string>(), .outer_optimizer = value<Optimizer *>()});
LINKS(static_cast<Pointer<std::string(const Model &)>>(&rhea::fingerprint));
LINKS(static_cast<Pointer<Snapshot(const TrainingState &, const std::string &, bool)>>(&rhea::gather));
VALID(rhea::gather(value<const TrainingState &>()));
LINKS(static_cast<Pointer<Progress(const std::string &)>>(&rhea::progress_of));
LINKS(static_cast<Pointer<std::string(const std::string &)>>(&rhea::request_of));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &, const std::vector<std::string> &)>>(&rhea::restore));
LINKS(static_cast<Pointer<void(const TrainingState &, const Snapshot &, const std::vector<std::string> &, const std::string &)>>(&rhea::restore));
LINKS(static_cast<Pointer<Snapshot(const TrainingState &)>>(&rhea::gather_part));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &)>>(&rhea::restore_part));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &)>>(&rhea::restore_model));
}
#endif

#if (!defined(SECTION) || SECTION == 128)
#include <rhea/train/validate.h>
namespace rhea {
static_assert(sizeof(rhea::ValidationResult) > 0);
SAME(decltype(rhea::ValidationResult::loss), double);
SAME(decltype(rhea::ValidationResult::targets), std::int64_t);
SAME(decltype(rhea::ValidationResult::tokens), std::int64_t);
SAME(decltype(rhea::ValidationResult::seconds), double);
SAME(decltype(rhea::ValidationResult::metrics), NamedMetrics);
VALID(rhea::ValidationResult{.loss = value<double>(), .targets = value<std::int64_t>(), .tokens = value<std::int64_t>(), .seconds = value<double>(), .metrics = value<NamedMetrics>()});
LINKS(static_cast<Pointer<std::optional<ValidationResult>(Model &, DataLoader &, std::int64_t, const Layout &, at::Device)>>(&rhea::validate));
LINKS(static_cast<Pointer<std::optional<ValidationResult>(Model &, DataLoader &, std::int64_t, const Layout &, at::Device, const Objective &)>>(&rhea::validate));
}
#endif

#if (!defined(SECTION) || SECTION == 129)
#include <rhea/train/writer.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const WriterConfig &, const Pretrained &, at::Device, std::int64_t)>>(&rhea::load_writer));
VALID(rhea::load_writer(value<const WriterConfig &>(), value<const Pretrained &>(), value<at::Device>()));
LINKS(static_cast<Pointer<GenerateOptions(const WriterConfig &, const Pretrained &, const Tokenizer &)>>(&rhea::generate_options));
LINKS(static_cast<Pointer<ChatTemplate(const ChatConfig &, const Pretrained &)>>(&rhea::build_chat_template));
}
#endif

