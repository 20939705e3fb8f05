// Scores models on a dataset and compares them.
//
//   rhea eval outputs/mine dataset.path=test.jsonl
//   rhea eval outputs/a outputs/b                  (on the examples that both held out)
//   rhea eval MODEL_A MODEL_B --config eval/arc_easy
//
// The data decides the metrics: perplexity for text, exact match and token F1 for chats, accuracy for labels, multiple choice and
// preference pairs. With --nproc N, each rank runs a share of the examples.

#include <rhea/config/parse.h>
#include <rhea/core/error.h>
#include <rhea/core/log.h>
#include <rhea/distributed/world.h>
#include <rhea/eval/candidates.h>
#include <rhea/eval/scores/results.h>
#include <rhea/finetune/grpo/run_reward.h>
#include <rhea/inference/grammar/response_shape.h>
#include <rhea/pretrained/inference_defaults.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/program.h>

using namespace rhea;

namespace {

void evaluate(const EvalConfig& config) {
  const World world({.device = config.eval.device});
  const std::string schema = read_schema_setting(config.eval.schema, "eval.schema");
  const std::vector<Candidate> candidates = build_candidates(config);  // the first is the baseline
  const auto folder = world.rank() == 0 ? make_results_folder(config) : "";
  const std::string_view dtype_name =
      world.device().is_cuda() ? config.eval.dtype : resolve_precision(config.eval.dtype, at::kCPU);
  const at::ScalarType dtype = inference_dtype(dtype_name, candidates.front().source, world.device());
  const auto teacher = load_eval_teacher(config, candidates, dtype, world.device());  // null without eval.teacher
  const auto reward = world.rank() == 0 ? build_run_reward(config, candidates.front().task) : std::nullopt;  // of a GRPO run

  Results results;
  for (const auto& [name, source, tokenizer, task] : candidates) {
    const auto model = load_for_inference(source, dtype_name, world.device(), config.eval.context);  // one at a time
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
  if (world.rank() == 0) {
    print_wrapped(results.table() + "\n");
    results.write(folder);
    log_info("wrote results.json and examples.jsonl to {0}. For an HTML page: rhea report {0}", folder.string());
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_inference_program("eval", [&] {
    EvalConfig config;
    if (parse_config(config, {"eval", "score models on a dataset and compare them"}, argc, argv)) {
      check(config);
      evaluate(config);
    }
  });
}
