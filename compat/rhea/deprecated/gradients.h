// Deprecated declarations of rhea/train/gradients.h, which includes this header.
#pragma once

#include "rhea/train/gradients.h"
#include "rhea/train/progress.h"
#include "rhea/train/step.h"
#include "rhea/train/validate.h"

#include <string>

namespace rhea {

class Tokenizer;

[[deprecated("drop the last argument: the data loader applies document_mask")]]
Microbatch to_microbatch(const Batch& batch, at::Device device, bool document_mask);

[[deprecated("drop the last argument: the data loader applies document_mask")]]
std::vector<Microbatch> to_microbatches(std::span<const Batch> batches, at::Device device, bool document_mask);

[[deprecated("use gradient_norm() and clip_gradients(model, max_norm, norm)")]]
at::Tensor clip_gradients(Model& model, double max_norm);

[[deprecated("pass the StepTotals from compute_global_losses()")]]
Update run_optimizer_step(Optimizer& optimizer, double lr, MixedPrecision& precision, OutlierGuard* guard,
                          const StepLosses& losses, const at::Tensor& gradient_norm, ProcessGroup& batch_group,
                          const Progress& progress);

[[deprecated("pass the StepTotals from compute_global_losses()")]]
void advance(Progress& progress, const StepLosses& losses, Update update, const Model& model, std::int64_t seq_len,
             const TrainingClock& clock, ProcessGroup& batch_group);

[[deprecated("use validate(model, loader, max_steps, layout, device)")]]
ValidationResult validate(Model& model, DataLoader& loader, std::int64_t max_steps, ProcessGroup& batch_group, at::Device device,
                          bool document_mask);

[[deprecated("call print_sample(model, layout, tokenizer, tokens, seed) on every rank")]]
void print_sample(Model& model, const Tokenizer& tokenizer, std::int64_t tokens, std::uint64_t seed);

[[deprecated("use check_and_copy(tensors, named_parameters(model), source)")]]
void restore_model(Model& model, const TensorMap& tensors, const std::string& source);

}  // namespace rhea
