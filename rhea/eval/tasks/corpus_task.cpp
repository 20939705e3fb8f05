// Examples from tokenized documents: what finetune trains and validates on.
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/split.h"
#include "rhea/eval/tasks/chat_documents.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/eval/tasks/text_parts.h"

#include <algorithm>
#include <functional>

namespace rhea {
namespace {

using Ids = std::vector<std::int32_t>;

std::vector<CorpusDocument> chats_and_texts_of(const Corpora& corpora, const DataLoaderOptions& options) {
  std::vector<CorpusDocument> documents;
  for (const auto& corpus : corpora) {
    const CorpusSplit part(corpus, options);
    for (std::int64_t number = 0; number < corpus->num_documents(); ++number) {
      if (part.contains(number)) {
        documents.push_back({.corpus = corpus, .number = number});
      }
    }
  }
  return documents;
}

std::vector<CorpusDocument> documents_of(const Corpora& corpora, const DataLoaderOptions& options) {
  std::vector<CorpusDocument> documents = chats_and_texts_of(corpora, options);
  if (!options.pairs && !std::ranges::all_of(documents, &CorpusDocument::is_text)) {
    std::erase_if(documents, std::mem_fn(&CorpusDocument::is_text));  // of chats and texts, only the chats have responses
  }
  return documents;
}

template <class Item>
std::vector<Item> sample_of_items(const std::vector<Item>& all, std::int64_t most) {
  std::vector<Item> sample;
  for (const std::int64_t i : sample_indices(std::ssize(all), most)) {
    sample.push_back(all[i]);
  }
  return sample;
}

std::vector<ChatResponse> last_responses_of(std::span<const CorpusDocument> documents) {
  std::vector<ChatResponse> responses;
  std::ranges::transform(documents, std::back_inserter(responses), last_response_of);
  return responses;
}

std::map<std::string, Ids> labels_of_responses(std::span<const ChatResponse> responses, const ChatDocuments& chats,
                                               const ScoringConfig& config) {
  std::map<std::string, Ids> labels;
  const auto reference = [&](std::int64_t i) { return chats.text(responses[i]); };
  for (const auto& [label, i] : find_labels(config, std::ssize(responses), reference)) {
    labels[label] = chats.tokens(responses[i]);
  }
  return labels;
}

// If many earlier responses are something else, the last ones were no labels but closing lines.
void add_earlier_labels(std::map<std::string, Ids>& labels, std::span<const ChatResponse> responses, const ChatDocuments& chats,
                        const ScoringConfig& config) {
  std::map<std::string, Ids> further;
  std::int64_t others = 0;
  for (const ChatResponse& response : responses) {
    if (!response.is_last && !labels.contains(chats.text(response))) {
      further.try_emplace(chats.text(response), chats.tokens(response));
      ++others;
    }
  }
  labels.merge(further);
  if (config.kind == "auto" && !config.constrain && 10 * others > std::ssize(responses)) {
    labels.clear();
  }
}

// Returns one limit for all examples: a reference's own length would tell the model when to stop.
std::int64_t response_limit(const Task& task, const ScoringConfig& config, const ChatDocuments& chats,
                            std::span<const ChatResponse> responses) {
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
  for (const ChatResponse& response : responses) {
    const Continuation chat = chats.continuation(response);
    longest = std::max<std::int64_t>(longest, std::ssize(chat.tokens) - chat.score_from);
  }
  return longest * 3 / 2 + 8;
}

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
  return chosen;
}

struct PairResponses {
  std::vector<ChatResponse> chosen, rejected;
};

// Puts the first responses that differ in front.
PairResponses responses_of_pair(const CorpusDocument& chosen, const ChatDocuments& chats) {
  const CorpusDocument rejected{.corpus = chosen.corpus, .number = chosen.number + 1};
  PairResponses pair{.chosen = responses_of_chat(chosen), .rejected = responses_of_chat(rejected)};
  const std::size_t last = std::min(pair.chosen.size(), pair.rejected.size()) - 1;
  std::size_t parting = 0;
  while (parting < last && chats.tokens(pair.chosen[parting]) == chats.tokens(pair.rejected[parting])) {
    ++parting;
  }
  std::swap(pair.chosen.front(), pair.chosen[parting]);
  std::swap(pair.rejected.front(), pair.rejected[parting]);
  return pair;
}

Example example_of_pair(const PairResponses& pair, const ChatDocuments& chats) {
  Example example = chats.example(pair.chosen.front());
  example.index /= 2;
  example.choices = {example.reference, chats.example(pair.rejected.front()).reference};
  example.gold = 0;
  example.scored.resize(2 * std::max(pair.chosen.size(), pair.rejected.size()), {.tokens = {}, .score_from = 0});
  for (std::size_t i = 0; i < pair.chosen.size(); ++i) {
    example.scored[2 * i] = chats.continuation(pair.chosen[i]);
  }
  for (std::size_t i = 0; i < pair.rejected.size(); ++i) {
    example.scored[(2 * i) + 1] = chats.continuation(pair.rejected[i]);
  }
  return example;
}

void set_pair_examples(Task& task, const std::vector<CorpusDocument>& chosen, const ChatDocuments& chats,
                       const ScoringConfig& config) {
  std::vector<PairResponses> pairs;
  std::vector<ChatResponse> generated;
  for (const CorpusDocument& document : sample_of_items(chosen, config.max_examples)) {
    pairs.push_back(responses_of_pair(document, chats));
    generated.push_back(pairs.back().chosen.front());
  }
  task.kind = TaskKind::kPreference;
  task.size = std::ssize(pairs);
  const std::int64_t limit = response_limit(task, config, chats, generated);
  task.example = [pairs = std::move(pairs), chats, limit](std::int64_t i, std::int64_t /*context*/) {
    Example example = example_of_pair(pairs[i], chats);
    example.max_new_tokens = limit;
    return example;
  };
}

// Labels come from all documents, so that a small held-out split still has the full set.
void set_chat_examples(Task& task, std::span<const CorpusDocument> split, std::span<const CorpusDocument> all,
                       const ChatDocuments& chats, const ScoringConfig& config, ScoredResponses scored) {
  const bool scores_all = scored == ScoredResponses::kTrained;
  task.labels = labels_of_responses(last_responses_of(all), chats, config);
  if (scores_all && !task.labels.empty()) {
    add_earlier_labels(task.labels, chats.distinct_responses(all, all), chats, config);
  }
  task.kind = task.labels.empty() ? TaskKind::kGeneration : TaskKind::kLabels;
  auto responses =
      sample_of_items(scores_all ? chats.distinct_responses(split, all) : last_responses_of(split), config.max_examples);
  task.size = std::ssize(responses);
  const std::int64_t limit = response_limit(task, config, chats, responses);
  task.example = [responses = std::move(responses), chats, limit](std::int64_t i, std::int64_t /*context*/) {
    Example example = chats.example(responses[i]);
    example.max_new_tokens = limit;
    return example;
  };
}

Task with_text_examples(Task task, const std::vector<CorpusDocument>& documents, const DataLoaderOptions& options,
                        const Tokenizer& tokenizer, TextFraming framing) {
  task.size = std::ssize(documents);
  task.example = [documents, &tokenizer, options, framing](std::int64_t i, std::int64_t context) {
    Example example = document_text_example(documents[i], tokenizer, options, framing, context);
    example.index = documents[i].number;
    example.document_hash = document_hash(*documents[i].corpus, documents[i].number);
    return example;
  };
  const auto tokens_of = [&documents](std::int64_t i) { return documents[i].tokens(); };
  return framing == TextFraming::kLmEval ? divide_few_texts(std::move(task), tokens_of, tokenizer) : task;
}

}  // namespace

Task document_task(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                   const ScoringConfig& config, std::vector<std::int32_t> end_tokens, DocumentScoring scoring) {
  Task task{.dataset = corpora.front()->name(), .end_tokens = std::move(end_tokens)};
  task.format = std::move(scoring.format);
  const ChatDocuments chats(options, tokenizer, task, std::move(scoring.tools));
  if (options.pairs) {
    set_pair_examples(task, distinct_pairs(corpora, options), chats, config);
    return task;
  }
  task.constrain = config.constrain;
  const std::vector<CorpusDocument> split = documents_of(corpora, options);
  if (std::ranges::all_of(split, &CorpusDocument::is_text)) {
    return with_text_examples(std::move(task), sample_of_items(split, config.max_examples), options, tokenizer, scoring.framing);
  }
  set_chat_examples(task, split, documents_of(corpora, DataLoaderOptions()), chats, config, scoring.responses);
  return task;
}

void log_identical_pairs(const Corpora& corpora, const DataLoaderOptions& options) {
  const std::size_t pairs = options.pairs ? documents_of(corpora, options).size() / 2 : 0;
  if (const std::size_t identical = pairs > 0 ? pairs - distinct_pairs(corpora, options).size() : 0; identical > 0) {
    log_info("{} of {} pairs are not evaluated, because both responses are identical", identical, pairs);
  }
}

Task mixed_in_texts_task(const Corpora& corpora, const DataLoaderOptions& options, const Tokenizer& tokenizer,
                         const ScoringConfig& config) {
  std::vector<CorpusDocument> texts = chats_and_texts_of(corpora, options);
  std::erase_if(texts, [](const CorpusDocument& document) { return !document.is_text(); });
  return with_text_examples({.dataset = corpora.front()->name()}, sample_of_items(texts, config.max_examples), options, tokenizer,
                            TextFraming::kLoader);
}

std::vector<bool> find_continued_examples(const Task& task) {
  std::vector<bool> is_continued(task.size);
  Example previous;
  for (std::int64_t i = 0; has_responses(task) && i < task.size; ++i) {
    Example example = task.example(i, kUnlimitedContext);
    if (previous.document_hash != 0 && example.document_hash == previous.document_hash && example.index == previous.index) {
      is_continued[i - 1] = example.prompt.size() > previous.prompt.size();
    }
    previous = std::move(example);
  }
  return is_continued;
}

}  // namespace rhea
