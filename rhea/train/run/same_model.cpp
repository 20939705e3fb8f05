// Rejects a folder that holds the pre-training run of another model.
#include "rhea/core/error.h"
#include "rhea/train/build.h"
#include "rhea/train/run_folder.h"

#include <algorithm>

namespace rhea {
namespace {

bool has_same_shapes(const PretrainConfig& a, const PretrainConfig& b) {
  const auto one = build_model(a, /*tokenizer_vocab_size=*/0), other = build_model(b, /*tokenizer_vocab_size=*/0);
  const auto is_same = [](const Parameter& x, const Parameter& y) {
    return x.name == y.name && x.tensor.sizes() == y.tensor.sizes();
  };
  return std::equal(one->parameters().begin(), one->parameters().end(), other->parameters().begin(), other->parameters().end(),
                    is_same);
}

// A model of another shape is told by its name, not by its tensors.
void require_same_pretrained(const TrainConfig& config_before, const PretrainConfig& now, const std::string& folder,
                             std::string_view advice) {
  PretrainConfig before = dynamic_cast<const PretrainConfig&>(config_before);
  before.model.custom = now.model.custom;  // no file holds it
  if (before.model.name == now.model.name && has_same_shapes(before, now)) {
    return;
  }
  if (before.model_name() != now.model_name()) {
    fail_usage("{} holds a {} model, but this run trains a {} model: {}", folder, before.model_name(), now.model_name(), advice);
  }
  fail_usage("{} holds a {} model of another shape ({}): {}", folder, before.model_name(),
             changes_of_model(before, now, "training.seq_len"), advice);
}

}  // namespace

RunFolder::RunFolder(const PretrainConfig& config, const World& world, Access access)
    : RunFolder(
          config, world,
          [&config](const TrainConfig& before, const std::string& folder, std::string_view advice) {
            require_same_pretrained(before, config, folder, advice);
          },
          ResultRules(), access) {}

}  // namespace rhea
