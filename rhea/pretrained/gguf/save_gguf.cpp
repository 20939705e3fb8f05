#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/peft/merged_weights.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/gguf/export_prompt.h"
#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/gguf/gguf_metadata.h"
#include "rhea/pretrained/gguf/gguf_model.h"
#include "rhea/pretrained/gguf/latent_tensors.h"
#include "rhea/pretrained/gguf/tensor_types.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/hf/hf_folder.h"
#include "rhea/pretrained/hf/tensor_names.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/tokenizers/gguf/add_tokenizer.h"
#include "rhea/tokenizers/tokenizer.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <ATen/ops/empty.h>
#include <sys/mman.h>

#include <cstdio>
#include <functional>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A tensor of the file, and what makes it.
struct GgufTarget {
  std::string name;
  std::vector<std::int64_t> shape;
  GgmlType type;
  std::function<at::Tensor()> bytes;
};

at::Tensor values_of(const Parameter& parameter, const ops::Weight& weight) {
  const c10::NoGradGuard no_grad;
  return (weight.blocks ? weight.unpacked(at::kFloat).view(parameter.shape) : weight.tensor).to(at::kCPU, at::kFloat);
}

// As llama.cpp wants them: heads in its order, and norms with what is added to them. `values` are the parameter's numbers, or
// the bytes of its blocks.
at::Tensor in_file_order(const Parameter& parameter, at::Tensor values, const DecoderArgs& args, const GgufFormat& format) {
  const c10::NoGradGuard no_grad;
  const IndexOrder order = value_head_order(parameter.name, args.delta_net, format.tiles_value_heads);
  if (order.dim == 1) {  // moves whole heads
    const std::int64_t width = args.delta_net.value_dim;
    const at::Tensor heads = order.index.slice(0, 0, std::nullopt, width).floor_divide(width);
    return values.unflatten(1, {heads.size(0), -1}).index_select(1, heads).flatten(1);
  }
  values = order.apply(values);
  if (parameter.name.ends_with(".log_rate.weight")) {
    return -values.exp();
  }
  if (values.dim() == 3) {
    return values.flatten(0, 1);
  }
  if (args.norm_offset != 0 && parameter.name.find("norm") != std::string::npos) {
    return values + args.norm_offset;
  }
  const auto& rope = args.kinds.front().rope;
  return args.rope_layout != format.rope_layout && is_rotated(parameter.name)
             ? change_rope_layout(values, args.head_dim, rope ? rope->rotated : 0, format.rope_layout)
             : values;
}

// Puts the parameters that have the same name in the file below each other.
std::vector<GgufTarget> fused(std::vector<GgufTarget> targets, const ModelArgs& args) {
  std::vector<GgufTarget> result;
  for (GgufTarget& target : targets) {
    const auto before = std::ranges::find(result, target.name, &GgufTarget::name);
    if (before == result.end()) {
      result.push_back(std::move(target));
      continue;
    }
    before->shape[0] += target.shape[0];
    before->bytes = [above = before->bytes, below = target.bytes, order = fused_head_order(target.name, args)] {
      return order.apply(at::cat({above(), below()}));
    };
  }
  return result;
}

at::ScalarType dtype_in_file(GgmlType type) {
  switch (type) {
    case GgmlType::kF16: return at::kHalf;
    case GgmlType::kBF16: return at::kBFloat16;
    default: return at::kFloat;
  }
}

at::Tensor rounded_bytes(const at::Tensor& values, GgmlType type) {
  return ops::quantize(ops::rounded_weights(values, dtype_in_file(type)), type);
}

// Blocks that have the type already are written as they are: they may be calibrated, or trained for.
at::Tensor bytes_in_file(const Model& model, const Parameter& parameter, const ModelArgs& args, const GgufFormat& format,
                         GgmlType type) {
  const ops::Weight weight = merged_parameter(model, parameter, dtype_in_file(type));
  const bool keeps_blocks = weight.blocks == type;
  at::Tensor values = keeps_blocks ? weight.tensor.cpu() : values_of(parameter, weight);
  if (const auto* decoder = std::get_if<DecoderArgs>(&args)) {
    values = in_file_order(parameter, values, *decoder, format);
  }
  if (keeps_blocks) {
    return values.contiguous();
  }
  return could_round_back(model, parameter, type) ? ops::quantize_stochastically(values, type) : rounded_bytes(values, type);
}

GgufTarget target_of(const Model& model, const Parameter& parameter, const ModelArgs& args, const GgufFormat& format,
                     GgmlType type) {
  const auto bytes = [&model, &parameter, &args, &format, type] { return bytes_in_file(model, parameter, args, format, type); };
  GgufTarget target{name_in_gguf(parameter.name, format), parameter.shape, type, bytes};
  if (parameter.name.ends_with(".conv.weight")) {
    target.shape = {parameter.shape[0], parameter.shape[2]};
  } else if (is_expert_bias(parameter.name)) {
    const std::int64_t experts = decoder_args(args).moe.experts;
    target.shape = {experts, parameter.numel() / experts};
  }
  return target;
}

void add_latent_halves(std::vector<GgufTarget>& targets, const Model& model, const Parameter& parameter, const DecoderArgs& args,
                       GgmlType type) {
  const auto shapes = split_latent_expansion(at::empty(parameter.shape, at::kMeta), args);
  for (std::size_t half = 0; half < shapes.size(); ++half) {
    const auto bytes = [&model, &parameter, &args, half, type] {
      const at::Tensor values = values_of(parameter, merged_parameter(model, parameter, at::kFloat));
      return rounded_bytes(split_latent_expansion(values, args).at(half).contiguous().flatten(0, 1), type);
    };
    const std::string name = fmt::format("blk.{}.{}", model.unit_of(parameter) - 1, kLatentHalves.at(half));
    targets.push_back({name, shapes.at(half).sizes().vec(), type, bytes});
  }
}

std::vector<GgufTarget> targets_of(const Model& model, const ModelArgs& args, const GgufFormat& format,
                                   const TensorTypes& types) {
  std::vector<GgufTarget> targets;
  for (const Parameter& parameter : model.parameters()) {
    if (is_adapter_parameter(parameter)) {
      continue;
    }
    const GgmlType type = types.contains(parameter.name) ? types.at(parameter.name) : GgmlType::kF32;
    if (parameter.name.ends_with(kLatentExpansion)) {
      add_latent_halves(targets, model, parameter, decoder_args(args), type);
    } else {
      targets.push_back(target_of(model, parameter, args, format, type));
    }
  }
  targets = fused(std::move(targets), args);
  if (const auto* decoder = std::get_if<DecoderArgs>(&args)) {
    for (const auto& [name, factors] : rope_factors(*decoder)) {
      targets.push_back({name, {std::ssize(factors)}, GgmlType::kF32, [factors = factors] { return at::tensor(factors); }});
    }
  }
  return targets;
}

std::string bytes_of(const GgufTarget& target) {
  const at::Tensor bytes = target.bytes();
  return {reinterpret_cast<const char*>(bytes.const_data_ptr()), bytes.nbytes()};
}

void add_sampling(GgufWriter& writer, const GenerationDefaults& generation) {
  writer.add("general.sampling.temp", *generation.temperature);
  writer.add("general.sampling.top_p", *generation.top_p);
  writer.add("general.sampling.min_p", generation.min_p);
  writer.add("general.sampling.penalty_repeat", *generation.repetition_penalty);
  writer.add("general.sampling.top_k", static_cast<std::uint32_t>(*generation.top_k));
}

// Returns the last part of a path, also of "run/" and ".".
std::string short_model_name(const std::string& name) {
  const fs::path path = (fs::current_path() / name).lexically_normal();
  return (path.has_filename() ? path : path.parent_path()).filename().string();
}

void add_metadata(GgufWriter& writer, const Pretrained& source, const ExportPrompt& prompt, const ModelArgs& args,
                  const GgufFormat& format, GgmlType type) {
  writer.add("general.type", "model");
  writer.add("general.file_type", gguf_file_type(type).number);
  writer.add("general.quantization_version", 2U);
  add_sampling(writer, sampling_defaults(source));
  const std::int64_t vocab_size = std::visit([](const auto& each) { return each.vocab_size; }, args);
  add_tokenizer(writer, source.tokenizer, vocab_size, prompt.stop_tokens, prompt.adds_bos, short_model_name(source.name),
                prompt.starts_with_special_token, format.lists_merges);
  if (prompt.chat && !is_gguf(find_tokenizer_file(source.tokenizer))) {
    add_chat_templates(writer, source, *prompt.chat);
  }
}

// Whoever reads the file must get this very model.
bool holds(const fs::path& path, const ModelArgs& args) {
  try {
    const GgufFile file(path);
    return is_same_model(args, read_gguf_args(file, family_of_gguf(file), GgufOrigin::kJustWritten));
  } catch (const InputError&) {  // a setting that this architecture does not have
    return false;
  }
}

ModelArgs exported_args(const Model& model, const Pretrained& source) {
  const auto* decoder = dynamic_cast<const Decoder*>(&model);
  if (decoder == nullptr) {
    return source.args;
  }
  DecoderArgs args = decoder->args();
  args.max_seq_len = gguf_context(source);  // the model may have been built for shorter texts
  if (source.rope_factors != RopeFactors::kByContext) {
    args.kinds = decoder_args(source.args).kinds;  // and with only one list of factors
  }
  return with_exported_rope_factors(std::move(args), source);
}

// Adds the architecture's metadata and returns its tensors, which are F32 unless `types` has them. `model` and `args` must
// outlive them.
std::vector<GgufTarget> add_model(GgufWriter& writer, const Model& model, const ModelArgs& args, const GgufFormat& format,
                                  const TensorTypes& types, const std::optional<EncoderWeights>& encoder) {
  writer.add("general.architecture", format.architecture);
  format.write({.writer = &writer, .architecture = format.architecture, .encoder = encoder ? &*encoder : nullptr}, args);
  return targets_of(model, args, format, types);
}

void write_and_read_back(const fs::path& path, GgufWriter writer, const std::vector<GgufTarget>& targets, const ModelArgs& args,
                         const std::string& name) {
  for (const GgufTarget& target : targets) {
    writer.add_tensor(target.name, target.shape, target.type);
  }
  writer.write(path, [&](std::size_t i) { return bytes_of(targets[i]); });
  if (!holds(path, args)) {
    fail(
        "{}: llama.cpp has no model that computes the same, so this one cannot be written as GGUF (docs/models.md lists what "
        "each family needs)",
        name);
  }
}

// Keeps only what open_gguf() reads: tensor names, the vocabulary size and the RoPE factors.
void drop_weights(std::vector<GgufTarget>& targets) {
  for (GgufTarget& target : targets) {
    if (!target.name.starts_with("rope_")) {
      const std::int64_t rows = target.name == "token_embd.weight" ? target.shape[0] : 1;
      target.shape = {rows, 1};
      target.bytes = [rows] { return at::zeros({rows, 1}, at::kFloat); };
    }
  }
}

// Throws Error if a file in this format, written to memory without weights, does not describe the model.
void write_trial(const ModelArgs& args, const GgufFormat& format, const std::string& name) {
  const auto model = build_model(args);
  GgufWriter writer;
  std::vector<GgufTarget> targets = add_model(writer, *model, args, format, {}, std::nullopt);
  drop_weights(targets);
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(fdopen(memfd_create("gguf", MFD_CLOEXEC), "r"), std::fclose);
  if (!file) {
    fail("cannot create an in-memory file for a trial export");
  }
  write_and_read_back(fmt::format("/proc/self/fd/{}", fileno(file.get())), writer, targets, args, name);
}

// Rhea reads either kind of RoPE factors in any family, but llama.cpp does not.
bool loads_rope_factors(const GgufFormat& format, const ModelArgs& args) {
  const auto* decoder = std::get_if<DecoderArgs>(&args);
  const std::size_t lists = decoder != nullptr ? rope_factors(*decoder).size() : 0;
  return lists == 0 || (lists == 2) == format.has_long_rope;
}

bool can_hold(const GgufFormat& format, const ModelArgs& args) {
  try {
    write_trial(args, format, "trial");
  } catch (const Error&) {
    return false;
  }
  return loads_rope_factors(format, args);
}

}  // namespace

const Family& gguf_family(const Pretrained& source, const ModelArgs& args) {
  const std::string stored = source.config.empty() ? source.family : std::string(hf_family(source).model_type);
  std::vector<const Family*> candidates = export_candidates(args, stored);
  std::erase_if(candidates, [&source](const Family* family) {
    // Ollama cannot load such an architecture without its encoder, so text gets the family that computes the same.
    const bool is_only_for_pictures = family->hf.has_image_encoder && !family->matches;
    return !family->gguf.write || (is_only_for_pictures && !is_trained_on_pictures(source));
  });
  for (const Family* family : candidates) {
    if (can_hold(family->gguf, args)) {
      return *family;
    }
  }
  return *candidates.front();
}

void save_gguf(const fs::path& path, const Model& model, const Pretrained& source, GgmlType type, const Description& trained) {
  const TensorTypes types = exported_tensor_types(model, source, gguf_file_type(type).type);
  const ModelArgs args = exported_args(model, source);
  const GgufFormat& format = gguf_family(source, args).gguf;
  GgufWriter writer;
  const std::vector<GgufTarget> targets = add_model(writer, model, args, format, types, exported_encoder(source));
  add_metadata(writer, source, export_prompt(source), args, format, type);
  if (const std::string description = description_json(trained, source); !description.empty()) {
    writer.add(kGgufDescriptionKey, description);
  }
  write_whole_file(path,
                   [&](const fs::path& unfinished) { write_and_read_back(unfinished, writer, targets, args, source.name); });
  if (const std::int64_t context = gguf_context(source);
      context < std::visit([](const auto& own) { return own.max_seq_len; }, source.args)) {
    log_info("the file states a context of {} tokens, beyond which llama.cpp would compute another model", context);
  }
}

void check_gguf_export(const Pretrained& source, const ExportPrompt& prompt) {
  ModelArgs args = with_exported_rope_factors(source.args, source);
  std::visit([&source](auto& each) { each.max_seq_len = gguf_context(source); }, args);
  const GgufFormat& format = gguf_family(source, args).gguf;
  GgufWriter writer;
  add_metadata(writer, source, prompt, args, format, GgmlType::kF32);
  write_trial(args, format, source.name);
}

}  // namespace rhea
