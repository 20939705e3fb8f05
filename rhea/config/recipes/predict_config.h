// The keys of recipes/predict.cpp.
#pragma once

#include "rhea/config/key_table.h"

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

struct PredictConfig {
  std::string model;
  std::string output;
  std::string column = "response";
  std::string schema;
  std::string system;
  std::int64_t max_new_tokens = 1024;
  double temperature = 0;
  std::int64_t seed = 42;
  std::int64_t batch_size = 32;
  std::string dtype = "auto";
  std::string device = "auto";

  // [dataset]
  std::vector<std::string> paths;
  std::string subset;
  std::string split;
  std::vector<std::string> column_map;
  std::vector<std::string> inputs = {};

  // [predict]
  std::string confidence = "auto";
  bool per_file = false;

  bool constrain_copies = true;  // [dataset]

  bool has_given_limit = false;  // not a key: max_new_tokens was given, and so applies to the rows of a table too

  std::int64_t timeout_seconds = 300;  // [predict]
  std::string extra_body = {};

  std::string picture_folder = {};  // [dataset]
  bool read_pictures = true;

  void declare(KeyTable& keys);
};

// Throws UsageError if the model, the input or the output is missing, or the output is not JSONL, CSV, TSV or .xlsx.
void check(const PredictConfig& config);

}  // namespace rhea
