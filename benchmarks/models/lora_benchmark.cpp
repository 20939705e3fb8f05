// Steps of LoRA fine-tuning on the 134M llama with random weights and tokens: the other side of benchmarks/peft_llama.py.
//
//   lora_benchmark DTYPE WEIGHTS ROWS TOKENS STEPS [CONFIG_JSON]   (a training precision; float32, bfloat16, Q4_0, Q8_0,
//   Q4_K, ...)
//
// CONFIG_JSON replaces the llama. Prints one line of JSON: the wall and CPU seconds of each step.
#include "rhea/models/build_model.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/optim/optimizer.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/train/memory/packed_weights.h"
#include "rhea/train/mixed_precision.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/randint.h>
#include <ATen/ops/randn.h>
#include <ATen/ops/zeros.h>
#include <c10/util/Half.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <cstdlib>
#include <cstring>
#include <ctime>

using namespace rhea;

namespace {

constexpr GgmlType kQuantised[] = {GgmlType::kQ4_0, GgmlType::kQ4_1, GgmlType::kQ5_0, GgmlType::kQ5_1,
                                   GgmlType::kQ8_0, GgmlType::kQ4_K, GgmlType::kQ5_K, GgmlType::kQ6_K};

// Random bits with a small scale: any numbers will do.
void quantise(Parameter& parameter, GgmlType type) {
  const GgmlBlock block = ggml_block(type);
  const std::int64_t rows = parameter.shape[0], bytes = parameter.shape[1] / block.elements * block.bytes;
  const at::Tensor blocks = at::randint(0, 256, {rows, bytes}, at::kByte);
  const at::Half scale = 1e-5F;
  const std::int64_t offset = type == GgmlType::kQ6_K ? 208 : 0;
  for (std::int64_t i = 0; i < blocks.numel(); i += block.bytes) {
    std::uint8_t* first = blocks.mutable_data_ptr<std::uint8_t>() + i + offset;
    std::memcpy(first, &scale, sizeof(scale));
    if (offset == 0) {
      std::memcpy(first + 2, &scale, sizeof(scale));  // another scale, or numbers
    }
  }
  parameter.tensor = blocks;
  parameter.blocks = type;
}

void freeze(Model& model, const std::string& weights) {
  for (Parameter& parameter : model.parameters()) {
    materialize(parameter, at::kCPU, 0);
    parameter.tensor = parameter.tensor.detach();
    if (parameter.shape.size() < 2) {
      continue;
    }
    if (weights == "bfloat16") {
      parameter.tensor = parameter.tensor.to(at::kBFloat16);
    }
    for (const GgmlType type : kQuantised) {
      if (weights == ggml_block(type).name) {
        quantise(parameter, type);
      }
    }
  }
}

std::vector<NamedTensor> add_low_rank(Model& model) {
  constexpr std::int64_t kRank = 8;
  std::vector<NamedTensor> trained;
  for (Linear& linear : model.linears()) {
    const auto& shape = linear.weight->shape;
    const at::Tensor down = (at::randn({kRank, shape[1]}) * 0.02).set_requires_grad(true),
                     up = at::zeros({shape[0], kRank}).set_requires_grad(true);
    linear.addition = std::make_shared<ops::LowRank>(ops::LowRank{.down = down, .up = up, .scale = 2});
    trained.push_back({linear.name + ".lora_A", down});
    trained.push_back({linear.name + ".lora_B", up});
  }
  return trained;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 6 && argc != 7) {
    fmt::print(stderr, "lora_benchmark DTYPE WEIGHTS ROWS TOKENS STEPS [CONFIG_JSON]\n");
    return 2;
  }
  const std::string dtype = argv[1], weights = argv[2];
  const std::int64_t rows = std::atoll(argv[3]), length = std::atoll(argv[4]);
  ops::cpu::prepare_cpu();
  const auto model = argc == 7 ? build_model(read_config(JsonFile(argv[6]).top()))
                               : build_model({.family = "llama3", .flavor = "134M", .max_seq_len = length});
  const MixedPrecision precision(dtype, *model, at::kCPU);
  freeze(*model, weights);
  keep_weights_packed(*model, /*spare_bytes=*/1e18);
  const auto optimizer = build_optimizer(OptimizerOptions{}, add_low_rank(*model));
  const at::Tensor tokens = at::randint(0, model->shape().vocab_size, {rows, length}, at::kLong);
  std::vector<double> seconds, cpu_seconds;
  for (int step = 0; step < std::atoi(argv[5]); ++step) {
    const auto start = std::chrono::steady_clock::now();
    const std::clock_t cpu_start = std::clock();
    const at::Tensor loss = model->loss_sum({tokens, {}}, tokens) / tokens.numel();
    loss.backward();
    optimizer->step(1e-4);
    optimizer->zero_grad();
    seconds.push_back(std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count());
    cpu_seconds.push_back(static_cast<double>(std::clock() - cpu_start) / CLOCKS_PER_SEC);
  }
  fmt::print("{{\"seconds\": {}, \"cpu_seconds\": {}}}\n", seconds, cpu_seconds);
  std::fflush(stdout);
  std::_Exit(0);
}
