// A fixture that answers requests with a tiny model, without HTTP.
#pragma once

#include "rhea/serve/api_error.h"
#include "rhea/serve/api_request.h"
#include "rhea/serve/load_models.h"
#include "rhea/serve/reply.h"
#include "rhea/serve/structured/recent_items.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/core/parsed_json.h"
#include "tests/unit/core/temporary_folder.h"
#include "tests/unit/pretrained/tiny_llama.h"

namespace rhea::serve {

using test::expect_has;
using test::expect_lacks;
using test::numbered;

// Returns the HTTP status and the body of the error, or "accepted".
inline std::string rejection_of(const std::function<void()>& call) {
  try {
    call();
  } catch (const std::exception&) {
    const ApiError error = to_api_error(std::current_exception());
    return std::to_string(error.http_status()) + " " + error.json();
  }
  return "accepted";
}

inline test::ParsedJson body_with(const std::string& members) {
  return test::ParsedJson("{" + members + "}", std::string(kRequestSource));
}

class ServedLlama : public ::testing::Test {
 protected:
  static constexpr std::int64_t kDefaultChatTokens = 200;

  ServedLlama() {
    ServeConfig config;
    config.models = {test::write_tiny_llama(folder_.path())};
    config.names = {"tiny"};
    config.dtype = "float32";
    models_ = load_models(config, at::kCPU);
  }

  // Both add JSON members to a request with the prompt "Hi", which they may replace. The chat has 21 tokens.
  [[nodiscard]] ApiRequest chat(const std::string& members) const {
    const auto body = body_with(R"("messages": [{"role": "user", "content": "Hi"}], )" + members);
    return parse_request(Endpoint::kChat, body.top(), models_, kDefaultChatTokens);
  }
  [[nodiscard]] ApiRequest text(const std::string& members) const {
    return parse_request(Endpoint::kText, body_with(R"("prompt": "Hi", )" + members).top(), models_, kDefaultChatTokens);
  }

  // Returns the body, or all events of a stream.
  std::string respond(ApiRequest request) {
    EngineLoop loop(models_, /*max_jobs=*/1);
    Reply reply(std::move(request), loop, loop.admit(), recent_);
    int steps = 0;
    loop.run([&] { return steps++ > 0 && loop.sequences() == 0; });
    const auto is_connected = [] { return true; };
    if (!reply.is_streamed()) {
      return reply.collect(is_connected);
    }
    std::string events;
    reply.stream(is_connected, [&events](const std::string& more) { events += more; });
    return events;
  }

  testing::TemporaryFolder folder_;
  std::vector<ServedModel> models_;
  RecentItems recent_{1 << 20};
};

}  // namespace rhea::serve
