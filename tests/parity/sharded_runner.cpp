// One rank of the C++ side of sharded_test.py: trains a llama whose weights lie in parts on all ranks, and writes each step's
// loss and gradient norm.
//
//   rhea run sharded_runner --nproc N INPUT.safetensors OUTPUT.safetensors
//
// INPUT: "weights.NAME"; tokens and labels [steps * ranks, rows, seq_len]. Metadata: flavor, vocab_size, lr, max_norm.
#include "rhea/checkpoint/safetensors.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/models/build_model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/program.h"
#include "rhea/train/progress.h"
#include "rhea/train/step.h"

#include <ATen/ops/tensor.h>

using namespace rhea;

namespace {

void run(const char* input_path, const char* output_path) {
  const SafetensorsFile input(input_path);
  const auto& metadata = input.metadata();
  const at::Tensor tokens = input.load("tokens"), labels = input.load("labels");
  const World world({.device = "cpu"});
  const Mesh mesh(world.ranks(), {{std::string(kDataParallelReplicate), 1}, {std::string(kDataParallelShard), world.size()}});

  const auto model = build_model({.family = "llama3",
                                  .flavor = metadata.at("flavor"),
                                  .vocab_size = std::stoll(metadata.at("vocab_size")),
                                  .max_seq_len = tokens.size(2)});
  MixedPrecision precision("float32", *model, at::kCPU);
  const Layout layout = parallelize(*model, world, mesh, {});
  model->materialize(at::kCPU, 0);
  for (Parameter& parameter : model->parameters()) {
    at::Tensor kept = parameter.kept().detach();
    kept.copy_(input.load("weights." + parameter.name).narrow(0, parameter.first_row, kept.size(0)));
  }

  const auto optimizer =
      build_optimizer(OptimizerOptions{.beta1 = 0.9, .beta2 = 0.95, .weight_decay = 0.1}, trained_parameters(*model));
  Progress progress;
  std::vector<double> losses, norms;
  for (std::int64_t i = world.rank(); i < tokens.size(0); i += world.size()) {
    Microbatch microbatch{.inputs = {tokens[i], {}}, .labels = labels[i], .valid_labels = labels[i].numel()};
    const StepLosses step = compute_gradients(*model, {&microbatch, 1}, layout, precision);
    const StepTotals totals = compute_global_losses(step, gradient_norm(*model, layout), 0.0, layout);
    clip_gradients(*model, std::stod(metadata.at("max_norm")), totals.gradient_norm);
    run_optimizer_step(*optimizer, std::stod(metadata.at("lr")), precision, nullptr, totals, progress);
    losses.push_back(totals.loss);
    norms.push_back(totals.gradient_norm);
  }
  if (world.rank() == 0) {
    write_safetensors(output_path, {{"losses", at::tensor(losses)}, {"norms", at::tensor(norms)}});
  }
  world.wait_for_all();
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc == 3) {
      run(argv[1], argv[2]);
    }
  });
}
