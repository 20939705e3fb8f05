#include "rhea/ft/wire/http_server.h"

#include "rhea/core/socket.h"

#include <chrono>

namespace rhea::ft {

HttpServer::HttpServer(std::size_t threads) {
  server_.set_keep_alive_max_count(1);  // else the server's end waits for its clients
  server_.set_socket_options(reuse_address);
  server_.new_task_queue = [threads] { return new httplib::ThreadPool(threads); };
}

HttpServer::~HttpServer() {
  if (thread_.joinable()) {
    server_.stop();
    thread_.join();
  }
}

bool HttpServer::start(const std::string& host, int port) {
  port_ = port == 0 ? server_.bind_to_any_port(host.c_str()) : server_.bind_to_port(host.c_str(), port) ? port : -1;
  if (port_ < 0) {
    return false;
  }
  thread_ = std::thread([this] { server_.listen_after_bind(); });
  while (!server_.is_running()) {  // else stop() would come too early
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

}  // namespace rhea::ft
