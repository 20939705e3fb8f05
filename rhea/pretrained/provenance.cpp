#include "rhea/pretrained/provenance.h"

#include "rhea/chat/prompt_settings.h"
#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/config/changed_settings.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/hub/hub.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/pretrained/recorded_prompt.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <limits>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Calls visit(name, member) for the texts and token lists of rhea.json, in the order of the file.
void for_each_recorded(auto& provenance, const auto& visit) {
  visit("base", provenance.base);
  visit("pinned_base", provenance.pinned_base);
  visit("base_start", provenance.base_start);
  visit("base_fingerprint", provenance.base_fingerprint);
  visit("base_architecture", provenance.base_architecture);
  visit("encoder_fingerprint", provenance.encoder_fingerprint);
  visit("system_prompt", provenance.system_prompt);
  visit("chat_date", provenance.chat_date);
  visit("thinking", provenance.thinking);
  visit("chat_template_kwargs", provenance.chat_template_kwargs);
  visit("tools", provenance.tools);
  visit("qat_type", provenance.qat_type);
  visit("stop_tokens", provenance.stop_tokens);
  visit("trained_tokens", provenance.trained_tokens);
  visit("data_fingerprint", provenance.data_fingerprint);
  visit("quantization", provenance.quantization);
}

void read_recorded(const JsonView& json, std::string& text) {
  text = json.string();
}

void read_recorded(const JsonView& json, std::vector<std::int32_t>& ids) {
  for (const JsonView& id : json.items()) {
    ids.push_back(static_cast<std::int32_t>(id.integer(0, std::numeric_limits<std::int32_t>::max())));
  }
}

RopeFactors read_rope_factors(const JsonView& json) {
  if (!json.has("rope_factors")) {
    return RopeFactors::kByContext;
  }
  const JsonView value = json["rope_factors"];
  if (value.string() != "short" && value.string() != "long") {
    value.refuse("expected \"short\" or \"long\", found {:?}", value.string());
  }
  return value.string() == "long" ? RopeFactors::kLong : RopeFactors::kShort;
}

void check_thinking(const JsonView& json) {
  constexpr std::array kModes = {
      "", kThinkingOn, kThinkingOff, kThinkingOfTemplate, kThinkingVerbatim, kThinkingVerbatimWithReasoning};
  const std::string mode(json.string("thinking", ""));
  if (std::ranges::count(kModes, mode) == 0) {
    json["thinking"].refuse(R"(expected "true", "false", "template" or "verbatim", found {:?})", mode);
  }
}

// Empty for a model that no config.json describes. Such a model is a checkpoint or a GGUF file, which nobody edits.
std::string architecture_of(const ModelArgs& args, std::string_view family) {
  if (describing_family(args, family) == nullptr) {
    return {};
  }
  return dump_json(parse_ordered_json(write_config(args, /*dtype=*/"", /*end_tokens=*/{}, family)));
}

// Reads and writes the text again, so that only what it means counts, whichever release wrote it.
std::string architecture_lines(std::string architecture) {
  // A run may add tokens, and a longer context alone changes no result.
  constexpr std::array kFree = {"vocab_size", "vocab_size_per_layer_input", "max_position_embeddings"};
  if (architecture.empty()) {
    return {};
  }
  const std::string name = kProvenanceName;
  JsonParser parser;
  const JsonView config = parser.parse(name, architecture);
  const auto keys = parse_ordered_json(architecture_of(read_config(config), config["model_type"].string()));
  std::string lines;
  for (const auto& [key, value] : keys.items()) {
    if (std::ranges::count(kFree, key) == 0) {
      lines += fmt::format("{} = {}\n", key, dump_json(value));
    }
  }
  return lines;
}

std::string encoder_fingerprint_of(const Pretrained& base) {
  const auto encoder = open_image_encoder(base);
  return encoder != nullptr ? fmt::format("{:016x}", encoder->encoder_hash()) : "";
}

// Returns how the base differs from the recorded one; empty if it does not.
std::string change_of_base(const Provenance& recorded, const Pretrained& base, const std::string& name,
                           const std::string& fingerprint) {
  if (recorded.base_fingerprint != fingerprint) {
    return fmt::format(" with fingerprint {}, but the weights of {} now have fingerprint {}", recorded.base_fingerprint, name,
                       fingerprint);
  }
  if (!recorded.encoder_fingerprint.empty() && recorded.encoder_fingerprint != encoder_fingerprint_of(base)) {
    return fmt::format(", but {} now has another image encoder", name);
  }
  const std::string before = architecture_lines(recorded.base_architecture);
  const std::string now = before.empty() ? "" : architecture_lines(architecture_of(base.args, base.family));
  return before == now ? "" : fmt::format(", but the config of {} now has {}", name, differences(before, now, "was"));
}

}  // namespace

std::string provenance_json(const Provenance& provenance) {
  nlohmann::ordered_json json = nlohmann::ordered_json::object();
  for_each_recorded(provenance, [&json](const char* name, const auto& value) {
    if (!value.empty()) {
      json[name] = value;
    }
  });
  if (provenance.rope_factors != RopeFactors::kByContext) {
    json["rope_factors"] = provenance.rope_factors == RopeFactors::kLong ? "long" : "short";
  }
  return dump_json(json, 2) + "\n";
}

std::optional<Provenance> read_provenance(const fs::path& folder) {
  if (!fs::exists(folder / kProvenanceName)) {
    return std::nullopt;
  }
  const JsonFile file(folder / kProvenanceName);
  Provenance provenance{.rope_factors = read_rope_factors(file.top())};
  for_each_recorded(provenance, [&file](const char* name, auto& value) {
    if (file.top().has(name)) {
      read_recorded(file.top()[name], value);
    }
  });
  check_thinking(file.top());
  return provenance;
}

void apply_provenance(const Provenance& provenance, Pretrained& source) {
  copy_prompt_settings(provenance, source);
  if (provenance.thinking.empty() && !provenance.chat_date.empty()) {  // an earlier release's fine-tune
    source.thinking = kThinkingVerbatim;
  }
  source.quantization = provenance.quantization;
  source.qat_type = provenance.qat_type;
  if (!provenance.stop_tokens.empty()) {
    source.end_tokens = provenance.stop_tokens;
  }
}

std::string weights_fingerprint(const Pretrained& source, bool with_adapter) {
  Xxh64 hash;
  std::vector<std::string> names = source.weights->names();
  std::ranges::sort(names);
  const auto shapes = build_model(source);
  const PageUnmapper unmap;
  for (const Parameter& parameter : shapes->parameters()) {
    if (std::ranges::binary_search(names, parameter.name)) {  // load_weights() reports missing tensors
      const at::Tensor bytes = source.weights->load(parameter.name).tensor.contiguous();
      hash.update(bytes.const_data_ptr(), bytes.nbytes());
      unmap(bytes);  // a rank may never need most of them again
    }
  }
  for (const char* name : {"adapter_model.safetensors", kIndexName}) {  // an index holds the checksums of its tensors
    if (with_adapter && !source.adapter.empty() && fs::exists(source.adapter / name)) {
      const MappedFile file(source.adapter / name);
      hash.update(file.bytes().data(), file.bytes().size());
    }
  }
  return fmt::format("{:016x}", hash.digest());
}

at::Tensor fingerprinted_values(const at::Tensor& weight) {
  constexpr std::int64_t kValues = 1024;
  return weight.flatten().slice(0, 0, kValues);
}

std::string frozen_fingerprint(const Model& model, bool with_checkpointed) {
  Xxh64 hash;
  bool has_frozen = false;
  for (const Parameter& parameter : model.parameters()) {
    const bool is_frozen = !parameter.is_trained() && !parameter.is_sharded();
    if (is_frozen && (with_checkpointed || !model.is_checkpointed(parameter))) {
      const at::Tensor& full = parameter.host.tensor.defined() ? parameter.host.tensor : parameter.tensor;
      const at::Tensor start = parameter.first_stored.defined() ? parameter.first_stored : fingerprinted_values(full);
      const at::Tensor bytes = start.to(at::kCPU).contiguous();
      hash.update(parameter.name.data(), parameter.name.size());
      hash.update(bytes.const_data_ptr(), bytes.nbytes());
      has_frozen = true;
    }
  }
  return has_frozen ? fmt::format("{:016x}", hash.digest()) : "";
}

void record_base(const Pretrained& base, const std::string& fingerprint, Provenance& provenance) {
  provenance.base_fingerprint = fingerprint;
  provenance.base_architecture = architecture_of(base.args, base.family);
  provenance.encoder_fingerprint = is_trained_on_pictures(base) ? encoder_fingerprint_of(base) : "";
}

std::string describe_base(const Provenance& provenance) {
  return fmt::format("the base model's fingerprint = {}{}\n{}", provenance.base_fingerprint, provenance.encoder_fingerprint,
                     architecture_lines(provenance.base_architecture));
}

void require_recorded_base(const Provenance& provenance, const fs::path& folder, const Pretrained& base, const std::string& name,
                           const std::string& fingerprint) {
  const std::string change = provenance.base_fingerprint.empty() ? "" : change_of_base(provenance, base, name, fingerprint);
  if (change.empty()) {
    return;
  }
  const std::string advice =
      fs::exists(folder / kIndexName)
          ? "To resume, restore that model or set model.path to it; for a new run, choose another job.dump_folder"
          : fmt::format("Restore that model, or delete base_fingerprint from {} to apply the adapter anyway",
                        (folder / kProvenanceName).string());
  const bool is_named = !provenance.base.empty() || provenance.pinned_base.starts_with('/');
  fail("{} belongs to another model: it was fine-tuned from {}{}. {}", folder.string(),
       is_named ? provenance.pinned_base : "a local model", change, advice);
}

std::string base_to_open(const Provenance& provenance, const std::string& name) {
  const std::string& pinned = provenance.pinned_base;
  if (provenance.base.empty() && !pinned.empty()) {  // relative to a local base
    const fs::path checkpoint = fs::weakly_canonical(fs::path(name) / pinned);
    return fs::exists(checkpoint) ? checkpoint.string() : name;
  }
  const bool is_there = fs::exists(pinned) || (!pinned.starts_with('/') && looks_like_hub_name(pinned));
  return name == provenance.base && is_there ? pinned : name;
}

}  // namespace rhea
