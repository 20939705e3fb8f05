#include "rhea/pretrained/adapter.h"

#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/log.h"
#include "rhea/hub/hub_name.h"
#include "rhea/models/probe.h"
#include "rhea/peft/adapter_folder.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/hf/hf_folder.h"
#include "rhea/pretrained/hf/interleaved_experts.h"
#include "rhea/pretrained/hf/tensor_names.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/result_checksums.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include "rhea/checkpoint/index.h"
#include "rhea/core/files.h"
#include "rhea/models/moe_linear.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/home_paths.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/quantization/quantize_model.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kWeight = ".weight";

// As PEFT names it, which does not know GGUF files on the hub. Returns where a relative path starts.
std::string name_base(const std::string& base, AdapterConfig& config) {
  if (fs::exists(base)) {
    const SharedPath shared = without_home(base);
    config.base_model = shared.path;
    return shared.start;
  }
  config.base_model = base;
  if (const auto name = parse_model_name(base); name && name->path.empty() && name->quantisation.empty()) {
    config.base_model = name->repository;
    config.base_revision = name->revision == "main" ? "" : name->revision;
  }
  return {};
}

// Only adapter_config.json holds the path of a local base, which PEFT needs.
Provenance pin_base(const std::string& base, const std::string& pinned) {
  if (!pinned.starts_with('/')) {
    return {.base = base, .pinned_base = pinned};
  }
  const std::string checkpoint = fs::relative(pinned, base).string();
  return {.pinned_base = checkpoint == "." ? "" : checkpoint};
}

ModuleNames module_names(const Model& model, const Pretrained& source, const Family& family) {
  if (source.custom != nullptr) {
    return [](const std::string& layer) { return ModulePart{.module = layer}; };
  }
  const auto* decoder = std::get_if<DecoderArgs>(&source.args);
  const bool changes_heads = decoder != nullptr && decoder->rope_layout != ops::RopeLayout::kHalves;
  std::map<std::string, ModulePart> places;
  for (const TensorRule& rule : tensor_rules(model, family.hf)) {
    if (rule.ours.ends_with(kWeight) && rule.theirs.ends_with(kWeight)) {
      const bool is_tiled = decoder != nullptr && decoder->delta_net.tiled;
      const IndexOrder order = is_tiled ? value_head_order(rule.ours, decoder->delta_net, /*to_tiled=*/false)
                                        : fused_head_order(rule.theirs, source.args);
      places[rule.ours.substr(0, rule.ours.size() - kWeight.size())] = {
          .module = rule.theirs.substr(0, rule.theirs.size() - kWeight.size()),
          .head_dim = rule.has_rope_order && changes_heads ? decoder->head_dim : 0,
          .order = order.index,
          .order_dim = order.dim};
    }
  }
  for (const auto& layer : moe_linears(model)) {
    const bool is_interleaved = family.hf.interleaves_experts && layer->parts.size() == 2;
    places[layer->name] = {.module = family.hf.names.theirs(layer->name),
                           .order = is_interleaved ? interleaved_order(layer->part_rows()) : at::Tensor()};
  }
  return [places = std::move(places)](const std::string& layer) { return places.at(layer); };
}

bool has_modules_of(const SafetensorsFile& adapter, const Model& model, const Family& family) {
  std::set<std::string> known;
  for (const TensorRule& rule : tensor_rules(model, family.hf)) {
    known.insert(fmt::format("base_model.model.{}.lora_A.weight", rule.theirs.substr(0, rule.theirs.rfind('.'))));
  }
  return std::ranges::all_of(adapter.entries(), [&known](const auto& entry) {
    return !entry.first.ends_with(".lora_A.weight") || known.contains(entry.first);
  });
}

// An adapter for a GGUF file may have the names of any family that computes the same: earlier releases gave Phi-3 Llama's.
const Family& family_of_adapter(const Model& model, const Pretrained& source) {
  const Family& usual = hf_family(source);
  const fs::path weights = source.adapter / "adapter_model.safetensors";
  if (!source.config.empty() || source.custom != nullptr || !fs::exists(weights)) {
    return usual;
  }
  const SafetensorsFile adapter(weights);
  for (const Family* family : export_candidates(source.args, usual.model_type)) {
    if (has_modules_of(adapter, model, *family)) {
      return *family;
    }
  }
  return usual;
}

}  // namespace

bool needs_merging(const Pretrained& tuned) {
  return !tuned.qat_type.empty() || tuned.rope_factors == RopeFactors::kLong;
}

std::unique_ptr<Model> load_model(const Pretrained& source, at::ScalarType dtype, at::Device device, std::int64_t context) {
  auto model = build_model(source, context);
  warn_of_long_context(source, context);
  model->set_compute_dtype(dtype);
  if (!source.quantization.empty()) {
    log_info("quantizing the base model to {}, as in fine-tuning", source.quantization);
  }
  load_frozen_weights(*model, source, device);
  load_adapter(*model, source);
  quantize_as_trained(*model, source);
  if (source.custom != nullptr) {
    check_kv_cache(*model);
  }
  return model;
}

void load_adapter(Model& model, const Pretrained& source, bool verifies_base) {
  if (source.adapter.empty()) {
    return;
  }
  if (fs::exists(source.adapter / kIndexName)) {
    return load_checkpoint_adapter(model, source.adapter, verifies_base);
  }
  verify_results(source.adapter);
  if (const auto provenance = read_provenance(source.adapter); provenance && verifies_base) {
    require_recorded_base(*provenance, source.adapter, source, source.base, weights_fingerprint(source, /*with_adapter=*/false));
  }
  const Family& family = family_of_adapter(model, source);
  load_adapter(model, source.adapter, module_names(model, source, family), [&](std::string_view module) {
    const bool is_unused = is_skipped(common_name(fmt::format("{}{}", module, kWeight), family.hf), family.hf, source.args);
    if (is_unused && model.image_encoder() != nullptr && source.multimodal_folder.empty()) {  // see has_trained_encoder()
      log_warning("{} also adapts the image encoder, so Rhea shows it no pictures. Merge it with PEFT first",
                  source.adapter.string());
      model.set_image_encoder(nullptr);
    }
    return is_unused;
  });
}

void save_adapter(const fs::path& folder, const Model& model, const Pretrained& source, double dropout,
                  const std::string& description) {
  const Family& family = hf_family(source);
  const HfFormat& format = family.hf;
  ModuleNames names = module_names(model, source, family);
  if (source.sees_images) {  // there, the part that reads text is one of several
    names = [names = std::move(names), &format](const std::string& layer) {
      ModulePart part = names(layer);
      part.module = multimodal_name(part.module, format);
      return part;
    };
  }
  AdapterConfig config{
      .dropout = dropout, .has_transposed_weights = format.transposes_linears, .has_other_layers = source.sees_images};
  if (source.sees_images && (format.multimodal_loads_as_text || format.has_image_encoder)) {
    config.base_class = "AutoModelForImageTextToText";
  }
  config.needs_merging = needs_merging(source);
  const bool is_pinned_on_hub = !source.pinned_base.empty() && !fs::exists(source.pinned_base);
  const std::string start = name_base(is_pinned_on_hub ? source.pinned_base : source.base, config);
  Provenance provenance = pin_base(with_home({.path = config.base_model, .start = start}), source.pinned_base);
  provenance.base_start = start;
  record_base(source, source.weights ? weights_fingerprint(source, /*with_adapter=*/false) : "", provenance);
  provenance.quantization = source.quantization;
  save_adapter(folder, model, names, config, [&](const fs::path& unfinished) {
    write_tokenizer(unfinished, source);
    write_file(unfinished / kProvenanceName, result_provenance_json(provenance, source, description));
  });
}

}  // namespace rhea
