#include "rhea/config/recipes/dpo_config.h"

#include "rhea/config/rules/rules.h"
#include "rhea/core/error.h"

namespace rhea {

void PreferenceLossConfig::declare(KeyTable& keys) {
  keys.section("dpo", "The preference loss");
  keys.add("loss", &loss,
           "sigmoid_sft: DPO plus the cross entropy of the chosen responses; sigmoid: plain DPO; ipo: IPO, which overfits less; "
           "simpo: SimPO, without a reference model; orpo: ORPO, without a reference model and with the cross entropy of the "
           "chosen sequence",
           one_of({"sigmoid", "ipo", "simpo", "orpo", "sigmoid_sft"}));
  keys.add("beta", &beta,
           "scales the rewards; with sigmoid and ipo, a larger beta keeps the model closer to the reference. 0: 0.1, or 2 for "
           "simpo",
           at_least(0));
  keys.add("simpo_gamma", &simpo_gamma, "simpo: the target reward margin", at_least(0));
}

double PreferenceLossConfig::resolved_beta() const {
  if (beta > 0) {
    return beta;
  }
  return loss == "simpo" ? 2.0 : 0.1;
}

DpoConfig::DpoConfig() {
  job.recipe = "dpo";
  dataset.format = "preference";
  dataset.train_on = "last";
  training.seq_len = 2048;  // holds both sequences of a pair
  dependent_defaults = {.lora_lr = 1e-4, .full_lr = 2e-6, .fits_sequence_length = true};
  optimizer.lr = dependent_defaults.lora_lr;
  validation.local_batch_size = 1;
}

void DpoConfig::declare(KeyTable& keys) {
  FinetuneConfig::declare(keys);
  dpo.declare(keys);
}

UnshardedModels DpoConfig::unsharded_models() const {
  using enum UnshardedModels::Reference;
  return {.reference = dpo.needs_reference() ? kBeforeTraining : kNone};
}

void DpoConfig::check_recipe() const {
  check_rules(RunFeatures(*this), "rhea dpo");
  if (!dataset.format.starts_with("preference")) {
    fail_usage("dataset.format={}: rhea dpo trains on pairs. Use preference, or preference_text for no chat template",
               dataset.format);
  }
  if (dataset.packing == "concat" || dataset.overlong == "split") {
    fail_usage("dataset.packing=concat and dataset.overlong=split would cut pairs apart: leave them out");
  }
  if (dpo.needs_reference() && !checkpoint.initial_load_path.empty() && checkpoint.initial_load_model_only) {
    fail_usage("checkpoint.initial_load_path would not change DPO's reference model. Use model.path={} instead",
               checkpoint.initial_load_path);
  }
  if (dpo.loss != "simpo" && dpo.simpo_gamma != PreferenceLossConfig().simpo_gamma) {
    fail_usage("dpo.simpo_gamma has no effect with dpo.loss={}: leave it out", dpo.loss);
  }
}

}  // namespace rhea
