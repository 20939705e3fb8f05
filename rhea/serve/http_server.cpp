#include "rhea/serve/http_server.h"

#include "rhea/core/error.h"
#include "rhea/core/socket.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/serve/http/connection_threads.h"
#include "rhea/serve/peer_socket.h"
#include "rhea/serve/routes.h"

#include <httplib.h>
#include <malloc.h>
#include <sys/socket.h>

#include <chrono>
#include <thread>
#include <utility>

namespace rhea::serve {
namespace {

// Beyond serve.max_requests: for requests that are still arriving, /health and status 429.
constexpr std::size_t kSpareConnections = 256;

// Runs each task on the accepting thread, so connections that the server has no room for wait in the kernel's backlog.
class InlineTaskQueue : public httplib::TaskQueue {
 public:
  using Result = decltype(std::declval<httplib::TaskQueue&>().enqueue(nullptr));  // void in cpp-httplib 0.11, later bool

  Result enqueue(std::function<void()> task) override {
    task();
    return static_cast<Result>(true);
  }
  void shutdown() override {}
};

}  // namespace

class HttpServer::Listener : private httplib::Server {
 public:
  Listener(const ServeConfig& config, std::span<const ServedModel> models, EngineLoop& engines)
      : routes_(config, models, engines),
        receive_time_(config.max_receive_seconds),
        connections_(static_cast<std::size_t>(config.max_requests) + kSpareConnections,
                     [this](Connection& connection) { answer(connection); }) {
    new_task_queue = [] { return new InlineTaskQueue(); };
    set_tcp_nodelay(true);
    set_socket_options(reuse_address);
    routes_.install(*this);
  }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  ~Listener() override {
    if (thread_.joinable()) {
      connections_.close();  // after stop(), cpp-httplib sends the headers of a stream but not its body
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

 private:
  bool process_and_close_socket(int socket) override {
    connections_.start(std::make_unique<Connection>(Descriptor(socket), receive_time_));
    return true;
  }

  // Serves one request: idle connections would hold threads, and an unread body would be taken for the next request.
  template <class Stream>
  void answer(Stream& stream) {
    const auto ignore_ranges = [](httplib::Request& request) { request.ranges.clear(); };  // each would copy the response
    bool is_closed = false;
    if constexpr (requires { this->process_request(stream, true, is_closed, ignore_ranges); }) {
      this->process_request(stream, /*close_connection=*/true, is_closed, ignore_ranges);
    } else {  // cpp-httplib 0.18
      const SocketAddress remote = remote_address_of(stream.socket());
      const SocketAddress local = local_address_of(stream.socket());
      this->process_request(stream, remote.host, remote.port, local.host, local.port, /*close_connection=*/true, is_closed,
                            ignore_ranges);
    }
  }

  Routes routes_;
  std::chrono::seconds receive_time_;
  ConnectionThreads connections_;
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
}

HttpServer::~HttpServer() {
  engines_.close();
}

}  // namespace rhea::serve
