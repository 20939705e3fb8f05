#include "rhea/pretrained/hf/config_keys.h"

#include "rhea/pretrained/unknown_keys.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include <fmt/ranges.h>

namespace rhea {
namespace {

constexpr std::int64_t kLargestCount = std::int64_t{1} << 24;  // more than any model has; products of two fit

constexpr std::string_view kHarmless =
    " architectures attention_dropout attn_pdrop auto_map begin_suppress_tokens bos_token_id cache_implementation "
    "chunk_size_feed_forward decoder_start_token_id diversity_penalty do_sample dtype early_stopping embd_pdrop "
    "eos_token_id finetuning_task gradient_checkpointing id2label initializer_factor initializer_range is_decoder "
    "is_llama_config label2id length_penalty max_length max_window_layers min_length model_name model_type n_ctx "
    "no_repeat_ngram_size num_beams num_labels num_return_sequences output_attentions output_hidden_states "
    "output_past output_scores pad_token_id prefix pretraining_tp problem_type reorder_and_upcast_attn "
    "repetition_penalty resid_pdrop return_dict return_dict_in_generate sep_token_id suppress_tokens "
    "task_specific_params temperature tokenizer_class top_k top_p torch_dtype torchscript transformers.js_config "
    "transformers_version typical_p use_bfloat16 use_cache ";

}  // namespace

bool is_harmless_key(std::string_view name) {
  return name.starts_with('_') || name.starts_with("unsloth") || name.starts_with("summary_") ||
         (name.find(' ') == std::string_view::npos && kHarmless.find(fmt::format(" {} ", name)) != std::string_view::npos);
}

std::optional<JsonView> ConfigKeys::find(std::string_view name) {
  known_.emplace(name);
  auto found = object_.find(name);
  return found && !found->is_null() ? std::move(found) : std::nullopt;
}

bool ConfigKeys::is_null(std::string_view name) {
  known_.emplace(name);
  const auto found = object_.find(name);
  return found && found->is_null();
}

JsonView ConfigKeys::required(std::string_view name) {
  known_.emplace(name);
  return object_[name];
}

void ConfigKeys::ignore(const std::vector<std::string_view>& prefixes) {
  for (const std::string_view name : object_.names()) {
    if (std::ranges::any_of(prefixes, [name](std::string_view prefix) { return name.starts_with(prefix); })) {
      known_.emplace(name);
    }
  }
}

std::int64_t ConfigKeys::count(std::string_view name, std::int64_t otherwise, std::int64_t least) {
  const auto found = find(name);
  return found ? found->integer(least, kLargestCount) : otherwise;
}

double ConfigKeys::positive(std::string_view name, std::optional<double> otherwise) {
  const auto found = find(name);
  if (!found && otherwise) {
    return *otherwise;
  }
  const JsonView value = found ? *found : object_[name];
  if (!(value.number() > 0)) {
    value.refuse("expected a number above 0");
  }
  return value.number();
}

bool ConfigKeys::boolean(std::string_view name, bool otherwise) {
  const auto found = find(name);
  return found ? found->boolean() : otherwise;
}

std::string ConfigKeys::string(std::string_view name, std::string_view otherwise) {
  const auto found = find(name);
  return std::string(found ? found->string() : otherwise);
}

void ConfigKeys::expect(std::string_view name, std::string_view json) {
  const auto found = find(name);
  if (found && found->to_json() != json) {
    found->refuse("{} is not supported, only {}", found->to_json(), json);
  }
}

void ConfigKeys::refuse_others(bool (*is_harmless)(std::string_view)) const {
  std::vector<std::string_view> others;
  for (const auto& [name, value] : object_.fields()) {
    if (!value.is_null() && !known_.contains(name) && !is_harmless(name)) {
      others.push_back(name);
    }
  }
  if (others.empty()) {
    return;
  }
  const std::string keys = fmt::format("{}", fmt::join(others, ", "));
  if (object_.file() == kTrialConfigName) {
    object_.refuse("this family has no setting {}", keys);
  }
  report_unknown_keys(fmt::format("{}: {}", object_.file(), object_.key().empty() ? "top level" : object_.key()), keys);
}

}  // namespace rhea
