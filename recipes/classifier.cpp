// A classifier for one column of labels, without gradients: a linear discriminant on the hidden states of a frozen model.
//
//   rhea classifier model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=tickets.csv
//
// The result is an ordinary chat model that can write only the labels.

#include <rhea/finetune/classifier/classifier.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void fit_classifier(const ClassifierConfig& config) {
  const World world = build_world(config);
  ClassifierRun run(config, world);  // checks the table and the model, and builds the prompt

  // [rows + labels, layers, dim], after one forward pass per row. A run that was stopped finds its states in the cache.
  const at::Tensor states = compute_states(run);

  // Ten folds choose the layer, the shrinkage and the temperature, and predict each row without having seen it.
  const LabelHead head = fit_head(run, states);

  write_results(run, head);  // model/, for transformers and llama.cpp, and the scores of the folds in eval/
}

}  // namespace

int main(int argc, char** argv) {
  run_and_exit("out of memory: choose a smaller model", /*on_gpu=*/"", [&] {
    ClassifierConfig config;
    if (parse_config(config, {"classifier", "fit a classifier on a frozen model, for one column of labels"}, argc, argv)) {
      check(config);
      fit_classifier(config);
    }
  });
}
