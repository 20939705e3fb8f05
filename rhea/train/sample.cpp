#include "rhea/train/sample.h"

#include "rhea/core/log_details.h"
#include "rhea/core/stop_signal.h"
#include "rhea/inference/generate.h"
#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/memory/memory_check.h"

#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>
#include "rhea/chat/terminal_text.h"

namespace rhea {

namespace {

// Ranks that share a model may do so because none has room for the whole.
bool fits_whole(const Model& model, const Layout& layout) {
  if (!layout.is_sharded()) {
    return true;
  }
  const int ranks = layout.ranks->size();
  const double free = free_device_memory(model.device(), std::min(ranks_on_this_machine(ranks), ranks)).bytes;
  const auto needed = static_cast<double>(model.num_parameters()) * static_cast<double>(c10::elementSize(model.compute_dtype()));
  return all_reduce(*layout.ranks, free - needed, ReduceOp::kMin) > 0;
}

}  // namespace

void print_sample(Model& model, const Layout& layout, const Tokenizer& tokenizer, std::int64_t tokens, std::uint64_t seed) {
  if (!fits_whole(model, layout)) {
    log_info("no sample: the whole model does not fit into the memory of one rank. rhea generate needs less than training");
    return;
  }
  gather_weights(layout);
  if (layout.ranks->rank() != 0) {
    return;
  }
  const std::vector<std::int32_t> prompt = {tokenizer.bos_id().value_or(tokenizer.eos_id().value_or(0))};
  GenerateOptions options;
  options.sampling = {.temperature = 0.5, .top_p = 0.9, .seed = seed};
  if (const auto eos = tokenizer.eos_id()) {
    options.end_tokens = {*eos};
  }
  options.vocab_size = tokenizer.vocab_size();
  std::string text;
  // Documents are short: start another one until there is enough to look at. An empty one counts as a token, or a model
  // that has learned nothing else would go on for ever.
  for (std::int64_t left = tokens; left > 0 && !stop_requested(); ++options.sampling.seed) {
    options.max_new_tokens = left;
    const auto generated = generate(model, prompt, options);
    text += tokenizer.decode(generated, /*skip_special_tokens=*/true);
    left -= std::max<std::int64_t>(static_cast<std::int64_t>(generated.size()), 1);
  }
  print_unwrapped(fmt::format("\na sample of what the model writes:\n\n{}\n", terminal_text(to_valid_text(text))));
}

}  // namespace rhea
