#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/gguf.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/end_tokens.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/hf/hf_folder.h"
#include "rhea/pretrained/hf/interleaved_experts.h"
#include "rhea/pretrained/hf/tensor_names.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/vocabulary/grow_vocabulary.h"
#include "rhea/tokenizers/convert_tokenizer.h"
#include "rhea/tokenizers/tokenizer.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include "rhea/core/json_text.h"
#include "rhea/models/experts.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/peft/merged_weights.h"
#include "rhea/peft/moe_lora.h"
#include "rhea/pretrained/recorded_prompt.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;
using Json = nlohmann::ordered_json;

constexpr std::uint64_t kShardBytes = std::uint64_t{4} << 30, kMaxTextBytes = std::uint64_t{1} << 30;

// Whatever a tokenizer is made of, and the chat template.
constexpr std::array<const char*, 15> kTokenizerFiles = {"tokenizer.json",
                                                         "tokenizer_config.json",
                                                         "special_tokens_map.json",
                                                         "added_tokens.json",
                                                         "vocab.json",
                                                         "merges.txt",
                                                         "tokenizer.model",
                                                         "spiece.model",
                                                         "tekken.json",
                                                         "chat_template.jinja",
                                                         "vocab.txt",
                                                         "chat_template.json",
                                                         "preprocessor_config.json",
                                                         "processor_config.json",
                                                         "video_preprocessor_config.json"};

std::string dtype_name(at::ScalarType dtype) {
  switch (dtype) {
    case at::kFloat: return "float32";
    case at::kBFloat16: return "bfloat16";
    case at::kHalf: return "float16";
    default: fail("models are saved as float32, bfloat16 or float16, not as {}", c10::toString(dtype));
  }
}

// Does to a published config.json what with_exported_rope_factors() does to the arguments.
void replace_short_factors(Json& object) {
  if (object.contains("short_factor") && object.contains("long_factor")) {
    object["short_factor"] = object["long_factor"];
  }
  for (Json& value : object) {
    if (value.is_object()) {
      replace_short_factors(value);
    }
  }
}

// Makes a published config, or its text_config, describe what is written.
void describe_decoder(Json& config, const Pretrained& source, std::string_view dtype) {
  config[config.contains("dtype") ? "dtype" : "torch_dtype"] = dtype;
  config["vocab_size"] = vocab_size_of(source);  // it may have grown
  if (config.contains("vocab_size_per_layer_input")) {
    config["vocab_size_per_layer_input"] = vocab_size_of(source);
  }
  for (const char* key : {"num_nextn_predict_layers", "num_mtp_layers", "mtp_num_hidden_layers"}) {
    if (config.contains(key)) {
      config[key] = 0;  // the layers for multi-token prediction are not loaded
    }
  }
  config.erase("_name_or_path");        // may be a local path
  config.erase("auto_map");             // names Python files, which are not written
  config.erase("quantization_config");  // the weights are dequantized
  if (const auto* decoder = std::get_if<DecoderArgs>(&source.args)) {
    config["tie_word_embeddings"] = decoder->tied;
  }
}

std::string config_text(const Pretrained& source, std::string_view dtype) {
  const fs::path published = source.multimodal_folder.empty() ? source.config : source.multimodal_folder / "config.json";
  if (published.empty()) {
    return write_config(with_exported_rope_factors(source.args, source), dtype, source.end_tokens, source.family);
  }
  Json config = parse_ordered_json(read_file(published, kMaxTextBytes));
  if (source.rope_factors == RopeFactors::kLong) {
    replace_short_factors(config);
  }
  if (const Family& family = hf_family(source); config.at("model_type").get<std::string>() == family.hf.other_type) {
    config["model_type"] = family.model_type;
  }
  describe_decoder(config, source, dtype);
  if (config.contains("text_config")) {
    describe_decoder(config["text_config"], source, dtype);
  }
  return dump_json(config, 2) + "\n";
}

// A tensor of the folder: the parameters whose rows it holds, one below the other.
struct Target {
  std::string name;
  std::vector<std::pair<const Parameter*, TensorRule>> parts = {};
  std::uint64_t bytes = 0;
  std::optional<std::int64_t> expert = {};  // it is this slice of a stacked parameter
  at::Tensor unchanged = {};                // of the image encoder
};

std::vector<Target> targets_of(const Model& model, const HfFormat& format, std::int64_t element_bytes) {
  std::vector<Target> targets;
  const std::vector<TensorRule> rules = tensor_rules(model, format);
  for (std::size_t i = 0; i < rules.size(); ++i) {
    const Parameter& parameter = model.parameters()[i];
    if (is_adapter_parameter(parameter)) {
      continue;
    }
    if (rules[i].theirs.empty()) {
      fail("{} has no place in a Hugging Face folder", parameter.name);
    }
    if (rules[i].is_stacked) {
      const std::int64_t experts = parameter.shape.front();
      for (std::int64_t expert = 0; expert < experts; ++expert) {
        targets.push_back({.name = rules[i].name_of_expert(expert),
                           .parts = {{&parameter, rules[i]}},
                           .bytes = static_cast<std::uint64_t>(parameter.numel() / experts * element_bytes),
                           .expert = expert});
      }
      continue;
    }
    auto target = std::ranges::find(targets, rules[i].theirs, &Target::name);
    if (target == targets.end()) {
      target = targets.insert(target, Target{.name = rules[i].theirs});
    }
    target->parts.emplace_back(&parameter, rules[i]);
    target->bytes += static_cast<std::uint64_t>(parameter.numel() * element_bytes);
  }
  return targets;
}

// Copies the encoders of a multimodal base, and gives the decoder's tensors the names that they have there.
void add_encoder_targets(const Pretrained& source, const HfFormat& format, std::vector<Target>& targets) {
  std::map<std::string, std::string> names_in_base;
  std::vector<Target> encoders;
  for (const fs::path& path : weight_files_in(source.multimodal_folder)) {
    const SafetensorsFile file(path);
    for (const auto& [name, entry] : file.entries()) {
      const std::string common = common_name(name, format);
      names_in_base[common] = name;
      if (is_of_encoder(common, format, source.args)) {
        const at::Tensor stored = file.view(name);
        encoders.push_back({.name = name, .bytes = stored.nbytes(), .unchanged = stored});
      }
    }
  }
  for (Target& target : targets) {
    target.name = names_in_base.contains(target.name) ? names_in_base.at(target.name) : multimodal_name(target.name, format);
  }
  std::ranges::move(encoders, std::back_inserter(targets));
}

void copy_processor_files(const fs::path& from, const fs::path& to) {
  for (const char* name : kTokenizerFiles) {
    if (std::string_view(name).ends_with("processor_config.json") && fs::exists(from / name) && !fs::exists(to / name)) {
      write_file(to / name, read_file(from / name, kMaxTextBytes));
    }
  }
}

at::ScalarType published_dtype(const Parameter& parameter, at::ScalarType dtype) {
  return parameter.name.ends_with(kChoiceBias) || parameter.name.ends_with(".moe.router.bias") ? at::kFloat : dtype;
}

// Puts the parts below each other, or those of each expert.
at::Tensor join_parts(const std::vector<at::Tensor>& parts, const Target& target) {
  if (const std::int64_t experts = target.parts.front().second.interleaved_experts; experts > 0) {
    return to_interleaved(parts, experts);
  }
  return parts.size() == 1 ? parts.front() : at::cat(parts, parts.front().dim() == 3 ? 1 : 0);
}

at::Tensor published(const Model& model, const Parameter& parameter, const TensorRule& rule, const Pretrained& source,
                     at::ScalarType dtype) {
  const HfFormat& format = hf_family(source).hf;
  const auto* decoder = std::get_if<DecoderArgs>(&source.args);
  at::Tensor values = merged_parameter(model, parameter, dtype).unpacked(dtype).detach().reshape(parameter.shape);
  if (decoder != nullptr && parameter.name.find("norm") != std::string::npos) {
    const double excess = format.norm_offset.value_or(decoder->norm_offset) - decoder->norm_offset;
    values = excess == 0 ? values : values - excess;
  }
  values = ops::rounded_weights(values, dtype);
  if (decoder != nullptr && rule.has_rope_order && decoder->rope_layout != ops::RopeLayout::kHalves) {
    const auto& rope = decoder->kinds.front().rope;
    values = change_rope_layout(values, decoder->head_dim, rope ? rope->rotated : 0, ops::RopeLayout::kHalves);
  }
  if (decoder != nullptr) {
    values = value_head_order(parameter.name, decoder->delta_net, /*to_tiled=*/false).apply(values);
  }
  return rule.transposed ? values.t() : values;
}

at::Tensor published(const Model& model, const Target& target, const Pretrained& source, at::ScalarType dtype) {
  if (target.unchanged.defined()) {
    return target.unchanged;
  }
  if (target.expert) {
    const Parameter& stacked = *target.parts.front().first;
    return merged_expert(*moe_linear_of(model, stacked), stacked, *target.expert, dtype);
  }
  std::vector<at::Tensor> parts;
  for (const auto& [parameter, rule] : target.parts) {
    parts.push_back(published(model, *parameter, rule, source, published_dtype(*parameter, dtype)));
  }
  return fused_head_order(target.name, source.args).apply(join_parts(parts, target));
}

// Returns what published() would, on the meta device.
at::Tensor published_shape(const Target& target, at::ScalarType dtype) {
  if (target.unchanged.defined()) {
    return target.unchanged;
  }
  std::vector<at::Tensor> parts;
  for (const auto& [parameter, rule] : target.parts) {
    const at::Tensor part = at::empty(parameter->shape, at::TensorOptions(published_dtype(*parameter, dtype)).device(at::kMeta));
    parts.push_back(rule.transposed ? part.t() : part);
  }
  return target.expert ? parts.front()[0] : join_parts(parts, target);
}

// One tensor at a time is in memory in its new form.
void write_weights(const fs::path& folder, const Model& model, const std::vector<Target>& targets, const Pretrained& source,
                   at::ScalarType dtype) {
  std::vector<std::vector<const Target*>> shards(1);
  std::uint64_t bytes = 0, total = 0;
  for (const Target& target : targets) {
    if (bytes > 0 && bytes + target.bytes > kShardBytes) {
      shards.emplace_back();
      bytes = 0;
    }
    shards.back().push_back(&target);
    bytes += target.bytes;
    total += target.bytes;
  }
  Json index = {{"metadata", {{"total_size", total}}}, {"weight_map", Json::object()}};
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const std::string name = shards.size() == 1 ? std::string("model.safetensors")
                                                : fmt::format("model-{:05}-of-{:05}.safetensors", i + 1, shards.size());
    std::vector<NamedTensor> tensors;
    for (const Target* target : shards[i]) {
      tensors.push_back({target->name, published_shape(*target, dtype)});
      index["weight_map"][target->name] = name;
    }
    stream_safetensors(folder / name, std::move(tensors), [&](const NamedTensor& tensor) {
      return published(model, *std::ranges::find(targets, tensor.name, &Target::name), source, dtype);
    });
  }
  if (shards.size() > 1) {
    write_file(folder / "model.safetensors.index.json", dump_json(index, 2) + "\n");
  }
}

// Nobody's notes are removed with an old model.
void refuse_other_files(const fs::path& folder) {
  for (const std::string& name : names_in(folder)) {
    const bool is_ours = name.ends_with(".safetensors") || name == "model.safetensors.index.json" || name == "config.json" ||
                         name == "generation_config.json" || name == kProvenanceName || name == kNamedTemplatesFolder ||
                         name == kArchitectureName || name == kCustomProbeName ||
                         std::ranges::find(kTokenizerFiles, name) != kTokenizerFiles.end();
    if (!is_ours) {
      fail_usage("{}: writing the model would replace this folder, including {}; choose another folder", folder.string(), name);
    }
  }
}

// transformers 5 ignores add_bos_token, and adds what the post-processor of tokenizer.json does.
void set_bos_of_post_processor(const fs::path& path, const Tokenizer& tokenizer, bool adds_bos) {
  Json file = parse_ordered_json(read_file(path, kMaxTextBytes));
  const Json& given = file["post_processor"];
  Json steps = given.is_null() ? Json::array() : given.value("processors", Json::array({given}));
  const auto is_template = [](const Json& step) { return step.value("type", "") == "TemplateProcessing"; };
  const auto has_bos = [&](const Json& step) { return is_template(step) && step.at("single").at(0).contains("SpecialToken"); };
  if (std::ranges::any_of(steps, has_bos) == adds_bos) {
    return;
  }
  steps.erase(std::remove_if(steps.begin(), steps.end(), is_template), steps.end());
  if (const auto id = tokenizer.bos_id(); id && adds_bos) {
    const std::string bos(tokenizer.token(*id));
    const auto part = [](const char* kind, const std::string& name) { return Json{{kind, {{"id", name}, {"type_id", 0}}}}; };
    Json step = {{"type", "TemplateProcessing"},
                 {"single", Json::array({part("SpecialToken", bos), part("Sequence", "A")})},
                 {"pair", Json::array({part("SpecialToken", bos), part("Sequence", "A"), part("SpecialToken", bos),
                                       part("Sequence", "B")})}};
    step["special_tokens"][bos] = {{"id", bos}, {"ids", Json::array({*id})}, {"tokens", Json::array({bos})}};
    steps.push_back(std::move(step));
  }
  file["post_processor"] = {{"type", "Sequence"}, {"processors", steps}};
  write_file(path, dump_json(file));
}

// Of a run, whose tokenizer need not say what its texts were framed with.
void say_how_texts_begin(const fs::path& folder, const Pretrained& source) {
  const auto tokenizer = load_tokenizer(source.tokenizer);
  const fs::path path = folder / "tokenizer_config.json";
  Json config = fs::exists(path) ? parse_ordered_json(read_file(path, kMaxTextBytes)) : Json::object();
  const auto add = [&config](const char* key, const Json& value) {
    if (!config.contains(key)) {
      config[key] = value;
    }
  };
  if (const auto bos = tokenizer->bos_id()) {
    add("bos_token", std::string(tokenizer->token(*bos)));
  }
  if (const auto eos = tokenizer->eos_id()) {
    add("eos_token", std::string(tokenizer->token(*eos)));
  }
  config["add_bos_token"] = begins_with_bos(source, *tokenizer);
  write_file(path, dump_json(config, 2) + "\n");
  if (fs::exists(folder / "tokenizer.json") && !source.sees_images) {
    set_bos_of_post_processor(folder / "tokenizer.json", *tokenizer, begins_with_bos(source, *tokenizer));
  }
}

}  // namespace

void write_tokenizer(const fs::path& folder, const Pretrained& source) {
  write_file(folder / "generation_config.json", write_generation_config(source));
  for (const char* name : kTokenizerFiles) {
    if (fs::exists(source.tokenizer / name)) {
      write_file(folder / name, read_file(source.tokenizer / name, kMaxTextBytes));
    }
  }
  const fs::path file = fs::is_directory(source.tokenizer) ? tokenizer_file_in(source.tokenizer) : source.tokenizer;
  if (const auto converted = convert_tokenizer(file)) {
    write_file(folder / "tokenizer.json", converted->json);
    write_file(folder / "tokenizer_config.json", converted->config);
  } else if (!file.empty() && !fs::exists(folder / file.filename())) {  // one with another name
    write_file(folder / file.filename(), read_file(file, kMaxTextBytes));
  }
  if ((source.config.empty() || source.adds_bos) && !file.empty() && !is_gguf(file)) {
    say_how_texts_begin(folder, source);
  }
  write_chat_templates(folder, source);
}

void save_pretrained(const fs::path& folder, const Model& model, const Pretrained& source, at::ScalarType dtype,
                     const std::string& description) {
  refuse_other_files(folder);
  if (source.custom != nullptr) {
    write_folder(folder, [&](const fs::path& unfinished) {
      write_tokenizer(unfinished, source);
      write_file(unfinished / kProvenanceName, result_provenance_json({}, source, description));
      write_custom_model(unfinished, model, *source.custom, dtype);
    });
    return;
  }
  const std::string config = config_text(source, dtype_name(dtype));
  const HfFormat& format = hf_family(source).hf;
  std::vector<Target> targets = targets_of(model, format, static_cast<std::int64_t>(c10::elementSize(dtype)));
  if (!source.multimodal_folder.empty()) {
    add_encoder_targets(source, format, targets);
  }
  write_folder(folder, [&](const fs::path& unfinished) {
    write_file(unfinished / "config.json", config);
    write_tokenizer(unfinished, source);
    if (!source.multimodal_folder.empty()) {
      copy_processor_files(source.multimodal_folder, unfinished);
    }
    if (!(description + source.system_prompt + source.chat_date).empty() || source.rope_factors != RopeFactors::kByContext) {
      write_file(unfinished / kProvenanceName, result_provenance_json({}, source, description));
    }
    write_weights(unfinished, model, targets, source, dtype);
  });
}

}  // namespace rhea
