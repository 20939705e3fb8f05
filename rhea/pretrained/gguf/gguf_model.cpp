#include "rhea/pretrained/gguf/gguf_model.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/core/ggml_decode.h"
#include "rhea/core/gguf.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/quantize.h"
#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/gguf/latent_tensors.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/from_blob.h>
#include <c10/util/accumulate.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <limits>
#include <map>
#include <utility>
#include <variant>

namespace rhea {
namespace {

at::ScalarType dtype_of(GgmlType type) {
  switch (type) {
    case GgmlType::kF32: return at::kFloat;
    case GgmlType::kF16: return at::kHalf;
    case GgmlType::kBF16: return at::kBFloat16;
    default: return at::kByte;  // blocks
  }
}

// `blocks` has rows of a type without kernels. Q8_0 holds their values far more exactly than those stand for the weights.
at::Tensor as_q8_0(const at::Tensor& blocks, GgmlType type) {
  constexpr std::int64_t kRowsAtOnce = 1024;
  const at::Tensor rows = blocks.flatten(0, -2);
  const GgmlBlock from = decoded_block(type);
  const GgmlBlock to = ggml_block(GgmlType::kQ8_0);
  const std::int64_t columns = rows.size(1) / from.bytes * from.elements;
  std::vector<std::int64_t> shape = blocks.sizes().vec();
  shape.back() = columns / to.elements * to.bytes;
  at::Tensor converted = at::empty(shape, at::kByte);
  for (std::int64_t first = 0; first < rows.size(0); first += kRowsAtOnce) {
    const at::Tensor part = rows.slice(0, first, first + kRowsAtOnce);
    const at::Tensor values = at::empty({part.size(0), columns}, at::kFloat);
    const std::span all_bytes(static_cast<const std::byte*>(part.const_data_ptr()), part.nbytes());
    const std::span all_values(values.mutable_data_ptr<float>(), values.numel());
    at::parallel_for(0, part.size(0), 1, [&](std::int64_t begin, std::int64_t end) {
      decode_blocks(type, all_bytes.subspan(begin * part.size(1), (end - begin) * part.size(1)),
                    all_values.subspan(begin * columns));
    });
    converted.flatten(0, -2).slice(0, first, first + kRowsAtOnce).copy_(ops::quantize(values, GgmlType::kQ8_0));
  }
  PageUnmapper()(blocks);
  return converted;
}

// Of a tensor that several of our parameters share, the rows of each of them, under the name that the file would have for it.
// llama.cpp's converter may fuse them in any family.
std::vector<std::pair<std::string, std::int64_t>> shares(const std::string& name, std::int64_t rows, const DecoderArgs& args,
                                                         const TensorNames& names) {
  const std::int64_t q = args.heads * args.head_dim, kv = args.kv_heads * args.head_dim, hidden = args.hidden_dim;
  const auto renamed = [&](std::string_view part, std::string_view other) {
    return std::string(name).replace(name.find(part), part.size(), other);
  };
  if (name.find(".attn_qkv.") != std::string::npos && names.ours(name).empty() && rows == q + 2 * kv) {
    return {{renamed("attn_qkv", "attn_q"), q}, {renamed("attn_qkv", "attn_k"), kv}, {renamed("attn_qkv", "attn_v"), kv}};
  }
  const ops::DeltaHeads& heads = args.delta_net;
  if (name.find(".ssm_in.") != std::string::npos && rows == heads.qkv_width() + heads.value_width()) {
    return {{renamed("ssm_in", "attn_qkv"), heads.qkv_width()}, {renamed("ssm_in", "attn_gate"), heads.value_width()}};
  }
  if (name.find(".ssm_ba.") != std::string::npos && rows == 2 * heads.value_heads) {
    return {{renamed("ssm_ba", "ssm_beta"), heads.value_heads}, {renamed("ssm_ba", "ssm_alpha"), heads.value_heads}};
  }
  const bool has_one_width = std::ranges::all_of(args.kinds, [](const LayerKind& kind) { return kind.hidden_dim == 0; });
  if (name.find(".ffn_up.") != std::string::npos && has_one_width && rows == 2 * hidden) {
    return {{renamed("ffn_up", "ffn_gate"), hidden}, {name, hidden}};
  }
  return {{name, rows}};
}

// DecoderArgs know the RoPE factors. Ollama keeps the image and audio encoders and multi-token prediction in the same file.
bool is_other_part(std::string_view name) {
  return name.starts_with("rope_") || name.starts_with("v.") || name.starts_with("mm.") || name.starts_with("a.") ||
         name.starts_with("mtp.");
}

// The tensors of a GGUF file as a model's parameters. Fused matrices (q, k and v; w1 and w3) become several.
class GgufWeights : public WeightSource {
 public:
  GgufWeights(std::shared_ptr<const GgufFile> file, const GgufFormat& format, const ModelArgs& args)
      : file_(std::move(file)), names_(format.names) {
    const auto* decoder = std::get_if<DecoderArgs>(&args);
    norm_offset_ = decoder != nullptr ? decoder->norm_offset : 0;
    for (const auto& [name, tensor] : file_->tensors()) {
      if (is_other_part(name) || (format.is_unused != nullptr && format.is_unused(name, args))) {
        continue;
      }
      if (name.ends_with(".ffn_gate_up_exps.weight") && tensor.shape.size() == 3 && tensor.shape[1] % 2 == 0) {
        add_fused_experts(name, tensor);
        continue;
      }
      if (std::ranges::any_of(kLatentHalves, [&name = name](std::string_view half) { return name.ends_with(half); })) {
        const std::string layer = name.substr(0, name.size() - kLatentHalves[0].size());
        parts_.emplace(names_.ours(layer + "attn_kv_b.weight"), Part{name, &tensor, 0, 0});
        continue;
      }
      std::vector<std::pair<std::string, std::int64_t>> parts = {{std::string(name), tensor.shape[0]}};
      if (decoder != nullptr) {
        parts = shares(name, tensor.shape[0], *decoder, names_);
      }
      const IndexOrder order = parts.size() > 1 ? fused_head_order(name, args) : IndexOrder();
      std::int64_t row = 0;
      for (const auto& [part, rows] : parts) {
        const std::string ours = names_.ours(part);
        parts_.emplace(ours.empty() ? part : ours, Part{name, &tensor, row, rows, {}, order});
        row += rows;
      }
    }
  }

  std::vector<std::string> names() const override {
    std::vector<std::string> all;
    for (const auto& [name, part] : parts_) {
      all.push_back(name);
    }
    return all;
  }

  ops::Weight load(const std::string& name) const override {
    const auto& [theirs, tensor, first_row, rows, half, order] = parts_.at(name);
    if (name.ends_with(kLatentExpansion) && !theirs.ends_with("attn_kv_b.weight")) {
      return joined_halves(theirs.substr(0, theirs.size() - kLatentHalves[0].size()));
    }
    const at::ScalarType dtype = dtype_of(tensor->type);
    const bool has_blocks = dtype == at::kByte;
    const std::int64_t row_bytes = static_cast<std::int64_t>(tensor->bytes.size()) / tensor->shape[0];
    if (order.index.defined()) {
      const at::Tensor own =
          order.rows_before(view(tensor->bytes.data(), {tensor->shape[0], row_bytes}, at::kByte), first_row, rows);
      return has_blocks ? with_kernels(name, own, tensor->type) : ops::Weight(own.view(dtype));
    }
    const std::byte* data = tensor->bytes.data() + first_row * row_bytes;
    std::vector<std::int64_t> shape = tensor->shape;
    shape[0] = rows;
    if (has_blocks) {
      shape = shape.size() == 3 ? std::vector{rows, shape[1], row_bytes / shape[1]} : std::vector{rows, row_bytes};
    } else if (name.ends_with(".conv.weight") && shape.size() == 2) {
      shape = {rows, 1, shape[1]};
    } else if (name.ends_with(".shared.router.weight") && shape.size() == 1) {
      shape = {1, rows};
    } else if (is_expert_bias(name) && shape.size() == 2) {
      shape = {rows * shape[1]};
    }
    if (name.ends_with(".log_rate.weight")) {  // the file has -exp() of it
      return view(data, shape, dtype).neg().log();
    }
    if (norm_offset_ != 0 && name.find("norm") != std::string::npos) {
      return view(data, shape, dtype) - norm_offset_;
    }
    const at::Tensor values = view(data, shape, dtype);
    const at::Tensor own = half ? values.chunk(2, 1)[*half].contiguous() : values;
    return has_blocks ? with_kernels(name, own, tensor->type) : ops::Weight(own);
  }

  std::string name_in_file(const std::string& name) const override {
    const auto found = parts_.find(name);
    return found == parts_.end() ? names_.theirs(name) : found->second.name;
  }

 private:
  struct Part {
    std::string name;  // in the file
    const GgufTensor* tensor;
    std::int64_t first_row, rows;
    std::optional<int> half = {};  // of each expert's rows, which are then copied
    IndexOrder order = {};         // of the tensor's rows, which are then copied
  };

  void add_fused_experts(const std::string& name, const GgufTensor& tensor) {
    const std::string layer = name.substr(0, name.find("ffn_gate_up_exps"));
    parts_.emplace(names_.ours(layer + "ffn_gate_exps.weight"), Part{name, &tensor, 0, tensor.shape[0], 0});
    parts_.emplace(names_.ours(layer + "ffn_up_exps.weight"), Part{name, &tensor, 0, tensor.shape[0], 1});
  }

  // Models that load the same tensor share its converted copy.
  ops::Weight with_kernels(const std::string& name, const at::Tensor& blocks, GgmlType type) const {
    if (decoded_block(type).elements == 0) {
      return {blocks, type};
    }
    const auto found = converted_.find(name);
    if (auto kept = found != converted_.end() ? found->second.lock() : c10::intrusive_ptr<c10::StorageImpl>()) {
      std::vector<std::int64_t> shape = blocks.sizes().vec();
      shape.back() = -1;
      return {at::empty({0}, at::kByte).set_(at::Storage(std::move(kept))).view(shape), GgmlType::kQ8_0};
    }
    const at::Tensor converted = as_q8_0(blocks, type);
    converted_.insert_or_assign(name, converted.storage().getWeakStorageImpl());
    return {converted, GgmlType::kQ8_0};
  }

  at::Tensor unquantized(const std::string& name) const {
    if (!file_->tensors().contains(name)) {
      fail("{}: tensor {} is missing", file_->name(), name);
    }
    const GgufTensor& tensor = file_->tensors().at(name);
    if (const at::ScalarType dtype = dtype_of(tensor.type); dtype != at::kByte) {
      return view(tensor.bytes.data(), tensor.shape, dtype);
    }
    const std::int64_t count = c10::multiply_integers(tensor.shape) / tensor.shape.back();
    const at::Tensor rows = view(tensor.bytes.data(), {count, std::ssize(tensor.bytes) / count}, at::kByte);
    return with_kernels(name, rows, tensor.type).unpacked(at::kFloat).view(tensor.shape);
  }

  at::Tensor joined_halves(const std::string& layer) const {
    at::Tensor matrix = join_latent_expansion(unquantized(layer + std::string(kLatentHalves[0])),
                                              unquantized(layer + std::string(kLatentHalves[1])));
    if (!matrix.defined()) {
      fail("{}: the shapes of {}{} and {} do not fit together", file_->name(), layer, kLatentHalves[0], kLatentHalves[1]);
    }
    return matrix;
  }

  // The mapped file itself, or a copy where it is not aligned.
  at::Tensor view(const std::byte* data, const std::vector<std::int64_t>& shape, at::ScalarType dtype) const {
    if (std::bit_cast<std::uintptr_t>(data) % c10::elementSize(dtype) == 0) {
      return at::from_blob(const_cast<std::byte*>(data), shape, [file = file_](void*) {}, dtype);
    }
    at::Tensor copy = at::empty(shape, at::TensorOptions(dtype));
    std::memcpy(copy.mutable_data_ptr(), data, copy.nbytes());
    return copy;
  }

  std::shared_ptr<const GgufFile> file_;
  double norm_offset_ = 0;  // llama.cpp's files have it in the weights
  TensorNames names_;
  std::map<std::string, Part> parts_;  // by the names of Rhea's parameters
  mutable std::map<std::string, c10::weak_intrusive_ptr<c10::StorageImpl>> converted_;
};

void check_is_whole_model(const GgufFile& file) {
  if (const GgufValue* type = file.find("general.type"); type != nullptr && type->string() != "model") {
    type->refuse("expected a model, found {:?}", type->string());
  }
  if (const GgufValue* parts = file.find("split.count"); parts != nullptr && parts->integer(0, 1 << 20) > 1) {
    parts->refuse("this is one of {} parts; join them first: llama-gguf-split --merge FIRST_PART WHOLE",
                  parts->integer(0, 1 << 20));
  }
}

GenerationDefaults read_generation_defaults(const GgufFile& file) {
  GenerationDefaults defaults;
  const auto number = [&](std::string_view key) {
    const GgufValue* value = file.find(key);
    return value == nullptr ? std::nullopt : std::optional(value->number());
  };
  defaults.temperature = number("general.sampling.temp");
  defaults.top_p = number("general.sampling.top_p");
  defaults.min_p = number("general.sampling.min_p").value_or(0);
  defaults.repetition_penalty = number("general.sampling.penalty_repeat");
  if (const GgufValue* top_k = file.find("general.sampling.top_k")) {
    defaults.top_k = top_k->integer(0, std::numeric_limits<std::int32_t>::max());
  }
  return defaults;
}

}  // namespace

Pretrained open_gguf(const std::filesystem::path& path) {
  const auto file = std::make_shared<const GgufFile>(path);
  check_is_whole_model(*file);
  const Family& family = family_of_gguf(*file);
  const ModelArgs args = read_gguf_args(*file, family);
  Pretrained source;
  source.name = path.string();
  source.args = args;
  source.family = family.model_type;
  source.tokenizer = path;
  source.end_tokens = end_tokens_of(*file);
  source.generation = read_generation_defaults(*file);
  source.weights = std::make_shared<GgufWeights>(file, family.gguf, args);
  adopt_embedded_prompt_settings(source);
  return source;
}

}  // namespace rhea
