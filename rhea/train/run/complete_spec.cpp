#include "rhea/train/run/complete_spec.h"

#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/configured_model.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/training_state.h"

namespace rhea {
namespace {

std::map<std::string, std::int64_t> architecture_of(const ModelShape& shape) {
  return {{"dim", shape.dim},           {"layers", shape.layers},         {"heads", shape.heads},
          {"kv_heads", shape.kv_heads}, {"hidden_dim", shape.hidden_dim}, {"vocab_size", shape.vocab_size}};
}

// The same tensors can be divided into other heads.
void require_same_architecture(const RunSpec& saved, const RunSpec& now, const std::string& folder) {
  for (const auto& [name, size] : now.architecture) {
    if (saved.architecture.contains(name) && saved.architecture.at(name) != size) {
      fail_usage("{} holds a model with {} = {}, but this one has {}: keep its shape, or start anew in another job.dump_folder",
                 folder, name, saved.architecture.at(name), size);
    }
  }
}

// Equal tensors may mean another model: a config.json and a flavor even order the numbers of a head differently.
void require_same_json(const RunSpec& saved, const TrainConfig& config, const std::string& folder) {
  const auto* now = dynamic_cast<const PretrainConfig*>(&config);
  if (now == nullptr || now->model.custom || !saved.settings.contains("model.flavor")) {
    return;
  }
  ModelConfig model;
  read_saved_config(model, saved);
  PretrainConfig before = *now;
  before.model.config = model.config;
  if (configured_model_args(before) != configured_model_args(*now)) {
    fail_usage("{} holds a model with another model.config: keep it, or start anew in another job.dump_folder", folder);
  }
}

// A recipe may have changed [dataset] after parsing it. A fine-tune's plan has derived its table anew.
void drop_stale_decisions(DatasetSpec& data, const TrainConfig& config) {
  if (config.dataset.format == "text" ? data.format == DataFormat::kText : current_spec(config.dataset) != nullptr) {
    return;
  }
  data.forget_files();
  if (config.base_model().empty() || !(is_table(config.dataset) || refines_task(config.dataset))) {
    data.table.reset();
  }
}

void add_row_lengths(const TokenCorpus& corpus, RowLengths& longest) {
  for (std::int64_t row = 0; row < corpus.num_documents(); ++row) {
    const TargetSpan targets = corpus.targets(row);
    std::int64_t end = std::visit([](const auto& ids) -> std::int64_t { return std::ssize(ids); }, corpus.tokens(row).ids());
    while (end > 0 && !targets[end - 1]) {
      --end;
    }
    std::int64_t begin = end;
    while (begin > 0 && targets[begin - 1]) {
      --begin;
    }
    longest.prompt = std::max(longest.prompt, begin);
    longest.response = std::max(longest.response, end - begin);
  }
}

// A run that began without these lengths keeps its decoding.
void measure_rows(DatasetSpec& data, const TrainConfig& config, const DataLoader& loader, bool resumes) {
  if (!is_table(config.dataset)) {
    data.longest = {};
  } else if (!resumes || data.longest.response > 0) {
    for (const auto& corpus : loader.corpora()) {
      add_row_lengths(*corpus, data.longest);
    }
  }
}

}  // namespace

void complete_spec(const RunFolder& folder, const TrainConfig& config, const TrainingState& state) {
  RunSpec& spec = folder.spec();
  drop_stale_decisions(spec.data, config);
  measure_rows(spec.data, config, state.loader, folder.start().resumes);
  if (config.dataset.epochs < 0 && !state.loader.is_streaming()) {
    spec.data.epochs = choose_epochs(config.dataset, state.loader.corpora(), state.loader.options());
  }
  spec.architecture = architecture_of(state.model.shape());
  const StartingPoint& start = folder.start();
  if (const auto saved = start.checkpoints.empty() ? nullptr : find_saved_run(config.job, start.checkpoints.front())) {
    const std::string& source = start.resumes ? config.job.dump_folder : config.checkpoint.initial_load_path;
    require_same_architecture(*saved, spec, source);
    require_same_json(*saved, config, source);
  }
}

}  // namespace rhea
