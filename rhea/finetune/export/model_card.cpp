// When a run writes its results again, a card that the user has edited is moved into the run folder.
#include "rhea/finetune/export/model_card.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/free_text.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/finetune/finetune_parts.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/finetune/selection/shipped_answers.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/hub_name.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/hf/hf_folder.h"
#include "rhea/pretrained/home_paths.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/tokenizers/text/pattern.h"
#include "rhea/train/build.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/progress.h"
#include "rhea/train/training_state.h"

#include <algorithm>
#include <filesystem>

namespace rhea {
namespace {

struct Card {
  std::string repository;  // of the base; empty: it is not from the hub
  std::string method;      // "LoRA adapter"
  std::string recipe;
  std::vector<std::string> hub_datasets;
  bool chats = false;
  std::string training;  // the sections after the usage example
  bool is_greedy = false;
  std::string message = "Hello!";
  bool sees_pictures = false;
};

// A base that is a run or an adapter has other weights than the repository below it.
std::string base_repository(const FinetuneConfig& config) {
  const auto name = std::filesystem::exists(config.model.path) ? std::nullopt : parse_model_name(config.model.path);
  return name && name->repository.find('/') != std::string::npos ? name->repository : "";
}

std::vector<std::string> hub_datasets_of(const DatasetConfig& dataset) {
  std::vector<std::string> names;
  for (const std::string& path : dataset.path) {
    if (is_hub_dataset(path)) {
      names.push_back(parse_dataset_name(path).repository);
    }
  }
  return names;
}

std::string card_metadata(const Card& card, bool is_adapter, bool is_merged) {
  std::string text = fmt::format("---\nlibrary_name: {}\npipeline_tag: {}\n", is_adapter ? "peft" : "transformers",
                                 card.sees_pictures ? "image-text-to-text" : "text-generation");
  if (!card.repository.empty()) {
    text += fmt::format("base_model: {}\nbase_model_relation: {}\n", json_string(card.repository),
                        is_adapter ? "adapter" : "finetune");
  }
  text += card.hub_datasets.empty() ? "" : "datasets:\n";
  for (const std::string& name : card.hub_datasets) {
    text += fmt::format("- {}\n", json_string(name));
  }
  text += fmt::format("tags:\n- rhea\n- {}\n", card.recipe == "finetune" ? "sft" : card.recipe);
  return text + (is_adapter || is_merged ? "- lora\n---\n" : "---\n");
}

// Python that sets `model`, given `path`.
struct LoadingCode {
  std::string imports;
  std::string statements;
};

constexpr const char* kTransformersImport = "from transformers import AutoModelForCausalLM, AutoTokenizer\n";

LoadingCode load_onto_gguf(const std::optional<HubName>& on_hub) {
  const std::string add_adapter = "model = PeftModel.from_pretrained(base, path)\n";
  if (on_hub) {
    return {.imports = std::string("from peft import PeftModel\n") + kTransformersImport,
            .statements = fmt::format("base = AutoModelForCausalLM.from_pretrained(  # needs the gguf package\n"
                                      "    {}, gguf_file={}, revision={}\n)\n{}",
                                      json_string(on_hub->repository), json_string(on_hub->path), json_string(on_hub->revision),
                                      add_adapter)};
  }
  return {.imports = std::string("import os\n\nfrom peft import PeftConfig, PeftModel\n") + kTransformersImport,
          .statements =
              "folder, file = os.path.split(PeftConfig.from_pretrained(path).base_model_name_or_path)\n"
              "base = AutoModelForCausalLM.from_pretrained(folder, gguf_file=file)  # needs the gguf package\n" +
              add_adapter};
}

// transformers reads only some architectures from GGUF, no RoPE scaling and no split file.
bool transformers_reads_gguf(const std::string& file, const Pretrained& base) {
  const bool is_known = base.family == "llama" || base.family == "qwen2" || base.family == "qwen3";
  const auto is_scaled = [](const LayerKind& kind) { return kind.rope && kind.rope->scaling != ops::RopeScaling{}; };
  if (!is_known || std::ranges::any_of(std::get<DecoderArgs>(base.args).kinds, is_scaled)) {
    return false;
  }
  return file.ends_with(".gguf") && file.find("-00001-of-") == std::string::npos;
}

// PEFT reads a relative path from the working directory. `start` is empty if the base has no such path.
LoadingCode load_from(const std::string& start, LoadingCode code) {
  if (start.empty()) {
    return code;
  }
  return {.imports = code.imports.starts_with("import os") ? code.imports : "import os\n\n" + code.imports,
          .statements = fmt::format("path, here = os.path.abspath(path), os.getcwd()\n"
                                    "os.chdir(os.path.{}({}))  # the path of the base starts there\n{}os.chdir(here)\n",
                                    start.starts_with('~') ? "expanduser" : "expandvars", json_string(start), code.statements)};
}

LoadingCode loading_code(const std::filesystem::path& folder, const Pretrained& base) {
  if (base.custom != nullptr) {
    return {};
  }
  if (!std::filesystem::exists(folder / "adapter_config.json")) {
    LoadingCode code{.imports = kTransformersImport, .statements = "model = AutoModelForCausalLM.from_pretrained(path)\n"};
    if (base.sees_images && !hf_family(base).hf.multimodal_loads_as_text) {
      replace_all(code.imports, "AutoModelForCausalLM", "AutoModelForImageTextToText");
      replace_all(code.statements, "AutoModelForCausalLM", "AutoModelForImageTextToText");
    }
    return code;
  }
  const std::string name(JsonFile(folder / "adapter_config.json").top().string("base_model_name_or_path", ""));
  const std::string start = read_provenance(folder).value_or(Provenance()).base_start;
  const std::filesystem::path local = with_home({.path = name, .start = start});
  const auto on_hub = std::filesystem::exists(base.pinned_base) ? std::nullopt : parse_model_name(name);
  if (!needs_merging(base) && (on_hub ? on_hub->path.empty() : std::filesystem::exists(local / "config.json"))) {
    // This class takes the base, its revision and its class from adapter_config.json.
    return load_from(start, {.imports = "from peft import AutoPeftModelForCausalLM\nfrom transformers import AutoTokenizer\n",
                             .statements = "model = AutoPeftModelForCausalLM.from_pretrained(path)\n"});
  }
  if (!needs_merging(base) && transformers_reads_gguf(name, base)) {
    return load_from(start, load_onto_gguf(on_hub));
  }
  return {.imports = std::string("import subprocess\nimport tempfile\n\n") + kTransformersImport,
          .statements =
              "with tempfile.TemporaryDirectory() as scratch:  # PEFT cannot apply this adapter, so Rhea merges it\n"
              "    subprocess.run([\"rhea\", \"export\", path, f\"{scratch}/model\"], check=True)\n"
              "    model = AutoModelForCausalLM.from_pretrained(f\"{scratch}/model\")\n"};
}

constexpr const char* kPictureInputs =
    R"(picture = ImageOps.exif_transpose(Image.open("picture.png")).convert("RGBA")
picture = Image.alpha_composite(Image.new("RGBA", picture.size, "white"), picture).convert("RGB")  # as in training
content = [{"type": "image", "image": picture}]  # add the text of your prompts as {"type": "text", "text": ...}
inputs = AutoProcessor.from_pretrained(path).apply_chat_template(
    [{"role": "user", "content": content}], add_generation_prompt=True, tokenize=True, return_tensors="pt", return_dict=True
)
)";

std::string usage_example(const Card& card, const LoadingCode& loading) {
  if (loading.statements.empty()) {
    return "\n## Usage\n\nThis is a custom architecture, which needs its recipe: `rhea chat . --recipe FILE`\n";
  }
  std::string code = loading.imports +
                     "\npath = \".\"  # this folder, or its name on the hub\n"
                     "tokenizer = AutoTokenizer.from_pretrained(path)\n" +
                     loading.statements;
  if (card.sees_pictures) {
    replace_all(code, "AutoModelForCausalLM", "AutoModelForImageTextToText");
    replace_all(code, " AutoTokenizer\n", " AutoProcessor, AutoTokenizer\n");
    replace_all(code, "from transformers import", "from PIL import Image, ImageOps\nfrom transformers import");
    code += kPictureInputs;
  } else if (card.chats) {
    code += R"(messages = [{"role": "user", "content": )" + json_string(card.message) + "}]\n";
    code +=
        "inputs = tokenizer.apply_chat_template(messages, add_generation_prompt=True, return_tensors=\"pt\", return_dict=True)\n";
  } else {
    code += "inputs = tokenizer(\"Once upon a time\", return_tensors=\"pt\")\n";
  }
  if (card.is_greedy) {  // PEFT takes the defaults of the base
    code += "model.generation_config.update(do_sample=False, repetition_penalty=1.0)  # as it was scored\n";
  }
  code +=
      "tokens = model.generate(**inputs, max_new_tokens=64)[0, inputs[\"input_ids\"].shape[1]:]\n"
      "print(tokenizer.decode(tokens, skip_special_tokens=True))\n";
  return fmt::format("\n## Usage\n\n```python\n{}```\n", code);
}

std::string score_cell(const JsonView& metric) {
  if (!metric.has("value")) {
    return "n/a";
  }
  const bool is_fraction = metric.boolean("is_fraction", false) || metric.boolean("in_percent", false);
  const auto number = [is_fraction](const JsonView& value) {
    return is_fraction ? fmt::format("{:.1f}", 100 * value.number()) : fmt::format("{:.4g}", value.number());
  };
  const std::string_view unit = is_fraction ? " %" : "";
  if (metric.has("interval")) {
    const std::vector<JsonView> ends = metric["interval"].items();
    return fmt::format("{}{} [{}, {}]", number(metric["value"]), unit, number(ends.at(0)), number(ends.at(1)));
  }
  const std::string error = metric.has("stderr") ? " ± " + number(metric["stderr"]) : "";
  return fmt::format("{}{}{}", number(metric["value"]), error, unit);
}

// A card is published, so it gives counts only: the saved findings may quote responses and name files.
std::string verdict_paragraph(const JsonView& results) {
  if (!results.has("summary")) {
    return {};
  }
  std::string text = fmt::format("Verdict: {}.", results["summary"]["headline"].string());
  if (results.has("general_questions")) {
    const JsonView general = results["general_questions"];
    text += fmt::format(" It answers {} of {} general questions, and its base {}.", general["tuned"].number(),
                        general["questions"].number(), general["base"].number());
    if (const std::size_t lost = general["lost"].items().size(); lost > 0) {
      text += fmt::format(" It forgot {} of its base's answers.", lost);
    }
  }
  return text + "\n\n";
}

std::string scores_section(const std::filesystem::path& run, const ResultRecord& record) {
  if (std::ranges::count(record.files, kEvalResultsName) == 0 || !std::filesystem::exists(run / kEvalResultsName)) {
    return {};
  }
  const JsonFile file(run / kEvalResultsName);
  const JsonView& results = file.top();
  if (results["step"].number() != static_cast<double>(record.weights_step())) {
    return {};
  }
  const std::vector<JsonView> models = results["models"].items();
  std::string text = fmt::format("\n## Scores\n\n{}On {} held-out examples. [ ] is a 95% interval, and ± one standard error.\n\n",
                                 verdict_paragraph(results), results["examples"].number());
  text += "| metric | base | fine-tuned |\n|---|---|---|\n";
  for (const auto& [name, tuned] : models.back()["metrics"].fields()) {
    const auto base = models.front()["metrics"].find(name);
    text += fmt::format("| {} | {} | {} |\n", name, base ? score_cell(*base) : "n/a", score_cell(tuned));
  }
  return text;
}

std::string settings_block(const FinetuneConfig& config) {
  std::string lines;
  const KeyTable keys = keys_of(config);
  for (const Key& key : keys.keys()) {
    const bool shapes_weights = key.affects == Affects::kTraining || key.affects == Affects::kLength;
    if (shapes_weights && key.saved != Saved::kNever && !is_free_text(key)) {
      lines += fmt::format("{} = {}\n", key.full_name(), to_toml(key.field));
    }
  }
  return fmt::format("\n<details><summary>All settings, except paths and prompts</summary>\n\n```toml\n{}```\n\n</details>\n",
                     lines);
}

std::string change_rows(const FinetuneConfig& config, const RunSpec& spec) {
  const KeyTable keys = keys_of(config);
  std::string rows;
  for (const RecordedChange& change : spec.changes) {
    const auto key = std::ranges::find(keys.keys(), change.name, &Key::full_name);
    const bool shows_values = key != keys.keys().end() && !is_free_text(*key);
    rows += fmt::format("| changed after step {} | {}{} |\n", with_thousands(change.step), change.name,
                        shows_values ? fmt::format(", from {} to {}", change.old_value, change.value) : "");
  }
  return rows;
}

std::string training_section(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                             const ResultRecord& record) {
  const TrainingState& state = parts.state;
  std::int64_t documents = 0;
  for (const auto& corpus : state.loader.corpora()) {
    documents += corpus->num_documents();
  }
  std::string text = "\n## Training\n\n| | |\n|---|---|\n";
  text += fmt::format("| dataset | {} examples, including held-out ones |\n",
                      with_thousands(state.loader.options().pairs ? documents / 2 : documents));
  text += fmt::format("| data fingerprint | `{:016x}` (a hash of the tokens) |\n", hash_of_tokens(state.loader.corpora()));
  text += fmt::format("| steps | {} |\n", with_thousands(record.step));
  if (record.best_step > 0) {
    text += fmt::format("| weights | of step {}, the best on held-out data |\n", with_thousands(record.best_step));
  }
  text += fmt::format("| optimizer | {}, peak learning rate {} |\n", config.optimizer.name, config.optimizer.lr);
  text += change_rows(config, parts.checkpointer.spec());
  if (!config.dataset.weight_column.empty()) {
    text += "| loss | weighted by example |\n";
  }
  if (!base.quantization.empty()) {
    text += fmt::format("| base weights during training | quantized to {} |\n", base.quantization);
  }
  return text + settings_block(config);
}

std::string card_text(const Card& card, const LoadingCode& loading, bool is_adapter) {
  const bool is_merged = !is_adapter && !card.method.empty();
  const std::string base =
      card.repository.empty() ? "a local base model" : fmt::format("[{0}](https://huggingface.co/{0})", card.repository);
  std::string what = card.recipe == "classifier" ? "A classifier on the frozen layers of" : "A full fine-tune of";
  if (!card.method.empty()) {
    what = fmt::format(fmt::runtime(is_adapter ? "A {} adapter for" : "A {} adapter merged into"), card.method);
  }
  const std::string name = card.repository.substr(card.repository.find('/') + 1);
  return card_metadata(card, is_adapter, is_merged) +
         fmt::format("\n# Fine-tuned {}\n\n{} {}, trained with Rhea's `{}` recipe. The base model's license applies.\n",
                     name.empty() ? "model" : name, what, base, card.recipe) +
         usage_example(card, loading) + card.training;
}

constexpr std::string_view kChecksumHead = "\n<!-- Written by Rhea: ";

std::string with_checksum(const std::string& card) {
  return fmt::format("{}{}{:016x} -->\n", card, kChecksumHead, xxh64(card));
}

}  // namespace

bool is_unedited_card(const std::filesystem::path& path) {
  const std::string text = read_file(path);
  return text == with_checksum(text.substr(0, text.rfind(kChecksumHead)));
}

void write_classifier_card(const FinetuneConfig& config, const Pretrained& model, const std::string& remarks) {
  const std::filesystem::path folder = std::filesystem::path(config.job.dump_folder) / kModelName;
  Card card{.repository = base_repository(config),
            .method = {},
            .recipe = "classifier",
            .hub_datasets = hub_datasets_of(config.dataset),
            .chats = true,
            .training = fmt::format("\n{}\n", remarks)};
  if (const std::string layout = table_prompt_layout(config.dataset); !layout.empty()) {
    card.message = layout;
  }
  write_file_atomically(folder / "README.md", with_checksum(card_text(card, loading_code(folder, model), /*is_adapter=*/false)));
}

void write_model_cards(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts) {
  const std::filesystem::path run = config.job.dump_folder;
  const auto record = read_result_record(run);
  if (!record) {
    return;
  }
  Card card{.repository = base_repository(config),
            .method = config.adapter.kind == "dora" ? "DoRA" : "LoRA",
            .recipe = config.job.recipe.empty() || config.job.recipe.starts_with("finetune") ? "finetune" : config.job.recipe,
            .hub_datasets = hub_datasets_of(config.dataset),
            .chats = uses_chat_template(resolve_format(config.dataset)) || has_prompt_template(config.dataset),
            .training = scores_section(run, *record) + training_section(config, base, parts, *record)};
  if (const std::string layout = table_prompt_layout(config.dataset); !layout.empty()) {
    card.message = layout;
  }
  if (table_of_lines(config.dataset) != nullptr) {
    card.training.insert(0, fmt::format("\n{}\n", kHowToReadLines));
  }
  card.sees_pictures = reads_pictures(config.dataset);
  card.is_greedy = record->settings.contains(kExactAnswersSetting) && record->settings.at(kExactAnswersSetting) == "true";
  if (config.adapter.kind == "none") {
    card.method.clear();
  }
  for (const std::string folder : {"adapter/", "model/"}) {
    if (std::ranges::any_of(record->files, [&](const std::string& name) { return name.starts_with(folder); })) {
      const std::string text = card_text(card, loading_code(run / folder, base), /*is_adapter=*/folder == "adapter/");
      write_file_atomically(run / folder / "README.md", with_checksum(text));
    }
  }
}

}  // namespace rhea
