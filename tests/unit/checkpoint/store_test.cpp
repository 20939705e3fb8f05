// Checkpoints as folders of files: what is written is read again, also where a tensor lies in several files.
#include "rhea/checkpoint/store.h"

#include "../core/temporary_folder.h"
#include "rhea/checkpoint/manager.h"
#include "rhea/checkpoint/reader.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/equal.h>
#include <ATen/ops/full.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>

namespace rhea {
namespace {

namespace fs = std::filesystem;

Snapshot snapshot_of(double value) {
  Snapshot snapshot;
  snapshot.model["weight"] = at::full({4, 3}, value, at::kFloat);
  snapshot.optimizer["step"] = at::full({}, value, at::kFloat);
  snapshot.config_toml = "[job]\n";
  snapshot.files["tokenizer.json"] = "{}";
  return snapshot;
}

TEST(Checkpoint, HoldsTheTokenizerBesideTheModel) {
  const testing::TemporaryFolder folder;
  write_checkpoint(folder.path(), 3, snapshot_of(1.5));
  EXPECT_EQ(read_file(folder / "step-3/tokenizer.json"), "{}");
  EXPECT_TRUE(at::equal(read_checkpoint_model(folder / "step-3").at("weight"), at::full({4, 3}, 1.5, at::kFloat)));
  EXPECT_FALSE(read_complete_index(folder / "step-3").optimizer.empty());
}

TEST(Checkpoint, IsNotWrittenIfItCouldNotBeRead) {
  const testing::TemporaryFolder folder;
  std::vector<Snapshot> snapshots(3, snapshot_of(1));
  snapshots[0].values_json = R"({"loss": NaN})";
  snapshots[1].sharded["weight"] = {.first = 0, .all = 8};
  snapshots[2].files[kIndexName] = "{}";
  for (const Snapshot& snapshot : snapshots) {
    EXPECT_THROW(write_checkpoint(folder.path(), 3, snapshot), Error);
    EXPECT_TRUE(fs::is_empty(folder.path()));
  }
}

// Written by several ranks, for example.
TEST(Checkpoint, PutsTheSlicesOfATensorTogether) {
  const testing::TemporaryFolder folder;
  write_checkpoint(folder.path(), 3, snapshot_of(0));
  const fs::path step = folder / "step-3";
  const at::Tensor whole = at::arange(12, at::kFloat).reshape({4, 3});
  CheckpointIndex index = parse_index(read_file(step / kIndexName), "index");
  std::vector<Slice> slices;
  // Corners of unlike sizes.
  const std::int64_t parts[][4] = {{0, 0, 1, 2}, {0, 2, 1, 1}, {1, 0, 3, 2}, {1, 2, 3, 1}};
  for (const auto& [row, column, rows, columns] : parts) {
    const std::string file = fmt::format("model-{}-{}.safetensors", row, column);
    const at::Tensor part = whole.narrow(0, row, rows).narrow(1, column, columns).contiguous();
    index.files[file] = write_safetensors(step / file, {{"weight", part}});
    slices.push_back({.file = file, .offset = {row, column}, .shape = {rows, columns}});
  }
  index.model["weight"].slices = SlicePool().intern(slices);
  write_file_atomically(step / kIndexName, to_text(index));
  EXPECT_TRUE(at::equal(read_checkpoint_model(step).at("weight"), whole));
}

TEST(CheckpointManager, RemovesWhatDeadWritersLeftAndNothingElse) {
  const testing::TemporaryFolder folder;
  const auto hour = std::chrono::hours(1);
  std::string host(256, '\0');
  gethostname(host.data(), host.size());
  host = host.c_str();
  const std::string dead = fmt::format("step-1.tmp-{}-{}", host, 4194304 - 1);  // above any process's number
  const std::string living = fmt::format("step-1.tmp-{}-{}", host, getppid());
  const std::string elsewhere = "step-1.tmp-another-host-17", rested = "step-1.tmp-another-host-18",
                    old_name = "step-1.tmp-4194303";
  for (const std::string& name : {dead, living, elsewhere, rested, old_name}) {
    write_file_atomically(folder / name / "model.safetensors", "half");
  }
  for (const std::string& name : {rested, old_name}) {
    fs::last_write_time(folder / name / "model.safetensors", fs::file_time_type::clock::now() - 2 * hour);
    fs::last_write_time(folder / name, fs::file_time_type::clock::now() - 2 * hour);
  }
  CheckpointManager manager({.folder = folder.path(), .async = false});
  manager.save(2, snapshot_of(1));
  EXPECT_FALSE(fs::exists(folder / dead));
  EXPECT_FALSE(fs::exists(folder / rested)) << "nobody has written there for hours";
  EXPECT_FALSE(fs::exists(folder / old_name));
  EXPECT_TRUE(fs::exists(folder / living));
  EXPECT_TRUE(fs::exists(folder / elsewhere)) << "a process of another host may be writing it";
}

}  // namespace
}  // namespace rhea
