// One client's socket as cpp-httplib's Stream. Unlike the library's own, it limits the time in which the request must arrive and
// the size of its headers. One thread serves a connection; any thread may call is_stalled() and evict().
#pragma once

#include "rhea/core/descriptor.h"
#include "rhea/serve/api_error.h"

#include <httplib.h>

#include <array>
#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace rhea::serve {

class Connection final : public httplib::Stream {
 public:
  using Clock = std::chrono::steady_clock;

  Connection(Descriptor socket, std::chrono::seconds receive_time);

  // Answers a request that broke a limit. Then discards what the client still sends, or it would miss the response.
  void finish();

  // Tells whether the connection is no longer new and waits for the client's bytes.
  [[nodiscard]] bool is_stalled() const;
  // Stops receiving. A request that has arrived is still answered.
  void evict();

  [[nodiscard]] bool is_readable() const override;
  // Which of these four are virtual depends on the version of cpp-httplib.
  [[nodiscard]] virtual bool is_writable() const final;  // NOLINT(modernize-use-override): compiles with each version
  [[nodiscard]] bool wait_readable() const { return is_readable(); }
  [[nodiscard]] bool wait_writable() const { return is_writable(); }
  [[nodiscard]] time_t duration() const;  // milliseconds
  ssize_t read(char* data, std::size_t size) override;
  ssize_t write(const char* data, std::size_t size) override;
  void get_remote_ip_and_port(std::string& ip, int& port) const override;
  void get_local_ip_and_port(std::string& ip, int& port) const override;
  [[nodiscard]] int socket() const override { return socket_.get(); }

 private:
  void count_header_byte(char byte);
  static constexpr std::size_t kBufferBytes = 16 << 10;

  [[nodiscard]] bool wait_for(short event, Clock::duration timeout) const;
  bool receive(Clock::duration patience);
  bool send(std::string_view bytes) const;
  [[nodiscard]] ApiError reason_for_no_input() const;

  Descriptor socket_;
  Clock::time_point accepted_ = Clock::now();
  std::chrono::seconds receive_time_;
  std::array<char, kBufferBytes> buffer_{};
  std::string_view unread_;  // in buffer_
  std::size_t line_bytes_ = 0;
  std::size_t header_bytes_ = 0;  // of the one that is being read
  bool has_first_line_ = false;
  bool has_received_ = false;
  bool has_ended_ = false;  // the client has closed its side
  std::optional<ApiError> failure_;
  std::atomic<bool> is_waiting_ = false;
  std::atomic<bool> is_evicted_ = false;
};

}  // namespace rhea::serve
