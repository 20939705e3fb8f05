#include "cli/commands.h"
#include "cli/installation.h"
#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"

#include <algorithm>
#include <array>
#include <filesystem>

namespace rhea::cli {
namespace {

constexpr std::string_view kExportUsage =
    "usage: rhea export MODEL DEST [--type TYPE] [--calibration FILE] [--no-eval] [--with-training-rows]\n\n"
    "Writes a model for other programs. MODEL is anything that rhea chat takes; an adapter is merged into its base.\n\n"
    "  rhea export outputs/mine mine.gguf --type Q4_K_M   for llama.cpp, LM Studio and Ollama\n"
    "  rhea export outputs/mine mine/                     a Hugging Face folder, for transformers and vLLM\n"
    "  rhea export outputs/flow flow.safetensors          the weights of a run that is not a language model's\n\n"
    "  --type TYPE          F32, F16 or BF16, and for GGUF files also Q8_0, Q6_K, Q5_K_M, Q4_K_M or Q4_0.\n"
    "                       Default: BF16 for a folder; for a GGUF file, the run's model.qat, else F16;\n"
    "                       for a safetensors file, the type that was trained\n"
    "  --calibration FILE   chats or text on which types below Q8_0 are calibrated; none: round to nearest.\n"
    "                       Default: the training data of a fine-tuning run\n"
    "  --no-eval            check a fine-tune only on a fixed text, and accept what quantization costs\n"
    "  --with-training-rows export a classifier although its chat template holds training rows\n"
    "  --recipe FILE        the source of a custom model, which becomes a folder or a safetensors file\n\n"
    "Beside a GGUF file lies a .Modelfile for `ollama create`.\n";

bool names_gguf_type(const std::string& name) {
  constexpr auto kNames = std::to_array<std::string_view>({"gguf", "q4_0", "q4_k_m", "q5_k_m", "q6_k", "q8_0"});
  return std::ranges::count(kNames, lower_case(name)) > 0;
}

int export_model(Arguments& arguments) {
  const std::string type = take_option(arguments, "--type");
  const std::string calibration = take_option(arguments, "--calibration");
  const bool skips_eval = take_flag(arguments, "--no-eval");
  const bool with_rows = take_flag(arguments, "--with-training-rows");
  refuse_unknown_options(arguments, {}, kExportUsage);
  require_count(arguments, 2, kExportUsage);
  if (std::filesystem::exists(arguments[1])) {
    fail_usage("{} exists already; name a new file or folder, which Rhea will make", arguments[1]);
  }
  if (names_gguf_type(arguments[1])) {
    fail_usage(
        "{0} is a format, not a destination. For a GGUF file, write NAME.gguf, and give its type with --type. For an unquantized "
        "Hugging Face folder of this name, write {0}/",
        arguments[1]);
  }
  exec_program(sibling_program("export"),
               {arguments[0], arguments[1], type, calibration, skips_eval ? "no-eval" : "eval", with_rows ? "rows" : "no-rows"});
}

}  // namespace

constexpr Command kExport = {"export", "write a model for llama.cpp, Ollama or transformers", kExportUsage, export_model};

}  // namespace rhea::cli
