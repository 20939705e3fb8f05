#include "rhea/finetune/chat_tokens.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/token_files/token_corpus.h"
#include "rhea/finetune/tokens/added_tokens.h"
#include "rhea/peft/trainable_tokens.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/train/build.h"

#include <ATen/ops/full.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <set>

namespace rhea {
namespace {

std::set<std::int32_t> find_untrained(const Pretrained& base, Model& shapes, const std::set<std::int32_t>& ids,
                                      bool only_in_head = false) {
  std::vector<std::int32_t> candidates(ids.begin(), ids.end());
  std::erase_if(candidates, [&shapes](std::int32_t id) { return id >= shapes.shape().vocab_size; });
  std::set<std::int32_t> untrained;
  const std::vector<Parameter*> matrices = token_matrices(shapes);
  for (const Parameter* matrix : std::span(matrices).last(only_in_head ? 1 : matrices.size())) {
    if (candidates.empty() || std::ranges::count(base.weights->names(), matrix->name) == 0) {
      continue;  // load_weights() reports missing and misshapen tensors
    }
    if (const ops::Weight weight = base.weights->load(matrix->name); weight.rows() == shapes.shape().vocab_size) {
      std::ranges::copy(untrained_tokens(weight, candidates), std::inserter(untrained, untrained.end()));
    }
  }
  return untrained;
}

// In the head, such a token is nearly equal to all other unused ones, which would be sampled in its place.
std::set<std::int32_t> find_untrained_stops(const Pretrained& base, Model& shapes, std::set<std::int32_t> targets) {
  std::erase_if(targets, [&base](std::int32_t id) { return std::ranges::count(base.end_tokens, id) == 0; });
  return find_untrained(base, shapes, targets, /*only_in_head=*/true);
}

std::set<std::int32_t> named_tokens(const std::vector<std::string>& names, const Tokenizer& tokenizer, std::int64_t vocab_size) {
  std::set<std::int32_t> ids;
  for (const std::string& name : names) {
    const auto id = tokenizer.id_of(name);
    if (!id || *id >= vocab_size) {
      fail_usage("adapter.train_tokens: the model has no token {:?}. To add it, list it in model.add_tokens", name);
    }
    ids.insert(*id);
  }
  return ids;
}

std::string listed_tokens(const std::set<std::int32_t>& ids, const Tokenizer& tokenizer) {
  std::vector<std::string> shown;
  std::ranges::transform(ids, std::back_inserter(shown),
                         [&tokenizer](std::int32_t id) { return printable(tokenizer.token(id)); });
  return fmt::to_string(fmt::join(shown, ", "));
}

void log_trained_tokens(const std::set<std::int32_t>& ids, const Tokenizer& tokenizer, bool are_untrained) {
  if (!ids.empty()) {
    log_info("training the {}embeddings of {} (adapter.train_tokens)", are_untrained ? "untrained " : "",
             listed_tokens(ids, tokenizer));
  }
}

void check_tokens_outside_adapter(const Pretrained& base, UsedTokens used, const Tokenizer& tokenizer) {
  for (const std::int32_t id : adapted_tokens(base.adapter)) {
    used.all.erase(id);
  }
  const auto shapes = build_model(base);
  const std::set<std::int32_t> ids = find_untrained(base, *shapes, used.all);
  std::erase_if(used.targets, [&ids](std::int32_t id) { return !ids.contains(id); });
  if (const std::set<std::int32_t> stops = find_untrained_stops(base, *shapes, used.targets); !stops.empty()) {
    fail_usage(
        "the model would not learn to stop: the embedding of {} is untrained, and the adapter of model.path keeps its own "
        "tokens. Merge it first with rhea export",
        listed_tokens(stops, tokenizer));
  }
  if (!ids.empty() && log_rank() == 0) {
    warn_about("training",
               "the embeddings of {} stay untrained, because the adapter of model.path keeps its own tokens. To train them, "
               "merge it first with rhea export",
               listed_tokens(ids, tokenizer));
  }
}

void initialize_stop_tokens(const Parameter& head, const Pretrained& base, std::span<const std::int32_t> tokens) {
  std::vector<std::int32_t> stops = base.end_tokens;
  std::erase_if(stops, [&head](std::int32_t id) { return id >= head.shape.front(); });
  const ops::Weight frozen(head.tensor.cpu(), head.blocks);
  const std::vector<std::int32_t> untrained = untrained_tokens(frozen, stops);
  const auto trained = std::ranges::find_if(stops, [&](std::int32_t id) { return std::ranges::count(untrained, id) == 0; });
  if (trained == stops.end()) {
    return;
  }
  const at::Tensor row = frozen.unpacked_rows(at::full({1}, *trained, at::kLong), at::kFloat)[0];
  for (std::int64_t i = 0; i < std::ssize(tokens); ++i) {
    if (std::ranges::count(untrained, tokens[i]) > 0) {
      head.token_rows->values.detach()[i].copy_(row);
    }
  }
}

}  // namespace

std::vector<std::int32_t> choose_trained_tokens(const FinetuneConfig& config, const Pretrained& base, const Dataset& dataset,
                                                const UsedTokens& used, const Tokenizer& tokenizer) {
  const std::vector<std::string>& names = config.adapter.train_tokens;
  const auto is = [&names](std::string_view word) { return names.size() == 1 && names.front() == word; };
  const bool has_names = !names.empty() && !is("none") && !is("auto");
  if (!base.adapter.empty()) {
    if (has_names) {
      fail_usage(
          "adapter.train_tokens: model.path already has an adapter, which keeps its own tokens. Merge it first with rhea export");
    }
    if (is("auto") && base.weights && !config.adapter.is_none()) {
      check_tokens_outside_adapter(base, used, tokenizer);
    }
    return {};
  }
  const auto shapes = build_model(base);
  const std::int64_t vocab_size = shapes->shape().vocab_size;
  std::set<std::int32_t> ids = named_tokens(config.model.add_tokens, tokenizer, vocab_size);
  for (const std::int32_t id : ids) {
    if (!used.all.contains(id) && !dataset.corpora.empty()) {
      log_warning("model.add_tokens: the data does not have {:?}, so the model will not learn it", tokenizer.token(id));
    }
  }
  if (has_names) {
    ids.merge(named_tokens(names, tokenizer, vocab_size));
  }
  if (base.weights && (has_names || is("auto"))) {
    ids.merge(has_names ? find_untrained_stops(base, *shapes, used.targets) : find_untrained(base, *shapes, used.all));
  }
  log_trained_tokens(ids, tokenizer, /*are_untrained=*/!has_names);
  return {ids.begin(), ids.end()};
}

void train_tokens(Model& model, const Pretrained& base, std::span<const std::int32_t> tokens) {
  if (tokens.empty()) {
    return;
  }
  for (Parameter* matrix : token_matrices(model)) {
    add_token_rows(model, *matrix, tokens);
  }
  initialize_stop_tokens(model.output_weight(), base, tokens);
}

}  // namespace rhea
