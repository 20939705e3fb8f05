// Tells every rank within milliseconds when one of them is lost, and finds the one that the others wait for in vain.
//
// Gloo alone does not: only ranks that exchange messages with a lost one notice, and the others wait until the timeout. So each
// rank keeps an idle connection to rank 0, watched by a thread. However a process ends, the kernel closes its connections; rank 0
// then tells the others. After a timeout, rank 0 asks all whether they wait too: the one that does not, or does not answer,
// hangs.
#pragma once

#include "rhea/core/socket.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace c10::ivalue {
struct Future;
}
namespace c10d {
class Store;
}

namespace rhea {

// The rank that ended a job.
struct Loss {
  int rank;
  bool hangs;  // it is there, but takes no part; else it ended or was killed
};

class PeerWatch {
 public:
  // Of this rank alone: break_off() is all that it hears of.
  PeerWatch();
  // Called by all ranks; returns when all are connected, and throws Error after `timeout`. `address` is where other ranks reach
  // this host; only rank 0's is used.
  PeerWatch(c10d::Store& store, int rank, int size, const std::string& address, std::chrono::seconds timeout);
  // Says goodbye, so that the others do not report a loss. While an exception unwinds the stack it does not: that is a loss.
  ~PeerWatch();
  PeerWatch(const PeerWatch&) = delete;
  PeerWatch& operator=(const PeerWatch&) = delete;

  // True when the future is completed, false when a rank was lost before. Each time that `patience` is over, a rank that does not
  // answer counts as lost, and rank 0 logs which ranks are late. From any thread.
  bool wait(c10::ivalue::Future& future, std::chrono::milliseconds patience) const;
  // The rank that was lost first; waits up to `patience` for the news.
  std::optional<Loss> lost(std::chrono::milliseconds patience) const;
  // Which rank does not take part in what the others wait for; nothing if all wait. Takes up to four seconds.
  std::optional<Loss> find_hanging() const;

  // Asks all ranks whether they are there, whatever they do. One that does not answer counts as lost from then on. Takes up to
  // four seconds; not for the thread that computes.
  void find_silent() const;

  // This rank cannot reach another one, though both are there: it counts as lost, so that nobody waits for it.
  void break_off() const;

  // Returns how long a group may take to connect: the longer of `step_timeout` and the constructor's timeout.
  std::chrono::seconds startup_timeout(std::chrono::seconds step_timeout) const;
  // Returns how long a collective may take now: startup_timeout() while the job is starting, else `step_timeout`.
  std::chrono::seconds current_timeout(std::chrono::seconds step_timeout) const;
  // Returns the config key that sets current_timeout(), for messages.
  const char* timeout_key(std::chrono::seconds step_timeout) const;
  // A job is starting until its first step has ended: ranks read cold files and compile kernels at different speeds.
  void set_starting(bool is_starting) const;

  // While one lives, a loss calls its function, on another thread; at once, if there has been one.
  class Interrupt {
   public:
    Interrupt(const PeerWatch& watch, std::function<void()> function);
    ~Interrupt();
    Interrupt(const Interrupt&) = delete;
    Interrupt& operator=(const Interrupt&) = delete;

   private:
    const PeerWatch& watch_;
    std::list<std::function<void()>>::iterator place_;
  };

  // While one lives, this rank waits for others.
  class Waiting {
   public:
    explicit Waiting(const PeerWatch& watch);
    ~Waiting();
    Waiting(const Waiting&) = delete;
    Waiting& operator=(const Waiting&) = delete;

   private:
    const PeerWatch& watch_;
  };

 private:
  enum class Kind : std::int32_t;
  struct Message {
    Kind kind;
    std::int32_t rank = 0;  // in the answer to kAreYouThere: overdue_seconds()
  };
  struct Peer {
    int rank;
    Socket socket;
    bool has_left = false, has_answered = false;  // since rank 0 asked it
    int overdue_seconds = 0;                      // its answer
  };
  enum class Question { kWhoHangs, kWhoIsSilent };  // a rank that is busy with something else hangs, but is not silent
  struct State;
  void watch();
  bool take(Peer& peer, Message message);
  std::optional<Loss> find(Question question) const;
  void ask(Question question);
  void ask_all(Question question);
  bool end_asking();
  void answer_asker();
  bool is_waiting() const;
  int overdue_seconds() const;
  void log_late_ranks();
  void report(Loss loss);
  void tell_others(Message message, int except = -1) const;

  int rank_;
  std::vector<Peer> peers_;                                           // on rank 0 all others, on the others rank 0
  Socket wake_;                                                       // the thread, for what State says
  std::optional<std::chrono::steady_clock::time_point> answers_end_;  // while rank 0 asks
  Question asked_ = Question::kWhoHangs;
  std::chrono::steady_clock::time_point logged_at_;  // by log_late_ranks()
  std::shared_ptr<State> state_;
  std::thread thread_;
};

}  // namespace rhea
