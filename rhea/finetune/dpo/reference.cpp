#include "rhea/finetune/dpo/reference.h"

#include "rhea/config/recipes/dpo_config.h"
#include "rhea/core/clock.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/dpo/pair_batch.h"
#include "rhea/finetune/frozen_model.h"
#include "rhea/parallel/lockstep.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/run/bookkeeping.h"
#include "rhea/train/run/first_rank.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <array>
#include <limits>
#include <unordered_set>

namespace rhea {
namespace {

using SequenceKeys = std::unordered_set<std::uint64_t>;

struct PairRow {
  Batch batch;
  std::vector<PackedSequence> sequences;

  // A value's rounding depends on the other sequences of its row, so the cache is keyed by all of them.
  [[nodiscard]] std::uint64_t cache_key(std::uint64_t index) const {
    Xxh64 hash;
    for (const PackedSequence& sequence : sequences) {
      hash.update(&sequence.key, sizeof(sequence.key));
    }
    hash.update(&index, sizeof(index));
    return hash.digest();
  }
};

// The rows of all ranks, one at a time.
DataLoaderOptions single_rows(const DataLoader& loader) {
  DataLoaderOptions options = loader.options();
  options.world = options.microbatches = options.local_batch_size = 1;
  options.rank = 0;
  return options;
}

std::unique_ptr<DataLoader> first_epoch(const DataLoader& loader) {
  DataLoaderOptions options = single_rows(loader);
  options.epochs = 1;
  options.weights = {};
  return std::make_unique<DataLoader>(loader.corpora(), options);
}

std::optional<PairRow> next_pair_row(DataLoader& rows) {
  auto step = rows.next_step();
  if (!step) {
    return std::nullopt;
  }
  std::vector<PackedSequence> sequences = find_sequences(to_microbatch(step->front(), at::kCPU));
  return PairRow{.batch = std::move(step->front()), .sequences = std::move(sequences)};
}

void add_sequence_keys(DataLoader& rows, SequenceKeys& keys, std::int64_t most = std::numeric_limits<std::int64_t>::max()) {
  for (std::optional<PairRow> row; most > 0 && (row = next_pair_row(rows)); --most) {
    for (const PackedSequence& sequence : row->sequences) {
      keys.insert(sequence.key);
    }
  }
}

// A short run on a large dataset sees only a few of its pairs.
SequenceKeys needed_sequences(const RunContext& run) {
  const DataLoader& loader = run.state.loader;
  const auto epoch = first_epoch(loader);
  const std::int64_t steps = run.budget.steps - run.state.progress.step;
  SequenceKeys keys;
  if (steps > epoch->steps_left().value_or(0) / loader.global_batch_size()) {
    add_sequence_keys(*epoch, keys);
  } else {
    DataLoader upcoming(loader.corpora(), single_rows(loader));
    upcoming.seek(loader.position());
    add_sequence_keys(upcoming, keys, steps * loader.global_batch_size());
  }
  if (run.validation != nullptr) {
    add_sequence_keys(*first_epoch(*run.validation), keys);
  }
  return keys;
}

// The probe covers what the files do not say: GGUF metadata, an adapter's scale, quantization on load, and the kernels.
std::filesystem::path reference_cache_file(const DpoConfig& config, const Pretrained& base, const Provenance& plan,
                                           Model& model) {
  constexpr std::int64_t kProbeTokens = 64, kStride = 257;
  const at::Tensor ids = at::arange(std::min(kProbeTokens, config.training.seq_len), at::kLong).unsqueeze(0).to(model.device());
  const at::Tensor tokens = ids.mul(kStride).remainder(model.shape().vocab_size);
  at::Tensor probe;
  run_in_lockstep(std::array{&model},
                  [&] { probe = model.token_logprobs({.tokens = tokens, .document_starts = {}}, tokens).cpu().contiguous(); });
  std::string identity =
      fmt::format("{} {} {} {} {} {}", plan.base_fingerprint, plan.data_fingerprint, config.training.mixed_precision_param,
                  config.training.seq_len, config.training.share_prefixes, base.config.empty() ? "" : read_file(base.config));
  for (const std::int32_t token : plan.trained_tokens) {
    identity += fmt::format(" {}", token);
  }
  identity.append(static_cast<const char*>(probe.const_data_ptr()), probe.nbytes());
  return std::filesystem::path(config.dataset.cache_folder) / fmt::format("reference-{:016x}.logprobs", xxh64(identity));
}

// Every rank walks the same rows and ends with all values. Rows that the cache lacks are computed in turns.
class ReferencePass {
 public:
  ReferencePass(Model& model, const World& world, std::filesystem::path file, SequenceKeys needed)
      : model_(&model),
        ranks_(&world.group()),
        file_(std::move(file)),
        missing_(std::move(needed)),
        total_(std::ssize(missing_)) {
    cache_ = parse_logprobs(on_first_rank(world, [this] { return std::filesystem::exists(file_) ? read_file(file_) : ""; }));
  }

  // Returns false if a signal came.
  bool add_rows(DataLoader& rows) {
    for (std::optional<PairRow> row; !missing_.empty() && (row = next_pair_row(rows));) {
      Wanted wanted{.row = std::move(*row)};
      for (std::size_t i = 0; i < wanted.row.sequences.size(); ++i) {
        if (missing_.erase(wanted.row.sequences[i].key) > 0) {
          wanted.indices.push_back(i);
        }
      }
      if (wanted.indices.empty() || take_from_cache(wanted)) {
        continue;
      }
      pending_.push_back(std::move(wanted));
      if (std::ssize(pending_) == ranks_->size() && !compute_pending()) {
        return false;
      }
    }
    return pending_.empty() || compute_pending();
  }

  LogprobTable finish() {
    save();
    log_info("reference log-probs of {} sequences: {} computed, {} from {}", with_thousands(std::ssize(logprobs_)),
             with_thousands(computed_), with_thousands(std::ssize(logprobs_) - computed_), file_.string());
    return std::move(logprobs_);
  }

 private:
  struct Wanted {
    PairRow row;
    std::vector<std::size_t> indices = {};  // of its sequences
  };

  bool take_from_cache(const Wanted& wanted) {
    if (!cache_.contains(wanted.row.cache_key(0))) {
      return false;
    }
    for (const std::size_t i : wanted.indices) {
      logprobs_.emplace(wanted.row.sequences[i].key, cache_.at(wanted.row.cache_key(i)));
    }
    return true;
  }

  bool compute_pending() {
    const at::Tensor sums = pending_logprobs();
    const auto values = sums.accessor<double, 2>();
    for (std::int64_t rank = 0; rank < std::ssize(pending_); ++rank) {
      const Wanted& wanted = pending_[rank];
      for (std::int64_t i = 0; i < std::ssize(wanted.row.sequences); ++i) {
        cache_[wanted.row.cache_key(i)] = values[rank][i];
      }
      take_from_cache(wanted);
      computed_ += std::ssize(wanted.indices);
    }
    pending_.clear();
    constexpr double kSecondsPerSave = 15;
    if (monotonic_seconds() - saved_at_ > kSecondsPerSave) {
      save();
      log_info("reference log-probs: {:.0f} %", percent(std::ssize(logprobs_), total_));
    }
    return !stop_requested_anywhere(*ranks_);
  }

  // Returns [pending rows, most sequences of a row], of which each rank computes one row.
  at::Tensor pending_logprobs() {
    std::int64_t most = 0;
    for (const Wanted& wanted : pending_) {
      most = std::max<std::int64_t>(most, std::ssize(wanted.row.sequences));
    }
    at::Tensor sums = at::zeros({std::ssize(pending_), most}, at::kDouble);
    run_in_lockstep(std::array{model_}, [&] {
      if (ranks_->rank() < std::ssize(pending_)) {
        const PairRow& row = pending_[ranks_->rank()].row;
        const Microbatch batch = to_microbatch(row.batch, model_->device());
        const at::Tensor own = sum_by_sequence(model_->token_logprobs(batch.inputs, batch.labels), row.sequences);
        sums[ranks_->rank()].narrow(0, 0, own.size(0)).copy_(own);
      }
    });
    ranks_->all_reduce(sums, ReduceOp::kSum);
    return sums;
  }

  void save() {
    if (ranks_->rank() == 0 && computed_ > 0) {
      write_file_atomically(file_, serialize_logprobs(cache_));
    }
    saved_at_ = monotonic_seconds();
  }

  Model* model_;
  ProcessGroup* ranks_;
  std::filesystem::path file_;
  SequenceKeys missing_;
  std::int64_t total_, computed_ = 0;
  LogprobTable cache_, logprobs_;  // by PairRow::cache_key(), and by PackedSequence::key
  std::vector<Wanted> pending_;
  double saved_at_ = monotonic_seconds();
};

}  // namespace

LogprobTable compute_reference_logprobs(const DpoConfig& config, const Pretrained& base, const Provenance& plan,
                                        RunContext& run) {
  if (!config.dpo.needs_reference() || run.state.progress.stopped) {
    return {};
  }
  if (config.dpo.is_supervised()) {
    log_info("the loss is DPO plus the cross entropy of the chosen responses. For plain DPO, set dpo.loss=sigmoid in a new run");
  } else if (config.dpo.loss == "sigmoid") {
    log_info("the loss is plain DPO, without the cross entropy of the chosen responses (dpo.loss)");
  }
  const double start = monotonic_seconds();
  const auto model = load_sharded_reference(base, run.state.model, plan.trained_tokens);
  const c10::NoGradGuard no_grad;
  SequenceKeys needed = needed_sequences(run);
  log_info("computing the reference log-probs ({} sequences)", with_thousands(std::ssize(needed)));
  std::filesystem::path file = reference_cache_file(config, base, plan, *model);
  ReferencePass pass(*model, run.world, std::move(file), std::move(needed));
  const bool is_complete = pass.add_rows(*first_epoch(run.state.loader)) &&
                           (run.validation == nullptr || pass.add_rows(*first_epoch(*run.validation)));
  run.state.progress.stopped = !is_complete;
  run.log.exclude(monotonic_seconds() - start);
  return pass.finish();
}

}  // namespace rhea
