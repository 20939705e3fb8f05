// A copy of the other replica groups' state on its way here: pieces of it from several groups at once.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

class StateDownload {
 public:
  // What the groups at these addresses serve of their state after `step`, which is the same, into a folder of its own inside
  // `folder`. A donor that sends nothing for `timeout` leaves its pieces to the others.
  StateDownload(std::vector<std::string> addresses, std::int64_t step, const std::filesystem::path& folder,
                std::chrono::milliseconds timeout);
  ~StateDownload();  // ends it, and removes what has come
  StateDownload(const StateDownload&) = delete;
  StateDownload& operator=(const StateDownload&) = delete;

  bool is_done() const;
  // Returns whether a donor has answered since the last call.
  bool has_progressed() { return has_progressed_.exchange(false); }
  // Waits for the whole checkpoint, whose checksums are right, and returns its folder. Once. Throws what went wrong.
  std::filesystem::path finish();

 private:
  struct Piece {
    std::string file;
    std::uint64_t first = 0, bytes = 0;
  };
  void fetch(const std::vector<std::string>& addresses);
  void fetch_from(const std::string& address);
  void plan(const std::string& list);
  std::optional<Piece> take_piece();
  void give_back(const std::optional<Piece>& piece);

  std::filesystem::path folder_;
  std::chrono::milliseconds timeout_;
  std::atomic<bool> has_progressed_ = false;
  std::atomic<bool> ends_ = false;
  std::mutex mutex_;  // of what follows
  std::condition_variable changed_;
  std::int64_t under_way_ = 0;                     // pieces
  std::optional<std::vector<Piece>> pieces_ = {};  // that are left; unknown until the first group has made its copy
  std::vector<std::string> problems_ = {};
  std::future<void> done_;
};

}  // namespace rhea
