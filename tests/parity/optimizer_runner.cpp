// The C++ side of optimizer_test.py: applies given gradients to given weights.
//
//   optimizer_runner INPUT.safetensors OUTPUT.safetensors [optimizer.KEY=VALUE...]
//
// INPUT holds a tensor [1 + steps, ...] for each parameter: its weights, then its gradient in each step.
#include "rhea/checkpoint/safetensors.h"
#include "rhea/config/parse.h"
#include "rhea/train/build.h"
#include "rhea/train/program.h"

#include <ATen/TensorOperators.h>

using namespace rhea;

namespace {

void run(std::span<const std::string> arguments) {
  OptimizerConfig config;
  KeyTable keys = key_table_of(config);
  apply_overrides(keys, arguments.subspan(2));

  const SafetensorsFile file(arguments[0]);
  TensorMap inputs;
  std::vector<NamedTensor> parameters;
  for (const auto& [name, info] : file.entries()) {
    inputs[name] = file.load(name);
    parameters.push_back({name, inputs[name][0].clone()});
  }
  const auto optimizer = build_optimizer(config, parameters);
  for (std::int64_t step = 1; step < inputs.begin()->second.size(0); ++step) {
    for (const auto& [name, tensor] : parameters) {
      tensor.mutable_grad() = inputs[name][step].clone();
    }
    optimizer->step(config.lr);
  }
  write_safetensors(arguments[1], parameters);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc >= 3) {
      run(std::vector<std::string>(argv + 1, argv + argc));
    }
  });
}
