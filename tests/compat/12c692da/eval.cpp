// Scores models on a dataset and compares them.
//
//   rhea eval outputs/mine dataset.path=test.jsonl
//   rhea eval outputs/a outputs/b                  (on the examples that both held out)
//   rhea eval MODEL_A MODEL_B --config eval/arc_easy
//
// The data decides the metrics: perplexity for text, exact match and token F1 for chats, accuracy for labels, multiple choice and
// preference pairs. With --nproc N, each rank runs a share of the examples.

#include <rhea/config/parse.h>
#include <rhea/distributed/world.h>
#include <rhea/finetune/score_models.h>
#include <rhea/inference/program.h>

using namespace rhea;

namespace {

void evaluate(const EvalConfig& config) {
  const World world({.device = config.eval.device});
  const std::vector<Candidate> candidates = build_candidates(config);  // the first is the baseline
  const auto folder = world.rank() == 0 ? make_results_folder(config) : "";
  Results results = score_models(config, candidates, world);
  if (world.rank() == 0) {
    add_details_of_data(config, candidates, results);
    report_results(results, folder);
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
