#include "rhea/distributed/peer_watch.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"

#include <ATen/core/ivalue.h>
#include <torch/csrc/distributed/c10d/Store.hpp>

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <exception>
#include <mutex>
#include <random>
#include <sstream>

namespace rhea {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

// How long rank 0 waits for answers, and the others for what it found.
constexpr milliseconds kToAnswer{2000}, kToConclude{4000};

// The first message on a connection. The key keeps out strangers that find the port.
struct Greeting {
  std::uint64_t key;
  std::int64_t rank;
};

constexpr int kNotWaiting = -1;

constexpr const char* kMeetingPlace = "peer_watch";

milliseconds time_left(Clock::time_point deadline) {
  return std::max(milliseconds(0), std::chrono::duration_cast<milliseconds>(deadline - Clock::now()));
}

}  // namespace

enum class PeerWatch::Kind : std::int32_t {
  kGoodbye,  // the sender ends normally
  kIsLost,   // `rank`; from rank 0, as the next two
  kHangs,    // `rank`
  kNobodyHangs,
  kWhoHangs,  // to rank 0
  kWhoIsSilent,
  kDoYouWait,  // from rank 0, and the answers:
  kWaits,
  kIsBusy,
  kAreYouThere,  // from rank 0; the answer is kWaits, whatever the rank does
};

// Shared with the futures' callbacks, which may run after the watch is gone.
struct PeerWatch::State {
  std::mutex mutex;
  std::condition_variable changed;
  std::mutex asking;  // one question at a time
  std::optional<Loss> lost;
  int waiting = 0;                                 // Waiting objects
  Clock::time_point last_asked;                    // by rank 0, whether this one is there
  std::optional<Clock::time_point> overdue_since;  // the start of a wait() that has outlasted its patience
  bool ends = false;
  std::optional<Question> question;  // that this rank asks
  std::list<std::function<void()>> interrupts;
  std::chrono::seconds startup_timeout{0};  // constant after construction
  std::atomic<bool> is_starting = false;

  void lose(Loss loss) {
    {
      const std::lock_guard lock(mutex);
      lost = lost.value_or(loss);
      for (const auto& interrupt : interrupts) {
        interrupt();
      }
    }
    changed.notify_all();
  }
};

PeerWatch::Interrupt::Interrupt(const PeerWatch& watch, std::function<void()> function) : watch_(watch) {
  const std::lock_guard lock(watch.state_->mutex);
  place_ = watch.state_->interrupts.insert(watch.state_->interrupts.end(), std::move(function));
  if (watch.state_->lost) {
    (*place_)();
  }
}

PeerWatch::Interrupt::~Interrupt() {
  const std::lock_guard lock(watch_.state_->mutex);
  watch_.state_->interrupts.erase(place_);
}

PeerWatch::Waiting::Waiting(const PeerWatch& watch) : watch_(watch) {
  const std::lock_guard lock(watch_.state_->mutex);
  ++watch_.state_->waiting;
}

PeerWatch::Waiting::~Waiting() {
  const std::lock_guard lock(watch_.state_->mutex);
  --watch_.state_->waiting;
}

PeerWatch::PeerWatch()
    : rank_(0), wake_(eventfd(0, EFD_CLOEXEC)), state_(std::make_shared<State>()), thread_([this] { watch(); }) {}

PeerWatch::PeerWatch(c10d::Store& store, int rank, int size, const std::string& address, std::chrono::seconds timeout)
    : rank_(rank), wake_(eventfd(0, EFD_CLOEXEC)), state_(std::make_shared<State>()) {
  state_->startup_timeout = timeout;
  const auto deadline = Clock::now() + timeout;
  if (rank == 0) {
    const Socket listener = listen_at(address);
    std::random_device random;
    const std::uint64_t key = std::uint64_t{random()} << 32 | random();
    store.set(kMeetingPlace, fmt::format("{} {} {}", address, port_of(listener), key));
    std::vector<bool> connected(static_cast<std::size_t>(size));
    while (static_cast<int>(peers_.size()) < size - 1) {
      Socket caller = accept_from(listener, time_left(deadline));
      if (!caller) {
        fail("{} of {} ranks did not connect to rank 0 at {} within {} s (comm.init_timeout_seconds)",
             size - 1 - static_cast<int>(peers_.size()), size, address, timeout.count());
      }
      Greeting greeting{};
      if (receive_all(caller, &greeting, sizeof greeting) && greeting.key == key && greeting.rank > 0 && greeting.rank < size &&
          !connected[static_cast<std::size_t>(greeting.rank)]) {
        connected[static_cast<std::size_t>(greeting.rank)] = true;
        peers_.push_back({static_cast<int>(greeting.rank), std::move(caller)});
      }
    }
  } else {
    store.wait({kMeetingPlace}, timeout);
    std::istringstream words(store.get_to_str(kMeetingPlace));
    std::string first;
    int port = 0;
    Greeting greeting{.key = 0, .rank = rank};
    words >> first >> port >> greeting.key;
    peers_.push_back({0, connect_to(first, port, time_left(deadline))});
    send_all(peers_.front().socket, &greeting, sizeof greeting);
  }
  thread_ = std::thread([this] { watch(); });
}

PeerWatch::~PeerWatch() {
  if (std::uncaught_exceptions() == 0 && !lost(milliseconds(0))) {
    tell_others({.kind = Kind::kGoodbye});
  }
  {
    const std::lock_guard lock(state_->mutex);
    state_->ends = true;
  }
  eventfd_write(wake_.get(), 1);
  thread_.join();
}

bool PeerWatch::wait(c10::ivalue::Future& future, milliseconds patience) const {
  const auto begin = Clock::now();
  const auto done = std::make_shared<bool>(false);
  future.addCallback([state = state_, done](c10::ivalue::Future&) {
    {
      const std::lock_guard lock(state->mutex);
      *done = true;
    }
    state->changed.notify_all();
  });
  std::unique_lock lock(state_->mutex);
  while (!state_->changed.wait_for(lock, patience, [&] { return *done || state_->lost.has_value(); })) {
    state_->overdue_since = begin;
    lock.unlock();
    if (const auto silent = find(Question::kWhoIsSilent)) {
      state_->lose(*silent);
    }
    lock.lock();
    state_->overdue_since.reset();
  }
  return *done;
}

std::optional<Loss> PeerWatch::lost(milliseconds patience) const {
  constexpr milliseconds kToBreakOff{200};
  if (peers_.empty()) {  // nobody else has news
    patience = std::min(patience, kToBreakOff);
  }
  std::unique_lock lock(state_->mutex);
  state_->changed.wait_for(lock, patience, [&] { return state_->lost.has_value(); });
  return state_->lost;
}

std::optional<Loss> PeerWatch::find_hanging() const {
  const std::optional<Loss> hanging = find(Question::kWhoHangs);
  if (hanging) {
    state_->lose(*hanging);  // a checkpoint's thread may be waiting for that rank too, without a timeout
  }
  return hanging;
}

void PeerWatch::find_silent() const {
  // If each rank asked all others, a large job would do little else.
  constexpr std::chrono::seconds kEnough{2};
  {
    const std::lock_guard lock(state_->mutex);
    if (state_->lost || Clock::now() - state_->last_asked < kEnough) {
      return;
    }
  }
  if (const auto silent = find(Question::kWhoIsSilent)) {
    state_->lose(*silent);
  }
}

void PeerWatch::break_off() const {
  state_->lose({.rank = rank_, .hangs = false});
}

std::chrono::seconds PeerWatch::startup_timeout(std::chrono::seconds step_timeout) const {
  return std::max(step_timeout, state_->startup_timeout);
}

std::chrono::seconds PeerWatch::current_timeout(std::chrono::seconds step_timeout) const {
  return state_->is_starting ? startup_timeout(step_timeout) : step_timeout;
}

const char* PeerWatch::timeout_key(std::chrono::seconds step_timeout) const {
  return current_timeout(step_timeout) > step_timeout ? "comm.init_timeout_seconds" : "comm.train_timeout_seconds";
}

void PeerWatch::set_starting(bool is_starting) const {
  state_->is_starting = is_starting;
}

std::optional<Loss> PeerWatch::find(Question question) const {
  const std::lock_guard one(state_->asking);
  std::unique_lock lock(state_->mutex);
  state_->question = question;
  eventfd_write(wake_.get(), 1);
  const bool is_answered =
      state_->changed.wait_for(lock, kToConclude, [&] { return state_->lost.has_value() || !state_->question; });
  return is_answered ? state_->lost : Loss{.rank = 0, .hangs = true};
}

bool PeerWatch::is_waiting() const {
  const std::lock_guard lock(state_->mutex);
  return state_->waiting > 0;
}

// Returns how long an overdue wait has lasted; 0 during any other wait, or kNotWaiting.
int PeerWatch::overdue_seconds() const {
  const std::scoped_lock lock(state_->mutex);
  if (const auto since = state_->overdue_since) {
    return static_cast<int>((Clock::now() - *since) / std::chrono::seconds(1));
  }
  return state_->waiting > 0 ? 0 : kNotWaiting;
}

// Every waiting rank asks at its own times, so the lines are spaced by a fraction of the wait.
void PeerWatch::log_late_ranks() {
  int longest = overdue_seconds();
  std::vector<int> late;
  if (longest == kNotWaiting) {
    late.push_back(rank_);
  }
  for (const Peer& peer : peers_) {
    longest = std::max(longest, peer.overdue_seconds);
    if (peer.overdue_seconds == kNotWaiting) {
      late.push_back(peer.rank);
    }
  }
  if (longest <= 0 || 3 * (Clock::now() - logged_at_) < std::chrono::seconds(longest)) {
    return;
  }
  logged_at_ = Clock::now();
  if (late.empty()) {
    log_warning("all ranks are waiting for each other, some for {} s", longest);
    return;
  }
  log_warning("still waiting for rank {} after {} s (busy ranks: {} of {})", std::ranges::min(late), longest, late.size(),
              peers_.size() + 1);
}

void PeerWatch::watch() {
  std::vector<pollfd> polled = {{.fd = wake_.get(), .events = POLLIN, .revents = 0}};
  for (const Peer& peer : peers_) {
    polled.push_back({.fd = peer.socket.get(), .events = POLLIN, .revents = 0});
  }
  for (;;) {
    const int patience = answers_end_ ? static_cast<int>(time_left(*answers_end_).count()) : -1;
    if (poll(polled.data(), polled.size(), patience) < 0) {
      continue;  // a signal
    }
    if (polled.front().revents != 0) {
      eventfd_t count = 0;
      eventfd_read(wake_.get(), &count);
      std::unique_lock lock(state_->mutex);
      if (state_->ends) {
        return;
      }
      const std::optional<Question> question = state_->question;
      lock.unlock();
      if (question) {  // else the answer to another rank's question has settled it
        ask(*question);
      }
    }
    for (std::size_t i = 0; i < peers_.size(); ++i) {
      if (polled[i + 1].revents == 0) {
        continue;
      }
      Message message{};
      if (!receive_all(peers_[i].socket, &message, sizeof message)) {
        report({.rank = peers_[i].rank, .hangs = false});  // closed without a goodbye
        return;
      }
      if (message.kind == Kind::kGoodbye) {
        polled[i + 1].fd = -1;  // poll ignores it from now on
      }
      if (!take(peers_[i], message)) {
        return;
      }
    }
    const bool is_complete = std::ranges::all_of(peers_, [](const Peer& peer) { return peer.has_left || peer.has_answered; });
    if (answers_end_ && (is_complete || Clock::now() >= *answers_end_) && !end_asking()) {
      return;
    }
  }
}

// False: there is nothing more to watch.
bool PeerWatch::take(Peer& peer, Message message) {
  switch (message.kind) {
    case Kind::kIsLost:
    case Kind::kHangs: report({.rank = message.rank, .hangs = message.kind == Kind::kHangs}); return false;
    case Kind::kIsBusy: report({.rank = peer.rank, .hangs = true}); return false;
    case Kind::kGoodbye:
      peer.has_left = true;
      if (rank_ != 0) {
        answer_asker();
      }
      return true;
    case Kind::kWaits:
      peer.has_answered = true;
      peer.overdue_seconds = message.rank;
      return true;
    case Kind::kWhoHangs: ask_all(Question::kWhoHangs); return true;
    case Kind::kWhoIsSilent: ask_all(Question::kWhoIsSilent); return true;
    case Kind::kAreYouThere: {
      const std::lock_guard lock(state_->mutex);
      state_->last_asked = Clock::now();
    }
      tell_others({.kind = Kind::kWaits, .rank = overdue_seconds()});
      return true;
    case Kind::kDoYouWait: tell_others({.kind = is_waiting() ? Kind::kWaits : Kind::kIsBusy}); return true;
    case Kind::kNobodyHangs: answer_asker(); return true;
  }
  return true;
}

void PeerWatch::ask(Question question) {
  if (rank_ == 0) {
    ask_all(question);
  } else if (peers_.front().has_left) {
    answer_asker();  // nobody else would
  } else {
    tell_others({.kind = question == Question::kWhoHangs ? Kind::kWhoHangs : Kind::kWhoIsSilent});
  }
}

void PeerWatch::ask_all(Question question) {
  if (answers_end_) {
    return;
  }
  answers_end_ = Clock::now() + kToAnswer;
  asked_ = question;
  for (Peer& peer : peers_) {
    peer.has_answered = false;
    peer.overdue_seconds = 0;
  }
  tell_others({.kind = question == Question::kWhoHangs ? Kind::kDoYouWait : Kind::kAreYouThere});
}

// As take().
bool PeerWatch::end_asking() {
  answers_end_.reset();
  const auto silent = std::ranges::find_if(peers_, [](const Peer& peer) { return !peer.has_left && !peer.has_answered; });
  if (silent != peers_.end() || (asked_ == Question::kWhoHangs && !is_waiting())) {
    report({.rank = silent != peers_.end() ? silent->rank : rank_, .hangs = true});
    return false;
  }
  log_late_ranks();
  tell_others({.kind = Kind::kNobodyHangs});
  answer_asker();
  return true;
}

void PeerWatch::answer_asker() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->question.reset();
  }
  state_->changed.notify_all();
}

void PeerWatch::report(Loss loss) {
  state_->lose(loss);
  if (rank_ == 0) {
    tell_others({.kind = loss.hangs ? Kind::kHangs : Kind::kIsLost, .rank = loss.rank}, loss.hangs ? -1 : loss.rank);
  }
}

void PeerWatch::tell_others(Message message, int except) const {
  for (const Peer& peer : peers_) {
    if (peer.rank != except) {
      send_all(peer.socket, &message, sizeof message);
    }
  }
}

}  // namespace rhea
