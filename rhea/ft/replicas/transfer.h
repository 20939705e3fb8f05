// Downloads from another replica that outlast broken connections and failed writes.
#pragma once

#include "rhea/hub/http.h"

#include <chrono>
#include <filesystem>
#include <functional>
#include <string>

namespace rhea {

// Writing a whole state shows no progress to other replicas, so they allow it this many times comm.train_timeout_seconds.
inline constexpr int kTimeoutsPerSave = 6;

// Both downloads try again until nothing new has arrived for the timeout. They then throw Error, or Stopped after a signal.
class PeerTransfer {
 public:
  struct Options {
    std::chrono::milliseconds timeout;
    std::function<bool()> gives_up;
    std::function<void()> on_progress;
  };

  explicit PeerTransfer(Options options) : options_(std::move(options)) {}

  // Returns the list of a state's files, once the donor has written them.
  std::string fetch_list(const std::string& url);
  // Writes `bytes` bytes from `first` on to the same place in `file`. With 0 bytes, it fetches the rest.
  void fetch_range(const std::string& url, const std::filesystem::path& file, std::uint64_t first, std::uint64_t bytes);

 private:
  HttpReply get(HttpRequest request);
  void prepare_retry(const std::string& url, const HttpReply& reply) const;
  void note_progress();
  [[nodiscard]] bool is_over() const;

  Options options_;
  HttpClient client_;
  std::chrono::steady_clock::time_point deadline_;
};

}  // namespace rhea
