#include "rhea/serve/http/connection_threads.h"

#include "rhea/core/log.h"

#include <algorithm>
#include <system_error>
#include <utility>

namespace rhea::serve {

ConnectionThreads::ConnectionThreads(std::size_t max_connections, Handler handler)
    : max_connections_(max_connections), handler_(std::move(handler)) {}

ConnectionThreads::~ConnectionThreads() {
  close();
}

void ConnectionThreads::close() {
  std::unique_lock lock(mutex_);
  is_closed_ = true;
  for (const Entry& entry : entries_) {
    if (entry.connection) {
      entry.connection->evict();
    }
  }
  closed_.wait(lock, [this] { return std::ranges::all_of(entries_, [](const Entry& entry) { return !entry.connection; }); });
}

void ConnectionThreads::start(std::unique_ptr<Connection> connection) {
  std::unique_lock lock(mutex_);
  make_room(lock);
  if (is_closed_) {
    return;
  }
  Entry& entry = entries_.emplace_back();
  entry.connection = std::move(connection);
  try {
    entry.thread = std::jthread([this, &entry] { serve(entry); });
  } catch (const std::system_error& error) {
    log_warning("closing a connection, because no thread can be started for it: {}", error.what());
    entries_.pop_back();
  }
}

void ConnectionThreads::make_room(std::unique_lock<std::mutex>& lock) {
  constexpr std::chrono::milliseconds kEvictionInterval{20};
  while (true) {
    entries_.remove_if([](const Entry& entry) { return !entry.connection; });
    if (entries_.size() < max_connections_) {
      return;
    }
    const auto stalled = std::ranges::find_if(entries_, [](const Entry& entry) { return entry.connection->is_stalled(); });
    if (stalled != entries_.end()) {
      stalled->connection->evict();
    }
    closed_.wait_for(lock, kEvictionInterval);
  }
}

void ConnectionThreads::serve(Entry& entry) {
  try {
    handler_(*entry.connection);
    entry.connection->finish();
  } catch (const std::exception& error) {
    log_error("internal error: {}", error.what());
  }
  const std::scoped_lock lock(mutex_);
  entry.connection.reset();
  closed_.notify_all();
}

}  // namespace rhea::serve
