// The C++ side of tests/parity/families_test.py.
//
//   families_runner FOLDER...
//
// FOLDER is a Hugging Face folder with inputs.safetensors: tokens, starts and labels, each [batch, seq]. Writes
// outputs.safetensors, the model as saved/ and (with Rhea's own config.json) written/, and each way of computing its gradients as
// a model of that name. balanced/ has the routers' biases after some steps, if it has such biases.
#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/error.h"
#include "rhea/distributed/process_group.h"
#include "rhea/inference/engine.h"
#include "rhea/inference/generate.h"
#include "rhea/optim/optimizer.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"

#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>

using namespace rhea;

namespace {

using Tokens = std::vector<std::int32_t>;
constexpr std::int64_t kNewTokens = 64, kPrompt = 40;

Tokens prompt_of(const at::Tensor& tokens, std::int64_t row) {
  const at::Tensor prompt = tokens[row].narrow(0, 0, kPrompt).to(at::kInt);
  const std::span<const std::int32_t> ids(prompt.const_data_ptr<std::int32_t>(), kPrompt);
  return {ids.begin(), ids.end()};
}

// The cache has seen a longer text before, so it has to go back.
at::Tensor greedy(Model& model, const Tokens& prompt) {
  GenerateOptions options;
  options.sampling.temperature = 0;
  options.max_new_tokens = 3;
  TokenCache cache;
  generate(model, prompt, options, {}, &cache);
  options.max_new_tokens = kNewTokens;
  return at::tensor(generate(model, prompt, options, {}, &cache), at::kLong);
}

// Requests with equal and different prompts, prefilled in chunks, in a cache so small that some are preempted.
at::Tensor greedy_in_engine(Model& model, const at::Tensor& tokens) {
  Engine engine(model, {.step_tokens = 37, .cache_tokens = 160});
  std::vector<Tokens> outputs(3);
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    engine.submit({.prompt = prompt_of(tokens, i == 1 ? 1 : 0),
                   .max_new_tokens = kNewTokens,
                   .on_token = [&outputs, i](const ScoredToken& token) {
                     outputs[i].push_back(token.id);
                     return true;
                   }});
  }
  while (engine.step()) {
  }
  if (engine.stats().preemptions == 0) {
    fail("no request was preempted");
  }
  return at::cat({at::tensor(outputs[0], at::kLong), at::tensor(outputs[1], at::kLong), at::tensor(outputs[2], at::kLong)})
      .view({3, -1});
}

struct Backward {
  const char* name;
  at::ScalarType dtype = at::kFloat;
  std::int64_t recompute_every = 0;
  bool splits_batch = false, shares_prefixes = false;
};

void save_gradients(const std::filesystem::path& folder, const Pretrained& source, const SafetensorsFile& inputs,
                    const Backward& how) {
  const auto model = load_model(source, how.dtype, at::kCPU, 0);
  train_weights(*model);
  model->set_recompute_every(how.recompute_every);
  const at::Tensor tokens = inputs.load("tokens"), starts = inputs.load("starts"), labels = inputs.load("labels");
  const std::int64_t rows = how.splits_batch ? 1 : tokens.size(0);
  for (std::int64_t row = 0; row < tokens.size(0); row += rows) {
    const ModelInputs batch{.tokens = tokens.narrow(0, row, rows),
                            .document_starts = starts.narrow(0, row, rows),
                            .share_prefixes = how.shares_prefixes};
    model->loss_sum(batch, labels.narrow(0, row, rows)).div(labels.ne(-100).sum()).backward();
  }
  for (Parameter& parameter : model->parameters()) {
    parameter.tensor = parameter.tensor.grad().defined() ? parameter.tensor.grad() : parameter.tensor.detach().mul(0);
  }
  save_pretrained(folder / how.name, *model, source, at::kFloat);
}

// Takes steps that change only the routers' biases. Each row is a microbatch, and every layer is recomputed.
void save_balanced(const std::filesystem::path& folder, Pretrained source, const SafetensorsFile& inputs) {
  constexpr int kSteps = 6;
  std::get<DecoderArgs>(source.args).moe.balances_by_bias = true;
  const auto model = load_model(source, at::kFloat, at::kCPU, 0);
  train_weights(*model);
  model->set_recompute_every(1);
  std::vector<Microbatch> microbatches(inputs.load("tokens").size(0));
  for (std::int64_t row = 0; row < std::ssize(microbatches); ++row) {
    microbatches[row].inputs.tokens = inputs.load("tokens").narrow(0, row, 1);
    microbatches[row].labels = inputs.load("labels").narrow(0, row, 1);
    microbatches[row].valid_labels = microbatches[row].labels.ne(-100).sum().item<std::int64_t>();
  }
  const auto alone = single_rank_group();
  MixedPrecision precision("float32", *model, at::kCPU);
  const auto optimizer = build_optimizer(OptimizerOptions{.expert_bias_rate = 0.05}, trained_parameters(*model));
  for (int step = 0; step < kSteps; ++step) {
    compute_gradients(*model, microbatches, Layout(*alone), precision, cross_entropy);
    optimizer->step(/*lr=*/0);
  }
  save_pretrained(folder / "balanced", *model, source, at::kFloat);
}

void run(const std::filesystem::path& folder) {
  const SafetensorsFile inputs(folder / "inputs.safetensors");
  Pretrained source = open_pretrained(folder.string());
  source.multimodal_folder.clear();  // only the decoder is compared
  // In fp64 the ops take the path that they take on a GPU.
  for (const Backward& how : {Backward{.name = "gradients"}, Backward{.name = "recomputed", .recompute_every = 1},
                              Backward{.name = "split", .recompute_every = 2, .splits_batch = true},
                              Backward{.name = "shared", .shares_prefixes = true}, Backward{.name = "fp64", .dtype = at::kDouble},
                              Backward{.name = "bf16", .dtype = at::kBFloat16}}) {
    save_gradients(folder, source, inputs, how);
  }
  if (std::get<DecoderArgs>(source.args).moe.has_choice_bias) {
    save_balanced(folder, source, inputs);
  }
  const c10::NoGradGuard no_grad;
  const at::Tensor tokens = inputs.load("tokens");
  const auto model = load_model(source, at::kFloat, at::kCPU, 0);
  write_safetensors(folder / "outputs.safetensors",
                    {{"logits", model->logits(model->hidden_states({tokens, {}}))},
                     {"packed", model->logits(model->hidden_states({tokens, inputs.load("starts")}))},
                     {"greedy", greedy(*model, prompt_of(tokens, 0))},
                     {"engine", greedy_in_engine(*model, tokens)}});
  save_pretrained(folder / "saved", *model, source, at::kFloat);
  Pretrained elsewhere = source;
  elsewhere.config.clear();
  save_pretrained(folder / "written", *model, elsewhere, at::kFloat);
}

}  // namespace

int main(int argc, char** argv) {
  for (const char* folder : std::span(argv, argc).subspan(1)) {
    try {
      run(folder);
    } catch (const std::exception& error) {
      fmt::print(stderr, "{}: {}\n", folder, error.what());  // the script reports the missing outputs
    }
  }
  return 0;
}
