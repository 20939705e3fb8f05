#include "rhea/finetune/stop_tokens.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/find_template.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/train/build.h"

#include <algorithm>
#include <optional>

namespace rhea {
namespace {

using Tokens = std::vector<std::int32_t>;

bool ends_in(const TokenCorpus& corpus, std::int64_t document, const Tokens& end_tokens) {
  Tokens tokens;
  std::visit([&](const auto& ids) { tokens.assign(ids.begin(), ids.end()); }, corpus.tokens(document).ids());
  const TargetSpan targets = corpus.targets(document);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (targets[static_cast<std::int64_t>(i)] && std::find(end_tokens.begin(), end_tokens.end(), tokens[i]) != end_tokens.end()) {
      return true;
    }
  }
  return false;
}

// Among the first ones.
bool any_answer_ends(const TokenCorpus& corpus, const Tokens& end_tokens) {
  constexpr std::int64_t kSample = 200;
  for (std::int64_t document = 0; document < std::min(kSample, corpus.num_documents()); ++document) {
    if (ends_in(corpus, document, end_tokens)) {
      return true;
    }
  }
  return false;
}

}  // namespace

AnswerEnd template_answer_end(const DatasetConfig& config, const Tokenizer& tokenizer) {
  if (!uses_chat_template(resolve_format(config))) {
    return {};
  }
  const ChatTemplate chat = find_chat_template(config.chat_template, tokenizer.file(), "dataset.chat_template");
  return find_answer_end(chat, tokenizer, special_token_variables(tokenizer, tokenizer.file()));
}

void learn_answer_end(Pretrained& base, const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                      bool resumes) {
  const auto learn = [&base](std::optional<std::int32_t> token) {
    if (token && std::ranges::find(base.end_tokens, *token) == base.end_tokens.end()) {
      base.end_tokens.push_back(*token);
    }
  };
  const AnswerEnd end = template_answer_end(config, tokenizer);
  const std::shared_ptr<const ResponseFormat> format = document_scoring(config, tokenizer).format;
  learn(dataset.framing.add_eos ? tokenizer.eos_id() : end.token);
  if (end.token && !dataset.framing.add_eos && !format->call_stop.empty()) {
    const std::optional<std::int32_t> stop = tokenizer.id_of(format->call_stop);
    learn(stop && tokenizer.is_special(*stop) ? stop : std::nullopt);
  }
  const auto has_end = [&base](const auto& corpus) { return any_answer_ends(*corpus, base.end_tokens); };
  const bool has_mark = end.token || end.text.find_first_not_of(" \n") != std::string::npos;
  if (!resumes && format != nullptr && !has_mark && !dataset.corpora.empty() && std::ranges::none_of(dataset.corpora, has_end)) {
    fail_usage(
        "no response ends with a stop token, so the model would not learn to stop. Choose a template that ends its responses{}",
        advise_template(tokenizer, tokenizer.file(), "dataset.chat_template"));
  }
}

}  // namespace rhea
