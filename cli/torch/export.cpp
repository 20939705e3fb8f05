// rhea-export, started by `rhea export`: any model as a GGUF file or a Hugging Face folder, and a Module as a safetensors file.
#include <rhea/checkpoint/reader.h>
#include <rhea/checkpoint/write_folder.h>
#include <rhea/core/error.h>
#include <rhea/core/files.h>
#include <rhea/core/log.h>
#include <rhea/core/log_filter.h>
#include <rhea/core/storage.h>
#include <rhea/data/table/response_lines.h>
#include <rhea/eval/run_data.h>
#include <rhea/finetune/export/quantized_export.h>
#include <rhea/inference/program.h>
#include <rhea/pretrained/adapter.h>
#include <rhea/pretrained/described_model.h>
#include <rhea/pretrained/finetune_run.h>
#include <rhea/pretrained/gguf/export_prompt.h>
#include <rhea/pretrained/gguf/gguf_model.h>
#include <rhea/pretrained/gguf/tensor_types.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <optional>

#include "rhea/core/shell_word.h"
#include "rhea/finetune/export/export_probe.h"
#include "rhea/finetune/export/load_to_export.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/pretrained/added_parameters.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/train/pretraining/final_module.h"
#include "rhea/vision/save_mmproj.h"

using namespace rhea;

namespace {

namespace fs = std::filesystem;

struct ExportOptions {
  std::string type;         // empty: the default
  std::string calibration;  // as in QuantizedExport
  bool evaluates = true;
  bool with_training_rows = false;
};

std::optional<at::ScalarType> float_type(const std::string& name) {
  switch (gguf_file_type(name).type) {
    case GgmlType::kF32: return at::kFloat;
    case GgmlType::kF16: return at::kHalf;
    case GgmlType::kBF16: return at::kBFloat16;
    default: return std::nullopt;
  }
}

at::ScalarType folder_type(const std::string& name) {
  const std::optional<at::ScalarType> dtype = float_type(name);
  if (!dtype) {
    fail_usage("--type {}: a Hugging Face folder has F32, F16 or BF16; name a .gguf file for quantized weights", name);
  }
  return *dtype;
}

void require_calibrated_type(const ExportOptions& options, GgmlType type) {
  const bool names_data = !options.calibration.empty() && options.calibration != "none";
  if (names_data && (!is_quantized(type) || type == GgmlType::kQ8_0)) {
    fail_usage("--calibration would have no effect: it is for the types Q4_0, Q4_K_M, Q5_K_M and Q6_K");
  }
}

// Every input exists, so a new path is never an input. "missing/../model" and "model.gguf/" only look new.
void require_new_path(const fs::path& destination) {
  const fs::path absolute = fs::absolute(destination);
  for (const fs::path& resolved : {absolute.lexically_normal(), fs::weakly_canonical(absolute)}) {
    const fs::path path = resolved.has_filename() ? resolved : resolved.parent_path();
    if (fs::exists(fs::symlink_status(path))) {
      fail_usage("{} exists already, and an export never overwrites; name a new file or folder", path.string());
    }
  }
}

struct Modelfile {
  fs::path path;
  std::string text;
};

std::optional<Modelfile> plan_modelfile(const fs::path& gguf, const DescribedModel& model, const ExportPrompt& prompt) {
  std::string text;
  try {
    text = export_modelfile(model.source, prompt, "./" + gguf.filename().string(), model.description.seq_len);
  } catch (const InputError& error) {
    log_warning("no .Modelfile for Ollama was written: {}", error.what());
    return std::nullopt;
  }
  // An existing Modelfile may have been edited by hand, or belong to an earlier model.
  const fs::path usual = fs::path(gguf).replace_extension(".Modelfile");
  fs::path path = usual;
  for (int number = 2; fs::exists(path) && read_file(path) != text; ++number) {
    path = fs::path(gguf).replace_extension(fmt::format(".{}.Modelfile", number));
  }
  if (path != usual) {
    log_warning("{} stays as it is; the Modelfile of this export is {}", usual.string(), path.string());
  }
  return Modelfile{.path = path, .text = text};
}

// The GGUF file appears last, because its presence is what makes a retry fail.
void write_gguf_files(const fs::path& gguf, const std::optional<Modelfile>& modelfile,
                      const std::function<void(const fs::path&)>& write_gguf) {
  const fs::path staging = begin_folder(gguf);
  const fs::path staged_gguf = staging / "model.gguf";
  write_or_remove(staging, [&] {
    write_gguf(staged_gguf);
    if (!modelfile || fs::exists(modelfile->path)) {  // an existing one has the same text
      rename_path(staged_gguf, gguf);
      return;
    }
    write_file(staging / "Modelfile", modelfile->text);
    rename_path(staging / "Modelfile", modelfile->path);
    write_or_remove(modelfile->path, [&] { rename_path(staged_gguf, gguf); });
  });
  std::error_code ignored;  // the export is complete
  fs::remove(staging, ignored);
  sync_folder(staging.parent_path());
}

void log_ollama_command(const fs::path& gguf, const fs::path& path) {
  std::string name = gguf.stem().string();
  std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '.' && c != '_'; }, '-');
  log_info("for Ollama: ollama create {} -f {}", name, shell_word(path));
}

// Beside the weights, vLLM would take the file for a part of them.
void copy_added_parameters(const fs::path& run, const fs::path& folder) {
  if (path_exists(run / kAddedParametersName)) {
    make_folder(folder / "recipe");
    copy_contents(run / kAddedParametersName, folder / "recipe" / kAddedParametersName);
    log_info("the parameters that the recipe has added go into recipe/{}. Other programs do not load them", kAddedParametersName);
  }
}

void export_folder(const DescribedModel& original, const fs::path& destination, const ExportOptions& options) {
  Pretrained source = original.source;
  const std::string type = options.type.empty() ? "BF16" : options.type;
  const at::ScalarType dtype = folder_type(type);
  require_calibrated_type(options, GgmlType::kBF16);
  auto model = load_to_export(source, destination);
  const ExportProbe probe(*model, original, destination, options.evaluates);
  source.qat_type.clear();  // the folder gets the dequantized weights
  const fs::path staging = begin_folder(destination);
  const fs::path staged = staging / "model";
  write_or_remove(staging, [&] {
    save_pretrained(staged, *model, source, dtype, description_json(original.description, source));
    copy_added_parameters(source.name, staged);
    model.reset();
    probe.require_match({.path = staged, .name = destination.string()}, gguf_file_type(type).type);
    finish_folder(staged, destination);
  });
  std::error_code ignored;  // the export is complete
  fs::remove(staging, ignored);
  log_info("written: {}, {}", destination.string(),
           source.custom ? "which opens with the same --recipe" : "a Hugging Face folder");
}

// llama.cpp takes the limits of Qwen's pictures from its command line.
std::string picture_options(const fs::path& mmproj, const ImageProcessor& trained) {
  std::string options = fmt::format("--mmproj {}", shell_word(mmproj));
  if (trained.kind == ImageProcessor::Kind::kPatches && trained.trained_tokens > 0) {
    const auto fewest = static_cast<int>(trained.fewest_pixels / trained.cell_pixels / trained.cell_pixels);
    options += fmt::format(" --image-min-tokens {} --image-max-tokens {}", fewest, trained.trained_tokens);
  }
  return options;
}

// llama.cpp has the image encoder in a file of its own.
struct Mmproj {
  fs::path path;
  EncoderWeights encoder;
  std::shared_ptr<const ImageProcessor> processor;
};

std::optional<Mmproj> plan_mmproj(const Pretrained& source, const fs::path& gguf) {
  const std::optional<EncoderWeights> encoder = exported_encoder(source);
  if (!encoder) {
    if (source.sees_images) {
      log_info("the GGUF model has no image encoder. docs/models.md says when llama.cpp can use the base's, with --mmproj");
    }
    return std::nullopt;
  }
  const fs::path path = gguf.parent_path() / ("mmproj-" + gguf.filename().string());
  require_new_path(path);
  const fs::path settings = is_trained_on_pictures(source) ? source.tokenizer : source.multimodal_folder;
  return Mmproj{.path = path, .encoder = *encoder, .processor = read_image_processor(settings)};
}

void log_gguf_commands(const fs::path& gguf, const std::optional<Modelfile>& modelfile, const std::optional<Mmproj>& mmproj) {
  if (mmproj) {
    log_info("written: {} and its image encoder. To run them: llama-server -m {} {}", gguf.string(), shell_word(gguf),
             picture_options(mmproj->path, *mmproj->processor));
  } else {
    log_info("written: {0}. To run it: rhea chat {1}, or llama-cli -m {1}", gguf.string(), shell_word(gguf));
  }
  if (modelfile) {
    log_ollama_command(gguf, modelfile->path);
  }
}

void export_gguf(DescribedModel original, const fs::path& destination, const ExportOptions& options) {
  const LogFilter once_for_calibration_and_checks(LogFilter::Drops::kRepeatedWarnings);
  const Pretrained& source = original.source;
  if (path_exists(fs::path(source.name) / kAddedParametersName)) {
    fail_usage(
        "a GGUF file cannot hold the parameters that the recipe of {0} has added. Export a folder, or name {0}/adapter or "
        "{0}/model for the language model alone",
        source.name);
  }
  if (options.evaluates) {
    keep_table_rows(original.description.dataset);
  }
  const std::string default_type = source.qat_type.empty() ? "F16" : source.qat_type;
  const GgmlType type = gguf_file_type(options.type.empty() ? default_type : options.type).type;
  require_calibrated_type(options, type);
  const ExportPrompt prompt = export_prompt(source);
  check_gguf_export(source, prompt);  // before the weights are loaded and merged
  const std::optional<Mmproj> mmproj = plan_mmproj(source, destination);
  const bool has_pictures = is_trained_on_pictures(source);
  const std::optional<Modelfile> modelfile = has_pictures ? std::nullopt : plan_modelfile(destination, original, prompt);
  auto model = load_to_export(source, destination);
  const ExportProbe probe(*model, original, destination, options.evaluates);
  Rounding rounding = Rounding::kNearest;
  if (is_quantized(type)) {
    rounding =
        quantize_for_export(*model, original, {.type = type, .calibration = options.calibration, .destination = destination});
  }
  write_gguf_files(destination, modelfile, [&](const fs::path& staged) {
    const WrittenExport written{.path = staged, .name = destination.string()};
    save_gguf(staged, *model, source, type, original.description);
    model.reset();
    probe.require_match(written, type);
    if (has_pictures) {
      log_info("the export was not scored on pictures. llama.cpp prepares them in its own way, so try it on your test data");
    } else {
      if (is_quantized(type) && options.evaluates) {
        check_quantized_export(original, written, type, rounding);
      }
      describe_table_export(original, written, options.evaluates);
    }
    if (mmproj) {
      write_gguf_files(mmproj->path, std::nullopt,
                       [&](const fs::path& path) { save_mmproj(path, mmproj->encoder, *mmproj->processor); });
    }
  });
  log_gguf_commands(destination, modelfile, mmproj);
}

void export_module(const std::string& name, const fs::path& checkpoint, const fs::path& destination,
                   const ExportOptions& options) {
  if (destination.extension() != ".safetensors") {
    fail_usage("{0} is not a language model, so it becomes one safetensors file: rhea export {0} NAME.safetensors",
               shell_word(name));
  }
  if (!options.calibration.empty() || !options.evaluates) {
    fail_usage("{} is for quantized language models, but {} is not a language model: leave it out",
               options.evaluates ? "--calibration" : "--no-eval", name);
  }
  const std::optional<at::ScalarType> dtype = options.type.empty() ? std::nullopt : float_type(options.type);
  if (!options.type.empty() && !dtype) {
    fail_usage("--type {}: {} is not a language model, so it cannot be quantized; choose F32, F16 or BF16", options.type, name);
  }
  write_checkpoint_model(checkpoint, destination, dtype);
  log_info("written: {}, with the weights of {}", destination.string(), checkpoint.string());
}

void export_custom_file(const DescribedModel& original, const fs::path& destination, const ExportOptions& options) {
  if (destination.extension() == ".gguf") {
    fail_usage("{} is a custom model, which llama.cpp cannot run. Export a folder or a .safetensors file", original.source.name);
  }
  const at::ScalarType dtype = folder_type(options.type.empty() ? "F32" : options.type);
  require_calibrated_type(options, GgmlType::kF32);
  const auto model = load_to_export(original.source, destination);
  write_gguf_files(destination, std::nullopt, [&](const fs::path& staged) { write_custom_weights(staged, *model, dtype); });
  log_info("written: {}, with the parameters under their own names", destination.string());
}

void export_model(const std::string& name, const fs::path& destination, const ExportOptions& options) {
  require_new_path(destination);
  if (const std::optional<fs::path> checkpoint = find_final_module(name)) {
    export_module(name, *checkpoint, destination, options);
    return;
  }
  const DescribedModel original = open_described_model(name);
  const auto rows = trained_table(original.description.dataset).value_or(TableSpec()).rows_in_template.value_or(0);
  if (rows > 0 && !options.with_training_rows) {
    fail_usage(
        "the chat template of {} holds {} of the training rows, which anyone who has the export could read. Add "
        "--with-training-rows, or run rhea classifier again without classifier.prompt_file",
        name, rows);
  }
  warn_of_prompt_template(original.description.dataset);
  const bool is_file = destination.extension() == ".gguf" || destination.extension() == ".safetensors";
  if (original.source.custom != nullptr && is_file) {
    export_custom_file(original, destination, options);
  } else if (destination.extension() == ".gguf") {
    export_gguf(original, destination, options);
  } else {
    export_folder(original, destination, options);
  }
  if (table_of_lines(original.description.dataset) != nullptr) {
    log_info("{}", kHowToReadLines);
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_and_exit("out of memory", /*on_gpu=*/"", [&] {
    if (argc != 7) {
      fail_usage("rhea-export is started by `rhea export`");
    }
    ops::cpu::use_reusing_allocator();  // calibration allocates the same large tensors for each layer
    export_model(argv[1], argv[2],
                 {.type = argv[3],
                  .calibration = argv[4],
                  .evaluates = std::string_view(argv[5]) == "eval",
                  .with_training_rows = std::string_view(argv[6]) == "rows"});
  });
}
