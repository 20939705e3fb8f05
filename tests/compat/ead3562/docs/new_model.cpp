// Pre-trains a language model on text, from scratch or from a checkpoint.
//
//   rhea run pretrain --config llama3/debugmodel dataset.path=my_texts/ training.steps=100
//
// The loop is made of free functions, with no base class and no hooks. To change it, copy this file (rhea cp pretrain my.cpp),
// edit it and run it (rhea run my.cpp --config ...).
//
// The loss is the mean over all target tokens of a step, so it does not depend on how the batch is split into microbatches and
// ranks. The same config gives bitwise identical weights, also after kill -9.

#include <rhea/recipe.h>

#include <rhea/ops/linear.h>
#include <rhea/ops/norm.h>

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>

using namespace rhea;

class Parallel : public Model {
 public:
  Parallel(std::int64_t layers, std::int64_t vocab_size, std::int64_t seq_len)
      : Model({.dim = 256, .layers = layers, .heads = 8, .kv_heads = 8, .hidden_dim = 1024, .vocab_size = vocab_size,
               .max_seq_len = seq_len}),
        embedding_(add_parameter("embedding.weight", {vocab_size, 256}, Initializer::normal(1))),
        head_(add_parameter("head.weight", {vocab_size, 256}, Initializer::normal(0.06))) {
    for (std::int64_t i = 0; i < layers; ++i) {
      const std::string name = "layers." + std::to_string(i);
      layers_.push_back({&add_parameter(name + ".norm.weight", {256}, Initializer::ones()),
                         &add_parameter(name + ".in.weight", {3 * 256 + 1024, 256}, Initializer::normal(0.02)),
                         &add_parameter(name + ".out.weight", {256, 256 + 1024}, Initializer::normal(0.01))});
    }
  }

  const Parameter& output_weight() const override { return head_; }

 protected:
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context&) override {
    return {ops::embedding(tokens, embedding_.tensor, compute_dtype()), head_.tensor};
  }

  at::Tensor run_layer(std::int64_t i, const at::Tensor& x, const Context& context) override {
    const auto& [norm, in, out] = layers_[i];
    const at::Tensor inner = ops::linear(ops::rms_norm(x, norm->tensor, 1e-5), in->tensor);  // [batch, seq, 3 * 256 + 1024]
    const auto heads = [&](std::int64_t part) { return inner.narrow(2, 256 * part, 256).unflatten(2, {8, 32}); };
    const at::Tensor attention = attend(i, heads(0), heads(1), heads(2), context);
    return x + ops::linear(at::cat({attention, inner.narrow(2, 3 * 256, 1024).relu()}, 2), out->tensor);
  }

  at::Tensor final_norm(const at::Tensor& x) const override { return x; }
  const Parameter* lookup_table() const override { return &embedding_; }

 private:
  struct Layer {
    Parameter *norm, *in, *out;
  };
  Parameter &embedding_, &head_;
  std::vector<Layer> layers_;
};

namespace {

void pretrain(const PretrainConfig& config) {
  install_stop_signals();
  const World world(world_options(config));
  const Mesh mesh = build_mesh(world, config.parallelism);
  const BatchDimInfo batch_dim = batch_dim_info(mesh);
  check_memory(config, world);
  RunFolder folder(config, world);  // locks job.dump_folder and selects the checkpoint to resume from

  // Text is tokenized once, then memory-mapped from a cache and prefetched.
  const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, batch_dim);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim);

  // The model is built on the meta device, then sharded and initialized.
  const auto model = build_model(config, tokenizer->vocab_size());
  auto [precision, layout] = prepare_model(*model, config, world, mesh);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  // `state` is what a checkpoint holds. RunContext restores it when the run resumes.
  Progress progress;
  const Budget budget = build_budget(config.training, *model, batch_dim.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get()};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});

  while (should_continue_training(progress, budget)) {
    const auto batches = begin_step(run, schedule);
    if (!batches) {
      break;  // the epochs are over
    }
    const auto microbatches = to_microbatches(*batches, run);

    const StepLosses losses = compute_gradients(*model, microbatches, layout, precision);
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    const StepTotals totals = compute_global_losses(losses, norm, run.clock.seconds(), layout);

    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update update = run_optimizer_step(*optimizer, lr, precision, guard.get(), totals, progress);

    end_step(run, losses, totals, update, lr);  // log, checkpoint, validate
  }
  end_run(run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    PretrainConfig config;
    if (parse_config(config, {"pretrain", "pre-train a language model from scratch, or continue pre-training"}, argc, argv)) {
      config.model.name = "parallel";
      config.model.custom = [](const PretrainConfig& now) {
        return std::make_unique<Parallel>(/*layers=*/2, /*vocab_size=*/2048, now.training.seq_len);
      };
      check(config);
      pretrain(config);
    }
  });
}
