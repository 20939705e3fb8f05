// rhea eval: its arguments that are not settings are models.
#include "cli/commands.h"

namespace rhea::cli {
namespace {

constexpr std::string_view kEvalUsage =
    "usage: rhea eval MODEL [MODEL ...] [--config TASK] [--nproc N] [dataset.path=FILE] [section.key=value ...]\n\n"
    "Scores models on a dataset, with their uncertainty, and compares them with the first. A single fine-tuned model is "
    "compared\n"
    "with its base. MODEL is the folder of a run or an adapter, a GGUF file, a Hugging Face folder, or a name on the hub.\n"
    "FILE is anything that finetune reads, or multiple-choice questions. rhea ls lists the standard tasks.\n"
    "Without FILE, runs are scored on the examples that they held out.\n\n"
    "  rhea eval outputs/mine dataset.path=test.jsonl\n"
    "  rhea eval HuggingFaceTB/SmolLM2-135M-Instruct outputs/mine --config eval/arc_easy eval.max_examples=500\n\n"
    "rhea run eval --help lists all settings.\n";

int eval(Arguments& arguments) {
  name_models(arguments, "eval.models", kEvalUsage);
  arguments.insert(arguments.begin(), "eval");
  return run(arguments);
}

}  // namespace

constexpr Command kEval = {"eval", "score models on a dataset and compare them", kEvalUsage, eval};

}  // namespace rhea::cli
