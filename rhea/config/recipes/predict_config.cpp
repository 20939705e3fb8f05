#include "rhea/config/recipes/predict_config.h"

#include "rhea/config/read_options.h"
#include "rhea/config/schema_help.h"
#include "rhea/core/error.h"
#include "rhea/core/model_address.h"

#include <algorithm>
#include <array>

namespace rhea {

void PredictConfig::declare(KeyTable& keys) {
  keys.section("predict", "Applying a model to a file");
  keys.add("model", &model,
           "required: a run, an adapter, a Hugging Face folder, a GGUF file, a hub name, or an OpenAI-compatible ADDRESS#NAME");
  keys.add("output", &output, "required: a new .xlsx, .tsv, .jsonl or .csv file, which gets the rows with their responses");
  keys.add("column", &column, "the name of the response column; by default, a table run has its output columns instead");
  keys.add("confidence", &confidence, "add each response's probability of being right; auto: for a table run",
           one_of({"auto", "true", "false"}));
  keys.add("per_file", &per_file, "a whole text file is one prompt, with its name in the column file; false: each line is one");
  keys.add("schema", &schema, std::string(kSchemaHelp));
  keys.add("system", &system, "the system prompt of rows without one; empty: that of the model's fine-tuning or chat template");
  keys.add("max_new_tokens", &max_new_tokens,
           "generate at most this many tokens per row; if not given, a table model has about twice its longest training response",
           at_least(1));
  keys.set_dependent_defaults(
      {.resolve = [this](KeyTable& table) { has_given_limit = table.is_given("predict.max_new_tokens"); }});
  keys.add("temperature", &temperature, "0: greedy decoding; above 0: sample, with the model's recommended top_k and top_p",
           between(0, 100));
  keys.add("seed", &seed, "row i samples with this seed + i", at_least(0));
  keys.add("batch_size", &batch_size,
           "sequences that run at once, or requests to a hosted model; a larger batch is faster and takes more memory",
           between(1, 4096));
  keys.add("timeout_seconds", &timeout_seconds, "longest wait for a hosted model, after which a request is repeated once",
           between(1, 86400));
  keys.add("extra_body", &extra_body,
           R"(further members of each request to a hosted model, as in {"reasoning_effort": "low"}; null removes a member)");
  keys.add("dtype", &dtype,
           "precision of activations and matmuls; auto: on a CPU int16 if that is faster, else float32; the fastest on "
           "a GPU",
           one_of({"auto", "float32", "bfloat16", "int16", "int8"}));
  keys.add("device", &device, "where to compute; auto uses a GPU if there is one", one_of({"auto", "cpu", "cuda"}));

  keys.section("dataset", "The rows to answer");
  keys.add("path", &paths,
           "required: files, folders or patterns of any format that finetune reads, or pictures; a line of text is a prompt");
  keys.add("subset", &subset, "the subset of a Hugging Face dataset, or the sheet of an .xlsx file; empty: the default");
  keys.add("split", &split, "the split of a Hugging Face dataset, such as test; empty: train, if the dataset has splits");
  keys.add("inputs", &inputs, "the columns that make the prompt, as in subject,body; empty: those of the model's fine-tuning");
  keys.add("read_pictures", &read_pictures, std::string(kReadPicturesHelp));
  keys.add("picture_folder", &picture_folder, std::string(kPictureFolderHelp));
  keys.add("constrain_copies", &constrain_copies, std::string(kConstrainCopiesHelp));
  keys.add("column_map", &column_map,
           "FIELD=COLUMN pairs, as in prompt=text; empty: those of the model's fine-tuning if the rows have them, else detected");
}

void check(const PredictConfig& config) {
  if (config.model.empty()) {
    fail_usage("predict.model is not set: name a run's folder (predict.model=outputs/mine) or another model");
  }
  if (config.timeout_seconds != PredictConfig().timeout_seconds && !is_model_address(config.model)) {
    fail_usage("predict.timeout_seconds is for a hosted model: leave it out");
  }
  if (!config.extra_body.empty() && !is_model_address(config.model)) {
    fail_usage("predict.extra_body is for a hosted model: leave it out");
  }
  if (config.paths.empty()) {
    fail_usage("dataset.path is not set: name the rows to answer (dataset.path=questions.csv)");
  }
  if (!config.inputs.empty() && !config.column_map.empty()) {
    fail_usage("dataset.inputs and dataset.column_map both choose the prompt: give only one of them");
  }
  const auto is_extension = [&config](const char* extension) { return config.output.ends_with(extension); };
  if (std::ranges::none_of(std::array{".xlsx", ".tsv", ".jsonl", ".csv"}, is_extension)) {
    fail_usage("name a new .xlsx, .tsv, .jsonl or .csv file for the responses, as in --output answers.jsonl (predict.output)");
  }
  if (config.column.empty()) {
    fail_usage("predict.column is empty: name the response column");
  }
}

}  // namespace rhea
