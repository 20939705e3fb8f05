#include "rhea/finetune/classifier/chat_model.h"

#include "rhea/core/error.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/vocabulary/edit_tokenizer.h"
#include "rhea/tokenizers/tokenizer.h"

#include <ATen/TensorOperators.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

constexpr const char* kEmbeddingParameter = "tok_embeddings.weight";
constexpr const char* kNormParameter = "norm.weight";
constexpr const char* kHeadParameter = "output.weight";

class EditedWeights : public WeightSource {
 public:
  EditedWeights(const Pretrained& edited, std::map<std::string, at::Tensor> replaced)
      : stored_(edited.weights), replaced_(std::move(replaced)) {
    const auto shapes = build_model(edited);
    std::ranges::transform(shapes->parameters(), std::back_inserter(names_), &Parameter::name);
  }

  [[nodiscard]] std::vector<std::string> names() const override { return names_; }

  [[nodiscard]] ops::Weight load(const std::string& name) const override {
    return replaced_.contains(name) ? ops::Weight(replaced_.at(name)) : stored_->load(name);
  }

 private:
  std::shared_ptr<const WeightSource> stored_;
  std::map<std::string, at::Tensor> replaced_;
  std::vector<std::string> names_;
};

DecoderArgs cut_and_untied(DecoderArgs args, std::int64_t depth) {
  args.layers = depth;
  args.kind_of_layer.resize(args.kind_of_layer.empty() ? 0 : depth);
  args.tied = false;
  return args;
}

// Returns an empty text if there is none.
std::string_view obstacle_to_head(const Pretrained& base) {
  const auto* args = std::get_if<DecoderArgs>(&base.args);
  if (base.custom != nullptr || args == nullptr ||
      describing_family(cut_and_untied(*args, args->layers), base.family) == nullptr) {
    return "its head cannot be separated from its embedding";
  }
  if (args->logit_softcap != 0 || args->per_layer_dim != 0) {
    return "it caps its logits, or has an embedding for each layer";
  }
  if (!args->norm_before) {
    return "its layers do not normalize their inputs";
  }
  if (!can_edit_tokenizer(base) || !load_tokenizer(base.tokenizer)->eos_id()) {
    return "it needs a tokenizer.json with an end token";
  }
  return {};
}

// The norm weight that spreads rounding errors evenly between the states and the head, as SmoothQuant does. Small powers of two
// are exact in 16 bits, also where a family stores them less 1.
at::Tensor balancing_norm_weight(const FittedHead& head) {
  constexpr int kLargestExponent = 8;
  const at::Tensor of_head = head.discriminant.weight.square().mean(0).sqrt();
  const at::Tensor exponents = ((of_head / head.root_mean_square).log2() / 2).nan_to_num(0, 0, 0);
  return (exponents - exponents.median() + (kLargestExponent / 2)).round().clamp(0, kLargestExponent).exp2();
}

at::Tensor head_matrix(const FittedHead& head, const DecoderArgs& args, const at::Tensor& norm, std::int64_t first_token,
                       std::int64_t end_token) {
  constexpr double kOtherLogit = -30;
  const Discriminant& fitted = head.discriminant;
  const auto stored = [&](const at::Tensor& rows) { return (rows * args.logits_divisor / norm).to(at::kFloat); };
  const double largest_logit = fitted.weight.mv(head.mean).abs().max().item<double>();
  const at::Tensor matrix = stored(kOtherLogit * fitted.one).repeat({args.vocab_size, 1});
  matrix[end_token].copy_(stored(2 * (kOtherLogit - largest_logit) * fitted.one));
  matrix.narrow(0, first_token, fitted.weight.size(0)).copy_(stored(fitted.weight));
  return matrix;
}

at::Tensor embedding_matrix(const Pretrained& labelled, std::int64_t first_token, const FittedHead& head) {
  constexpr double kLargest = 3e4;  // fits float16
  const at::Tensor matrix = labelled.weights->load(kEmbeddingParameter).unpacked(at::kFloat).to(at::kFloat, false, /*copy=*/true);
  matrix.narrow(0, first_token, head.discriminant.weight.size(0)).copy_(-kLargest * head.mean / head.mean.abs().max());
  return matrix;
}

}  // namespace

void require_classifier_base(const Pretrained& base) {
  if (const std::string_view obstacle = obstacle_to_head(base); !obstacle.empty()) {
    fail_usage("{} cannot become a classifier, because {}. Choose a model such as Llama, Qwen or SmolLM, or use rhea finetune",
               base.name, obstacle);
  }
}

std::vector<std::int64_t> candidate_depths(const Pretrained& base) {
  const auto& args = std::get<DecoderArgs>(base.args);
  const Family* family = describing_family(cut_and_untied(args, args.layers), base.family);
  std::vector<std::int64_t> depths;
  for (const double fraction : {2.0 / 3, 0.8, 1.0}) {
    const std::int64_t depth = std::llround(fraction * static_cast<double>(args.layers));
    const DecoderArgs cut = cut_and_untied(args, depth);
    if (std::ranges::count(depths, depth) == 0 && cut.has_mixer(Mixer::kAttention) &&
        describing_family(cut, base.family) == family) {
      depths.push_back(depth);
    }
  }
  return depths;
}

at::Tensor final_norm_weight(const Pretrained& base) {
  return base.weights->load(kNormParameter).tensor.to(at::kDouble) + std::get<DecoderArgs>(base.args).norm_offset;
}

Pretrained with_label_head(Pretrained labelled, std::int64_t first_token, const FittedHead& head) {
  const DecoderArgs args = cut_and_untied(std::get<DecoderArgs>(labelled.args), head.depth);
  const at::Tensor norm = balancing_norm_weight(head);
  const std::map<std::string, at::Tensor> replaced = {
      {kEmbeddingParameter, embedding_matrix(labelled, first_token, head)},
      {kNormParameter, (norm - args.norm_offset).to(at::kFloat)},
      {kHeadParameter, head_matrix(head, args, norm, first_token, labelled.end_tokens.front())}};
  labelled.args = args;
  labelled.config.clear();
  labelled.weights = std::make_shared<const EditedWeights>(labelled, replaced);
  labelled.generation = {.temperature = 0, .top_p = {}, .repetition_penalty = 1, .top_k = {}};
  labelled.generation_config.clear();
  return labelled;
}

}  // namespace rhea
