#include "cli/commands.h"
#include "cli/installation.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"

#include <cctype>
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

// Such as gguf or q4_k_m.
bool is_named_like_gguf_type(const std::string& name) {
  const bool is_quantized = name.size() > 1 && name[0] == 'q' && std::isdigit(static_cast<unsigned char>(name[1])) != 0;
  return name == "gguf" || (is_quantized && name.find_first_of("./") == std::string::npos);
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
  if (is_named_like_gguf_type(lower_case(arguments[1]))) {
    log_warning("{} will be an unquantized Hugging Face folder. For a GGUF file, write NAME.gguf, and give its type with --type",
                arguments[1]);
  }
  exec_program(sibling_program("export"),
               {arguments[0], arguments[1], type, calibration, skips_eval ? "no-eval" : "eval", with_rows ? "rows" : "no-rows"});
}

}  // namespace

constexpr Command kExport = {"export", "write a model for llama.cpp, Ollama or transformers", kExportUsage, export_model};

}  // namespace rhea::cli
