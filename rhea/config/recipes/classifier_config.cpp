#include "rhea/config/recipes/classifier_config.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

bool is_for_gradient_training(const Key& key) {
  constexpr auto kKept = std::to_array<std::string_view>(
      {"job.dump_folder", "job.description", "job.device", "job.recipe", "job.fail_if_unfinished", "model.path", "dataset.path",
       "dataset.subset", "dataset.split", "dataset.inputs", "dataset.outputs", "dataset.output_kinds", "dataset.cache_folder",
       "dataset.read_pictures", "debug.seed"});
  return std::ranges::count(kKept, key.full_name()) == 0;
}

}  // namespace

void LabelPromptConfig::declare(KeyTable& keys) {
  keys.section("classifier", "The prompt that precedes every row, and is part of the model");
  keys.add("prompt_rows", &prompt_rows, "the most labelled rows in the prompt; without any, the classifier is less accurate",
           between(0, 64));
  keys.add("prompt_file", &prompt_file,
           "a table with the same columns to draw those rows from, which anyone who has the model can read; empty: built-in "
           "rows",
           {}, Saved::kAbsolutePath);
}

ClassifierConfig::ClassifierConfig() {
  job.recipe = "classifier";
  adapter.kind = "none";
  validation.enable = false;
}

void ClassifierConfig::declare(KeyTable& keys) {
  FinetuneConfig::declare(keys);
  keys.remove_if(is_for_gradient_training);
  keys.set_dependent_defaults({});
  classifier.declare(keys);
}

void ClassifierConfig::check_recipe() const {
  if (classifier.prompt_rows == 0 && !classifier.prompt_file.empty()) {
    fail_usage("classifier.prompt_file would have no effect with classifier.prompt_rows=0");
  }
}

}  // namespace rhea
