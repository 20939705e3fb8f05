// Maps HTTP requests to the API and the chat page.
#pragma once

#include "rhea/config/serve_config.h"
#include "rhea/serve/access_policy.h"
#include "rhea/serve/api_request.h"
#include "rhea/serve/engine_loop.h"
#include "rhea/serve/http/request_memory.h"
#include "rhea/serve/structured/recent_items.h"

#include <httplib.h>

#include <memory>
#include <mutex>
#include <span>
#include <string>

namespace rhea::serve {

class Routes {
 public:
  Routes(const ServeConfig& config, std::span<const ServedModel> models, EngineLoop& engines);

  // Installs the handlers. This object must outlive the server's threads.
  void install(httplib::Server& server) const;

 private:
  struct Body {
    std::string text;
    std::shared_ptr<MemoryLease> memory;
  };

  [[nodiscard]] Body read_body(const httplib::Request& request, const httplib::ContentReader& reader) const;
  void check_site(const httplib::Request& request, httplib::Response& response) const;
  void handle_without_body(const httplib::Request& request, httplib::Response& response) const;
  void handle_get(const httplib::Request& request, httplib::Response& response) const;
  void handle_post(const httplib::Request& request, httplib::Response& response, const httplib::ContentReader& reader) const;
  [[nodiscard]] std::unique_lock<std::mutex> wait_for_turn() const;
  [[nodiscard]] ApiRequest parse_completion(std::string_view path, std::string text) const;
  void complete(Body body, const httplib::Request& request, httplib::Response& response) const;
  void use_tokenizer(Body body, const httplib::Request& request, httplib::Response& response) const;

  std::span<const ServedModel> models_;
  EngineLoop& engines_;
  AccessPolicy access_;
  std::size_t max_body_bytes_;
  std::int64_t default_chat_tokens_;
  std::int64_t started_;
  mutable MemoryBudget memory_;
  mutable RecentItems recent_items_;
  mutable std::mutex turn_;
};

}  // namespace rhea::serve
