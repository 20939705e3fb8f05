// Deprecated declarations of rhea/inference/generate.h, which includes this header.
#pragma once

#include "rhea/inference/generate.h"

#include <concepts>

namespace rhea {

namespace compat {
std::vector<std::int64_t> generate(Model& model, std::span<const std::int64_t> prompt, GenerateOptions options,
                                   const std::function<void(std::int64_t)>& on_token);
}  // namespace compat

// A template, so that a prompt in braces selects the current overload.
[[deprecated("pass the prompt as std::int32_t")]]
std::vector<std::int64_t> generate(Model& model, const std::convertible_to<std::span<const std::int64_t>> auto& prompt,
                                   const GenerateOptions& options, const std::function<void(std::int64_t)>& on_token = {}) {
  return compat::generate(model, prompt, options, on_token);
}

}  // namespace rhea
