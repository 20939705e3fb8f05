#include "rhea/finetune/tokens/added_tokens.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/response_format.h"
#include "rhea/chat/thinking.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/pretrained/vocabulary/edit_tokenizer.h"
#include "rhea/pretrained/vocabulary/grow_vocabulary.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/train/build.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Returns what the tokenizer lacks. A text that is a token of its merges already would be cut out of every word that has it.
std::vector<std::string> new_tokens(const std::vector<std::string>& wanted, const Tokenizer& tokenizer) {
  std::vector<std::string> tokens;
  for (const std::string& text : wanted) {
    if (trimmed(text).empty() || to_valid_text(text) != text) {
      fail_usage("model.add_tokens: {:?} is empty or not UTF-8", text);
    }
    const auto id = tokenizer.id_of(text);
    if (id && !tokenizer.is_added(*id)) {
      fail_usage("model.add_tokens: the vocabulary has {:?} already. Leave it out, or name it in adapter.train_tokens", text);
    }
    if (!id && std::ranges::count(tokens, text) == 0) {
      tokens.push_back(text);
    }
  }
  return tokens;
}

// Returns a text that has each token which the template writes: by its name, by a variable, or put together from pieces.
std::string markup_of_template(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  const ChatTemplate chat = find_chat_template(dataset.chat_template, tokenizer.file(), "dataset.chat_template");
  const ChatInput input{.messages = {},
                        .variables = special_token_variables(tokenizer, tokenizer.file()),
                        .now = parse_chat_date(dataset.chat_date)};
  std::string markup = chat.source();
  if (chat.tool_use() != nullptr) {
    markup += chat.tool_use()->source();
  }
  for (const auto& [name, value] : input.variables) {
    markup += value.is_string() ? *value.string() : "";
  }
  if (const std::optional<ProbeTurn> turn = probe_turn(chat, input)) {
    markup += turn->finished.text + turn->prompt;
  }
  return markup;
}

}  // namespace

void add_configured_tokens(const FinetuneConfig& config, Pretrained& base) {
  if (config.model.add_tokens.empty() || base.tokenizer.empty()) {
    return;
  }
  const auto tokenizer = load_tokenizer(base.tokenizer);
  const std::vector<std::string> tokens = new_tokens(config.model.add_tokens, *tokenizer);
  if (tokens.empty()) {
    return;
  }
  if (!base.adapter.empty()) {
    fail_usage(
        "model.add_tokens: model.path already has an adapter, which keeps its own tokens. Merge it first with rhea export");
  }
  if (!can_edit_tokenizer(base) || !config.tokenizer.path.empty()) {
    fail_usage("model.add_tokens needs a model with a tokenizer.json or a GGUF file, and no tokenizer.path");
  }
  add_to_tokenizer(base, tokens, config.dataset.cache_folder);
  grow_vocabulary(base, tokenizer->vocab_size() + std::ssize(tokens));
}

UsedTokens find_added_tokens(const Dataset& dataset, const Tokenizer& tokenizer) {
  std::vector<std::uint8_t> is_added(tokenizer.vocab_size());
  for (std::int32_t id = 0; id < std::ssize(is_added); ++id) {
    is_added[id] = tokenizer.is_added(id) ? 1 : 0;
  }
  UsedTokens used;
  for (const auto& corpus : dataset.corpora) {
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      const auto collect = [&, targets = corpus->targets(document)](const auto& ids) {
        for (std::int64_t i = 0; i < std::ssize(ids); ++i) {
          if (ids[i] < is_added.size() && is_added[ids[i]] != 0) {
            (targets[i] ? used.targets : used.all).insert(static_cast<std::int32_t>(ids[i]));
          }
        }
      };
      std::visit(collect, corpus->tokens(document).ids());
    }
  }
  used.all.insert(used.targets.begin(), used.targets.end());
  return used;
}

void keep_response_tokens(const FinetuneConfig& config, const UsedTokens& used, const Tokenizer& tokenizer, Pretrained& base,
                          bool resumes) {
  const DatasetConfig dataset = resolve_format(config.dataset);
  if (dataset.format == "text") {
    return;
  }
  const std::string markup = uses_chat_template(dataset) ? markup_of_template(dataset, tokenizer) : "";
  std::vector<std::string> tokens;
  for (const std::int32_t id : used.targets) {
    const bool has_role = std::ranges::count(base.end_tokens, id) > 0 || id == tokenizer.bos_id() || id == tokenizer.eos_id() ||
                          id == tokenizer.unknown_id() || markup.find(tokenizer.token(id)) != std::string::npos;
    if (!has_role && is_hidden_token(tokenizer, id, ResponseFormat::common(), /*parses_thoughts=*/true, /*parses_calls=*/true)) {
      tokens.emplace_back(tokenizer.token(id));
    }
  }
  if (tokens.empty()) {
    return;
  }
  if (!can_edit_tokenizer(base)) {
    if (resumes) {
      return;  // an earlier version has begun this run
    }
    fail_usage("the responses hold the special tokens {}, which a model without a tokenizer.json cannot write. Remove them",
               tokens);
  }
  unmark_special_tokens(base, tokens, config.dataset.cache_folder);
  log_info(
      "the responses hold the special tokens {}. They become ordinary ones in the results, so that generated text keeps them",
      tokens);
}

}  // namespace rhea
