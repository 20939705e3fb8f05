#include "rhea/finetune/results.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/files.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/answers.h"
#include "rhea/finetune/finetuned_model.h"
#include "rhea/finetune/selection/evaluator.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/train/run/bookkeeping.h"

#include <ATen/ops/from_file.h>

#include <algorithm>
#include <cstdio>

namespace rhea {
namespace {

// Returns a copy whose memory is a file, so that the kernel can page it out.
at::Tensor spill(const at::Tensor& tensor, const std::filesystem::path& path) {
  const at::Tensor values = tensor.cpu().contiguous();
  write_file(path, {static_cast<const char*>(values.const_data_ptr()), values.nbytes()});
  const at::Tensor mapped = at::from_file(path.string(), /*shared=*/false, values.numel(), values.options());
  std::filesystem::remove(path);
  return mapped.view(values.sizes());
}

// All-gathers one parameter at a time, in fp32, into a file-backed model on rank 0, whose memory it need not fit into.
// gather_weights() would round to the compute dtype.
std::unique_ptr<Model> gather_master_weights(const RunContext& run, const Pretrained& base) {
  const Model& model = run.state.model;
  const std::filesystem::path scratch = std::filesystem::path(run.config.job.dump_folder) / "gathered.tmp";
  auto full = build_model(base, run.config.training.seq_len);
  for (std::size_t i = 0; i < full->parameters().size(); ++i) {
    const at::Tensor values = gather_parameter(model, model.parameters()[i], run.layout);
    if (run.world.rank() == 0) {
      full->parameters()[i].tensor = values.dim() > 1 ? spill(values, scratch) : values.cpu();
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
  if (run.layout.is_sharded() && config.adapter.kind == "none") {
    gathered = gather_master_weights(run, base);
  } else if (!run.evaluator && std::ranges::any_of(run.state.model.parameters(), is_frozen_shard)) {
    run.layout.full_weights->gather(run.layout, at::kCPU);  // the base may not fit on one device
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
