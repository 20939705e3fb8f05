#include "rhea/core/error.h"
#include "rhea/deprecated/build.h"
#include "rhea/deprecated/gradients.h"
#include "rhea/train/losses.h"
#include "rhea/train/sample.h"

#include <c10/core/GradMode.h>
#include <algorithm>

namespace rhea {

Microbatch to_microbatch(const Batch& batch, at::Device device, bool document_mask) {
  if (document_mask && batch.document_starts.empty()) {
    fail_usage("to_microbatch: document_mask = true needs a data loader with DataLoaderOptions::document_mask = true");
  }
  Microbatch microbatch = to_microbatch(batch, device);
  if (!document_mask) {
    microbatch.inputs.document_starts.reset();
  }
  return microbatch;
}

std::vector<Microbatch> to_microbatches(std::span<const Batch> batches, at::Device device, bool document_mask) {
  std::vector<Microbatch> microbatches;
  for (const Batch& batch : batches) {
    microbatches.push_back(to_microbatch(batch, device, document_mask));
  }
  return microbatches;
}

at::Tensor clip_gradients(Model& model, double max_norm, NormType norm_type) {
  if (std::ranges::any_of(model.parameters(), &Parameter::is_sharded)) {
    fail_usage("clip_gradients: under FSDP, pass the result of gradient_norm(model, layout) as the third argument");
  }
  at::Tensor norm = gradient_norm(model, *single_rank_group(), norm_type);
  clip_gradients(model, max_norm, norm.item<double>());
  return norm;
}

at::Tensor clip_gradients(Model& model, double max_norm) {
  return clip_gradients(model, max_norm, NormType{2.0});
}

Update run_optimizer_step(Optimizer& optimizer, double lr, MixedPrecision& precision, OutlierGuard* guard,
                          const StepLosses& losses, const at::Tensor& gradient_norm, ProcessGroup& batch_group,
                          const Progress& progress) {
  const StepTotals totals = compute_global_losses(losses, gradient_norm, progress.seconds, batch_group);
  return run_optimizer_step(optimizer, lr, precision, guard, totals, progress);
}

void advance(Progress& progress, const StepLosses& losses, Update update, const Model& model, std::int64_t seq_len,
             const TrainingClock& clock, ProcessGroup& batch_group) {
  const StepTotals totals{.tokens = all_reduce(batch_group, losses.tokens, ReduceOp::kSum),
                          .seconds = all_reduce(batch_group, clock.seconds(), ReduceOp::kMax)};
  advance(progress, totals, update, model, seq_len);
}

// Cannot forward to the current overload, which returns no result after a stop signal: callers need one before they save.
ValidationResult validate(Model& model, DataLoader& loader, std::int64_t max_steps, ProcessGroup& batch_group, at::Device device,
                          bool document_mask) {
  const c10::NoGradGuard no_grad;
  const TrainingClock clock(0);
  double loss_sum = 0;
  std::int64_t targets = 0, tokens = 0;
  loader.rewind();
  for (std::int64_t step = 0; max_steps < 0 || step < max_steps; ++step) {
    const auto batches = loader.next_step();
    if (!batches) {
      break;
    }
    for (const Microbatch& microbatch : to_microbatches(*batches, device, document_mask)) {
      tokens += microbatch.num_computed();
      targets += microbatch.valid_labels;
      loss_sum += model.loss_sum(microbatch.inputs, microbatch.labels).item<double>();
    }
  }
  targets = all_reduce(batch_group, targets, ReduceOp::kSum);
  if (targets == 0) {
    fail("validation: the validation set has no targets; use a larger validation.share or a different validation.path");
  }
  return {.loss = all_reduce(batch_group, loss_sum, ReduceOp::kSum) / static_cast<double>(targets),
          .targets = targets,
          .tokens = all_reduce(batch_group, tokens, ReduceOp::kSum),
          .seconds = clock.seconds()};
}

void print_sample(Model& model, const Tokenizer& tokenizer, std::int64_t tokens, std::uint64_t seed) {
  print_sample(model, *single_rank_group(), tokenizer, tokens, seed);
}

void restore_model(Model& model, const TensorMap& tensors, const std::string& source) {
  check_and_copy(tensors, named_parameters(model), source + ", model");
}

}  // namespace rhea
