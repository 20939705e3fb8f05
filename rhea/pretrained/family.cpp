#include "rhea/pretrained/family.h"

#include "rhea/core/error.h"

namespace rhea {

const Family* find_family(std::string_view model_type) {
  for (const Family& family : all_families()) {
    if (family.model_type == model_type || (!model_type.empty() && family.hf.other_type == model_type)) {
      return &family;
    }
  }
  return nullptr;
}

std::vector<const Family*> export_candidates(const ModelArgs& args, std::string_view stored) {
  std::vector<const Family*> candidates;
  if (const Family* family = find_family(stored)) {
    candidates.push_back(family);
  } else if (!stored.empty()) {
    fail_usage("there is no model family {:?}; expected a model_type of docs/models.md", stored);
  }
  for (const Family& family : all_families()) {
    if (family.model_type != stored && family.matches && family.matches(args)) {
      candidates.push_back(&family);
    }
  }
  return candidates;
}

ModelTest decoder_with(bool (*test)(const DecoderArgs&)) {
  return [test](const ModelArgs& args) {
    const auto* decoder = std::get_if<DecoderArgs>(&args);
    return decoder != nullptr && test(*decoder);
  };
}

bool is_after_last_layer(std::string_view name, const ModelArgs& args) {
  const std::int64_t layer = layer_in_name(name, name.starts_with("blk.") ? "blk." : "model.layers.").value_or(0);
  return layer >= decoder_args(args).layers;
}

const DecoderArgs& decoder_args(const ModelArgs& args) {
  if (!std::holds_alternative<DecoderArgs>(args)) {
    fail("this model is not a Decoder");
  }
  return std::get<DecoderArgs>(args);
}

}  // namespace rhea
