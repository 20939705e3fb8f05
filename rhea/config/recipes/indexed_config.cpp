#include "rhea/config/recipes/indexed_config.h"

#include "rhea/config/spec/resolve.h"

#include <set>

namespace rhea {
namespace {

// Sections are listed by what they keep, unless they keep nearly all.
bool needs_language_model(const Key& key) {
  const std::set<std::string> sections = {"tokenizer", "dataset", "parallelism"};
  const std::set<std::string> kept = {"dataset.shuffle",
                                      "dataset.epochs",
                                      "dataset.cache_folder",
                                      "parallelism.data_parallel_replicate_degree",
                                      "parallelism.data_parallel_shard_degree",
                                      "parallelism.fsdp_reshard_after_forward"};
  const std::set<std::string> dropped = {"training.seq_len",
                                         "training.max_tokens",
                                         "training.max_flops",
                                         "training.check_memory",
                                         "training.share_prefixes",
                                         "training.merge_microbatches",
                                         "optimizer.loraplus_lr_ratio",
                                         "optimizer.embedding_lr_ratio",
                                         "validation.path",
                                         "validation.split",
                                         "validation.split_by",
                                         "metrics.final_sample_tokens",
                                         "job.recipe"};
  return sections.contains(key.section) ? !kept.contains(key.full_name()) : dropped.contains(key.full_name());
}

// Adapter dropout and replay are defined on the loader's sequences, and the rest reads text or scores it.
bool needs_text(const Key& key) {
  const std::set<std::string> kept = {"training.seq_len", "training.check_memory", "optimizer.loraplus_lr_ratio",
                                      "optimizer.embedding_lr_ratio"};
  const std::set<std::string> dropped = {"model.qat",      "model.add_tokens",     "model.image_tokens", "adapter.dropout",
                                         "adapter.replay", "adapter.train_tokens", "result.answers",     "result.answer_tokens"};
  if (key.section == "parallelism" || kept.contains(key.full_name())) {
    return false;
  }
  return needs_language_model(key) || dropped.contains(key.full_name());
}

// To the loader, an example is a document of one token, its index, in a sequence of its own.
void read_indices(DatasetConfig& dataset) {
  dataset.format = "text";
  dataset.packing = "none";
  dataset.document_mask = true;
}

void reword_for_examples(KeyTable& keys) {
  const auto key = [&keys](const char* section, const char* name) -> Key& { return keys.require_key(section, name, ""); };
  key("dataset", "shuffle").help = "shuffle the examples in each epoch; debug.seed decides the order";
  key("dataset", "epochs").help = "stop after this many passes over the examples; 0: no limit";
  key("dataset", "epochs").limits = at_least(0);
  key("dataset", "cache_folder").help = "folder for the hashes and counts of many indices, shared by all runs";
  key("training", "local_batch_size").help = "examples per microbatch on each rank; larger is faster until memory runs out";
  key("training", "global_batch_size").help = "examples per step on all ranks together; -1: one microbatch per rank";
  key("validation", "share").help = "fraction of the examples to hold out; 0: train on all, without validation";
  key("validation", "local_batch_size").help = "examples per batch";
}

}  // namespace

IndexedConfig::IndexedConfig() {
  read_indices(dataset);
  training.seq_len = 1;
  training.mixed_precision_param = "float32";
}

void IndexedConfig::declare(KeyTable& keys) {
  job.declare(keys);
  declare_training(keys);
  keys.remove_if(needs_language_model);
  reword_for_examples(keys);
  Key& precision = keys.require_key("training", "mixed_precision_param", "");
  precision.help = "the model's compute dtype";
  precision.limits = one_of({"float32", "bfloat16", "float16"});
}

IndexedFinetuneConfig::IndexedFinetuneConfig() {
  read_indices(dataset);
  dataset.epochs = 1;
  training.local_batch_size = validation.local_batch_size = 8;
  training.seq_len = 512;
  validation.split_by = ValidationConfig().split_by;
  adapter.train_tokens = {"none"};
  result.answers = 0;
  eval.enable = false;
}

void IndexedFinetuneConfig::declare(KeyTable& keys) {
  job.declare(keys);
  model.declare(keys);
  adapter.declare(keys);
  declare_training(keys);
  result.declare(keys);
  keys.remove_if(needs_text);
  reword_for_examples(keys);
  keys.require_key("training", "seq_len", "").help = "the longest sequence that the recipe gives the model";
  keys.set_dependent_defaults({.resolve = [this](const KeyTable& table) {
    if (adapter.is_none() && !table.is_given("optimizer.lr") && optimizer.lr == dependent_defaults.lora_lr) {
      optimizer.lr = dependent_defaults.full_lr;
    }
    resolve_empty_share(validation);
  }});
}

}  // namespace rhea
