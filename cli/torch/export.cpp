// rhea-export, started by `rhea export`: any model as a GGUF file or a Hugging Face folder.
#include <rhea/checkpoint/write_folder.h>
#include <rhea/core/error.h>
#include <rhea/core/files.h>
#include <rhea/core/log.h>
#include <rhea/peft/lora.h>
#include <rhea/pretrained/adapter.h>
#include <rhea/pretrained/gguf/export_prompt.h>
#include <rhea/pretrained/gguf/gguf_model.h>
#include <rhea/train/program.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <optional>

using namespace rhea;

namespace {

namespace fs = std::filesystem;

GgmlType gguf_type(const std::string& name) {
  for (const GgmlType type : {GgmlType::kF32, GgmlType::kF16, GgmlType::kBF16, GgmlType::kQ8_0, GgmlType::kQ4_0}) {
    if (name == ggml_block(type).name) {
      return type;
    }
  }
  fail_usage("--type {}: expected F32, F16, BF16, Q8_0 or Q4_0; llama-quantize makes other types from F16", name);
}

at::ScalarType folder_type(const std::string& name) {
  const GgmlType type = gguf_type(name);
  if (type == GgmlType::kQ8_0 || type == GgmlType::kQ4_0) {
    fail_usage("--type {}: a Hugging Face folder has F32, F16 or BF16; name a .gguf file for quantized weights", name);
  }
  return type == GgmlType::kF32 ? at::kFloat : type == GgmlType::kF16 ? at::kHalf : at::kBFloat16;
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

std::optional<Modelfile> plan_modelfile(const fs::path& gguf, const Pretrained& source, const ExportPrompt& prompt) {
  std::string text;
  try {
    text = export_modelfile(source, prompt, "./" + gguf.filename().string());
  } catch (const Error& error) {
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

void move_into_place(const fs::path& staged, const fs::path& path) {
  std::error_code error;
  fs::rename(staged, path, error);
  if (error) {
    fail("cannot write {}: {}", path.string(), error.message());
  }
}

// Writes both files or neither. The GGUF file appears last, because its presence is what makes a retry fail.
void write_gguf_files(const fs::path& gguf, const std::optional<Modelfile>& modelfile,
                      const std::function<void(const fs::path&)>& write_gguf) {
  const fs::path staging = begin_folder(gguf);
  const fs::path staged_gguf = staging / "model.gguf";
  write_or_remove(staging, [&] {
    write_gguf(staged_gguf);
    if (!modelfile || fs::exists(modelfile->path)) {  // an existing one has the same text
      move_into_place(staged_gguf, gguf);
      return;
    }
    write_file(staging / "Modelfile", modelfile->text);
    move_into_place(staging / "Modelfile", modelfile->path);
    write_or_remove(modelfile->path, [&] { move_into_place(staged_gguf, gguf); });
  });
  fs::remove(staging);
  sync_folder(staging.parent_path());
}

void log_ollama_command(const fs::path& gguf, const fs::path& path) {
  std::string name = gguf.stem().string();
  std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '.' && c != '_'; }, '-');
  const bool needs_quotes = path.string().find_first_of(" ()&;'") != std::string::npos;
  log_info("for Ollama: ollama create {0} -f {1}{2}{1}", name, needs_quotes ? "\"" : "", path.string());
}

void export_model(const std::string& name, const fs::path& destination, const std::string& type) {
  require_new_path(destination);
  const Pretrained source = open_pretrained(name);
  if (source.sees_images) {
    log_warning("{} has an image encoder, which is not exported: the result is a text-only model", name);
  }
  const bool is_file = destination.extension() == ".gguf";
  const GgmlType in_file = gguf_type(type.empty() ? "F16" : type);
  const at::ScalarType in_folder = is_file ? at::kFloat : folder_type(type.empty() ? "BF16" : type);
  const ExportPrompt prompt = is_file ? export_prompt(source) : ExportPrompt();
  if (is_file) {
    check_gguf_export(source, prompt);  // before the weights are loaded and merged
  }
  const auto model = load_model(source, at::kFloat, at::kCPU);
  merge_lora(*model, is_file && in_file == GgmlType::kF32 ? at::kFloat : is_file ? at::kHalf : in_folder);
  if (!is_file) {
    save_pretrained(destination, *model, source, in_folder);
    log_info("written: {}, a Hugging Face folder", destination.string());
    return;
  }
  const std::optional<Modelfile> modelfile = plan_modelfile(destination, source, prompt);
  write_gguf_files(destination, modelfile, [&](const fs::path& staged) { save_gguf(staged, *model, source, in_file); });
  log_info("written: {}. To run it: rhea chat {}, or llama-cli -m {}", destination.string(), destination.string(),
           destination.string());
  if (modelfile) {
    log_ollama_command(destination, modelfile->path);
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc != 4) {
      fail_usage("rhea-export is started by `rhea export`");
    }
    export_model(argv[1], argv[2], argv[3]);
  });
}
