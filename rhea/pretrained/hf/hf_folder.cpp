#include "rhea/pretrained/hf/hf_folder.h"

#include "rhea/checkpoint/foreign/distributed_checkpoint.h"
#include "rhea/checkpoint/mapped_stack.h"
#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/descriptor.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"
#include "rhea/pretrained/end_tokens.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/hf/block_fp8.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/hf/interleaved_experts.h"
#include "rhea/pretrained/hf/tensor_names.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/equal.h>
#include <ATen/ops/from_blob.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <ATen/ops/stack.h>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char *kEmbedding = "model.embed_tokens.weight", *kHead = "lm_head.weight";

// The only one, or those of an index, which transformers leaves behind when it saves the model as one file.
std::set<std::string> file_names(const fs::path& folder) {
  const fs::path index = folder / "model.safetensors.index.json";
  if (fs::exists(folder / "model.safetensors")) {
    return {"model.safetensors"};
  }
  if (!fs::exists(index)) {
    reject_distributed_checkpoint(folder);
    fail("{}: there is a config.json, but no model.safetensors: weights in other formats (.bin, .pt) are not supported",
         folder.string());
  }
  std::set<std::string> names;
  const JsonFile file(index);
  for (const auto& [tensor, name] : file.top()["weight_map"].fields()) {
    if (name.string().find('/') != std::string_view::npos) {
      name.refuse("expected the name of a file in this folder, found {:?}", name.string());
    }
    names.emplace(name.string());
  }
  return names;
}

// The tensors of all files, by the names that they have in common.
class TensorFiles {
 public:
  TensorFiles(const fs::path& folder, const HfFormat& format, const ModelArgs& args, std::optional<Fp8Block> fp8_block)
      : fp8_block_(fp8_block) {
    for (const std::string& name : file_names(folder)) {
      files_.push_back(std::make_unique<SafetensorsFile>(folder / name));
      const auto& entries = files_.back()->entries();
      const auto may_be_experts = [](const auto& entry) {
        return entry.first.find(".experts.") != std::string::npos || entry.second.shape.size() == 3;
      };
      if (std::ranges::any_of(entries, may_be_experts)) {
        descriptors_.emplace(files_.back().get(), open_for_reading(folder / name));
      }
      for (const auto& [tensor, entry] : entries) {
        const std::string common = common_name(tensor, format);
        if (fp8_block && common.ends_with(kFp8Scales)) {
          scales_[common.substr(0, common.size() - kFp8Scales.size())] = {files_.back().get(), tensor};
        } else if (!is_skipped(common, format, args) && !(fp8_block && common.ends_with("activation_scale"))) {
          places_[common] = {files_.back().get(), tensor};
        }
      }
    }
  }

  bool has(const std::string& name) const { return places_.contains(name); }
  at::Tensor view(const std::string& name) const {
    const auto& [file, tensor] = places_.at(name);
    at::Tensor values = file->view(tensor);
    if (const auto scales = scales_.find(name); scales != scales_.end() && fp8_block_) {
      return expand_fp8(tensor, values, scales->second.first->view(scales->second.second), *fp8_block_);
    }
    if (at::isFloat8Type(values.scalar_type())) {
      fail("{} is in FP8, but lacks its scales {}{} or a quantization_config", tensor, tensor, kFp8Scales);
    }
    return values;
  }
  // A view of such a tensor is a copy in bf16.
  [[nodiscard]] bool is_fp8(const std::string& name) const { return scales_.contains(name); }
  // `values`: the view of an expert's matrix, which may be a part of the tensor.
  StackSlice slice(const std::string& name, const at::Tensor& values) const {
    const auto& [file, tensor] = places_.at(name);
    const std::uint64_t offset = file->offset_of(tensor) + (values.storage_offset() * values.itemsize());
    return {.descriptor = descriptors_.at(file).get(), .offset = offset};
  }
  void forget(const std::string& name) { places_.erase(name); }
  void rename(const std::string& name, const std::string& to) { places_[to] = places_.extract(name).mapped(); }
  const auto& places() const { return places_; }

 private:
  std::vector<std::unique_ptr<SafetensorsFile>> files_;
  std::map<const SafetensorsFile*, Descriptor> descriptors_;  // of the files with experts
  std::map<std::string, std::pair<const SafetensorsFile*, std::string>> places_;
  std::map<std::string, std::pair<const SafetensorsFile*, std::string>> scales_;  // by the name of their weight
  std::optional<Fp8Block> fp8_block_;
};

bool is_in_mxfp4(const TensorRule& rule, const TensorFiles& files) {
  return rule.interleaved_experts > 0 && rule.shape.size() == 3 && files.has(rule.theirs + std::string(kMxfp4Blocks));
}

// Returns the tensors that a parameter is read from. A corrupt number of experts yields at most one more than the files have.
std::vector<std::string> names_for(const TensorRule& rule, const TensorFiles& files) {
  if (is_in_mxfp4(rule, files)) {
    return {rule.theirs + std::string(kMxfp4Blocks), rule.theirs + std::string(kMxfp4Scales)};
  }
  if (!rule.is_stacked) {
    return {rule.theirs};
  }
  std::vector<std::string> names = {rule.name_of_expert(0)};
  while (std::ssize(names) < rule.shape.front() && files.has(names.back())) {
    names.push_back(rule.name_of_expert(std::ssize(names)));
  }
  return names;
}

// With save_original_format=False, transformers writes a layer's experts as it holds them: fused, and under other names.
TensorRule as_in_files(TensorRule rule, const HfFormat& format, const TensorFiles& files) {
  const std::vector<std::string> usual = names_for(rule, files);
  if (files.has(usual.front())) {
    return rule;
  }
  for (const std::string& name : names_in_memory(rule.ours, format)) {
    if (files.has(name)) {
      rule.theirs = name;
      rule.is_stacked = false;
    }
  }
  return rule;
}

class HfWeights : public WeightSource {
 public:
  HfWeights(TensorFiles files, const ModelArgs& args, const HfFormat& format, fs::path encoder_folder)
      : files_(std::move(files)), args_(args), encoder_folder_(std::move(encoder_folder)) {
    for (const TensorRule& rule : tensor_rules(*build_model(args), format)) {
      rules_.emplace(rule.ours, as_in_files(rule, format, files_));
    }
  }

  std::vector<std::string> names() const override {
    std::vector<std::string> names;
    std::set<std::string> known;
    for (const auto& [name, rule] : rules_) {
      const std::vector<std::string> theirs = names_for(rule, files_);
      known.insert(theirs.begin(), theirs.end());
      if (files_.has(theirs.back())) {
        names.push_back(name);
      }
    }
    for (const auto& [name, place] : files_.places()) {
      if (!known.contains(name)) {
        names.push_back(name);
      }
    }
    return names;
  }

  ops::Weight load(const std::string& name) const override {
    const TensorRule& rule = rules_.at(name);
    if (rule.is_stacked) {
      return stacked_experts(rule);
    }
    if (is_in_mxfp4(rule, files_)) {
      return {repacked_mxfp4(rule), GgmlType::kMXFP4};
    }
    if (rule.interleaved_experts > 0) {
      return from_interleaved(files_.view(rule.theirs), rule);
    }
    const std::optional<int> half = half_of_fused_experts(name);
    return half ? half_of_experts(rule, *half) : own_rows(rule);
  }

  std::string name_in_file(const std::string& name) const override {
    const auto found = rules_.find(name);
    return found == rules_.end() ? name : names_for(found->second, files_).back();
  }

  fs::path encoder_folder() const override { return encoder_folder_; }

 private:
  at::Tensor own_rows(const TensorRule& rule) const {
    const at::Tensor theirs = files_.view(rule.theirs);
    const IndexOrder order = fused_head_order(rule.theirs, args_);
    if (order.index.defined() && theirs.dim() == 2 && theirs.size(0) == rule.their_rows) {
      return order.rows_before(theirs, rule.first_row, rule.shape.front());
    }
    return part_of(theirs, rule);
  }

  at::Tensor stacked_experts(const TensorRule& rule) const {
    std::vector<at::Tensor> experts;
    std::vector<StackSlice> slices;
    const std::vector<std::string> names = names_for(rule, files_);
    for (const std::string& theirs : names) {
      const at::Tensor expert = experts.emplace_back(files_.view(theirs)), first = experts.front();
      if (expert.sizes() != first.sizes() || expert.scalar_type() != first.scalar_type()) {
        fail("{} is {} {}, but the first expert is {} {}", theirs, c10::str(expert.scalar_type()), c10::str(expert.sizes()),
             c10::str(first.scalar_type()), c10::str(first.sizes()));
      }
      slices.push_back(files_.slice(theirs, expert));
    }
    const bool is_expanded = std::ranges::any_of(names, [this](const std::string& name) { return files_.is_fp8(name); });
    return is_expanded ? at::stack(experts) : mapped_stack(rule.ours, slices, experts.front());
  }

  // A tensor of another shape than expected comes back whole.
  at::Tensor half_of_experts(const TensorRule& rule, int half) const {
    at::Tensor fused = files_.view(rule.theirs);
    if (fused.sizes() != at::IntArrayRef{rule.shape[0], 2 * rule.shape[1], rule.shape[2]}) {
      return fused;
    }
    const at::Tensor experts = fused.chunk(2, 1)[half];
    if (files_.is_fp8(rule.theirs)) {
      return experts.contiguous();
    }
    std::vector<StackSlice> slices;
    for (const at::Tensor& expert : experts.unbind(0)) {
      slices.push_back(files_.slice(rule.theirs, expert));
    }
    return mapped_stack(rule.ours, slices, experts[0]);
  }

  // Models that load the same stack share its copy.
  at::Tensor repacked_mxfp4(const TensorRule& rule) const {
    if (const auto found = repacked_.find(rule.ours); found != repacked_.end()) {
      if (auto storage = found->second.lock()) {
        return at::empty({0}, at::kByte).set_(at::Storage(std::move(storage))).view({rule.shape[0], rule.shape[1], -1});
      }
    }
    const std::vector<std::string> names = names_for(rule, files_);
    at::Tensor blocks = from_interleaved_mxfp4(files_.view(names[0]), files_.view(names[1]), rule);
    repacked_.insert_or_assign(rule.ours, blocks.storage().getWeakStorageImpl());
    return blocks;
  }

  // Models that load the same stack share its mapping.
  at::Tensor mapped_stack(const std::string& name, std::span<const StackSlice> slices, const at::Tensor& first) const {
    auto stack = stacks_[name].lock();
    if (!stack) {
      stacks_[name] = stack = map_stack(slices, first.nbytes(), first.itemsize());
    }
    std::vector<std::int64_t> shape = first.sizes().vec();
    shape.insert(shape.begin(), std::ssize(slices));
    return at::from_blob(const_cast<std::byte*>(stack.get()), shape, [stack](void*) {}, first.scalar_type());
  }

  TensorFiles files_;
  ModelArgs args_;
  fs::path encoder_folder_;
  std::map<std::string, TensorRule> rules_;  // by our name
  mutable std::map<std::string, std::weak_ptr<const std::byte>> stacks_;
  mutable std::map<std::string, c10::weak_intrusive_ptr<c10::StorageImpl>> repacked_;
};

// Where a file has a head beside the table that config.json ties it to, transformers believes the file.
void settle_head(ModelArgs& args, TensorFiles& files) {
  auto* decoder = std::get_if<DecoderArgs>(&args);
  if ((decoder != nullptr && !decoder->tied) || !files.has(kHead)) {
    return;
  }
  if (decoder != nullptr && !files.has(kEmbedding)) {  // one table for both, under the other name
    files.rename(kHead, kEmbedding);
  } else if (decoder != nullptr && !files.view(kHead).equal(files.view(kEmbedding))) {
    decoder->tied = false;
  } else {
    files.forget(kHead);
  }
}

}  // namespace

Pretrained open_hf_folder(const fs::path& folder) {
  const JsonFile config(folder / "config.json");
  Pretrained source{.name = folder.string(), .args = read_config(config.top()), .tokenizer = folder};
  source.sees_images = config.top().has("text_config") || config.top().has("vision_config");
  if (source.sees_images) {
    source.multimodal_folder = folder;
  } else {
    source.config = folder / "config.json";
  }
  const Family& family = family_of_config(config.top());
  source.family = family.model_type;
  TensorFiles files(folder, family.hf, source.args, fp8_block_of(config.top()));
  settle_head(source.args, files);
  const fs::path encoder = source.sees_images && family.hf.has_image_encoder ? folder : "";
  source.weights = std::make_shared<HfWeights>(std::move(files), source.args, family.hf, encoder);
  read_end_tokens(folder, source);
  return source;
}

std::vector<fs::path> weight_files_in(const fs::path& folder) {
  std::vector<fs::path> paths;
  for (const std::string& name : file_names(folder)) {
    paths.push_back(folder / name);
  }
  return paths;
}

const Family& hf_family(const Pretrained& source) {
  if (!source.config.empty()) {
    return family_of_config(JsonFile(source.config).top());
  }
  if (const Family* describing = describing_family(source.args, source.family)) {
    return *describing;
  }
  if (source.family.empty()) {
    fail("transformers has no model that computes the same, so this one cannot be written as a Hugging Face folder");
  }
  return *find_family(source.family);  // adapters need only its names
}

}  // namespace rhea
