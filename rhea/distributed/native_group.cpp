#include "rhea/distributed/native_group.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/row_range.h"
#include "rhea/core/work_meter.h"
#include "rhea/distributed/stream_watch.h"
#include "rhea/distributed/torch_error.h"

#include <ATen/ops/cat.h>
#include <ATen/ops/constant_pad_nd.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/zeros.h>
#include <torch/csrc/distributed/c10d/Backend.hpp>

#include <exception>
#include <map>
#include <numeric>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace rhea {
namespace {

using BackendWork = c10::intrusive_ptr<c10d::Work>;

// Aborting one NCCL communicator may wait for the kernels of another, and Gloo's destructor for a lost rank's message.
void abort_in_background(c10::intrusive_ptr<c10d::Backend> backend) {
  std::thread([aborted = std::move(backend)] {
    try {
      aborted->abort();
    } catch (const std::exception& error) {
      log_warning("cannot abort a communicator: {}", reason_of(error));
    }
  }).detach();
}

// Aborts the backend when a rank is lost: NCCL's kernels would wait for it until the timeout, and the host for them. The tensors
// of aborted work are garbage, but the step's next control message throws before the update.
class Communicator {
 public:
  Communicator(c10::intrusive_ptr<c10d::Backend> backend, std::shared_ptr<PeerWatch> watch)
      : backend_(std::move(backend)),
        watch_(std::move(watch)),
        on_loss_(std::make_unique<PeerWatch::Interrupt>(*watch_, [this] { abort_in_background(backend_); })) {}

  ~Communicator() {
    on_loss_.reset();
    if (std::uncaught_exceptions() > 0 || is_aborted()) {
      abort_in_background(std::move(backend_));  // the other ranks may never finish their work
      return;
    }
    try {
      backend_->shutdown();
    } catch (const std::exception& error) {
      log_warning("cannot shut down a communicator: {}", reason_of(error));
    }
  }

  Communicator(const Communicator&) = delete;
  Communicator& operator=(const Communicator&) = delete;

  c10d::Backend* operator->() const { return backend_.get(); }
  [[nodiscard]] bool is_aborted() const { return static_cast<bool>(watch_->lost(std::chrono::seconds(0))); }

 private:
  c10::intrusive_ptr<c10d::Backend> backend_;
  std::shared_ptr<PeerWatch> watch_;
  std::unique_ptr<PeerWatch::Interrupt> on_loss_;
};

// The memory of a contiguous tensor, as a vector that autograd knows nothing of.
at::Tensor flat_data(const at::Tensor& tensor) {
  TORCH_INTERNAL_ASSERT(tensor.is_contiguous());
  return at::Tensor(tensor.variable_data()).as_strided({tensor.numel()}, {1});
}

// Bytes pass through every backend, whatever dtypes it knows.
at::Tensor raw_bytes(const at::Tensor& tensor) {
  return flat_data(tensor).view(at::kByte);
}

// Native collectives need shards of one size. Where the rows divide evenly, they work in place; else on a padded copy.
struct PaddedShards {
  at::Tensor data, padded;  // flat
  at::Tensor shard;         // this rank's part of `padded`
  RowRange own;             // its elements in `data`

  PaddedShards(at::Tensor flat, std::int64_t rows, const ProcessGroup& group) : data(std::move(flat)) {
    const std::int64_t row = data.numel() / rows, each = rows_of_part(rows, 0, group.size()).count * row;
    const RowRange own_rows = rows_of_part(rows, group.rank(), group.size());
    own = {.first = own_rows.first * row, .count = own_rows.count * row};
    const std::int64_t padding = (each * group.size()) - data.numel();
    padded = padding == 0 ? data : at::constant_pad_nd(data, {0, padding});
    shard = padded.narrow(0, group.rank() * each, each);
  }

  void copy_back(RowRange range) const {
    if (!padded.is_same(data)) {
      data.narrow(0, range.first, range.count).copy_(padded.narrow(0, range.first, range.count));
    }
  }
};

std::vector<std::int64_t> byte_counts(const std::vector<at::Tensor>& tensors) {
  std::vector<std::int64_t> counts;
  counts.reserve(tensors.size());
  for (const at::Tensor& tensor : tensors) {
    counts.push_back(static_cast<std::int64_t>(tensor.nbytes()));
  }
  return counts;
}

c10d::ReduceOp to_c10d(ReduceOp op) {
  if (op == ReduceOp::kSum) {
    return c10d::ReduceOp::SUM;
  }
  return op == ReduceOp::kMax ? c10d::ReduceOp::MAX : c10d::ReduceOp::MIN;
}

// The operands of one coalesced collective.
struct ShardedTensors {
  std::vector<PaddedShards> parts;
  std::vector<at::Tensor> full, shards;
  std::size_t bytes = 0;

  ShardedTensors(const std::vector<at::Tensor>& tensors, at::Tensor (*flatten)(const at::Tensor&), const ProcessGroup& group) {
    for (const at::Tensor& tensor : tensors) {
      if (tensor.numel() > 0) {
        parts.emplace_back(flatten(tensor), tensor.size(0), group);
        full.push_back(parts.back().padded);
        shards.push_back(parts.back().shard);
        bytes += tensor.nbytes();
      }
    }
  }
};

// NCCL would make a second communicator for a message outside a batch, and warn of it.
BackendWork as_batch(const Communicator& backend, const std::function<BackendWork()>& message) {
  if (!backend->supportsCoalescing()) {
    return message();
  }
  backend->startCoalescing();
  message();
  return backend->endCoalescing();
}

class NativeGroup : public ProcessGroup {
 public:
  NativeGroup(std::shared_ptr<ProcessGroup> control, std::string name, at::Device device, BackendFactory make_backend,
              std::shared_ptr<PeerWatch> watch, std::chrono::seconds timeout)
      : control_(std::move(control)),
        name_(std::move(name)),
        device_(device),
        make_backend_(std::move(make_backend)),
        watch_(std::move(watch)),
        backend_(make_backend_(name_, control_->rank(), control_->size()), watch_),
        stream_watch_(device.is_cuda() ? std::make_unique<StreamWatch>(device, watch_, timeout) : nullptr),
        step_timeout_(timeout) {}

  int rank() const override { return control_->rank(); }
  int size() const override { return control_->size(); }
  void barrier() override { control_->barrier(); }
  void require_all() const override { control_->require_all(); }

  void all_reduce(at::Tensor& tensor, ReduceOp op) override {
    if (is_control(tensor) && tensor.scalar_type() == at::kDouble && op == ReduceOp::kSum) {
      sum_on_device(tensor);
      return;
    }
    if (is_control(tensor)) {
      return control_->all_reduce(tensor, op);
    }
    c10d::AllreduceOptions options;
    options.reduceOp = to_c10d(op);
    run_on_copy("all-reduce", tensor, [&](const at::Tensor& copy) {
      std::vector<at::Tensor> data = {flat_data(copy)};
      return backend_->allreduce(data, options);
    });
  }

  void broadcast(at::Tensor& tensor, int root) override {
    if (is_control(tensor)) {
      return control_->broadcast(tensor, root);
    }
    c10d::BroadcastOptions options;
    options.rootRank = root;
    run_on_copy("broadcast", tensor, [&](const at::Tensor& copy) {
      std::vector<at::Tensor> data = {raw_bytes(copy)};
      return backend_->broadcast(data, options);
    });
  }

  Pending all_gather(std::vector<at::Tensor> tensors) override {
    if (tensors.empty() || is_control(tensors.front())) {
      return control_->all_gather(std::move(tensors));
    }
    ShardedTensors all(tensors, raw_bytes, *this);
    if (all.parts.empty()) {
      return {};
    }
    const auto copy_back = [parts = all.parts] {
      for (const PaddedShards& part : parts) {
        part.copy_back({.first = 0, .count = part.data.numel()});
      }
    };
    return start(
        "all-gather", all.bytes, [&] { return backend_->allgather_into_tensor_coalesced(all.full, all.shards); }, copy_back);
  }

  Pending reduce_scatter(std::vector<at::Tensor> tensors) override {
    if (tensors.empty() || is_control(tensors.front())) {
      return control_->reduce_scatter(std::move(tensors));
    }
    ShardedTensors all(tensors, flat_data, *this);
    if (all.parts.empty()) {
      return {};
    }
    const auto copy_back = [parts = all.parts] {
      for (const PaddedShards& part : parts) {
        part.copy_back(part.own);
      }
    };
    return start(
        "reduce-scatter", all.bytes, [&] { return backend_->reduce_scatter_tensor_coalesced(all.shards, all.full); }, copy_back);
  }

  Pending all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) override {
    if (is_control(outputs.front())) {
      return control_->all_to_all(outputs, inputs);
    }
    std::vector<at::Tensor> pieces;
    std::ranges::transform(inputs, std::back_inserter(pieces), raw_bytes);
    std::vector<std::int64_t> sent_sizes = byte_counts(inputs), sizes = byte_counts(outputs);
    at::Tensor sent = at::cat(pieces), received = at::empty({std::reduce(sizes.begin(), sizes.end())}, sent.options());
    const auto copy_out = [outputs, parts = received.split_with_sizes(sizes)] {
      for (std::size_t i = 0; i < outputs.size(); ++i) {
        raw_bytes(outputs[i]).copy_(parts[i]);
      }
    };
    return start(
        "all-to-all", received.nbytes(), [&] { return backend_->alltoall_base(received, sent, sizes, sent_sizes); }, copy_out);
  }

  Pending send(const at::Tensor& tensor, int to, int tag) override {
    if (is_control(tensor) || tensor.numel() == 0) {
      return control_->send(tensor, to, tag);
    }
    std::vector<at::Tensor> data = {raw_bytes(tensor)};
    return start("send", 0, [&] {
      const Communicator& backend = channel({.from = rank(), .to = to, .tag = tag});
      return as_batch(backend, [&] { return backend->send(data, kReceiver, 0); });
    });
  }

  Pending recv(const at::Tensor& tensor, int from, int tag) override {
    if (is_control(tensor) || tensor.numel() == 0) {
      return control_->recv(tensor, from, tag);
    }
    std::vector<at::Tensor> data = {raw_bytes(tensor)};
    return start("receive", tensor.nbytes(), [&] {
      const Communicator& backend = channel({.from = from, .to = rank(), .tag = tag});
      return as_batch(backend, [&] { return backend->recv(data, kSender, 0); });
    });
  }

 private:
  static constexpr int kSender = 0, kReceiver = 1;  // their ranks in a channel

  bool is_control(const at::Tensor& tensor) const { return tensor.device().type() != device_.type(); }

  // Also counts the ranks, since an aborted all-reduce returns without an error.
  void sum_on_device(const at::Tensor& tensor) {
    const at::Tensor terms = at::constant_pad_nd(tensor.detach().flatten(), {1, 0}, /*value=*/1);
    const at::Tensor pinned = at::empty(terms.sizes(), terms.options().pinned_memory(true)).copy_(terms);
    at::Tensor sums = pinned.to(device_, at::kDouble, /*non_blocking=*/true);
    all_reduce(sums, ReduceOp::kSum);
    sums = sums.cpu();  // only the stream watch can tell whether this waits for another rank
    name_failures("all-reduce",
                  [&] { TORCH_CHECK(sums[0].item<double>() == size() && !backend_.is_aborted(), "it was aborted"); });
    tensor.detach().copy_(sums.slice(0, 1).view_as(tensor));
  }

  const Communicator& channel(Channel key) {
    if (!channels_.contains(key)) {
      const std::string name = fmt::format("{}/{}-{}-{}", name_, key.from, key.to, key.tag);
      channels_.try_emplace(key, make_backend_(name, key.from == rank() ? kSender : kReceiver, 2), watch_);
    }
    return channels_.at(key);
  }

  // A contiguous tensor is its own copy.
  void run_on_copy(std::string_view what, const at::Tensor& tensor, const std::function<BackendWork(const at::Tensor&)>& launch) {
    const at::Tensor copy = tensor.detach().contiguous();
    start(what, tensor.nbytes(), [&] { return launch(copy); }).wait();
    if (!tensor.is_contiguous()) {
      tensor.detach().copy_(copy);
    }
  }

  // On a GPU, the stream watch applies the timeout instead.
  void update_timeout() {
    const std::chrono::seconds timeout = watch_->current_timeout(step_timeout_);
    if (stream_watch_ || std::exchange(applied_timeout_, timeout) == timeout) {
      return;
    }
    backend_->setTimeout(timeout);
    for (const auto& [key, communicator] : channels_) {
      communicator->setTimeout(timeout);
    }
  }

  Pending start(
      std::string_view what, std::size_t bytes, const std::function<BackendWork()>& launch, std::function<void()> after = [] {}) {
    update_timeout();
    BackendWork work;
    name_failures(what, [&] { work = launch(); });
    return Pending([this, what, bytes, work, finish = std::move(after)] {
      const WorkScope scope(Work::kCommunication, [&] { return WorkAmount{.bytes = static_cast<double>(bytes)}; });
      name_failures(what, [&] { work->wait(); });
      if (stream_watch_) {
        stream_watch_->add_wait();
      }
      finish();
    });
  }

  // A backend reports a broken connection or a timeout. The watch knows which rank caused it, a moment later.
  void name_failures(std::string_view what, const std::function<void()>& communicate) const {
    const PeerWatch::Waiting waiting(*watch_);
    try {
      communicate();
    } catch (const c10::OutOfMemoryError&) {
      throw;
    } catch (const std::exception& error) {
      if (watch_->lost(std::chrono::seconds(1)) || watch_->find_hanging()) {
        control_->require_all();
      }
      watch_->break_off();
      throw Error(
          fmt::format("the native {} of \"{}\" ({} ranks) failed: {}. comm.collectives=ordered uses Gloo messages instead", what,
                      name_, size(), reason_of(error)),
          kExitPeerLost);
    }
  }

  std::shared_ptr<ProcessGroup> control_;
  std::string name_;
  at::Device device_;
  BackendFactory make_backend_;
  std::shared_ptr<PeerWatch> watch_;
  Communicator backend_;
  std::map<Channel, Communicator> channels_;
  std::unique_ptr<StreamWatch> stream_watch_;
  std::chrono::seconds step_timeout_;
  std::chrono::seconds applied_timeout_{0};
};

}  // namespace

std::shared_ptr<ProcessGroup> make_native_group(std::shared_ptr<ProcessGroup> control, const std::string& name, at::Device device,
                                                BackendFactory make_backend, std::shared_ptr<PeerWatch> watch,
                                                std::chrono::seconds timeout) {
  auto group =
      std::make_shared<NativeGroup>(std::move(control), name, device, std::move(make_backend), std::move(watch), timeout);
  // NCCL connects, and allocates its buffers, in the first collective: before the memory check, not during a step.
  at::Tensor count = at::ones({1}, at::TensorOptions(at::kInt).device(device));
  group->all_reduce(count, ReduceOp::kSum);
  if (const int found = count.item<int>(); found != group->size()) {
    group->require_all();
    fail("a native all-reduce counted {} of the {} ranks of \"{}\". comm.collectives=ordered uses Gloo messages instead", found,
         group->size(), name);
  }
  return group;
}

void connect_channels(ProcessGroup& group, at::Device device, const std::set<Channel>& channels) {
  const at::Tensor message = at::zeros({1}, at::TensorOptions(device));
  for (const Channel& channel : channels) {
    if (channel.from == group.rank()) {
      group.send(message, channel.to, channel.tag).wait();
    } else if (channel.to == group.rank()) {
      group.recv(message, channel.from, channel.tag).wait();
    }
    message.cpu();  // waits for NCCL's kernel: the next communicator must not be made while one is running
  }
}

}  // namespace rhea
