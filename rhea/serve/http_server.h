// The HTTP side of `rhea serve`: listens on its own threads from construction to destruction. docs/serving.md has the API.
#pragma once

#include "rhea/config/serve_config.h"
#include "rhea/serve/engine_loop.h"

#include <memory>
#include <span>
#include <string>

namespace rhea::serve {

class HttpServer {
 public:
  // The models and engines must outlive the server. Throws UsageError if it cannot listen.
  HttpServer(const ServeConfig& config, std::span<const ServedModel> models, EngineLoop& engines);
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  // Closes the engine loop, which answers requests in progress with status 503, and waits for their threads.
  ~HttpServer();

  [[nodiscard]] const std::string& url() const { return url_; }  // "http://127.0.0.1:8000"

 private:
  class Listener;
  EngineLoop& engines_;
  std::unique_ptr<Listener> listener_;
  std::string url_;
};

}  // namespace rhea::serve
