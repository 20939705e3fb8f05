// What a trained model says about itself: how a record becomes its prompt, what was held out, how it is scored, and which
// weights it has. A run, its adapter/, model/ and exports give the same description; README.md has the format.
//
// Chat settings and decoding defaults are members of Pretrained, and are stored where other programs read them too.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/pretrained/provenance.h"

#include <filesystem>
#include <string>

namespace rhea {

inline constexpr const char* kGgufDescriptionKey = "rhea.description";

struct Description {
  std::string recipe;     // empty: the model has no description
  DatasetConfig dataset;  // away from its run, a model has only the keys that are shared
  ValidationConfig validation;
  EvaluatorConfig eval;
  std::int64_t step = 0;      // of the weights; 0: unknown
  std::filesystem::path run;  // as run_of_model() returns it

  bool has_exact_answers = false;  // which are scored by exact match and decoded greedily
  std::string calibration = {};    // of the confidence of these very weights, as JSON; empty: it is raw
  std::int64_t seq_len = 0;        // of its training; 0: unknown

  [[nodiscard]] bool is_finetune() const;
  [[nodiscard]] bool has_text_prompts() const;  // to which no chat template is applied
};

// Returns the run or checkpoint whose config.toml a model was trained with: the folder itself, the newest step of a checkpoint/
// or best/, or the run of an adapter/ or model/. Empty for any other model.
std::filesystem::path run_of_model(const std::filesystem::path& model);

// Reads the description in the model's files. The rest comes from its run, as does everything for an earlier release's model.
Description describe_model(const Pretrained& source);

// Returns what may be shared as a JSON object, without paths and examples. Empty if there is nothing to describe.
std::string description_json(Description description, const Pretrained& source);

// Returns the rhea.json of a result: `base`, with the prompt settings of `source` and a description_json().
std::string result_provenance_json(Provenance base, const Pretrained& source, const std::string& description);

// Tells whether dataset.prompt_template makes the prompts, as it may with dataset.format=auto too.
bool has_prompt_template(const DatasetConfig& dataset);

}  // namespace rhea
