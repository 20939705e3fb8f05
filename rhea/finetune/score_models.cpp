#include "rhea/finetune/score_models.h"

#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/grpo/run_reward.h"
#include "rhea/inference/grammar/response_shape.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/train/mixed_precision.h"

namespace rhea {

Results score_models(const EvalConfig& config, std::span<const Candidate> candidates, const World& world) {
  const std::string schema = read_schema_setting(config.eval.schema, "eval.schema");
  const std::string_view dtype_name =
      world.device().is_cuda() ? config.eval.dtype : resolve_precision(config.eval.dtype, at::kCPU);
  const at::ScalarType dtype = inference_dtype(dtype_name, candidates.front().source, world.device());
  const auto teacher = load_eval_teacher(config, candidates, dtype, world.device());
  const auto reward = world.rank() == 0 ? build_run_reward(config, candidates.front().task) : std::nullopt;

  Results results;
  for (const auto& [name, source, tokenizer, task] : candidates) {
    const auto model = load_for_inference(source, dtype_name, world.device(), config.eval.context);
    const MixedPrecision precision(config.eval.dtype, *model, world.device());
    auto outcomes =
        run_task(*model, *tokenizer, task, world.group(),
                 {.batch_size = config.eval.batch_size, .title = name, .teacher = teacher.get(), .json_schema = schema});
    if (!outcomes) {
      fail("the evaluation of {} was interrupted", name);
    }
    if (reward) {
      add_reward_scores(*reward, task, *tokenizer, *outcomes);
    }
    results.add(name, task, std::move(*outcomes));
  }
  return results;
}

}  // namespace rhea
