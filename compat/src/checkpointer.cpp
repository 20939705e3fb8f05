#include "rhea/train/checkpointer.h"
#include "rhea/core/error.h"
#include "rhea/train/build.h"
#include "rhea/train/run_folder.h"

namespace rhea {

namespace {

// Returns the tokenizer that build_data() chose, which it did without looking at the checkpoint to be loaded.
std::unique_ptr<Tokenizer> verified_tokenizer(const PretrainConfig& config, const RunFolder& folder) {
  auto tokenizer = build_tokenizer(config);
  const std::filesystem::path& saved = folder.start().tokenizer;
  if (!saved.empty() && load_tokenizer(saved)->hash() != tokenizer->hash()) {
    fail_usage("the checkpoint was trained with a different tokenizer: set tokenizer.path={}", saved.string());
  }
  return tokenizer;
}

}  // namespace

Checkpointer::Checkpointer(const PretrainConfig& config, const World& world)
    : Checkpointer(config, world, std::make_shared<RunFolder>(config, world)) {}

Checkpointer::Checkpointer(const PretrainConfig& config, const World& world, const std::shared_ptr<RunFolder>& folder)
    : Checkpointer(config, world, world.group(), *folder, *verified_tokenizer(config, *folder)) {
  owned_folder_ = folder;
}

}  // namespace rhea
