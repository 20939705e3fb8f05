#include "rhea/ft/replicas/state_download.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/store.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/printable.h"
#include "rhea/core/stop_signal.h"
#include "rhea/ft/replicas/transfer.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>
#include <thread>
#include <utility>

namespace rhea {

StateDownload::StateDownload(std::vector<std::string> addresses, std::int64_t step, const std::filesystem::path& folder,
                             std::chrono::milliseconds timeout)
    : folder_(folder / step_folder_name(step)), timeout_(timeout) {
  for (std::string& address : addresses) {
    address += "/" + step_folder_name(step);
  }
  done_ = std::async(std::launch::async, [this, urls = std::move(addresses)] { fetch(urls); });
}

StateDownload::~StateDownload() {
  {
    const std::lock_guard lock(mutex_);
    ends_ = true;
  }
  changed_.notify_all();
  if (done_.valid()) {
    done_.wait();
  }
  std::error_code error;
  std::filesystem::remove_all(folder_, error);
}

bool StateDownload::is_done() const {
  return done_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

std::filesystem::path StateDownload::finish() {
  done_.get();
  return folder_;
}

void StateDownload::fetch(const std::vector<std::string>& addresses) {
  std::filesystem::remove_all(folder_);
  std::vector<std::jthread> threads;
  for (const std::string& address : addresses) {
    threads.emplace_back([this, &address] {
      try {
        fetch_from(address);
      } catch (const std::exception& error) {
        const std::lock_guard lock(mutex_);
        problems_.emplace_back(error.what());
      }
    });
  }
  threads.clear();
  throw_if_stop_requested();
  if (!pieces_ || !pieces_->empty()) {
    fail("{}", fmt::join(problems_, "; "));
  }
  check_files(folder_, read_complete_index(folder_));
}

void StateDownload::fetch_from(const std::string& address) {
  const auto is_over = [this] {
    const std::lock_guard lock(mutex_);
    return ends_ || (pieces_ && pieces_->empty() && under_way_ == 0);
  };
  PeerTransfer transfer({.timeout = timeout_, .gives_up = is_over, .on_progress = [this] { has_progressed_ = true; }});
  plan(transfer.fetch_list(address));
  while (const std::optional<Piece> piece = take_piece()) {
    try {
      transfer.fetch_range(address + "/" + piece->file, folder_ / piece->file, piece->first, piece->bytes);
    } catch (...) {
      give_back(piece);
      throw;
    }
    give_back({});
  }
}

// The first list counts: "BYTES NAME" on each line.
void StateDownload::plan(const std::string& list) {
  constexpr std::uint64_t kPiece = std::uint64_t{8} << 20;
  const std::lock_guard lock(mutex_);
  if (pieces_) {
    return;
  }
  std::vector<Piece> pieces;
  std::istringstream lines(list);
  std::uint64_t bytes = 0, all = 0;
  std::filesystem::create_directories(folder_);
  const std::uint64_t available = std::filesystem::space(folder_).available;
  for (std::string name; lines >> bytes && lines.ignore() && std::getline(lines, name);) {
    if (std::filesystem::path(name).filename() != name || name == ".." || name == ".") {
      fail("another group sends a file named \"{}\", which is not part of a state", printable(name));
    }
    all += std::min(bytes, available + 1);
    if (all > available) {
      fail("{}: the disk is too full for the state of another group", folder_.string());
    }
    const std::filesystem::path path = folder_ / name;
    write_file(path, "");
    std::filesystem::resize_file(path, bytes);
    for (std::uint64_t first = 0; first < bytes; first += kPiece) {
      pieces.push_back({.file = name, .first = first, .bytes = std::min(kPiece, bytes - first)});
    }
  }
  pieces_ = std::move(pieces);
}

// Nothing: all have come. While others are on their way, one may be given back.
std::optional<StateDownload::Piece> StateDownload::take_piece() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return ends_ || !pieces_->empty() || under_way_ == 0; });
  if (ends_ || pieces_->empty()) {
    return std::nullopt;
  }
  Piece piece = std::move(pieces_->back());
  pieces_->pop_back();
  ++under_way_;
  return piece;
}

// `piece`: what another group must send; nothing: it has come.
void StateDownload::give_back(const std::optional<Piece>& piece) {
  {
    const std::lock_guard lock(mutex_);
    --under_way_;
    if (piece) {
      pieces_->push_back(*piece);
    }
  }
  changed_.notify_all();
}

}  // namespace rhea
