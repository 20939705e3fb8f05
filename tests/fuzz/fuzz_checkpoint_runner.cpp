// The part of fuzz_runner.cpp that needs libtorch: safetensors files and the indexes of checkpoints. Its answers are the same.
//
//   fuzz_checkpoint_runner KIND "" FILE...
//   fuzz_checkpoint_runner write_checkpoint "" FOLDER     writes a good one, FOLDER/step-3
//
// KIND: safetensors; checkpoint, whose FILE is the index.json of a step's folder; mended_checkpoint, whose checksum is made
// right before.
#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/store.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "tests/fuzz/answer.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/ones.h>

#include <cstdlib>
#include <fstream>
#include <string_view>

namespace {

namespace fs = std::filesystem;
using namespace rhea;

Snapshot small_snapshot() {
  Snapshot snapshot;
  snapshot.model = {{"embedding.weight", at::arange(24, at::kFloat).reshape({6, 4})},
                    {"norm.weight", at::ones({4}, at::kBFloat16)}};
  snapshot.optimizer = {{"norm.weight.exp_avg", at::ones({4})}, {"step", at::arange(1, at::kLong)}};
  snapshot.values_json = R"({"progress": {"step": 3}})";
  return snapshot;
}

// As a program that wants the model, and as a run that goes on.
void read_both_ways(const fs::path& folder) {
  (void)read_checkpoint_model(folder);
  const CheckpointIndex index = read_complete_index(folder);
  check_files(folder, index);
  copy_tensors(folder, index, small_snapshot());
}

void read_safetensors(const fs::path& path) {
  const SafetensorsFile file(path);
  for (const auto& [name, entry] : file.entries()) {
    (void)file.load(name);
  }
}

// The first line is the checksum of what follows, docs/checkpoint_format.md.
void mend_checksum(const fs::path& path) {
  constexpr std::size_t kFirstLineBytes = 33;
  const std::string text = read_file(path);
  if (text.size() < kFirstLineBytes) {
    return;
  }
  const std::string body = text.substr(kFirstLineBytes);
  std::ofstream(path) << fmt::format("{{\"checksum\": \"{:016x}\",\n{}", xxh64(body), body);
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view kind = argv[1];
  if (kind == "write_checkpoint") {
    write_checkpoint(argv[3], 3, small_snapshot());
  } else if (kind == "safetensors") {
    test::answer_for_each(argc - 3, argv + 3, read_safetensors);
  } else {
    test::answer_for_each(argc - 3, argv + 3, [&](const fs::path& path) {
      if (kind == "mended_checkpoint") {
        mend_checksum(path);
      }
      read_both_ways(path.parent_path());
    });
  }
  std::_Exit(0);
}
