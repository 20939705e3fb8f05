// The short training runs of `rhea doctor --gpu`, on made-up data.
#pragma once

#include <ATen/core/Tensor.h>

#include <string>
#include <string_view>

namespace rhea::cli {

// Returns the losses of 20 steps of the family's smallest model.
at::Tensor training_losses(at::Device device, const std::string& family, std::string_view precision_name);

// Times LoRA steps of the largest Llama, up to 1B, that the GPU has the memory and the speed for. Returns lines to print.
std::string time_finetuning(at::Device gpu);

}  // namespace rhea::cli
