// The sections that training shares with evaluation and serving, which need no other section of train_config.h.
#pragma once

#include "rhea/config/key_table.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

struct DatasetSpec;

struct DatasetConfig {
  std::vector<std::string> path;
  std::vector<double> weights;
  std::string split;
  std::string format = "text";
  std::string text_key = "text";
  std::string document_start;
  std::vector<std::string> column_map;
  std::string prompt_template = "alpaca";
  std::string chat_template;
  std::string chat_date = "2024-07-26";
  std::string train_on = "assistant";
  std::string packing = "concat";
  std::string overlong = "split";
  bool document_mask = true;  // its key is model.document_mask, as in torchtitan
  std::string add_bos = "auto";
  bool add_eos = true;
  bool shuffle = true;
  std::int64_t epochs = 0;
  std::int64_t prefetch = 4;
  std::string cache_folder = "outputs/cache";
  std::string subset = {};
  std::int64_t small_dataset_epochs = 2;
  std::string thinking = "auto";
  std::string system_prompt = {};
  std::string chat_template_kwargs = {};
  std::string tools = {};
  std::vector<std::string> columns = {};
  std::string weight_column = {};
  bool streaming = false;
  std::int64_t streaming_window_mb = 256;
  std::vector<std::string> inputs = {};
  std::vector<std::string> outputs = {};
  std::string table_schema = {};  // has no key: a trained model's, as JSON; empty: derived from the data
  bool constrain_copies = true;
  std::vector<std::string> output_kinds = {};
  std::string empty_rows = "auto";
  std::shared_ptr<const DatasetSpec> spec = {};  // has no key, and is internal: what parsing has decided about the data
  std::string response_form = "json";
  bool read_pictures = true;
  std::string picture_folder = {};
  std::vector<double> skip_steps = {};  // only pre-training has its key
  void declare(KeyTable& keys);
};

struct ValidationConfig {
  bool enable = false;
  std::vector<std::string> path;
  std::string split;
  double share = 0.01;
  std::int64_t freq = 100;
  std::int64_t steps = -1;
  std::int64_t local_batch_size = 8;
  std::string split_by = "position";
  std::int64_t max_examples = 0;
  double max_overhead = 0.0;
  void declare(KeyTable& keys);
};

// Checks that the values fit together, for a run that needs data. Throws UsageError naming the keys.
void check_dataset(const DatasetConfig& config);
// For recipes that cannot compare two answers: refuses preference data.
void refuse_pairs(const DatasetConfig& config);

}  // namespace rhea
