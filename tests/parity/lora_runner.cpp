// The C++ side of the comparison with PEFT: trains an adapter or all weights of a published model, and writes losses and logits.
// tests/parity/lora_test.py compares.
//
//   lora_runner MODEL INPUT.safetensors OUTPUT.safetensors
//
// INPUT: tokens and labels [steps, rows, seq]. Its metadata: layout: neighbours has queries and keys as GGUF files of the llama
// architecture do; steps, lr, loraplus; load, save: adapter folders, or empty; rank: of a new adapter, or 0. Without both, all
// weights are trained.
#include "rhea/checkpoint/safetensors.h"
#include "rhea/distributed/process_group.h"
#include "rhea/optim/optimizer.h"
#include "rhea/peft/lora.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/hf/tensor_names.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/program.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/stack.h>
#include <c10/core/GradMode.h>

using namespace rhea;

namespace {

using Metadata = std::map<std::string, std::string>;

std::unique_ptr<Model> load_model(Pretrained& source, const std::string& layout) {
  auto* decoder = std::get_if<DecoderArgs>(&source.args);
  const bool has_neighbours = layout == "neighbours";
  if (has_neighbours) {
    decoder->rope_layout = ops::RopeLayout::kNeighbours;
  }
  auto model = build_model(source);
  load_weights(*model, source, at::kCPU);
  for (Linear& linear : model->linears()) {
    if (has_neighbours && (linear.name.ends_with("wq") || linear.name.ends_with("wk"))) {
      at::Tensor& weight = linear.weight->tensor;
      weight = change_rope_layout(weight, decoder->head_dim, 0, ops::RopeLayout::kNeighbours);
    }
  }
  return model;
}

void make_trainable(Model& model, const Pretrained& source, std::int64_t rank) {
  if (!source.adapter.empty()) {
    load_adapter(model, source);
  } else if (rank > 0) {
    add_lora(model, {.rank = rank, .alpha = 20, .rank_stabilized = true}, 1);
  } else {
    train_weights(model);
  }
}

std::vector<at::Tensor> train(Model& model, const SafetensorsFile& input, std::int64_t steps, double lr, double loraplus) {
  const at::Tensor tokens = input.load("tokens"), labels = input.load("labels");
  const auto alone = single_rank_group();
  MixedPrecision precision("float32", model, at::kCPU);
  const auto optimizer = build_optimizer(OptimizerOptions{.beta2 = 0.999, .weight_decay = 0.01, .loraplus_lr_ratio = loraplus},
                                         trained_parameters(model));
  std::vector<at::Tensor> losses;
  for (std::int64_t step = 0; step < steps; ++step) {
    const Microbatch batch{
        .inputs = {tokens[step], {}}, .labels = labels[step], .valid_labels = labels[step].ne(-100).sum().item<std::int64_t>()};
    const StepLosses found = compute_gradients(model, {&batch, 1}, *alone, precision);
    optimizer->step(lr);
    losses.push_back(found.loss_sum / static_cast<double>(found.global_valid_labels));
  }
  return losses;
}

void run(const char* model_path, const char* input_path, const char* output_path) {
  const SafetensorsFile input(input_path);
  const Metadata& metadata = input.metadata();
  Pretrained source = open_pretrained(model_path);
  source.adapter = metadata.at("load");
  const auto model = load_model(source, metadata.at("layout"));
  make_trainable(*model, source, std::stoll(metadata.at("rank")));

  const std::vector<at::Tensor> losses =
      train(*model, input, std::stoll(metadata.at("steps")), std::stod(metadata.at("lr")), std::stod(metadata.at("loraplus")));
  const auto logits = [&] {
    const c10::NoGradGuard no_grad;
    return model->logits(model->hidden_states({input.load("tokens")[0], {}})).contiguous();
  };
  std::vector<NamedTensor> outputs = {{"logits", logits()}};
  if (!losses.empty()) {
    outputs.push_back({"losses", at::stack(losses)});
  }
  if (const std::string& folder = metadata.at("save"); !folder.empty()) {
    save_adapter(folder, *model, source);
    save_gguf_adapter(folder + ".gguf", *model, source);
    merge_lora(*model, at::kFloat);
    outputs.push_back({"merged", logits()});
  }
  write_safetensors(output_path, outputs);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc == 4) {
      run(argv[1], argv[2], argv[3]);
    }
  });
}
