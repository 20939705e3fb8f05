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
