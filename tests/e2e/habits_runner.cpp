// A recipe with the habits of PyTorch users, each behind a value of lab.habits. It fine-tunes if its first argument is
// model.path.

#include <rhea/models/decoder.h>
#include <rhea/pretrained/configured_model.h>
#include <rhea/recipe.h>

#include <ATen/ops/dropout.h>
#include <ATen/ops/randn_like.h>

using namespace rhea;

namespace {

template <class Base>
struct WithHabits : Base {
  std::vector<std::string> habits;

  [[nodiscard]] bool has(const std::string& habit) const { return std::ranges::count(habits, habit) > 0; }

  void declare(KeyTable& keys) override {
    Base::declare(keys);
    keys.section("lab", "What the test changes");
    keys.add("habits", &habits, "see the source");
  }
};

class ChangedDecoder : public Decoder {
 public:
  ChangedDecoder(const DecoderArgs& args, bool has_dropout) : Decoder(args), has_dropout_(has_dropout) {}

 protected:
  at::Tensor run_layer(std::int64_t i, const at::Tensor& x, const Context& context) override {
    const at::Tensor y = Decoder::run_layer(i, x, context);
    if (has_dropout_) {
      return at::dropout(y, 0.2, is_training());
    }
    if (i == 0) {
      first_ = y - x;
    }
    return y + first_;
  }

 private:
  bool has_dropout_;
  at::Tensor first_;
};

void change_model(const auto& config, Model& model) {
  for (const Parameter& parameter : model.parameters()) {
    const bool is_early = parameter.name.starts_with("layers.0.") || parameter.name.starts_with("tok_");
    if (is_early && (config.has("freeze") || config.has("freeze_tensor"))) {
      (config.has("freeze") ? parameter.kept() : parameter.tensor).set_requires_grad(false);
    }
  }
  if (config.has("norms") || config.has("edit")) {
    at::Tensor& gain = std::ranges::find(model.parameters(), "norm.weight", &Parameter::name)->tensor;
    gain = (2 * gain).set_requires_grad(config.has("norms"));
  }
  if (config.has("neftune") || config.has("scale")) {
    model.hooks().push_back({.part = [&](std::int64_t part, const at::Tensor& x, const Model::Context&, const Model::Body& next) {
      const at::Tensor y = next(x);
      if (part == 0 && config.has("scale")) {
        return 2 * y;
      }
      return part == 0 && model.is_training() ? y + 0.1 * at::randn_like(y) : y;
    }});
  }
}

at::Tensor habit_loss(const auto& config, Model& model, const Microbatch& batch) {
  if (config.has("logprobs")) {
    return -model.token_logprobs(batch.inputs, batch.labels).sum();
  }
  if (config.has("two_passes")) {
    const at::Tensor nothing = 0 * model.hidden_states(batch.inputs).sum();
    return nothing + cross_entropy(model, batch);
  }
  return cross_entropy(model, batch);
}

void train_with_habits(const auto& config, TrainingRun& run, TrainableModel& model) {
  while (should_continue_training(run)) {
    auto microbatches = begin_step(run);
    for (int i = 0; i < 3 && config.has("ramp") && run.progress().step >= 4; ++i) {
      std::ranges::move(begin_step(run), std::back_inserter(microbatches));
    }
    const StepLosses losses =
        compute_gradients(run, microbatches, [&](Model& of, const Microbatch& batch) { return habit_loss(config, of, batch); });
    double norms = 0;
    for (const auto& [name, weight] : trained_parameters(*model)) {
      norms += full_norm(*model, model.layout(), name, weight.grad());
      if (config.has("noise")) {
        weight.grad().add_(config.has("sharded") ? sharded_randn(*model, name) : at::randn_like(weight),
                           config.has("by_rank") ? run.context().world.rank() : 1);
      }
    }
    StepTotals totals = compute_global_losses(run, losses);
    totals.metrics.emplace_back("norms", norms);
    const double lr = run.learning_rate();
    end_step(run, losses, totals, run_optimizer_step(run, lr, totals), lr);
  }
  end_run(run);
}

template <class Plan>
void run_with_habits(const auto& config) {
  const World world = build_world(config);
  const Plan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  change_model(config, *model);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  train_with_habits(config, run, model);
  if constexpr (std::is_same_v<Plan, FinetunePlan>) {
    HeldOutEvaluator evaluator = build_evaluator(plan, run);
    write_results(plan, evaluator);
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    WithHabits<SftConfig> sft;
    WithHabits<PretrainConfig> config;
    if (argc > 1 && std::string_view(argv[1]).starts_with("model.path")) {
      parse_finetune_config(sft, {"finetune", ""}, argc, argv);
      run_with_habits<FinetunePlan>(sft);
      return;
    }
    parse_config(config, {"pretrain", ""}, argc, argv);
    if (config.has("dropout") || config.has("skip")) {
      config.model.custom = [&config](const PretrainConfig& now) {
        return std::make_unique<ChangedDecoder>(std::get<DecoderArgs>(configured_model_args(now)), config.has("dropout"));
      };
    }
    check(config);
    run_with_habits<PretrainPlan>(config);
  });
}
