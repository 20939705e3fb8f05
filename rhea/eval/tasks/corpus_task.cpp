// Examples from tokenized documents: what finetune trains and validates on.
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/split.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/task.h"
#include "rhea/eval/tasks/text_parts.h"

#include <algorithm>
#include <memory>

namespace rhea {
namespace {

using Ids = std::vector<std::int32_t>;

struct CorpusDocument {
  std::shared_ptr<const TokenCorpus> corpus;
  std::int64_t number = 0;

  [[nodiscard]] bool is_text() const { return corpus->targets(number)[0]; }
  [[nodiscard]] Ids tokens() const {
    return std::visit([](const auto& ids) { return Ids(ids.begin(), ids.end()); }, corpus->tokens(number).ids());
  }
};

class ChatDocuments {
 public:
  ChatDocuments(const DataLoaderOptions& options, const Tokenizer& tokenizer)
      : bos_(options.bos_id), eos_(options.eos_id), tokenizer_(&tokenizer) {}

  // Returns the document up to the end of its last response, which begins at score_from. It is empty if it has none.
  [[nodiscard]] Continuation last_response(const CorpusDocument& document) const {
    Ids tokens = document.tokens();
    const TargetSpan targets = document.corpus->targets(document.number);
    std::int64_t end = std::ssize(tokens);
    while (end > 0 && !targets[end - 1]) {
      --end;
    }
    std::int64_t begin = end;
    while (begin > 0 && targets[begin - 1]) {
      --begin;
    }
    const bool adds_eos = eos_ && end == std::ssize(tokens);
    tokens.resize(end);
    if (adds_eos) {
      tokens.push_back(eos_.value_or(0));
    }
    if (bos_) {
      tokens.insert(tokens.begin(), *bos_);
    }
    return {.tokens = std::move(tokens), .score_from = std::max<std::int64_t>(1, begin + (bos_ ? 1 : 0))};
  }

  // Returns the response's tokens up to and including the first end token.
  [[nodiscard]] Ids response(const CorpusDocument& document, const Ids& end_tokens) const {
    const Continuation chat = last_response(document);
    const auto begin = chat.tokens.begin() + std::min<std::int64_t>(chat.score_from, std::ssize(chat.tokens));
    const auto end = std::find_first_of(begin, chat.tokens.end(), end_tokens.begin(), end_tokens.end());
    return {begin, end == chat.tokens.end() ? end : end + 1};
  }

  [[nodiscard]] Example example(const CorpusDocument& document, const Ids& end_tokens) const {
    Continuation chat = last_response(document);
    if (chat.score_from >= std::ssize(chat.tokens)) {
      fail("{}: example {} has no response to evaluate", document.corpus->name(), document.number + 1);
    }
    Example example{.index = document.number,
                    .reference = response_text(*tokenizer_, response(document, end_tokens), end_tokens),
                    .prompt = {chat.tokens.begin(), chat.tokens.begin() + chat.score_from}};
    example.document_hash = document_hash(*document.corpus, document.number);
    example.columns = document.corpus->columns(document.number);
    example.question = last_user_message(*tokenizer_, example.prompt);
    example.scored.push_back(std::move(chat));
    return example;
  }

  // Tells whether an earlier response calls a tool, while the last one does not.
  [[nodiscard]] bool has_only_earlier_calls(const CorpusDocument& document, const Ids& end_tokens) const {
    const Ids tokens = document.tokens();
    const TargetSpan targets = document.corpus->targets(document.number);
    std::vector<Ids> responses;
    for (std::int64_t i = 1; i < std::ssize(tokens); ++i) {
      if (targets[i] && (!targets[i - 1] || responses.empty())) {
        responses.emplace_back();
      }
      if (targets[i] && std::ranges::count(end_tokens, tokens[i]) == 0) {
        responses.back().push_back(tokens[i]);
      }
    }
    const auto calls = [this](const Ids& ids) { return calls_a_tool(response_text(*tokenizer_, ids, {})); };
    return responses.size() > 1 && !calls(responses.back()) && std::ranges::any_of(responses, calls);
  }

 private:
  std::optional<std::int32_t> bos_, eos_;
  const Tokenizer* tokenizer_;
};

std::vector<CorpusDocument> documents_of(const Corpora& corpora, const DataLoaderOptions& options) {
  std::vector<CorpusDocument> documents;
  for (const auto& corpus : corpora) {
    const CorpusSplit part(corpus, options);
    for (std::int64_t number = 0; number < corpus->num_documents(); ++number) {
      if (part.contains(number)) {
        documents.push_back({.corpus = corpus, .number = number});
      }
    }
  }
  if (!options.pairs && !std::ranges::all_of(documents, &CorpusDocument::is_text)) {
    std::erase_if(documents, std::mem_fn(&CorpusDocument::is_text));  // of chats and texts, only the chats have responses
  }
  return documents;
}

// Labels come from all documents, so that a small held-out split still has the full set.
void add_labels(Task& task, const Corpora& corpora, const ChatDocuments& chats, const Tokenizer& tokenizer,
                const ScoringConfig& config) {
  const std::vector<CorpusDocument> all = documents_of(corpora, DataLoaderOptions());
  const auto reference = [&](std::int64_t i) {
    return response_text(tokenizer, chats.response(all[i], task.end_tokens), task.end_tokens);
  };
  for (const auto& [label, i] : find_labels(config, std::ssize(all), reference)) {
    task.labels[label] = chats.response(all[i], task.end_tokens);
  }
  task.kind = task.labels.empty() ? TaskKind::kGeneration : TaskKind::kLabels;
}

// Returns one limit for all examples: a reference's own length would tell the model when to stop.
std::int64_t response_limit(const Task& task, const ScoringConfig& config, const ChatDocuments& chats,
                            const std::vector<CorpusDocument>& documents) {
  if (config.max_new_tokens > 0) {
    return config.max_new_tokens;
  }
  std::int64_t longest = 0;
  if (!task.labels.empty()) {
    for (const auto& [label, tokens] : task.labels) {
      longest = std::max<std::int64_t>(longest, std::ssize(tokens));
    }
    return longest + 2;
  }
  for (const CorpusDocument& document : documents) {
    const Continuation chat = chats.last_response(document);
    longest = std::max<std::int64_t>(longest, std::ssize(chat.tokens) - chat.score_from);
  }
  return longest * 3 / 2 + 8;
}

void warn_of_unscored_calls(const Task& task, const ChatDocuments& chats, const std::vector<CorpusDocument>& documents) {
  const auto has_unscored = [&](const CorpusDocument& document) {
    return chats.has_only_earlier_calls(document, task.end_tokens);
  };
  if (const auto count = std::ranges::count_if(documents, has_unscored); count > 0) {
    log_warning(
        "{}: the tool calls of {} of {} evaluated chats are not scored, because only a chat's last response is. To score a "
        "call, add a copy of its chat that ends with it",
        task.dataset, count, documents.size());
  }
}

enum class TextFraming { kLmEval, kLoader };

Example document_text_example(const CorpusDocument& document, const Tokenizer& tokenizer, const DataLoaderOptions& options,
                              TextFraming framing, std::int64_t context) {
  Ids tokens = document.tokens();
  const std::string text = tokenizer.decode(tokens);
  const bool has_bos = tokens.front() == tokenizer.bos_id();  // as a rendered chat may
  if (framing == TextFraming::kLmEval && !has_bos) {
    return text_example(text, std::move(tokens), tokenizer, context);
  }
  if (framing == TextFraming::kLoader && options.bos_id) {
    tokens.insert(tokens.begin(), *options.bos_id);
  }
  if (framing == TextFraming::kLoader && options.eos_id) {
    tokens.push_back(*options.eos_id);
  }
  return framed_text_example(text, tokens, context);
}

// Returns the chosen document of each pair whose responses differ.
std::vector<CorpusDocument> distinct_pairs(const Corpora& corpora, const DataLoaderOptions& options) {
  const std::vector<CorpusDocument> all = documents_of(corpora, options);
  std::vector<CorpusDocument> chosen;
  for (std::size_t i = 0; i < all.size(); i += 2) {
    if (all[i].tokens() != all[i + 1].tokens()) {
      chosen.push_back(all[i]);
    }
  }
  if (chosen.empty()) {
    fail_usage("{}: both responses are identical in every pair to evaluate on", corpora.front()->name());
  }
  if (const std::size_t identical = all.size() / 2 - chosen.size(); identical > 0) {
    log_info("{} of {} pairs are not evaluated, because both responses are identical", identical, all.size() / 2);
  }
  return chosen;
}

Task preference_task(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                     const ScoringConfig& config, std::vector<std::int32_t> end_tokens) {
  const std::vector<CorpusDocument> all = distinct_pairs(corpora, options);
  std::vector<CorpusDocument> pairs;
  for (const std::int64_t i : sample_indices(std::ssize(all), config.max_examples)) {
    pairs.push_back(all[i]);
  }
  Task task{.kind = TaskKind::kPreference,
            .dataset = corpora.front()->name(),
            .size = std::ssize(pairs),
            .end_tokens = std::move(end_tokens)};
  const ChatDocuments chats(options, tokenizer);
  const std::int64_t limit = response_limit(task, config, chats, pairs);
  task.example = [pairs = std::move(pairs), chats, ends = task.end_tokens, limit](std::int64_t i, std::int64_t /*context*/) {
    Example example = chats.example(pairs[i], ends);
    Example rejected = chats.example({.corpus = pairs[i].corpus, .number = pairs[i].number + 1}, ends);
    example.index /= 2;
    example.choices = {example.reference, rejected.reference};
    example.gold = 0;
    example.max_new_tokens = limit;
    example.scored.push_back(std::move(rejected.scored.front()));
    return example;
  };
  return task;
}

Task task_of_documents(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                       const ScoringConfig& config, std::vector<std::int32_t> end_tokens, TextFraming framing) {
  if (options.pairs) {
    return preference_task(corpora, options, tokenizer, config, std::move(end_tokens));
  }
  const std::vector<CorpusDocument> split = documents_of(corpora, options);
  std::vector<CorpusDocument> documents;
  for (const std::int64_t i : sample_indices(std::ssize(split), config.max_examples)) {
    documents.push_back(split[i]);
  }
  Task task{.dataset = corpora.front()->name(),
            .size = std::ssize(documents),
            .constrain = config.constrain,
            .end_tokens = std::move(end_tokens)};
  if (std::ranges::all_of(split, &CorpusDocument::is_text)) {
    task.example = [documents, &tokenizer, options, framing](std::int64_t i, std::int64_t context) {
      Example example = document_text_example(documents[i], tokenizer, options, framing, context);
      example.index = documents[i].number;
      example.document_hash = document_hash(*documents[i].corpus, documents[i].number);
      return example;
    };
    const auto tokens_of = [&documents](std::int64_t i) { return documents[i].tokens(); };
    return framing == TextFraming::kLmEval ? divide_few_texts(std::move(task), tokens_of, tokenizer) : task;
  }
  const ChatDocuments chats(options, tokenizer);
  add_labels(task, corpora, chats, tokenizer, config);
  warn_of_unscored_calls(task, chats, documents);
  const std::int64_t limit = response_limit(task, config, chats, documents);
  task.example = [documents = std::move(documents), chats, ends = task.end_tokens, limit](std::int64_t i,
                                                                                          std::int64_t /*context*/) {
    Example example = chats.example(documents[i], ends);
    example.max_new_tokens = limit;
    return example;
  };
  return task;
}

}  // namespace

Task corpus_task(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                 const ScoringConfig& config, std::vector<std::int32_t> end_tokens) {
  return task_of_documents(corpora, options, tokenizer, config, std::move(end_tokens), TextFraming::kLmEval);
}

Task validation_task(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                     const ScoringConfig& config, std::vector<std::int32_t> end_tokens) {
  return task_of_documents(corpora, options, tokenizer, config, std::move(end_tokens), TextFraming::kLoader);
}

}  // namespace rhea
