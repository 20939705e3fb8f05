// A custom model: pretrain.cpp with a decoder whose attention and MLP run in parallel, from one norm.
//
//   rhea run examples/recipes/parallel_block.cpp --config llama3/small dataset.path=my_texts/
//   job.dump_folder=outputs/parallel_block
//
// FSDP takes a parameter's layer from the number in its name. If your names have none, call begin_unit() before you add each
// part's parameters. For tensor, pipeline or context parallelism, meet the conditions at Model::why_unsupported() and override
// it, as rhea/models/gpt2.cpp does.

#include <rhea/ops/linear.h>
#include <rhea/ops/norm.h>
#include <rhea/recipe.h>

#include <ATen/ops/cat.h>

using namespace rhea;

namespace {

constexpr std::int64_t kDim = 256;
constexpr std::int64_t kHeads = 8;
constexpr std::int64_t kHidden = 1024;

class Parallel : public Model {
 public:
  Parallel(std::int64_t layers, std::int64_t vocab_size, std::int64_t seq_len)
      : Model({.dim = kDim,
               .layers = layers,
               .heads = kHeads,
               .kv_heads = kHeads,
               .hidden_dim = kHidden,
               .vocab_size = vocab_size,
               .max_seq_len = seq_len}),
        embedding_(add_parameter("embedding.weight", {vocab_size, kDim}, Initializer::normal(1))),
        head_(add_parameter("head.weight", {vocab_size, kDim}, Initializer::normal(0.06))) {
    for (std::int64_t i = 0; i < layers; ++i) {
      const std::string name = "layers." + std::to_string(i);
      layers_.push_back({&add_parameter(name + ".norm.weight", {kDim}, Initializer::ones()),
                         &add_parameter(name + ".in.weight", {3 * kDim + kHidden, kDim}, Initializer::normal(0.02)),
                         &add_parameter(name + ".out.weight", {kDim, kDim + kHidden}, Initializer::normal(0.01))});
    }
  }

  const Parameter& output_weight() const override { return head_; }

 protected:
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context&) override {
    return {ops::embedding(tokens, embedding_.tensor, compute_dtype()), head_.tensor};
  }

  at::Tensor run_layer(std::int64_t i, const at::Tensor& x, const Context& context) override {
    const Layer& layer = layers_[i];
    const at::Tensor inner = ops::linear(ops::rms_norm(x, layer.norm->tensor, 1e-5), layer.in->tensor);
    const auto heads = [&](std::int64_t part) {
      return inner.narrow(2, kDim * part, kDim).unflatten(2, {kHeads, kDim / kHeads});
    };
    const at::Tensor attention = attend(i, heads(0), heads(1), heads(2), context);
    return x + ops::linear(at::cat({attention, inner.narrow(2, 3 * kDim, kHidden).relu()}, 2), layer.out->tensor);
  }

  at::Tensor final_norm(const at::Tensor& x) const override { return x; }
  const Parameter* lookup_table() const override { return &embedding_; }

 private:
  struct Layer {
    Parameter* norm;
    Parameter* in;
    Parameter* out;
  };
  Parameter& embedding_;
  Parameter& head_;
  std::vector<Layer> layers_;
};

std::unique_ptr<Model> build_parallel(const PretrainConfig& config) {
  return std::make_unique<Parallel>(/*layers=*/2, /*vocab_size=*/2048, config.training.seq_len);
}

void pretrain(const PretrainConfig& config) {
  const World world = build_world(config);
  const PretrainPlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);

    end_step(run, losses, totals, update, lr);
  }
  end_run(run);
}

}  // namespace

const Architecture rhea_architecture = define_architecture<PretrainConfig>(build_parallel);  // for --recipe

int main(int argc, char** argv) {
  run_program([&] {
    PretrainConfig config;
    if (parse_config(config, {"pretrain", "pre-train a custom model"}, argc, argv)) {
      config.model.name = "parallel";
      config.model.custom = build_parallel;
      check(config);
      pretrain(config);
    }
  });
}
