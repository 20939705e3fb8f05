#include "rhea/train/pretraining/from_pretrained.h"

#include "rhea/config/pretrain_config.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/core/error.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/tokenizers/tokenizer.h"

#include <algorithm>

namespace rhea {

bool is_hf_folder(const std::filesystem::path& path) {
  return !path.empty() && std::filesystem::exists(path / "config.json") && !std::filesystem::exists(path / "config.toml");
}

void adopt_pretrained_model(PretrainConfig& config, const KeyTable& keys) {
  const std::string& folder = config.checkpoint.initial_load_path;
  if (!is_hf_folder(folder)) {
    return;
  }
  const Pretrained source = open_pretrained(folder);
  if (!source.adapter.empty()) {
    fail_usage("checkpoint.initial_load_path = {} holds an adapter. Merge it first with rhea export", folder);
  }
  if (config.model.config.empty()) {
    config.model.config = folder;
  }
  const bool adds_bos = begins_with_bos(source, *load_tokenizer(source.tokenizer));
  set_default(keys, "dataset.add_bos", config.dataset.add_bos, fmt::to_string(adds_bos));
}

void load_pretrained_weights(Model& model, const std::filesystem::path& folder) {
  const Pretrained source = open_pretrained(folder.string());
  const std::unique_ptr<Model> shapes = build_model(source);
  for (const Parameter& wanted : shapes->parameters()) {
    const auto own = std::ranges::find(model.parameters(), wanted.name, &Parameter::name);
    const bool has_same_layers = model.shape().layers == shapes->shape().layers && model.shape().heads == shapes->shape().heads;
    if (own == model.parameters().end() || own->shape != wanted.shape || !has_same_layers) {
      fail_usage("{} holds a model of another shape than this run's. Leave out the sizes of [model], such as model.dim",
                 folder.string());
    }
    if (own->kept().numel() > 0) {  // else it is of another pipeline stage
      load_parameter(*own, source.weights->load(wanted.name).unpacked(at::kFloat).reshape(wanted.shape));
    }
  }
}

}  // namespace rhea
