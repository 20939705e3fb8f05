#include "rhea/deprecated/generate.h"
#include "rhea/core/error.h"

namespace rhea {

std::vector<std::int64_t> compat::generate(Model& model, std::span<const std::int64_t> prompt, GenerateOptions options,
                                           const std::function<void(std::int64_t)>& on_token) {
  // Callers of this overload may have written GenerateOptions{sampling, max_new_tokens}.
  if (options.repetition_penalty != 1) {
    fail_usage(
        "generate: repetition_penalty = {} needs a prompt of std::int32_t. If the value is meant for max_new_tokens, initialize "
        "GenerateOptions by field name",
        options.repetition_penalty);
  }
  // They also copy GenerateConfig's values directly, where a negative value stands for the default.
  SamplingOptions& sampling = options.sampling;
  sampling.temperature = sampling.temperature < 0 ? 0.8 : sampling.temperature;
  sampling.top_p = sampling.top_p < 0 ? 0.95 : sampling.top_p;
  const std::vector<std::int32_t> tokens =
      rhea::generate(model, std::vector<std::int32_t>(prompt.begin(), prompt.end()), options, on_token);
  return {tokens.begin(), tokens.end()};
}

}  // namespace rhea
