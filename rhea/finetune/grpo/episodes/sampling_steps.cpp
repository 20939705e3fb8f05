#include "rhea/finetune/grpo/episodes/sampling_steps.h"

#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/bos_eos_framing.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/inference/cache_size.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/parallel/lockstep.h"
#include "rhea/parallel/sharding.h"
#include "rhea/parallel/tensor_parallel.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/train/run/bookkeeping.h"

#include <ATen/ops/empty.h>
#include <c10/util/ScopeExit.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

Batch whole_document(const FramedDocuments& documents, std::int64_t number) {
  const std::int64_t length = documents.length(number) - 1;
  Batch batch{.rows = 1,
              .seq_len = length,
              .tokens = std::vector<std::int64_t>(length),
              .labels = std::vector<std::int64_t>(length),
              .document_starts = {},
              .example_of = std::vector<std::int32_t>(length)};
  documents.copy(number, 0, batch.tokens);
  documents.copy(number, 1, batch.labels);
  batch.valid_labels = length - documents.ignore_non_targets(number, 1, batch.labels);
  documents.add_example(number, batch, 0, length);
  return batch;
}

// Returns the document that a sequence has the beginning of; nothing if it has all of it. A sequence does not name its corpus.
std::optional<Batch> truncated_document(const DataLoader& loader, const Batch& batch, std::int64_t row) {
  const std::int32_t example = batch.example_of[((row + 1) * batch.seq_len) - 1];
  if (example < 0 || loader.options().overlong != Overlong::kTruncate) {
    return std::nullopt;
  }
  const std::int64_t number = batch.examples[example].document;
  const auto tokens = std::span(batch.tokens).subspan(row * batch.seq_len, batch.seq_len);
  DataLoaderOptions all = loader.options();
  all.split = Split::kAll;
  for (const auto& corpus : loader.corpora()) {
    if (number >= corpus->num_documents()) {
      continue;
    }
    Batch whole = whole_document(FramedDocuments(corpus, all), number);
    if (whole.seq_len > batch.seq_len && std::ranges::equal(tokens, std::span(whole.tokens).first(batch.seq_len))) {
      whole.examples.front().corpus = batch.examples[example].corpus;
      return whole;
    }
  }
  return std::nullopt;
}

// Only FSDP's shards are gathered, so the tensor-parallel groups decode without waiting for each other.
void with_tensor_parallel_decoding(Model& model, const Layout& layout, const std::function<void()>& decode) {
  layout.full_weights->release();
  layout.exchange->gather_all();
  model.replace_head_matmul(gathering_head_matmul(model, *layout.tensor));
  const auto restore = c10::make_scope_exit([&model] { model.replace_head_matmul(nullptr); });
  decode();
  layout.exchange->reshard();
}

}  // namespace

std::vector<Rollout> prompts_of_step(const RunContext& run, std::span<const Batch> batches, const RolloutOptions& options) {
  const DataLoader& loader = run.state.loader;
  const DataLoaderOptions& split = loader.options();
  const auto read = [&](const Batch& batch, std::int64_t first_group) {
    return read_prompts(to_microbatch(batch, at::kCPU), first_group, run.tokenizer, options);
  };
  std::vector<Rollout> prompts;
  for (std::int64_t i = 0; i < std::ssize(batches); ++i) {
    if (batches[i].rows == 0) {
      continue;  // DataLoader::skip_microbatches()
    }
    const std::int64_t first_group = ((i * split.world) + split.rank) * split.local_batch_size;
    std::ranges::move(read(batches[i], first_group), std::back_inserter(prompts));
    for (std::int64_t row = 0; row < batches[i].rows; ++row) {
      if (const std::optional<Batch> whole = truncated_document(loader, batches[i], row)) {
        std::erase_if(prompts, [group = first_group + row](const Rollout& prompt) { return prompt.group == group; });
        std::ranges::move(read(*whole, first_group + row), std::back_inserter(prompts));
      }
    }
  }
  std::erase_if(prompts, [&split](const Rollout& prompt) { return std::ssize(prompt.prompt_tokens) > split.seq_len; });
  std::ranges::sort(prompts, {}, &Rollout::group);
  return prompts;
}

void with_sampling_model(RunContext& run, const std::function<void(Model&, std::uint64_t seed)>& sample) {
  const std::uint64_t seed =
      stream_key(static_cast<std::uint64_t>(run.config.debug.seed), fmt::format("rollouts of step {}", run.state.progress.step));
  Model& model = run.state.model;
  if (run.layout.tensor != nullptr) {
    with_tensor_parallel_decoding(model, run.layout, [&] { sample(model, seed); });
    return;
  }
  if (model.sharding() == nullptr || model.sharding()->gathers_to_sample) {
    gather_weights(run.layout);
  }
  run_in_lockstep(std::array{&model}, [&] {
    const bool may_round = model.compute_dtype() == at::kFloat && run.config.training.mixed_precision_param != "float32";
    const auto int16 = may_round ? use_scoring_precision(model) : nullptr;
    sample(model, seed);
  });
}

EngineOptions sampling_engine(const RunContext& run, EngineOptions options) {
  if (run.layout.tensor != nullptr && options.cache_tokens == 0) {
    options.cache_tokens = all_reduce(*run.layout.tensor, training_cache_tokens(run.state.model, options), ReduceOp::kMin);
  }
  return options;
}

void score_once_per_group(const Layout& layout, const Reward& reward, std::span<Rollout> batch) {
  if (layout.tensor == nullptr) {
    score_batch(reward, batch);
    return;
  }
  const std::string own = layout.tensor->rank() == 0 ? problem_of([&] { score_batch(reward, batch); }) : "";
  if (const std::string problem = all_gather(*layout.tensor, own).front(); !problem.empty()) {
    fail("{}", problem);
  }
  at::Tensor rewards = at::empty({std::ssize(batch)}, at::kDouble);
  const std::span values(rewards.mutable_data_ptr<double>(), batch.size());
  std::ranges::transform(batch, values.begin(), &Rollout::reward);
  layout.tensor->broadcast(rewards, /*root=*/0);
  for (std::size_t i = 0; i < batch.size(); ++i) {
    batch[i].reward = values[i];
  }
}

std::string problem_of(const std::function<void()>& work) {
  try {
    work();
  } catch (const Error& error) {
    if (error.status() == kExitPeerLost) {
      throw;
    }
    return error.what();
  }
  return {};
}

void stop_on_problem(RunContext& run, const std::string& problem, const DataPosition& position) {
  const std::int64_t failed =
      all_reduce(run.world.group(), std::int64_t{problem.empty() ? -1 : run.world.rank()}, ReduceOp::kMax);
  if (failed < 0) {
    return;
  }
  run.state.loader.seek(position);
  const std::string checkpoint = run.checkpointer.finish(run.state, /*run_is_complete=*/false);
  // Also a barrier: a launcher ends all ranks when the first fails.
  if (all_reduce(run.world.group(), std::int64_t{stop_requested() ? 1 : 0}, ReduceOp::kMax) > 0) {
    throw Stopped(fmt::format("stopped after step {}: the signal has ended the reward function too", run.state.progress.step));
  }
  if (problem.empty()) {
    throw Error(fmt::format("the reward function failed on rank {}", failed), kExitPeerLost);
  }
  fail("{}. {}", problem,
       checkpoint.empty() ? "No checkpoint was written"
                          : fmt::format("Step {} is saved; to continue: rhea resume {}", run.state.progress.step,
                                        shell_word(run.config.job.dump_folder)));
}

}  // namespace rhea
