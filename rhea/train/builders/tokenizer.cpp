// Opens or trains the tokenizer of a run.
#include "rhea/config/scaling/auto_settings.h"
#include "rhea/core/error.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/train/build.h"
#include "rhea/train/builders/dataset.h"

namespace rhea {
namespace {

// That of the model, if there is one: with another tokenizer the same ids would be other words.
std::unique_ptr<Tokenizer> open_tokenizer(const TokenizerConfig& config, const std::filesystem::path& of_model,
                                          std::string_view advice) {
  if (of_model.empty()) {
    return load_tokenizer(config.path);
  }
  auto tokenizer = load_tokenizer(of_model);
  if (!config.path.empty() && load_tokenizer(config.path)->hash() != tokenizer->hash()) {
    fail_usage(
        "tokenizer.path = {} is not the tokenizer that the model was trained with. Leave out tokenizer.path to use the model's "
        "own tokenizer{}",
        config.path, advice);
  }
  return tokenizer;
}

}  // namespace

std::unique_ptr<Tokenizer> build_tokenizer(const PretrainConfig& config, const std::filesystem::path& of_model) {
  if (!of_model.empty() || !config.tokenizer.path.empty()) {
    return open_tokenizer(
        config.tokenizer, of_model,
        ". To switch to the new one anyway, and begin the data anew, add checkpoint.exclude_from_loading=tokenizer,data");
  }
  if (config.dataset.streaming) {
    fail_usage("dataset.streaming needs tokenizer.path: training a tokenizer would read the whole dataset");
  }
  if (config.dataset.format == "auto" && resolve_format(config.dataset).format != "text") {
    fail_usage("the dataset is not plain text, so it needs tokenizer.path: a tokenizer can only be trained on plain text");
  }
  const std::int64_t entries =
      config.tokenizer.vocab_size > 0 ? config.tokenizer.vocab_size : build_model(config, 0)->shape().vocab_size;
  const SourceOptions sources = source_options(config.dataset, config.dataset.path);
  if (has_auto_flavor(config)) {
    return load_tokenizer(
        find_or_train_chat_tokenizer(entries, sources, config.dataset.cache_folder, read_options(config.dataset)));
  }
  return load_tokenizer(
      find_or_train_tokenizer(entries, sources, config.dataset.cache_folder, /*threads=*/0, read_options(config.dataset)));
}

std::unique_ptr<Tokenizer> build_tokenizer(const TokenizerConfig& config, const std::filesystem::path& of_model) {
  return open_tokenizer(config, of_model, "");
}

}  // namespace rhea
