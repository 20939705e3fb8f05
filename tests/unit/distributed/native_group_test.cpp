// The code that drives NCCL, on Gloo's backend. The ranks are threads of this process.
#include "rhea/distributed/native_group.h"

#include "rhea/core/row_range.h"
#include "rhea/core/socket.h"
#include "rhea/distributed/gloo.h"
#include "rhea/distributed/ranks.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/full.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

#include <thread>

namespace rhea {
namespace {

constexpr int kRanks = 3;

void on_native_ranks(const std::function<void(ProcessGroup&)>& body) {
  const Socket reservation = reserve_port();
  const int port = port_of(reservation);
  constexpr std::chrono::seconds kTimeout(60);
  std::vector<std::jthread> threads;
  threads.reserve(kRanks);
  for (int rank = 0; rank < kRanks; ++rank) {
    threads.emplace_back([&, rank] {
      const Ranks ranks(open_store("127.0.0.1", port, rank, kRanks, kTimeout), rank, kRanks,
                        {.addresses = {"127.0.0.1"}, .timeout = kTimeout}, kTimeout, at::kCPU);
      body(ranks.group());
      ranks.group().barrier();
    });
  }
  threads.clear();
}

at::Tensor counting(std::int64_t rows, at::ScalarType dtype = at::kFloat) {
  return at::arange(1, (rows * 5) + 1, at::kFloat).view({rows, 5}).to(dtype);
}

at::Tensor own_rows(const at::Tensor& x, const ProcessGroup& group) {
  const RowRange rows = rows_of_part(x.size(0), group.rank(), group.size());
  return x.narrow(0, rows.first, rows.count);
}

// Even shards, a short last one, an empty last one, and no rows at all.
constexpr std::int64_t kRowCounts[] = {6, 7, 4, 1, 0};

TEST(NativeGroup, GathersPaddedShardsOfAnyDtype) {
  on_native_ranks([](ProcessGroup& group) {
    std::vector<at::Tensor> tensors;
    for (const std::int64_t rows : kRowCounts) {
      for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16, at::kByte}) {
        tensors.push_back(at::zeros({rows, 5}, dtype));
        own_rows(tensors.back(), group).copy_(own_rows(counting(rows), group));
      }
    }
    group.all_gather(tensors).wait();
    for (const at::Tensor& tensor : tensors) {
      EXPECT_TRUE(tensor.equal(counting(tensor.size(0), tensor.scalar_type()))) << tensor;
    }
  });
}

TEST(NativeGroup, ReduceScatterChangesOnlyItsOwnRows) {
  on_native_ranks([](ProcessGroup& group) {
    for (const std::int64_t rows : kRowCounts) {
      const at::Tensor tensor = counting(rows) * (group.rank() + 1), expected = tensor.clone();
      own_rows(expected, group).copy_(own_rows(counting(rows) * (1 + 2 + 3), group));
      group.reduce_scatter({tensor}).wait();
      EXPECT_TRUE(tensor.equal(expected)) << tensor;
    }
  });
}

TEST(NativeGroup, ReducesAndBroadcastsStridedTensors) {
  on_native_ranks([](ProcessGroup& group) {
    at::Tensor tensor = (counting(2) * (group.rank() + 1)).t(), copy = tensor.clone();
    group.all_reduce(tensor, ReduceOp::kSum);
    EXPECT_TRUE(tensor.equal(counting(2).t() * 6));
    group.broadcast(copy, 1);
    EXPECT_TRUE(copy.equal(counting(2).t() * 2));
    EXPECT_EQ(all_reduce(group, 1.0 + group.rank(), ReduceOp::kMax), 3);
    EXPECT_EQ(all_reduce(group, 1.0 + group.rank(), ReduceOp::kMin), 1);
  });
}

TEST(NativeGroup, AllToAllTakesUnequalAndEmptyPieces) {
  on_native_ranks([](ProcessGroup& group) {
    const auto piece = [](int from, int to) { return at::full({from, to + 1}, (10.0 * from) + to, at::kFloat); };
    std::vector<at::Tensor> inputs, outputs;
    for (int other = 0; other < kRanks; ++other) {
      inputs.push_back(piece(group.rank(), other));
      outputs.push_back(piece(other, group.rank()).zero_());
    }
    group.all_to_all(outputs, inputs).wait();
    for (int other = 0; other < kRanks; ++other) {
      EXPECT_TRUE(outputs[other].equal(piece(other, group.rank())));
    }
  });
}

TEST(NativeGroup, ChannelsKeepTheirOrderAndDoNotBlockEachOther) {
  on_native_ranks([](ProcessGroup& group) {
    std::set<Channel> ring;
    for (int from = 0; from < kRanks; ++from) {
      ring.insert({{.from = from, .to = (from + 1) % kRanks, .tag = 0}, {.from = from, .to = (from + 1) % kRanks, .tag = 1}});
    }
    connect_channels(group, at::kCPU, ring);
    const int next = (group.rank() + 1) % kRanks, previous = (group.rank() + kRanks - 1) % kRanks;
    const at::Tensor sent = counting(3) + group.rank(), received = at::zeros({3, 5});
    std::vector<Pending> messages = {group.recv(received[2], previous, 1), group.recv(received[0], previous, 0),
                                     group.recv(received[1], previous, 0), group.send(sent[0], next, 0),
                                     group.send(sent[1], next, 0),         group.send(sent[2], next, 1)};
    std::ranges::for_each(messages, &Pending::wait);
    EXPECT_TRUE(received.equal(counting(3) + previous)) << received;
  });
}

}  // namespace
}  // namespace rhea
