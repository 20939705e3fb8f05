// Serves each connection on a thread of its own, so that slow clients delay nobody else.
#pragma once

#include "rhea/serve/http/connection.h"

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

namespace rhea::serve {

class ConnectionThreads {
 public:
  using Handler = std::function<void(Connection&)>;

  ConnectionThreads(std::size_t max_connections, Handler handler);
  ConnectionThreads(const ConnectionThreads&) = delete;
  ConnectionThreads& operator=(const ConnectionThreads&) = delete;
  ~ConnectionThreads();

  // Waits while max_connections are open, and makes room by evicting the oldest one that waits for its client.
  void start(std::unique_ptr<Connection> connection);
  // Evicts all connections and waits until they are answered. From then on, start() drops its connection.
  void close();

 private:
  struct Entry {
    std::unique_ptr<Connection> connection;  // null once it is closed
    std::jthread thread;
  };

  void make_room(std::unique_lock<std::mutex>& lock);
  void serve(Entry& entry);

  std::size_t max_connections_;
  Handler handler_;
  std::mutex mutex_;  // guards is_closed_ and the entries
  bool is_closed_ = false;
  std::condition_variable closed_;
  std::list<Entry> entries_;  // oldest first; last, because its threads use the members above
};

}  // namespace rhea::serve
