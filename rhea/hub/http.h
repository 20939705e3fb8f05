// Requests over HTTP, with libcurl. The library is loaded by the first request, because it and what it needs would make the
// start of each program 20 ms longer.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

namespace rhea {

struct HttpRequest {
  std::string url;
  std::string token = {};        // for this host only: redirects to another one do not get it
  std::uint64_t first_byte = 0;  // where to begin
  std::uint64_t bytes = 0;       // how many from there; 0: to the end
  // Receives the body of a successful answer piece by piece, each with its place in the file: a server may ignore first_byte and
  // begin with 0. An exception ends the request and comes out of get().
  std::function<void(std::uint64_t offset, std::string_view bytes)> receive;
  // Asked about once a second, or more often: true ends the request, whose reply then has a problem.
  std::function<bool()> gives_up = {};
  bool is_internal = false;  // another process of the job: no proxy leads there, whatever the environment says
  // Is sent by POST, and then no redirect is followed, and `receive` gets the body of an error too. Empty: the method is GET.
  std::string json_body = {};
  long silence_seconds = 30;  // after which the connection counts as dead
  std::string header = {};    // a further one of a POST, as "Name: value"
};

struct HttpReply {
  int status = 0;                                // 0: there was no answer
  std::string problem = {};                      // why there was none, or why it broke off; empty: it is complete
  std::map<std::string, std::string> headers{};  // names in lower case
  bool has_stalled = false;                      // the server was reached, and was then silent for silence_seconds

  bool is_complete() const { return problem.empty() && status / 100 == 2; }
  // The network or the server may do better next time.
  bool is_temporary() const { return !problem.empty() || status == 408 || status == 429 || status / 100 == 5; }
  // For people, where it is not complete.
  std::string failure() const;
  // How long the server asks its client to wait; 0 if it does not say.
  [[nodiscard]] std::chrono::milliseconds requested_pause() const;
  std::string header(const std::string& name) const { return headers.contains(name) ? headers.at(name) : ""; }
};

// Keeps its connections for the next request. One thread at a time.
class HttpClient {
 public:
  HttpClient();
  ~HttpClient();
  // A GET follows redirects. Throws Stopped, within a second, when the program is asked to stop.
  HttpReply get(const HttpRequest& request);

 private:
  void* handle_;
};

// Growing pauses between tries: 0.1, 0.4, 1.6, ... seconds, or as long as the server asks for.
class Retries {
 public:
  explicit Retries(int most) : most_(most) {}
  // Waits, and returns whether to try again. Throws Stopped when the program is asked to stop.
  bool wait(const HttpReply& reply, const std::stop_token& stop = {});
  void start_over() { tried_ = 0; }

 private:
  int most_, tried_ = 0;
};

}  // namespace rhea
