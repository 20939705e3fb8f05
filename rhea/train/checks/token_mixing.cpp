#include "rhea/train/checks/token_mixing.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/process_group.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/models/decoder.h"
#include "rhea/models/gpt2.h"
#include "rhea/models/probe.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/checks/model_probe.h"
#include "rhea/train/run_folder.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/zeros.h>

#include <algorithm>

namespace rhea {
namespace {

// While it lives, no trained parameter is constant. A block that starts from zeros would hide what it mixes.
class VariedConstants {
 public:
  explicit VariedConstants(Model& model) {
    for (const Parameter& parameter : model.parameters()) {
      const at::Tensor values = parameter.kept().detach();
      if (parameter.is_trained() && !values.is_meta() && values.numel() > 0 && values.min().equal(values.max())) {
        constants_.emplace_back(values, values.min());
        values.add_(at::arange(1, values.numel() + 1, values.options().dtype(at::kFloat)).sin().view(values.sizes()), 0.1);
      }
    }
  }
  VariedConstants(const VariedConstants&) = delete;
  VariedConstants& operator=(const VariedConstants&) = delete;
  // NOLINTNEXTLINE(bugprone-exception-escape): filling allocates nothing
  ~VariedConstants() {
    for (const auto& [values, constant] : constants_) {
      values.fill_(constant);
    }
  }

 private:
  std::vector<std::pair<at::Tensor, at::Tensor>> constants_;
};

// Replaces the tokens on either side of `cut`, and looks for a change on the other.
TokenMixing compare_passes(Model& model, const Layout& layout, std::int64_t length, std::int64_t cut) {
  constexpr double kRounding = 1e-4;
  const std::vector<at::Tensor> rows = random_tokens(3 * length, model.shape().vocab_size).chunk(3, 1);
  const at::Tensor labels = ops::to_device(rows[2].contiguous(), model.device());
  const auto logprobs = [&](int first, int second, const at::Tensor& starts) {
    const at::Tensor tokens = at::cat({rows[first].slice(1, 0, cut), rows[second].slice(1, cut)}, 1);
    const ModelInputs inputs{.tokens = ops::to_device(tokens, model.device()),
                             .document_starts = starts.defined() ? ops::to_device(starts, model.device()) : starts};
    return run_one_pass(layout, [&] { return model.token_logprobs(inputs, labels).cpu().contiguous(); });
  };
  const auto differ = [](const at::Tensor& a, const at::Tensor& b, std::int64_t begin, std::int64_t end) {
    return a.sub(b).slice(1, begin, end).abs().max().item<double>() > kRounding;
  };
  const at::Tensor starts = at::zeros({1, length}, at::kInt);
  starts.slice(1, cut).fill_(cut);
  const at::Tensor whole = logprobs(0, 0, {});
  const bool is_random = differ(whole, logprobs(0, 0, {}), 0, length);  // then a difference shows nothing
  const bool sees_later = differ(whole, logprobs(0, 1, {}), 0, cut);
  const at::Tensor packed = logprobs(0, 0, starts);
  const bool crosses = differ(packed, logprobs(1, 0, starts), cut, length);
  return {.sees_later_tokens = sees_later && !is_random, .crosses_documents = crosses && !is_random};
}

// A block that works on chunks of tokens, of any size, has one that lies across one of two neighboring cuts.
TokenMixing compare_at_two_cuts(Model& model, const Layout& layout) {
  constexpr std::int64_t kHalf = 16;
  const std::int64_t half = std::min(kHalf, model.shape().max_seq_len / 2);
  const TokenMixing one = compare_passes(model, layout, 2 * half, half);
  const TokenMixing other = compare_passes(model, layout, 2 * half, std::max<std::int64_t>(half - 1, 1));
  return {.sees_later_tokens = one.sees_later_tokens || other.sees_later_tokens,
          .crosses_documents = one.crosses_documents || other.crosses_documents};
}

// A recipe's code that fails outside its loop must not cost the run.
TokenMixing probe_mixing(Model& model, const Layout& layout) {
  try {
    if (layout.exchange) {
      layout.exchange->build_units();  // in the dtype of training
    }
    const VariedConstants varied(model);
    const InFp32 in_fp32(model);
    const TokenMixing mixing = compare_at_two_cuts(model, layout);
    if (!layout.is_sharded() && !mixing.sees_later_tokens) {
      check_kv_cache(model);
    }
    return mixing;
  } catch (const std::exception& error) {
    layout.ranks->require_all();
    log_info("not checked: which tokens the model lets a position see. It fails on a short sequence: {}", reason_of(error));
    return {};
  }
}

}  // namespace

TokenMixing find_token_mixing(Model& model, const Layout& layout) {
  const bool is_built_in = typeid(model) == typeid(Decoder) || typeid(model) == typeid(Gpt2);
  if (is_built_in && model.hooks().size() <= count_hooks(layout)) {
    return {};
  }
  const TokenMixing own = probe_mixing(model, layout);
  if (layout.exchange) {
    layout.exchange->reshard();  // the varied weights
  }
  const auto on_any_rank = [&layout](bool holds) {
    return all_reduce(*layout.ranks, std::int64_t{holds ? 1 : 0}, ReduceOp::kMax) > 0;
  };
  const TokenMixing mixing{.sees_later_tokens = on_any_rank(own.sees_later_tokens),
                           .crosses_documents = on_any_rank(own.crosses_documents)};
  if (mixing.crosses_documents || (layout.is_sharded() && !model.supports_positions())) {
    model.use_full_passes();
  }
  return mixing;
}

void unpack_sequences(DataLoader& training, DataLoader* validation, const RunFolder& folder) {
  const DataLoaderOptions& options = training.options();
  if (!options.document_mask) {
    return;
  }
  if (options.packing != Packing::kNone && folder.start().resumes &&
      folder.saved_position().stream == training.position().stream) {
    warn_about("recipe", "the model mixes tokens across documents, but this run began with packed sequences, and keeps them");
    return;
  }
  log_info("the model mixes tokens across documents, so each sequence holds one document. model.document_mask=false packs them");
  training.unpack();
  if (validation != nullptr) {
    validation->unpack();
  }
}

}  // namespace rhea
