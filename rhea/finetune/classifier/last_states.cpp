#include "rhea/finetune/classifier/last_states.h"

#include "rhea/inference/saved_states.h"
#include "rhea/models/model.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/stack.h>
#include <ATen/ops/tensor.h>
#include <c10/util/ScopeExit.h>

#include <algorithm>
#include <deque>

namespace rhea {
namespace {

class StatePasses {
 public:
  StatePasses(Model& model, std::span<const Prompt* const> prompts, std::span<const std::int64_t> depths)
      : model_(&model), prompts_(prompts), depths_(depths), prefixes_(INT32_MAX, /*idle_tokens=*/0) {
    if (model.shape().is_recurrent && !prompts.empty()) {
      shared_length_ = length_of_shared_prefix(*prompts.front(), *prompts.back());
    }
  }

  [[nodiscard]] std::int64_t done() const { return done_; }

  // Runs the next tokens. Returns the states of the prompts that end among them, which may be none.
  at::Tensor run_pass() {
    const Pass pass = schedule();
    const at::Tensor states = forward(pass);
    for (std::size_t i = 0; i < pass.last_tokens.size(); ++i) {
      prefixes_.release(open_.front().slots);
      open_.pop_front();
      ++done_;
    }
    if (!open_.empty() && is_at_unsaved_state(open_.front())) {
      shared_state_ = open_.front().state.clone();
    }
    return states;
  }

 private:
  struct Pass {
    std::vector<std::int32_t> tokens;
    std::vector<std::int32_t> positions;
    std::vector<std::int32_t> sequence_ids;
    std::vector<std::int32_t> last_tokens;  // their places in the pass
  };

  struct OpenPrompt {
    PrefixCache::Path slots;
    RecurrentState state;
  };

  [[nodiscard]] bool is_at_unsaved_state(const OpenPrompt& open) const {
    return std::ssize(open.slots) == shared_length_ && shared_state_.length < shared_length_;
  }

  // Only the last prompt of a pass may be left unfinished. In sorted order, a prompt's last token is never cached.
  Pass schedule() {
    constexpr std::size_t kPassTokens = 512;
    constexpr std::int32_t kMostStates = 32;
    Pass pass;
    for (std::int32_t i = 0; done_ + i < std::ssize(prompts_) && pass.tokens.size() < kPassTokens; ++i) {
      if (model_->shape().is_recurrent && i == kMostStates) {
        break;
      }
      const Prompt& prompt = *prompts_[done_ + i];
      if (i == std::ssize(open_)) {
        open_.push_back({.slots = {}, .state = shared_state_.clone()});
      }
      PrefixCache::Path& slots = open_[i].slots;
      while (slots.size() < prompt.size() && pass.tokens.size() < kPassTokens) {
        if (is_at_unsaved_state(open_[i])) {
          return pass;
        }
        const std::int32_t token = prompt[slots.size()];
        const bool is_unshared = std::ssize(slots) == shared_length_;
        const std::int32_t key = is_unshared ? -1 - static_cast<std::int32_t>(done_ + i) : token;
        if (!prefixes_.reuse(slots, key)) {
          pass.tokens.push_back(token);
          pass.positions.push_back(static_cast<std::int32_t>(slots.size()));
          pass.sequence_ids.push_back(i);
          prefixes_.insert(slots, key);
        }
      }
      if (slots.size() == prompt.size()) {
        pass.last_tokens.push_back(static_cast<std::int32_t>(pass.tokens.size() - 1));
      }
    }
    return pass;
  }

  at::Tensor forward(const Pass& pass) {
    const auto on_device = [this](const std::vector<std::int32_t>& values, at::ScalarType dtype) {
      return ops::to_device(at::tensor(values, dtype), model_->device());
    };
    const at::Tensor last_tokens = on_device(pass.last_tokens, at::kLong);
    std::vector<at::Tensor> states;
    const auto keep_states = [&](std::int64_t part, const at::Tensor& x, const Model::Context& /*context*/,
                                 const Model::Body& next) {
      at::Tensor y = next(x);
      if (std::ranges::count(depths_, part) > 0) {
        states.push_back(y.size(1) == last_tokens.size(0) ? y[0] : y[0].index_select(0, last_tokens));
      }
      return y;
    };
    const auto skip_other_outputs = [&](at::Tensor& /*tokens*/, Model::Context& context) {
      context.output_tokens = pass.last_tokens.empty() ? at::Tensor() : last_tokens;
    };
    model_->hooks().push_back({.before_forward = skip_other_outputs, .part = keep_states});
    const auto unhook = c10::make_scope_exit([this] { model_->hooks().pop_back(); });
    std::vector<std::span<const std::int32_t>> slots;
    std::vector<RecurrentState*> recurrent;
    for (OpenPrompt& open : open_) {
      slots.emplace_back(open.slots);
      recurrent.push_back(&open.state);
    }
    kv_cache_.use_states(std::move(recurrent));
    model_->hidden_states_cached({.tokens = on_device(pass.tokens, at::kLong).unsqueeze(0),
                                  .document_starts = {},
                                  .positions = on_device(pass.positions, at::kInt).unsqueeze(0),
                                  .sequence_ids = on_device(pass.sequence_ids, at::kInt).unsqueeze(0)},
                                 kv_cache_, slots);
    return at::stack(states, 1).to(at::kCPU, at::kFloat);
  }

  Model* model_;
  std::span<const Prompt* const> prompts_;
  std::span<const std::int64_t> depths_;
  PrefixCache prefixes_;
  PagedKvCache kv_cache_;
  std::deque<OpenPrompt> open_;  // from done_ on
  // A recurrent model shares only the prefix of all prompts, after which its state is saved.
  std::int64_t shared_length_ = -1;
  RecurrentState shared_state_;
  std::int64_t done_ = 0;
};

}  // namespace

std::int64_t length_of_shared_prefix(const Prompt& first, const Prompt& last) {
  return static_cast<std::int64_t>(std::min(common_length(first, last), first.size() - 1));
}

void compute_last_states(Model& model, std::span<const Prompt* const> prompts, std::span<const std::int64_t> depths,
                         const OnStates& on_states) {
  StatePasses passes(model, prompts, depths);
  while (passes.done() < std::ssize(prompts)) {
    const at::Tensor states = passes.run_pass();
    on_states(passes.done(), states);
  }
}

}  // namespace rhea
