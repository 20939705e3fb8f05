#include "rhea/pretrained/shared_weights.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/quantization/quantize_model.h"
#include "rhea/pretrained/vocabulary/grow_vocabulary.h"

#include <algorithm>
#include <filesystem>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Drops the commit that pins a hub name: "org/name@COMMIT/file" becomes "org/name/file".
std::string without_commit(std::string name) {
  constexpr std::size_t kCommitLength = 40;
  const std::size_t at = name.find('@');
  if (at == std::string::npos || fs::exists(name)) {
    return name;
  }
  const std::size_t end = std::min(name.find_first_not_of("0123456789abcdef", at + 1), name.size());
  return end - at - 1 == kCommitLength ? name.erase(at, end - at) : name;
}

Pretrained renamed(Pretrained source, const std::string& name) {
  source.name = without_commit(name);
  return source;
}

}  // namespace

std::optional<Pretrained> open_base_model(const Pretrained& source, SavedRuns& runs) {
  if (!source.adapter.empty()) {
    Pretrained base = renamed(open_pretrained(source.pinned_base, runs), source.base);
    base.quantization = source.quantization;
    grow_vocabulary(base, vocab_size_of(source));
    return base;
  }
  const fs::path run = source.name;
  if (!holds_finetune(run, runs)) {
    return std::nullopt;
  }
  const FinetuneConfig config = read_finetune_config(run, runs);
  const std::vector<std::int64_t> steps = list_complete_steps(run / config.checkpoint.folder);
  const fs::path checkpoint = steps.empty() ? run : run / config.checkpoint.folder / step_folder_name(steps.back());
  Pretrained start = open_starting_model(checkpoint, config.model.path);
  require_starting_model(checkpoint, start);
  grow_vocabulary(start, vocab_size_of(source));
  return renamed(start, config.model.path);
}

bool has_same_base_weights(const Pretrained& a, const Pretrained& b) {
  std::error_code not_paths;
  return a.quantization == b.quantization && vocab_size_of(a) == vocab_size_of(b) &&
         (a.pinned_base == b.pinned_base || fs::equivalent(a.pinned_base, b.pinned_base, not_paths));
}

std::unique_ptr<Model> load_model_sharing(const Pretrained& source, const Model& loaded) {
  auto model = build_model(source, loaded.shape().max_seq_len);
  model->set_compute_dtype(loaded.compute_dtype());
  if (loaded.needs_full_passes()) {
    model->use_full_passes();
  }
  for (Parameter& parameter : model->parameters()) {
    const auto shared = std::ranges::find(loaded.parameters(), parameter.name, &Parameter::name);
    if (shared == loaded.parameters().end() || shared->shape != parameter.shape) {
      fail("{}: cannot share the weights of a model with a different {}", source.name, parameter.name);
    }
    const bool is_shard = is_frozen_shard(*shared) && loaded.has_hooks();
    parameter.tensor = is_shard ? shared->host.tensor : shared->tensor;
    parameter.blocks = shared->blocks;
    parameter.first_stored = shared->first_stored;
  }
  load_adapter(*model, source);
  quantize_as_trained(*model, source);
  return model;
}

}  // namespace rhea
