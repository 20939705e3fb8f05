#include "rhea/pretrained/pretrained.h"

#include "rhea/checkpoint/foreign/distributed_checkpoint.h"
#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/hub/hub.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/end_tokens.h"
#include "rhea/pretrained/gguf/gguf_model.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/hf/foreign_adapters.h"
#include "rhea/pretrained/hf/hf_folder.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/pretrained/vocabulary/grow_vocabulary.h"
#include "rhea/tokenizers/tokenizer.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <vector>
#include "rhea/hub/hub_name.h"
#include "rhea/hub/ollama_store.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/home_paths.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/pretrained/result_step.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kAdapterConfig = "adapter_config.json";

Pretrained open_adapter_base(const fs::path& folder, const std::string& base) {
  try {
    return open_pretrained(base_to_open(read_provenance(folder).value_or(Provenance()), base));
  } catch (const InputError& error) {
    throw InputError(
        fmt::format("{}\nThis is the base model of the adapter. To name another copy of it, edit base_model_name_or_path in {}",
                    error.what(), (folder / kAdapterConfig).string()),
        error.status());
  }
}

// Loading the adapter rejects an id that its tokenizer lacks.
void grow_for_adapter(Pretrained& source) {
  const std::vector<std::int32_t> ids = tokens_of_adapter(source.adapter);
  const std::int64_t needed = ids.empty() ? 0 : std::int64_t{std::ranges::max(ids)} + 1;
  if (needed > vocab_size_of(source) && needed <= load_tokenizer(source.tokenizer)->vocab_size()) {
    grow_vocabulary(source, needed);
  }
}

// A relative path starts where the adapter says. After a move, it may start in the working directory or the adapter's folder.
std::string locate_adapter_base(const fs::path& folder, const std::string& base) {
  const std::string start = read_provenance(folder).value_or(Provenance()).base_start;
  for (const fs::path& path : {with_home({.path = base, .start = start}), fs::path(base), folder / base}) {
    if (fs::exists(path)) {
      return path;
    }
  }
  return base;
}

// An adapter names its base as it was given: a name on the hub, or a path.
Pretrained open_adapter(const fs::path& folder) {
  reject_mlx_adapter(folder);
  const JsonFile config(folder / kAdapterConfig);
  std::string base(config.top().string("base_model_name_or_path", ""));
  if (base.empty()) {
    fail("{}: the adapter does not say what its base is. Write its folder or its name on the hub after \"{}\"",
         (folder / kAdapterConfig).string(), "base_model_name_or_path");
  }
  base = locate_adapter_base(folder, base);
  if (fs::exists(fs::path(base) / kAdapterConfig) && !has_merged_adapter(base)) {
    config.top()["base_model_name_or_path"].refuse("{} is an adapter itself; merge it into its base first", base);
  }
  if (looks_like_hub_name(base) && config.top().has("revision")) {
    base += fmt::format("@{}", config.top()["revision"].string());
  }
  Pretrained source = open_adapter_base(folder, base);
  source.adapter = folder;
  if (has_trained_encoder(source)) {
    source.multimodal_folder.clear();  // with the base's encoders, an export would be another model
  }
  // Whoever trains an adapter may have changed the chat template.
  if (!tokenizer_file_in(folder).empty()) {
    source.tokenizer = folder;
    read_end_tokens(folder, source);
  }
  grow_for_adapter(source);
  return source;
}

std::vector<std::string> gguf_files_in(const fs::path& folder) {
  std::vector<std::string> names = names_in(folder);
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".gguf") || is_later_gguf_part(name); });
  return names;
}

Pretrained with_provenance(Pretrained source, const fs::path& folder, SavedRuns& runs) {
  const auto provenance = read_provenance(folder);
  if (provenance) {
    apply_provenance(*provenance, source);
  } else {
    adopt_embedded_prompt_settings(source);
  }
  if ((!provenance || provenance->thinking.empty()) && !run_of_model(folder).empty()) {
    infer_prompt_settings(describe_run(folder, runs).dataset, source);
  }
  adopt_rope_factors(folder, source);
  return source;
}

// Returns a hub name with the commit of its cached files, ".../snapshots/COMMIT/...", and any other name as an absolute path.
std::string pinned_name(const std::string& model, const fs::path& path) {
  const auto name = fs::exists(model) ? std::nullopt : parse_model_name(model);
  for (fs::path snapshot = path; name && snapshot.has_relative_path(); snapshot = snapshot.parent_path()) {
    if (snapshot.parent_path().filename() == "snapshots") {
      const std::string file = fs::is_directory(path) ? "" : "/" + path.lexically_relative(snapshot).string();
      return fmt::format("{}@{}{}", name->repository, snapshot.filename().string(), file);
    }
  }
  return fs::absolute(path).lexically_normal().string();
}

Pretrained open_folder_with_adapter(const fs::path& folder) {
  if (has_merged_adapter(folder)) {
    log_info("{}: loading its full weights, into which torchtune has merged the adapter beside them", folder.string());
    return open_hf_folder(folder);
  }
  if (has_weights_and_adapter(folder)) {
    fail_usage(
        "{} holds both an adapter and full weights, so it could mean either. Move {} away to load the weights, or config.json to "
        "apply the adapter to the base that it names",
        folder.string(), kAdapterConfig);
  }
  return open_adapter(folder);
}

Pretrained open_path(const fs::path& path, SavedRuns& runs) {
  if (is_gguf(path)) {
    return open_gguf(path);
  }
  if (!fs::is_directory(path)) {
    fail_usage("{}: a model is a folder or a GGUF file, and this is neither", path.string());
  }
  if (fs::exists(path / kMirrorName) || (fs::exists(path / ".." / kMirrorName) && path.filename() != kBaseAdapterName)) {
    fail_usage("{} is only a partial copy of a run, whose results are on the machine of rank 0", path.string());
  }
  if (!fs::exists(path / kIndexName) || holds_finetune(path, runs)) {
    reject_custom_model(path);  // only pre-training saves what --recipe needs
  }
  if (fs::exists(path / kArchitectureName)) {
    return with_provenance(open_custom_folder(path), path, runs);
  }
  if (fs::exists(path / kAdapterConfig)) {
    return with_provenance(open_folder_with_adapter(path), path, runs);
  }
  if (fs::exists(path / "config.json")) {
    return with_provenance(open_hf_folder(path), path, runs);
  }
  if (holds_finetune(path, runs)) {
    return open_finetune_run(path, runs);
  }
  if (const auto steps = list_complete_steps(path); !steps.empty()) {  // a fine-tune's best/ or checkpoint/
    const fs::path newest = path / step_folder_name(steps.back());
    return holds_finetune(newest, runs) ? open_finetune_run(newest, runs) : open_run(path);
  }
  if (is_run(path)) {
    return open_run(path);
  }
  for (const char* result : {kAdapterName, kModelName}) {  // of a run's earlier-N/
    if (fs::exists(path / kResultName) && fs::exists(path / result)) {
      return open_path(path / result, runs);
    }
  }
  const std::vector<std::string> files = gguf_files_in(path);
  if (files.size() == 1) {
    return open_gguf(path / files.front());
  }
  if (!files.empty()) {
    fail_usage("{}: this folder has several GGUF files; name one of them: {}", path.string(), fmt::join(files, ", "));
  }
  reject_distributed_checkpoint(path);
  fail_usage(
      "{}: no model there. Expected config.json (a Hugging Face folder), {} (an adapter), a GGUF file or the folder of a run",
      path.string(), kAdapterConfig);
}

}  // namespace

bool begins_with_bos(const Pretrained& source, const Tokenizer& tokenizer) {
  const bool is_published = !source.config.empty() || tokenizer.image_processor() != nullptr;
  const bool usually = is_published ? tokenizer.published_adds_bos() : tokenizer.adds_bos();
  return tokenizer.bos_id() && source.adds_bos.value_or(usually);
}

Pretrained open_pretrained(const std::string& model) {
  SavedRuns runs;
  return open_pretrained(model, runs);
}

Pretrained open_pretrained(const std::string& model, SavedRuns& runs) {
  const auto check_config = [](const fs::path& config) { read_config(JsonFile(config).top()); };
  const fs::path path = looks_like_hub_name(model) ? find_or_download_model(model, check_config, open_gguf) : fs::path(model);
  if (!fs::exists(path)) {
    const std::string advice = hub_name_advice(model);
    fail_usage("{}: no such file or folder{}{}", model, looked_for(model),
               advice.empty() ? ", nor a name on the Hugging Face hub (org/name)" : advice);
  }
  Pretrained source = open_path(path, runs);
  if (path != model && is_ollama_name(model)) {
    const std::string system_prompt = ollama_system_prompt(model);
    source.system_prompt = system_prompt.empty() ? source.system_prompt : system_prompt;
  }
  source.name = model;
  source.base = source.base.empty() ? model : source.base;
  source.pinned_base = source.pinned_base.empty() ? pinned_name(model, path) : source.pinned_base;
  return source;
}

Pretrained open_as_adapter(const fs::path& folder) {
  SavedRuns runs;
  Pretrained source = with_provenance(open_adapter(folder), folder, runs);
  source.name = folder.string();
  return source;
}

ModelArgs read_model_args(const std::string& model) {
  if (looks_like_hub_name(model)) {
    const fs::path folder = find_or_download_model_config(model, open_gguf);
    if (fs::exists(folder / "config.json")) {
      return read_config(JsonFile(folder / "config.json").top());
    }
  }
  return open_pretrained(model).args;
}

}  // namespace rhea
