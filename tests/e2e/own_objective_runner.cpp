// A fine-tune or a pre-training whose objective has parts of its own, as the variable PART says.
//
//   head        a scalar head beside the model's parameters, on the column `label`
//   select      trains and validates a regression instead; select_late: and assigns it after it has built the evaluator
//               select_mean: as a mean times its count; select_view: with a view that needs an example
//   unfrozen    a head, and the base model's weights under an adapter; written: a write to them instead
//   partial     a parameter that the optimizer lacks; second: another optimizer trains it
//   outside     a tensor that only the optimizer has; registered: the same, as registered state
//   noise       writes a random number per microbatch to noise.RANK, and of one made by hand to own_noise.RANK
//   constant    validates by a constant, which is no cross entropy
//   input       reads the file `input`, and adds it to the run's identity
//   projection  a model with a linear layer in embed()

#include <rhea/core/files.h>
#include <rhea/core/hash.h>
#include <rhea/recipe.h>

#include <ATen/ops/arange.h>
#include <ATen/ops/randn.h>
#include <ATen/ops/zeros.h>

#include <cstdlib>
#include <fstream>

using namespace rhea;

namespace {

class Projecting : public Model {
 public:
  Projecting()
      : Model({.dim = 32, .layers = 1, .heads = 1, .kv_heads = 1, .hidden_dim = 32, .vocab_size = 300, .max_seq_len = 64}),
        table_(&add_parameter("embedding.weight", {300, 32}, Initializer::normal(0.1))),
        projection_(&add_linear("projection", 32, 32, Initializer::normal(0.1))),
        layer_(&add_linear("layers.0.mix", 32, 32, Initializer::normal(0.1))),
        head_(&add_parameter("head.weight", {300, 32}, Initializer::normal(0.1))) {}

  [[nodiscard]] const Parameter& output_weight() const override { return *head_; }

 protected:
  [[nodiscard]] const Parameter* lookup_table() const override { return table_; }
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context& /*context*/) override {
    return {(*projection_)(ops::embedding(tokens, table_->tensor, compute_dtype())), head_->tensor};
  }
  at::Tensor run_layer(std::int64_t /*layer*/, const at::Tensor& x, const Context& /*context*/) override {
    return x + (*layer_)(x);
  }
  [[nodiscard]] at::Tensor final_norm(const at::Tensor& x) const override { return x; }

 private:
  const Parameter* table_;
  const Linear* projection_;
  const Linear* layer_;
  const Parameter* head_;
};

void train_to_the_end(TrainingRun& run, const LossFunction& loss) {
  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    const StepLosses losses = compute_gradients(run, microbatches, loss);
    const StepTotals totals = compute_global_losses(run, losses);
    const double lr = run.learning_rate();
    end_step(run, losses, totals, run_optimizer_step(run, lr, totals), lr);
  }
  end_run(run);
}

void finetune_with_head(const SftConfig& config, const std::string& part) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  Parameter& head = model->add_parameter("score.weight", {model->shape().dim}, Initializer::zeros());
  materialize(head, world.device(), 1);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  HeldOutEvaluator evaluator = build_evaluator(plan, run);
  if (part == "unfrozen") {
    model->output_weight().tensor.set_requires_grad(true);
  } else if (part == "written") {
    model->output_weight().tensor.zero_();
  }
  train_to_the_end(run, [&head](Model& trained, const Microbatch& batch) {
    const at::Tensor wanted = per_label(batch, [](const ExampleRecord& example) { return example.number("label"); });
    return ((trained.hidden_states(batch.inputs).matmul(head.tensor) - wanted).square() * batch.labels.ge(0)).sum();
  });
  write_results(plan, evaluator);
}

void finetune_by_regression(const SftConfig& config, const std::string& part) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  const Objective objective{.evaluate = [&part](Model& trained, const Microbatch& batch) {
    const at::Tensor errors = (trained.hidden_states(batch.inputs).select(2, 0) - 3).square().masked_select(batch.labels.ge(0));
    if (part == "select_mean") {
      return ObjectiveSums{.loss = errors.mean() * batch.valid_labels};
    }
    return ObjectiveSums{.loss = part == "select_view" ? errors.view({batch.valid_labels, -1}).sum() : errors.sum()};
  }};
  run.context().objective = part == "select_late" ? Objective() : objective;
  HeldOutEvaluator evaluator = build_evaluator(plan, run);
  run.context().objective = objective;
  while (should_continue_training(run)) {
    const StepLosses losses = compute_gradients(run, begin_step(run), objective);
    const StepTotals totals = compute_global_losses(run, losses);
    const double lr =
        run.progress().step < 6 ? run.learning_rate() : -run.learning_rate();  // so the last weights are not the best
    end_step(run, losses, totals, run_optimizer_step(run, lr, totals), lr);
    evaluate_if_due(run, evaluator);
  }
  end_run(run);
  write_results(plan, evaluator);
}

LossFunction noting_noise(const std::string& file) {
  return [file](Model& model, const Microbatch& batch) {
    std::ofstream(file, std::ios::app) << at::randn({}).item<double>() << "\n";
    return cross_entropy(model, batch);
  };
}

void pretrain_with_part(const PretrainConfig& config, const std::string& part) {
  const World world = build_world(config);
  const PretrainPlan plan(config, world);
  if (part == "input") {
    plan.folder().identity().add_input("my input", xxh64(read_file("input")));
  }
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  at::Tensor outside = at::zeros({1}).set_requires_grad(true);
  std::vector<NamedTensor> trained = trained_parameters(*model);
  LossFunction loss = cross_entropy;
  if (part == "outside" || part == "registered") {
    trained.push_back({.name = "my_tensor", .tensor = outside});
    loss = [&outside](Model& of, const Microbatch& batch) {
      return cross_entropy(of, batch) + (outside.sum() * batch.valid_labels);
    };
  }
  const auto second = build_optimizer(config.optimizer, std::vector{trained.back()});
  if (part == "partial" || part == "second") {
    trained.pop_back();
  }
  const auto optimizer = build_optimizer(config.optimizer, trained);
  TrainingRun run(plan, loaders, model, *optimizer);
  if (part == "registered") {
    run.register_state("mine", outside);
  }
  while (part == "second" && should_continue_training(run)) {
    const StepLosses losses = compute_gradients(run, begin_step(run), cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    second->step(run.learning_rate());
    end_step(run, losses, totals, run_optimizer_step(run, run.learning_rate(), totals), run.learning_rate());
  }
  if (part == "constant") {
    run.context().objective.evaluate = [](Model& /*model*/, const Microbatch& batch) {
      return ObjectiveSums{.loss = batch.labels.ge(0).sum() * 0.125};
    };
  }
  if (part == "noise") {
    Microbatch own;
    own.inputs.tokens = own.labels = at::arange(8, at::kLong).unsqueeze(0);
    own.valid_labels = 8;
    compute_gradients(run, {&own, 1}, noting_noise(fmt::format("own_noise.{}", world.rank())));
    loss = noting_noise(fmt::format("noise.{}", world.rank()));
  }
  train_to_the_end(run, loss);
  if (part == "registered") {
    log_info("last gradient: {:.3f}", outside.grad().item<double>());
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    const char* variable = std::getenv("PART");
    const std::string part = variable != nullptr ? variable : "";
    if (SftConfig config; part == "head" || part == "unfrozen" || part == "written") {
      parse_finetune_config(config, {"finetune", "with a head"}, argc, argv);
      finetune_with_head(config, part);
      return;
    }
    if (SftConfig config; part.starts_with("select")) {
      parse_finetune_config(config, {"finetune", "by a regression"}, argc, argv);
      finetune_by_regression(config, part);
      return;
    }
    PretrainConfig config;
    parse_config(config, {"pretrain", "with a part of its own"}, argc, argv);
    if (part == "projection") {
      config.model.name = "mine";
      config.model.custom = [](const PretrainConfig& /*config*/) { return std::make_unique<Projecting>(); };
    }
    check(config);
    pretrain_with_part(config, part);
  });
}
