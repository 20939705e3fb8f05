// Never construct a class of Gloo's here: the headers only stand in for them (cmake/gloo_declarations.h.in).
#include "rhea/distributed/gloo.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/process/descriptor_limit.h"
#include "rhea/core/row_range.h"
#include "rhea/core/secrets.h"
#include "rhea/core/socket.h"
#include "rhea/core/work_meter.h"
#include "rhea/distributed/addresses.h"
#include "rhea/distributed/rendezvous.h"
#include "rhea/distributed/store.h"
#include "rhea/distributed/torch_error.h"

#include <ATen/core/Tensor.h>
#include <ATen/ops/add.h>
#include <ATen/ops/empty_like.h>
#include <c10/core/GradMode.h>
#include <c10/util/Exception.h>
#include <torch/csrc/distributed/c10d/PrefixStore.hpp>
#include <torch/csrc/distributed/c10d/ProcessGroupGloo.hpp>
#include <torch/csrc/distributed/c10d/TCPStore.hpp>

#include <sched.h>

#include <cstdlib>
#include <future>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>

#include <fmt/ranges.h>

namespace rhea {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kForever = std::chrono::hours(24 * 365);
constexpr int kCollectiveTags = 1 << 24;  // those of send() and recv() follow
constexpr int kMostMeshRanks = 16;        // for which control messages go straight to every peer

[[noreturn]] void fail_for_loss(std::string_view what, std::string_view group, int size, Loss loss,
                                std::string_view timeout_key) {
  constexpr std::string_view kGoOn = "Run the same command again to resume from the last checkpoint";
  if (loss.hangs) {
    throw Error(fmt::format("rank {} hangs: the others waited for it during the {} of \"{}\" ({} ranks) for longer than {}. {}",
                            loss.rank, what, group, size, timeout_key, kGoOn),
                kExitPeerLost);
  }
  throw Error(fmt::format("rank {} ended or was killed during the {} of \"{}\" ({} ranks); the last lines of its log say why. {}",
                          loss.rank, what, group, size, kGoOn),
              kExitPeerLost);
}

// The device's event loop spins while another thread holds a connection's mutex. If its wakeup preempts that thread, it spins for
// its whole time slice. A SCHED_BATCH thread has the same share of the CPU, but its wakeups preempt nothing.
auto make_gloo_device(const std::string& address, bool is_lazy) {
  const auto create = [&address, is_lazy] {
    if (sched_getscheduler(0) == SCHED_OTHER) {
      const sched_param priority{};
      sched_setscheduler(0, SCHED_BATCH, &priority);  // the loop's thread inherits it; a failure only costs speed
    }
    return c10d::ProcessGroupGloo::createDeviceForHostname(address, is_lazy);
  };
  return std::async(std::launch::async, create).get();
}

class GlooGroup : public ProcessGroup {
 public:
  GlooGroup(c10::intrusive_ptr<c10d::Backend> backend, std::string name, const GlooOptions& options)
      : backend_(std::move(backend)),
        name_(std::move(name)),
        step_timeout_(options.timeout),
        is_background_(options.waits_for_ever),
        watch_(options.watch) {
    if (options.collectives_wait_too) {
      backend_->setTimeout(timeout());
    }
  }

  // After a loss, one of Gloo's threads may wait for the rest of a message until the timeout, and the backend's destructor waits
  // for that thread. So it runs on a thread of its own.
  ~GlooGroup() override {
    if (abandoned_ || watch_->lost(std::chrono::seconds(0))) {
      std::thread([backend = std::move(backend_)]() mutable { backend.reset(); }).detach();
    }
  }

  int rank() const override { return backend_->getRank(); }
  int size() const override { return backend_->getSize(); }

  void all_reduce(at::Tensor& tensor, ReduceOp op) override {
    if (!tensor.is_cpu()) {
      return on_host_copy(tensor, [&](at::Tensor& copy) { all_reduce(copy, op); });
    }
    if (tensor.element_size() == sizeof(double)) {  // counts, losses and texts, but no gradients
      constexpr std::int64_t kMostElements = 1024;
      const bool is_small = size() <= kMostMeshRanks && tensor.numel() <= kMostElements;
      return is_small ? all_reduce_directly(tensor, op) : all_reduce_along_tree(tensor, op);
    }
    std::vector<at::Tensor> tensors = {tensor};
    c10d::AllreduceOptions options;
    options.reduceOp = op == ReduceOp::kSum   ? c10d::ReduceOp::SUM
                       : op == ReduceOp::kMax ? c10d::ReduceOp::MAX
                                              : c10d::ReduceOp::MIN;
    finish("all-reduce", tensor.nbytes(), [&] { return backend_->allreduce(tensors, options); });
  }

  void broadcast(at::Tensor& tensor, int root) override {
    if (!tensor.is_cpu()) {
      return on_host_copy(tensor, [&](at::Tensor& copy) { broadcast(copy, root); });
    }
    std::vector<at::Tensor> tensors = {tensor};
    c10d::BroadcastOptions options;
    options.rootRank = root;
    finish("broadcast", tensor.nbytes(), [&] { return backend_->broadcast(tensors, options); });
  }

  // Built from messages that go straight to their place: c10d's own all-gather and reduce-scatter need a second buffer of the
  // whole size and twice the traffic.
  Pending all_gather(std::vector<at::Tensor> tensors) override {
    if (!tensors.empty() && !tensors.front().is_cpu()) {
      return through_host(tensors, [this](std::vector<at::Tensor> copies) { return all_gather(std::move(copies)); });
    }
    Messages messages("all-gather");
    name_losses(messages.what, [&] {
      for (const at::Tensor& tensor : tensors) {
        exchange(messages, [&](int from) { return rows_of(tensor, from); }, [&](int /*to*/) { return rows_of(tensor, rank()); });
      }
    });
    return Pending([this, messages = std::move(messages)] { finish(messages); });
  }

  Pending reduce_scatter(std::vector<at::Tensor> tensors) override {
    if (!tensors.empty() && !tensors.front().is_cpu()) {
      return through_host(tensors, [this](std::vector<at::Tensor> copies) { return reduce_scatter(std::move(copies)); });
    }
    Messages messages("reduce-scatter");
    std::vector<std::vector<at::Tensor>> parts;  // [tensor][rank]: what each adds to this rank's rows
    name_losses(messages.what, [&] {
      for (const at::Tensor& tensor : tensors) {
        const at::Tensor own = rows_of(tensor, rank());
        std::vector<at::Tensor>& from = parts.emplace_back(size(), own);
        const auto new_buffer = [&](int peer) {
          from[peer] = at::empty_like(own);
          return from[peer];
        };
        exchange(messages, new_buffer, [&](int to) { return rows_of(tensor, to); });
      }
    });
    return Pending([this, messages = std::move(messages), parts = std::move(parts)] {
      finish(messages);
      for (const std::vector<at::Tensor>& from : parts) {
        add_in_pairs(from, from[rank()]);
      }
    });
  }

  Pending all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) override {
    std::vector<at::Tensor> on_host;  // must outlive the messages
    on_host.reserve(inputs.size());
    for (const at::Tensor& input : inputs) {
      on_host.push_back(input.detach().cpu());
    }
    if (!outputs.front().is_cpu()) {
      return through_host(outputs, [&](const std::vector<at::Tensor>& copies) { return all_to_all(copies, on_host); });
    }
    Messages messages("all-to-all");
    const auto incoming = [&](int from) { return outputs[from]; };
    const auto outgoing = [&](int to) { return on_host[to]; };
    name_losses(messages.what, [&] { exchange(messages, incoming, outgoing); });
    outputs[rank()].detach().copy_(on_host[rank()]);
    return Pending([this, messages = std::move(messages), on_host] { finish(messages); });
  }

  Pending send(const at::Tensor& tensor, int to, int tag) override {
    const at::Tensor on_host = tensor.detach().cpu();
    Messages messages("send");
    name_losses(messages.what, [&] { post(messages, on_host, to, kCollectiveTags + tag); });
    return Pending([this, messages = std::move(messages), on_host] { finish(messages); });
  }

  Pending recv(const at::Tensor& tensor, int from, int tag) override {
    if (!tensor.is_cpu()) {
      return through_host({tensor}, [&](const std::vector<at::Tensor>& copies) { return recv(copies.front(), from, tag); });
    }
    Messages messages("receive");
    name_losses(messages.what, [&] { receive(messages, tensor, from, kCollectiveTags + tag); });
    return Pending([this, messages = std::move(messages), tensor] { finish(messages); });
  }

  void barrier() override {
    is_in_barrier_ = true;
    backend_->setTimeout(kForever);
    finish("barrier", 0, [&] { return backend_->barrier(c10d::BarrierOptions()); }, is_background_ ? kForever : step_timeout_);
    is_in_barrier_ = false;
  }

  void require_all() const override {
    if (const auto lost = watch_->lost(std::chrono::seconds(0))) {
      fail_lost("step", *lost);
    }
  }

 private:
  struct Messages {
    explicit Messages(std::string_view name) : what(name) {}
    std::string_view what;
    std::size_t bytes = 0;  // received
    std::vector<c10::intrusive_ptr<c10d::Work>> works = {};
  };

  std::chrono::seconds timeout() const {
    return is_background_ || is_in_barrier_ ? kForever : watch_->current_timeout(step_timeout_);
  }

  // A barrier gives up only on a rank that does not answer, which it checks once per step timeout.
  const char* timeout_key() const { return is_in_barrier_ ? "comm.train_timeout_seconds" : watch_->timeout_key(step_timeout_); }

  static at::Tensor combine(const at::Tensor& a, const at::Tensor& b, ReduceOp op) {
    if (op == ReduceOp::kSum) {
      return a.add(b);
    }
    return op == ReduceOp::kMax ? a.maximum(b) : a.minimum(b);
  }

  // Takes one round trip, where a ring takes 2 (ranks - 1) hops.
  void all_reduce_directly(const at::Tensor& tensor, ReduceOp op) {
    const at::Tensor all = tensor.detach().reshape({1, tensor.numel()}).repeat({size(), 1});
    Messages messages("all-reduce");
    name_losses(messages.what,
                [&] { exchange(messages, [&](int from) { return all[from]; }, [&](int /*to*/) { return all[rank()]; }); });
    finish(messages);
    at::Tensor result = all[0];
    for (int other = 1; other < size(); ++other) {
      result = combine(result, all[other], op);
    }
    tensor.detach().copy_(result.view_as(tensor));
  }

  // Reduces to rank 0 along a binomial tree, and broadcasts along it. A rank talks to at most log2(ranks) others.
  void all_reduce_along_tree(const at::Tensor& tensor, ReduceOp op) {
    last_tag_ = (last_tag_ + 1) % kCollectiveTags;
    const auto transfer = [this](auto start, const at::Tensor& values, int peer) {
      Messages messages("all-reduce");
      name_losses(messages.what, [&] { (this->*start)(messages, values, peer, last_tag_); });
      finish(messages);
    };
    at::Tensor total = tensor.detach().flatten().clone(at::MemoryFormat::Contiguous);
    int distance = 1;
    for (; distance < size() && rank() % (2 * distance) == 0; distance *= 2) {
      if (rank() + distance < size()) {
        const at::Tensor part = at::empty_like(total);
        transfer(&GlooGroup::receive, part, rank() + distance);
        total = combine(total, part, op);
      }
    }
    if (rank() > 0) {
      transfer(&GlooGroup::post, total, rank() - distance);
      transfer(&GlooGroup::receive, total, rank() - distance);
    }
    for (distance /= 2; distance > 0; distance /= 2) {
      if (rank() + distance < size()) {
        transfer(&GlooGroup::post, total, rank() + distance);
      }
    }
    tensor.detach().copy_(total.view_as(tensor));
  }

  // Gloo sends and receives in host memory only.
  template <class Collective>
  static Pending through_host(const std::vector<at::Tensor>& tensors, const Collective& collective) {
    std::vector<at::Tensor> copies;
    for (const at::Tensor& tensor : tensors) {
      copies.push_back(tensor.detach().cpu());
    }
    return Pending([tensors, copies, pending = collective(copies)]() mutable {
      pending.wait();
      const c10::NoGradGuard no_grad;
      for (std::size_t i = 0; i < tensors.size(); ++i) {
        tensors[i].detach().copy_(copies[i]);
      }
    });
  }

  template <class Collective>
  static void on_host_copy(const at::Tensor& tensor, const Collective& collective) {
    at::Tensor copy = tensor.detach().cpu();
    collective(copy);
    tensor.detach().copy_(copy);
  }

  // Starts receiving incoming(peer) from every other rank, and sending it outgoing(peer). The tag is the same on all ranks, which
  // call the collectives in one order.
  template <class Incoming, class Outgoing>
  void exchange(Messages& messages, const Incoming& incoming, const Outgoing& outgoing) {
    last_tag_ = (last_tag_ + 1) % kCollectiveTags;
    for (int distance = 1; distance < size(); ++distance) {
      const int from = (rank() + distance) % size();
      receive(messages, incoming(from), from, last_tag_);
    }
    for (int distance = 1; distance < size(); ++distance) {
      const int to = (rank() + size() - distance) % size();
      post(messages, outgoing(to), to, last_tag_);
    }
  }

  at::Tensor rows_of(const at::Tensor& tensor, int owner) const {
    const RowRange rows = rows_of_part(tensor.size(0), owner, size());
    return tensor.narrow(0, rows.first, rows.count);
  }

  // Each piece has the whole timeout, so a transfer on a slow link ends only when it stalls.
  static std::vector<at::Tensor> pieces_of(const at::Tensor& rows) {
    constexpr std::int64_t kPieceBytes = 1 << 20;
    const std::int64_t elements = kPieceBytes / rows.element_size();
    if (rows.numel() > elements) {
      return rows.detach().view(-1).split(elements);
    }
    return rows.numel() > 0 ? std::vector{rows} : std::vector<at::Tensor>();
  }

  void receive(Messages& messages, const at::Tensor& rows, int from, int tag) {
    for (const at::Tensor& piece : pieces_of(rows)) {
      std::vector<at::Tensor> tensors = {piece};
      messages.works.push_back(backend_->recv(tensors, from, tag));
    }
    messages.bytes += rows.nbytes();
  }

  void post(Messages& messages, const at::Tensor& rows, int to, int tag) {
    for (const at::Tensor& piece : pieces_of(rows)) {
      std::vector<at::Tensor> tensors = {piece};
      messages.works.push_back(backend_->send(tensors, to, tag));
    }
  }

  // ((0 + 1) + (2 + 3)) + ..., with the last sum in `result`, which may be one of the parts.
  static void add_in_pairs(const std::vector<at::Tensor>& parts, const at::Tensor& result) {
    const c10::NoGradGuard no_grad;
    for (std::size_t step = 1; step < parts.size(); step *= 2) {
      for (std::size_t i = 0; i + step < parts.size(); i += 2 * step) {
        at::Tensor sum = 2 * step < parts.size() ? parts[i] : result;
        at::add_out(sum, parts[i], parts[i + step]);
      }
    }
  }

  // Gloo does not notice when the sender of a message is lost in the middle of it.
  void finish(const Messages& messages) {
    const WorkScope scope(Work::kCommunication, [&] { return WorkAmount{.bytes = static_cast<double>(messages.bytes)}; });
    const PeerWatch::Interrupt interrupt(*watch_, [&messages] {
      for (const auto& work : messages.works) {
        work->abort();
      }
    });
    name_losses(messages.what, [&] {
      for (const auto& work : messages.works) {
        if (!work->wait(timeout())) {
          fail("interrupted");  // name_losses() says by what
        }
      }
    });
  }

  // What Gloo throws says which connection broke; people want to know which rank is lost.
  template <class Talk>
  void name_losses(std::string_view what, const Talk& talk) {
    const auto begin = Clock::now();
    std::optional<PeerWatch::Waiting> waiting;
    if (!is_background_) {  // else the rank itself is at work
      waiting.emplace(*watch_);
    }
    try {
      talk();
    } catch (const std::exception& error) {
      abandoned_ = true;
      fail_broken(what, error, Clock::now() - begin);
    }
  }

  // Waits for the work or for the news that a rank is lost, whichever comes first. Work that is abandoned cannot be cancelled,
  // and may still write to its tensors. Each time that `patience` is over, all ranks must answer.
  template <class Start>
  void finish(std::string_view what, std::size_t bytes, const Start& start, std::chrono::seconds patience = kForever) {
    const WorkScope scope(Work::kCommunication, [&] { return WorkAmount{.bytes = static_cast<double>(bytes)}; });
    if (!is_background_) {
      backend_->setTimeout(timeout());
    }
    bool is_lost = false;
    name_losses(what, [&] {
      const auto work = start();
      const auto future = work->getFuture();
      is_lost = !watch_->wait(*future, patience);
      if (is_lost) {
        return;
      }
      // As work->wait(), which would wait for Gloo's thread a second time.
      if (future->hasError()) {
        std::rethrow_exception(future->exception_ptr());
      }
      work->synchronize();
    });
    if (is_lost) {
      abandoned_ = true;
      fail_lost(what, *watch_->lost(std::chrono::seconds(0)));
    }
  }

  [[noreturn]] void fail_lost(std::string_view what, Loss loss) const { fail_for_loss(what, name_, size(), loss, timeout_key()); }

  // The watch knows a moment later than Gloo.
  [[noreturn]] void fail_broken(std::string_view what, const std::exception& error, Clock::duration waited) const {
    if (waited >= timeout()) {
      if (const auto hanging = watch_->find_hanging()) {
        fail_lost(what, *hanging);
      }
      log_warning("a transfer has stalled for {} = {}. On a very slow link, raise it", timeout_key(), timeout().count());
      watch_->break_off();  // two of them cannot reach each other
      throw Error(fmt::format("the {} over the {} ranks of \"{}\" took longer than {} = {}, though all ranks take part in it",
                              what, size(), name_, timeout_key(), timeout().count()),
                  kExitPeerLost);
    }
    if (const auto lost = watch_->lost(std::chrono::seconds(5))) {
      fail_lost(what, *lost);
    }
    watch_->break_off();
    throw Error(fmt::format("the {} of \"{}\" ({} ranks) failed: {}", what, name_, size(), reason_of(error)), kExitPeerLost);
  }

  c10::intrusive_ptr<c10d::Backend> backend_;
  std::string name_;
  std::chrono::seconds step_timeout_;
  bool is_background_;
  bool is_in_barrier_ = false;
  std::shared_ptr<PeerWatch> watch_;
  int last_tag_ = 0;
  bool abandoned_ = false;
};

std::string variable(const char* name, const char* otherwise) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : otherwise;
}

// Kubernetes publishes a pod's name some time after its start.
Route wait_for_route(const std::string& host, std::chrono::seconds timeout) {
  for (const auto deadline = Clock::now() + timeout; Clock::now() < deadline;) {
    try {
      return find_route(host);
    } catch (const Error&) {
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
  }
  return find_route(host);
}

// Returns the numeric address of `master`, or nothing if other hosts reach this one under an address that it cannot know. That is
// so behind a forwarded port, and where /etc/hosts maps the host's own name to loopback.
std::optional<std::string> rendezvous_address(const std::string& master, std::chrono::seconds timeout) {
  const Route route = wait_for_route(master, timeout);
  const bool is_single_host = variable("LOCAL_WORLD_SIZE", "none") == variable("WORLD_SIZE", "");
  const bool is_known = is_loopback(route.to) ? is_loopback_host(master) || is_single_host : route.from == route.to;
  return is_known ? std::optional(route.to) : std::nullopt;
}

std::shared_ptr<c10d::Store> make_store(const std::string& address, int port, const std::string& prefix, bool serves,
                                        std::chrono::seconds timeout) {
  c10d::TCPStoreOptions options;
  options.port = static_cast<std::uint16_t>(port);
  options.isServer = serves;
  if (const auto own = serves ? rendezvous_address(address, timeout) : std::nullopt) {
    options.masterListenFd = listen_at(*own, port).release();  // c10d itself would listen on all interfaces
  }
  options.waitWorkers = false;
  options.timeout = timeout;
  return with_prefix(prefix, *c10::make_intrusive<c10d::TCPStore>(address, options));
}

std::string describe_missing_ranks(c10d::Store& store, int size) {
  std::vector<int> missing;
  for (int rank = 0; rank < size; ++rank) {
    if (!store.check({fmt::format("present/{}", rank)})) {
      missing.push_back(rank);
    }
  }
  return fmt::format(
      "the missing ranks are {}. Check their logs, their firewall, and that all have the same MASTER_ADDR and RHEA_JOB_TOKEN",
      missing);
}

// c10d waits forever for a server that accepts the connection but does not answer. Its thread is then left behind.
std::shared_ptr<c10d::Store> join_store(const std::string& address, int port, const std::string& prefix,
                                        std::chrono::seconds timeout) {
  std::packaged_task<std::shared_ptr<c10d::Store>()> task([=] { return connect_store(address, port, prefix, timeout); });
  auto store = task.get_future();
  std::jthread thread(std::move(task));
  const auto limit = 2 * timeout;  // c10d backs off, so it finds a store some time after that has opened
  if (store.wait_for(limit) == std::future_status::timeout) {
    thread.detach();
    fail("the rendezvous server does not answer; check that it runs, and that no other program uses the port");
  }
  return store.get();
}

c10::intrusive_ptr<c10d::Backend> connect_backend(const std::shared_ptr<c10d::Store>& store, const std::string& name, int rank,
                                                  int size, const GlooOptions& options, bool is_lazy) {
  reserve_descriptors(size, /*per_rank=*/std::ssize(options.addresses));
  const auto shared = c10::intrusive_ptr<c10d::Store>::reclaim_copy(store.get());
  const PeerWatch* watch = options.watch.get();
  auto backend_options =
      c10d::ProcessGroupGloo::Options::create(watch != nullptr ? watch->startup_timeout(options.timeout) : options.timeout);
  for (const std::string& address : options.addresses) {
    backend_options->devices.push_back(make_gloo_device(address, is_lazy));
  }
  backend_options->threads = 2 * static_cast<int>(options.addresses.size());
  auto prefixed = c10::make_intrusive<c10d::PrefixStore>(name, shared);
  c10::intrusive_ptr<c10d::Backend> backend = c10::make_intrusive<c10d::ProcessGroupGloo>(prefixed, rank, size, backend_options);
  backend->setTimeout(watch != nullptr ? watch->current_timeout(options.timeout) : options.timeout);
  return backend;
}

}  // namespace

std::shared_ptr<c10d::Store> open_store(const std::string& address, int port, int rank, int size, std::chrono::seconds timeout) {
  const bool serves = rank == 0 && variable("TORCHELASTIC_USE_AGENT_STORE", "") != "True";  // else torchrun does
  // A job that torchrun restarts must not see the keys of the one before.
  std::string prefix = "rhea/" + variable("TORCHELASTIC_RESTART_COUNT", "0");
  const std::string token = variable("RHEA_JOB_TOKEN", "");
  if (!token.empty()) {
    prefix += fmt::format("/{:x}", xxh64(token));  // so ranks with another one never meet these
  }
  std::shared_ptr<c10d::Store> store;
  try {
    store = serves ? make_store(address, port, prefix, /*serves=*/true, timeout) : join_store(address, port, prefix, timeout);
    store->set(fmt::format("present/{}", rank), std::string("1"));
    meet(*store, "world", size, timeout);
    return store;
  } catch (const std::exception& error) {
    if (serves && store == nullptr) {
      fail("cannot host the rendezvous at {}:{}; MASTER_ADDR must name this host, and MASTER_PORT a free port: {}", address, port,
           reason_of(error));
    }
    fail("not all ranks connected to {}:{} within {} s (comm.init_timeout_seconds; the world size is {}): {}", address, port,
         timeout.count(), size, serves ? describe_missing_ranks(*store, size) : reason_of(error));
  }
}

std::shared_ptr<c10d::Store> connect_store(const std::string& address, int port, const std::string& prefix,
                                           std::chrono::seconds timeout) {
  return make_store(address, port, prefix, /*serves=*/false, timeout);
}

c10::intrusive_ptr<c10d::Backend> make_gloo_backend(const std::shared_ptr<c10d::Store>& store, const std::string& name, int rank,
                                                    int size, const GlooOptions& options) {
  return connect_backend(store, name, rank, size, options, /*is_lazy=*/false);
}

std::shared_ptr<ProcessGroup> make_gloo_group(const std::shared_ptr<c10d::Store>& store, const std::string& name, int rank,
                                              int size, const GlooOptions& options) {
  const bool is_lazy = options.store_lifetime == StoreLifetime::kJob && size > kMostMeshRanks;
  try {
    const auto backend = connect_backend(store, name, rank, size, options, is_lazy);
    if (is_lazy) {
      backend->barrier()->wait();  // connects the peers of all control collectives, while all are known to live
    }
    return std::make_shared<GlooGroup>(backend, name, options);
  } catch (const std::exception&) {
    // A rank that has all its connections goes on, and may end while the others still make theirs.
    if (const auto lost = options.watch->lost(std::chrono::seconds(2))) {
      fail_for_loss("setup", name, size, *lost, options.watch->timeout_key(options.timeout));
    }
    throw;
  }
}

}  // namespace rhea
