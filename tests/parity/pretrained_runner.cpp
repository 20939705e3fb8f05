// The C++ side of tests/parity/pretrained_test.py: opens the models of folders, computes what the test compares with
// transformers, and saves them again.
//
//   pretrained_runner FOLDER...
//
// FOLDER/inputs.safetensors: tokens [1, seq], starts [1, seq] int32, prompt [1, n]. Writes outputs.safetensors (logits, packed,
// greedy), the folder saved/ and, with a config.json of our own, written/.
#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/error.h"
#include "rhea/pretrained/pretrained.h"

#include <ATen/ops/argmax.h>
#include <ATen/ops/cat.h>
#include <c10/core/GradMode.h>

using namespace rhea;

namespace {

constexpr int kNewTokens = 64;

at::Tensor greedy(Model& model, const at::Tensor& prompt) {
  KeyValueCache cache;
  at::Tensor tokens = prompt, all = prompt;
  for (int i = 0; i < kNewTokens; ++i) {
    const at::Tensor hidden = model.hidden_states_cached(tokens, cache);
    tokens = at::argmax(model.logits(hidden.narrow(1, hidden.size(1) - 1, 1)), -1);
    all = at::cat({all, tokens}, 1);
  }
  return all;
}

void run(const std::filesystem::path& folder) {
  const SafetensorsFile inputs(folder / "inputs.safetensors");
  const at::Tensor tokens = inputs.load("tokens"), starts = inputs.load("starts");
  const Pretrained source = open_pretrained(folder.string());
  const auto model = build_model(source, std::stoll(inputs.metadata().at("max_seq_len")));
  load_weights(*model, source, at::kCPU);
  write_safetensors(folder / "outputs.safetensors", {{"logits", model->logits(model->hidden_states({tokens, {}}))},
                                                     {"packed", model->logits(model->hidden_states({tokens, starts}))},
                                                     {"greedy", greedy(*model, inputs.load("prompt"))}});
  save_pretrained(folder / "saved", *model, source, at::kFloat);
  Pretrained elsewhere = source;
  elsewhere.config.clear();
  save_pretrained(folder / "written", *model, elsewhere, at::kFloat);
}

}  // namespace

int main(int argc, char** argv) {
  const c10::NoGradGuard no_grad;
  try {
    for (int i = 1; i < argc; ++i) {
      run(argv[i]);
    }
  } catch (const Error& error) {
    fmt::print(stderr, "{}\n", error.what());
    return 1;
  }
  return 0;
}
