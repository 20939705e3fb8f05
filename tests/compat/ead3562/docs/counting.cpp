#include <rhea/core/log.h>
#include <rhea/distributed/process_group.h>
#include <rhea/models/build_model.h>
#include <rhea/optim/optimizer.h>
#include <rhea/train/gradients.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/program.h>

#include <ATen/ops/arange.h>

using namespace rhea;

int main() {
  run_program([] {
    const auto model = build_model({.family = "llama3", .flavor = "debugmodel_2l", .vocab_size = 64, .max_seq_len = 32});
    model->materialize(at::kCPU, /*seed=*/1);
    MixedPrecision precision("float32", *model, at::kCPU);
    const auto optimizer = build_optimizer({.name = "AdamW"}, named_parameters(*model));
    const auto alone = single_rank_group();

    const at::Tensor numbers = at::arange(33, at::kLong).unsqueeze(0);  // [1, 33]
    Microbatch batch;
    batch.inputs.tokens = numbers.narrow(1, 0, 32).contiguous();
    batch.labels = numbers.narrow(1, 1, 32).contiguous();
    batch.valid_labels = 32;
    for (int step = 1; step <= 20; ++step) {
      const StepLosses losses = compute_gradients(*model, {&batch, 1}, *alone, precision);
      clip_gradients(*model, /*max_norm=*/1.0, gradient_norm(*model, *alone).item<double>());
      optimizer->step(/*lr=*/1e-3);
      log_info("step {}: loss {:.4f}", step, losses.loss_sum.item<double>() / 32);
    }
  });
}
