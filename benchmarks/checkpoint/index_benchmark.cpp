// What the checkpoint index of Llama 405B with AdamW costs under FSDP. No tensor is written or read.
//
//   index_benchmark write FOLDER RANKS   merges the slices of all ranks, and writes FOLDER/index.json
//   index_benchmark find FOLDER RANKS    reads it, and finds the files that rank 1 of RANKS needs
#include <rhea/checkpoint/reader.h>
#include <rhea/core/error.h>
#include <rhea/core/files.h>
#include <rhea/core/row_range.h>
#include <rhea/core/text.h>
#include <rhea/models/build_model.h>
#include <rhea/train/program.h>

#include <fmt/format.h>
#include <sys/resource.h>

#include <ctime>

using namespace rhea;

namespace {

// FSDP shards the rows of matrices, and replicates vectors.
Slice fsdp_part(const std::vector<std::int64_t>& shape, int rank, int ranks) {
  Slice part{.file = {}, .offset = std::vector<std::int64_t>(shape.size()), .shape = shape};
  if (shape.size() > 1) {
    const RowRange rows = rows_of_part(shape[0], rank, ranks);
    part.offset[0] = rows.first;
    part.shape[0] = rows.count;
  }
  return part;
}

CheckpointIndex index_of_rank(const Model& model, int rank, int ranks) {
  const std::string weights = fmt::format("model-rank{}-00001-of-00001.safetensors", rank);
  const std::string moments = fmt::format("optimizer-rank{}-00001-of-00001.safetensors", rank);
  CheckpointIndex index{.files = {{weights, {}}, {moments, {}}}};
  SlicePool pool;
  for (const Parameter& parameter : model.parameters()) {
    Slice part = fsdp_part(parameter.shape, rank, ranks);
    if (part.shape[0] == 0 || (parameter.shape.size() == 1 && rank > 0)) {
      continue;
    }
    part.file = weights;
    index.model[parameter.name] = {.shape = parameter.shape, .slices = pool.intern({part})};
    part.file = moments;
    const SavedTensor moment{.shape = parameter.shape, .slices = pool.intern({part})};
    index.optimizer[parameter.name + ".exp_avg"] = moment;
    index.optimizer[parameter.name + ".exp_avg_sq"] = moment;
  }
  return index;
}

void write_index(const std::filesystem::path& folder, int ranks) {
  const auto model = build_model(ModelOptions{.flavor = "405B"});
  CheckpointIndex index;
  for (int rank = 0; rank < ranks; ++rank) {
    merge_index(index, index_of_rank(*model, rank, ranks));
  }
  const std::string text = to_text(index);
  write_file_atomically(folder / kIndexName, text);
  fmt::print("{} tensors in {} files: an index of {} bytes\n", index.model.size() + index.optimizer.size(), index.files.size(),
             text.size());
}

void find_files(const std::filesystem::path& folder, int ranks) {
  const CheckpointIndex index = read_checkpoint_index(folder);
  std::set<std::string> files;
  std::size_t slices = 0;
  for (const SavedTensors* tensors : {&index.model, &index.optimizer}) {
    for (const auto& [name, tensor] : *tensors) {
      slices += tensor.slices->size();
      for (const Slice* slice : slices_of_part(tensor, fsdp_part(tensor.shape, /*rank=*/1, ranks))) {
        files.insert(slice->file);
      }
    }
  }
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  fmt::print("{} slices, {} files needed: {:.2f} CPU seconds and a peak of {} MiB for the process\n", slices, files.size(),
             static_cast<double>(std::clock()) / CLOCKS_PER_SEC, usage.ru_maxrss / 1024);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    const int ranks = argc == 4 ? parse_number<int>(argv[3]).value_or(0) : 0;
    const std::string_view command = ranks > 1 ? argv[1] : "";
    if (command == "write") {
      write_index(argv[2], ranks);
    } else if (command == "find") {
      find_files(argv[2], ranks);
    } else {
      fail_usage("usage: index_benchmark write|find FOLDER RANKS, with at least 2 ranks");
    }
  });
}
