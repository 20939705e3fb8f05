#include "rhea/serve/routes.h"

#include "rhea/core/json_text.h"
#include "rhea/core/utf8.h"
#include "rhea/serve/api_error.h"
#include "rhea/serve/json.h"
#include "rhea/serve/parameters.h"
#include "rhea/serve/peer_socket.h"
#include "rhea/serve/pictures/uploads.h"
#include "rhea/serve/reply.h"
#include "rhea/serve/structured/responses_request.h"
#include "rhea/serve/table/row_requests.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <utility>

namespace rhea::serve {
namespace {

struct PageFile {
  std::string_view path;
  const char* type;
  const char* text;
};
constexpr std::array kPageFiles = {
    PageFile{
        "/form",
        "text/html; charset=utf-8",
#include "page/form.html.inc"
    },
    PageFile{
        "/form.js",
        "text/javascript; charset=utf-8",
#include "page/form.js.inc"
    },
    PageFile{
        "/chat",
        "text/html; charset=utf-8",
#include "page/index.html.inc"
    },
    PageFile{
        "/chat.css",
        "text/css; charset=utf-8",
#include "page/chat.css.inc"
    },
    PageFile{
        "/chat.js",
        "text/javascript; charset=utf-8",
#include "page/chat.js.inc"
    },
    PageFile{
        "/request.js",
        "text/javascript; charset=utf-8",
#include "page/request.js.inc"
    },
    PageFile{
        "/response.js",
        "text/javascript; charset=utf-8",
#include "page/response.js.inc"
    },
    PageFile{
        "/pictures.js",
        "text/javascript; charset=utf-8",
#include "page/pictures.js.inc"
    },
    PageFile{
        "/markdown-it.js",
        "text/javascript; charset=utf-8",
#include "page/markdown-it.js.inc"
    },
};

constexpr std::size_t kMinMemoryBudget = std::size_t{128} << 20U;
constexpr std::size_t kBodiesInMemoryBudget = 32;
constexpr std::size_t kRecentItemBytes = std::size_t{32} << 20U;

// With a charset, cpp-httplib does not compress the body: its Brotli setting takes seconds per megabyte.
constexpr const char* kJsonType = "application/json; charset=utf-8";

void set_json(httplib::Response& response, const std::string& json) {
  response.set_content(json, kJsonType);
}

void set_error(httplib::Response& response, const ApiError& error) {
  response.status = error.http_status();
  if (error.http_status() == 429) {
    response.set_header("Retry-After", "1");
  }
  set_json(response, error.json());
}

bool serve_page_file(const std::string& path, httplib::Response& response) {
  for (const PageFile& file : kPageFiles) {
    if (file.path == path) {
      response.set_header("Content-Security-Policy",
                          "default-src 'self'; img-src data:; base-uri 'none'; frame-ancestors 'none'");
      response.set_content(file.text, file.type);
      return true;
    }
  }
  return false;
}

std::string home_page(std::span<const ServedModel> models) {
  return models.empty() || describe_served_table(models.front()).is_null() ? "/chat" : "/form";
}

[[noreturn]] void reject_route(const httplib::Request& request) {
  throw ApiError(404,
                 fmt::format("there is no route {} {}; the API has GET /v1/models, and POST /v1/chat/completions, /v1/responses, "
                             "/v1/predict and /v1/completions",
                             request.method, request.path),
                 "unknown_url");
}

// `parent` and `max_model_len` are named as in vLLM.
Json model_json(const ServedModel& model, std::int64_t created) {
  return {{"id", model.name},
          {"object", "model"},
          {"created", created},
          {"owned_by", "rhea"},
          {"parent", model.base_name.empty() ? Json() : Json(model.base_name)},
          {"max_model_len", model.context},
          {"has_chat_template", model.chat.has_value()},
          {"sees_pictures", sees_pictures(model)},
          {"sees_tools", model.chat && model.chat->shows_tools()},
          {"table", describe_served_table(model)},
          {"system_prompt", model.system_prompt},
          {"tools", model.tools.empty() ? Json::array() : parse_ordered_json(model.tools)}};
}

const ServedModel& find_tokenizer_owner(std::span<const ServedModel> models, std::string_view name) {
  const ServedModel& model = find_model(models, name);
  const auto differs = [&](const ServedModel& other) { return other.tokenizer->hash() != model.tokenizer->hash(); };
  if (name.empty() && std::ranges::any_of(models, differs)) {
    reject_parameter("model", "required, because the served models have different tokenizers");
  }
  return model;
}

// `created` is a Unix time.
std::string describe_models(std::span<const ServedModel> models, std::int64_t created) {
  Json list = Json::array();
  for (const ServedModel& model : models) {
    list.push_back(model_json(model, created));
  }
  return serialize({{"object", "list"}, {"data", std::move(list)}});
}

// lm-eval uses this route, /tokenize and /detokenize.
std::string describe_tokenizer(std::span<const ServedModel> models, std::string_view name) {
  const ServedModel& model = find_tokenizer_owner(models, name);
  const auto spelled = [&](std::optional<std::int32_t> id) { return id ? Json(model.tokenizer->token(*id)) : Json(); };
  return serialize({{"bos_token", spelled(model.tokenizer->bos_id())},
                    {"eos_token", spelled(model.tokenizer->eos_id())},
                    {"chat_template", model.chat ? Json(model.chat->source()) : Json()}});
}

std::string tokenize(std::span<const ServedModel> models, const JsonView& body) {
  const ServedModel& model = find_tokenizer_owner(models, body.string("model", ""));
  const auto ids = encode_text(model, body["prompt"].string(), body.boolean("add_special_tokens", true) && model.adds_bos);
  return serialize({{"tokens", ids}, {"count", ids.size()}});
}

std::string detokenize(std::span<const ServedModel> models, const JsonView& body) {
  const ServedModel& model = find_tokenizer_owner(models, body.string("model", ""));
  constexpr std::size_t kMaxTextBytes = std::size_t{16} << 20U;
  const std::vector<std::int32_t> ids = read_token_ids(body["tokens"], model);
  std::size_t bytes = 0;
  for (const std::int32_t id : ids) {
    bytes += model.tokenizer->token(id).size();
  }
  if (bytes > kMaxTextBytes) {
    reject_parameter("tokens", fmt::format("the tokens have more than {} MiB of text; send fewer at once", kMaxTextBytes >> 20U));
  }
  return serialize({{"prompt", model.tokenizer->decode(ids)}});
}

// The view lives as long as the parser.
JsonView parse_body(JsonParser& parser, std::string& text) {
  static const std::string source_name(kRequestSource);
  if (const std::size_t valid = valid_utf8_prefix(text); valid < text.size()) {
    throw ApiError(400, fmt::format("the body is not UTF-8: byte {} is invalid", valid));
  }
  return parser.parse(source_name, text);
}

}  // namespace

Routes::Routes(const ServeConfig& config, std::span<const ServedModel> models, EngineLoop& engines)
    : models_(models),
      engines_(engines),
      access_(config),
      max_body_bytes_(static_cast<std::size_t>(config.max_body_mib) << 20U),
      default_chat_tokens_(config.max_new_tokens),
      started_(std::time(nullptr)),
      memory_(std::max(kMinMemoryBudget, kBodiesInMemoryBudget * max_body_bytes_)),
      recent_items_(kRecentItemBytes) {}

void Routes::install(httplib::Server& server) const {
  using Result = httplib::Server::HandlerResponse;
  constexpr std::size_t kMaxRoutedPath = 256;  // std::regex recurses once per character
  server.set_default_headers({{"X-Content-Type-Options", "nosniff"}, {"Cache-Control", "no-store"}});
  // Other methods are answered here, before cpp-httplib would read a body without a limit.
  server.set_pre_routing_handler([this](const httplib::Request& request, httplib::Response& response) {
    if (request.method == "POST" && request.path.size() <= kMaxRoutedPath) {
      return Result::Unhandled;
    }
    handle_without_body(request, response);
    return Result::Handled;
  });
  server.Post(R"([\s\S]*)", [this](const httplib::Request& request, httplib::Response& response,
                                   const httplib::ContentReader& reader) { handle_post(request, response, reader); });
  server.set_exception_handler([](const httplib::Request&, httplib::Response& response, const std::exception_ptr& exception) {
    set_error(response, to_api_error(exception));
  });
  server.set_error_handler(httplib::Server::HandlerWithResponse([](const httplib::Request&, httplib::Response& response) {
    if (!response.body.empty()) {
      return Result::Unhandled;
    }
    set_error(response, ApiError(response.status, "malformed HTTP request"));
    return Result::Handled;
  }));
}

void Routes::check_site(const httplib::Request& request, httplib::Response& response) const {
  const std::string host = request.get_header_value("Host"), origin = request.get_header_value("Origin");
  access_.check_host(host);
  access_.check_origin(origin, host);
  if (!origin.empty()) {
    response.set_header("Access-Control-Allow-Origin", origin);
  }
}

void Routes::handle_without_body(const httplib::Request& request, httplib::Response& response) const {
  check_site(request, response);
  if (request.method == "GET" || request.method == "HEAD") {
    handle_get(request, response);
  } else if (request.method == "OPTIONS") {  // a CORS preflight, which carries no key
    response.status = 204;
    response.set_header("Access-Control-Allow-Methods", "GET, POST");
    response.set_header("Access-Control-Allow-Headers", "Authorization, *");
  } else {
    reject_route(request);
  }
}

void Routes::handle_get(const httplib::Request& request, httplib::Response& response) const {
  constexpr std::string_view kModelPrefix = "/v1/models/";
  if (serve_page_file(request.path == "/" ? home_page(models_) : request.path, response)) {
    return;
  }
  if (request.path == "/health") {
    set_json(response, fmt::format(R"({{"status":"ok","requests":{},"sequences":{}}})", engines_.jobs(), engines_.sequences()));
    return;
  }
  access_.check_key(request.get_header_value("Authorization"));
  if (request.path == "/v1/models" || request.path == kModelPrefix) {
    set_json(response, describe_models(models_, started_));
  } else if (request.path.starts_with(kModelPrefix)) {
    set_json(response, serialize(model_json(find_model(models_, request.path.substr(kModelPrefix.size())), started_)));
  } else if (request.path == "/tokenizer_info") {
    set_json(response, describe_tokenizer(models_, request.get_param_value("model")));
  } else {
    reject_route(request);
  }
}

void Routes::handle_post(const httplib::Request& request, httplib::Response& response,
                         const httplib::ContentReader& reader) const {
  check_site(request, response);
  access_.check_key(request.get_header_value("Authorization"));
  if (request.path == "/v1/chat/completions" || request.path == "/v1/completions" || request.path == "/v1/responses" ||
      request.path == "/v1/predict") {
    complete(read_body(request, reader), request, response);
  } else if (request.path == "/tokenize" || request.path == "/detokenize") {
    use_tokenizer(read_body(request, reader), request, response);
  } else {
    reject_route(request);
  }
}

// The limits apply to the decoded bytes, so they cover chunked and compressed bodies too. Only bytes that have arrived count, so
// slow senders keep nobody out.
Routes::Body Routes::read_body(const httplib::Request& request, const httplib::ContentReader& reader) const {
  if (request.is_multipart_form_data() || !(request.has_header("Content-Length") || request.has_header("Transfer-Encoding"))) {
    throw ApiError(400, "expected a JSON body");
  }
  Body body{.text = {}, .memory = std::make_shared<MemoryLease>(memory_)};
  const bool is_complete = reader([&](const char* data, std::size_t size) {
    if (body.text.size() + size > max_body_bytes_) {
      throw ApiError(413, fmt::format("the body is larger than {} MiB (serve.max_body_mib)", max_body_bytes_ >> 20U),
                     "request_too_large");
    }
    body.memory->hold_body(body.text.size() + size);
    body.text.append(data, size);
    return true;
  });
  if (!is_complete) {
    throw ApiError(400, "the body is incomplete or its encoding is invalid");
  }
  return body;
}

// Parsing and tokenizing can take 75 times the size of a body, so requests take turns at it.
std::unique_lock<std::mutex> Routes::wait_for_turn() const {
  std::unique_lock turn(turn_);
  engines_.require_open();
  return turn;
}

ApiRequest Routes::parse_completion(std::string_view path, std::string text) const {
  const bool is_large = text.size() > MemoryLease::kSmallBytes || text.find(";base64,") != std::string::npos;  // once decoded
  auto turn = is_large ? wait_for_turn() : std::unique_lock<std::mutex>();
  JsonParser parser;
  if (path == "/v1/predict") {
    return parse_rows_request(parse_body(parser, text), models_);
  }
  if (path != "/v1/responses") {
    const Endpoint endpoint = path == "/v1/completions" ? Endpoint::kText : Endpoint::kChat;
    return parse_request(endpoint, parse_body(parser, text), models_, default_chat_tokens_);
  }
  TranslatedRequest translated = translate_responses_request(parse_body(parser, text), recent_items_, max_body_bytes_);
  if (!turn.owns_lock() && translated.chat.size() > MemoryLease::kSmallBytes) {
    turn = wait_for_turn();
  }
  try {
    ApiRequest request = parse_request(Endpoint::kChat, parse_body(parser, translated.chat), models_, default_chat_tokens_);
    request.output.responses_echo = std::move(translated.echo);
    return request;
  } catch (const Error&) {
    throw with_responses_parameter(to_api_error(std::current_exception()));
  }
}

// These requests need no engine, so they take no place in its queue.
void Routes::use_tokenizer(Body body, const httplib::Request& request, httplib::Response& response) const {
  const auto turn = body.text.size() > MemoryLease::kSmallBytes ? wait_for_turn() : std::unique_lock<std::mutex>();
  JsonParser parser;
  const JsonView fields = parse_body(parser, body.text);
  const auto json =
      std::make_shared<const std::string>(request.path == "/tokenize" ? tokenize(models_, fields) : detokenize(models_, fields));
  body.memory->hold_result(json->size());
  response.set_content_provider(json->size(), kJsonType,
                                [json, memory = body.memory](std::size_t offset, std::size_t size, httplib::DataSink& sink) {
                                  return sink.write(&(*json)[offset], size);
                                });
}

void Routes::complete(Body body, const httplib::Request& request, httplib::Response& response) const {
  EngineLoop::Place place = engines_.admit();
  ApiRequest parsed = parse_completion(request.path, std::move(body.text));
  body.memory->hold_result(sequence_bytes(parsed) + parsed.output.responses_echo.size());
  const PeerSocket peer(request.local_port, request.remote_addr, request.remote_port);
  const auto reply = std::make_shared<Reply>(std::move(parsed), engines_, std::move(place), recent_items_);
  if (!reply->is_streamed()) {
    set_json(response, reply->collect([&] { return peer.is_connected(); }));
    return;
  }
  response.set_header("X-Accel-Buffering", "no");  // for nginx
  const auto send_events = [reply, peer, memory = body.memory](std::size_t /*offset*/, httplib::DataSink& sink) {
    bool is_writable = true;
    reply->stream([&] { return is_writable && peer.is_connected(); },
                  [&](const std::string& events) { is_writable = sink.write(events.data(), events.size()); });
    sink.done();
    return true;
  };
  response.set_chunked_content_provider("text/event-stream", send_events);
}

}  // namespace rhea::serve
