#include "rhea/train/run/finetune_results.h"

#include "rhea/config/finetune_config.h"
#include "rhea/distributed/world.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/train/answers.h"
#include "rhea/train/evaluation/evaluator.h"
#include "rhea/train/finetuned_model.h"
#include "rhea/train/run/bookkeeping.h"

#include <cstdio>

namespace rhea {
namespace {

// All-gathers one parameter at a time, in fp32, into a CPU model on rank 0. gather_weights() would round to the compute dtype.
std::unique_ptr<Model> gather_master_weights(const RunContext& run, const Pretrained& base) {
  auto full = build_model(base, run.config.training.seq_len);
  for (std::size_t i = 0; i < full->parameters().size(); ++i) {
    const Parameter& parameter = run.state.model.parameters()[i];
    at::Tensor values = parameter.kept().detach();
    if (parameter.is_sharded()) {
      values = values.new_empty(parameter.shape);
      values.narrow(0, parameter.first_row, parameter.shard.size(0)).copy_(parameter.shard.detach());
      run.layout.shards->all_gather({values}).wait();
    }
    if (run.world.rank() == 0) {
      full->parameters()[i].tensor = values.cpu();
    }
  }
  return full;
}

}  // namespace

void write_results(RunContext& run, const FinetuneConfig& config, const Pretrained& base) {
  if (run.state.progress.stopped) {
    return;
  }
  if (run.evaluator && !run.evaluator->select_result() && config.checkpoint.enable) {
    log_info("stopped before the results were written. To finish: rhea resume {}", config.job.dump_folder);
    return;
  }
  std::unique_ptr<Model> gathered;
  if (run.layout.shards != nullptr && config.adapter.kind == "none") {
    gathered = gather_master_weights(run, base);
  } else {
    gather_weights(run.layout);  // rank 0 then generates without collectives
  }
  if (run.world.rank() == 0) {
    Model& model = gathered ? *gathered : run.state.model;
    save_finetuned(config, model, base, run.state.progress.step);
    print_answers(config.result, model, base, run.tokenizer, run.validation);
  }
  if (run.evaluator) {
    run.world.group().barrier();  // saving takes rank 0 long
    const std::string scores = run.evaluator->compare_with(*load_untuned(base, run.state.model));
    std::fputs(run.world.rank() == 0 ? scores.c_str() : "", stdout);
  }
}

}  // namespace rhea
