#include "rhea/serve/http_server.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/serve/routes.h"

#include <httplib.h>
#include <malloc.h>
#include <sys/socket.h>

#include <chrono>
#include <thread>

namespace rhea::serve {

class HttpServer::Listener : private httplib::Server {
 public:
  Listener(const ServeConfig& config, std::span<const ServedModel> models, EngineLoop& engines)
      : routes_(config, models, engines) {
    // A request holds a thread until it ends. The spare threads answer /v1/models and 429 while the queue is full.
    constexpr std::int64_t kSpareThreads = 16;
    new_task_queue = [threads = config.max_requests + kSpareThreads] { return new httplib::ThreadPool(threads); };
    set_keep_alive_max_count(1);  // idle connections would hold threads, and an unread body would be taken for a request
    set_keep_alive_timeout(2);    // seconds that a new connection may stay silent
    set_write_timeout(std::chrono::seconds(10));
    set_tcp_nodelay(true);
    set_socket_options([](int socket) {  // the default, SO_REUSEPORT, would let two servers share a port unnoticed
      const int enabled = 1;
      setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof(enabled));
    });
    routes_.install(*this);
  }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  ~Listener() override {
    if (thread_.joinable()) {
      stop();
      thread_.join();
    }
  }

  // Returns the port.
  int start(const std::string& host, int port) {
    const bool is_bound = port == 0 ? (port = bind_to_any_port(host)) > 0 : bind_to_port(host, port);
    if (!is_bound) {
      fail_usage(
          "cannot listen on {} port {}: the port is in use, or this machine has no such address. Set serve.port or serve.host",
          host, port);
    }
    ::listen(svr_sock_, SOMAXCONN);  // the library's backlog of 5 delays a burst of connections by a second
    thread_ = std::thread([this] { listen_after_bind(); });
    while (!is_running()) {  // before that, stop() does nothing
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return port;
  }

  [[nodiscard]] bool has_key() const { return routes_.access().has_key(); }

 private:
  Routes routes_;
  std::thread thread_;
};

HttpServer::HttpServer(const ServeConfig& config, std::span<const ServedModel> models, EngineLoop& engines)
    : engines_(engines), listener_(std::make_unique<Listener>(config, models, engines)) {
#ifdef __GLIBC__
  mallopt(M_ARENA_MAX, 1);  // otherwise each arena keeps the memory of the largest request that it has seen
#endif
  survive_broken_connections();
  const std::string host(trimmed(config.host, "[]"));
  const int port = listener_->start(host, static_cast<int>(config.port));
  url_ = fmt::format("http://{}:{}", host.find(':') == std::string::npos ? host : "[" + host + "]", port);
  const bool is_loopback = host == "localhost" || host == "::1" || host.starts_with("127.");
  if (!is_loopback && !listener_->has_key()) {
    log_warning("anyone who can reach {} can use the models: set RHEA_API_KEY", url_);
  }
}

HttpServer::~HttpServer() {
  engines_.close();
}

}  // namespace rhea::serve
