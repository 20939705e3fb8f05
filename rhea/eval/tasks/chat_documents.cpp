#include "rhea/eval/tasks/chat_documents.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/record_tools.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

namespace rhea {
namespace {

// Calls visit(response, hash), with a hash of the chat up to the end of the response.
void visit_hashed_responses(std::span<const CorpusDocument> documents, const auto& visit) {
  for (const CorpusDocument& document : documents) {
    Xxh64 hash;
    std::int64_t hashed = 0;
    for (const ChatResponse& response : responses_of_chat(document)) {
      const std::vector<std::int32_t> tokens = document.tokens(hashed, response.end);
      hash.update(tokens.data(), std::span(tokens).size_bytes());
      hashed = response.end;
      visit(response, hash.digest());
    }
  }
}

// An application that sends only its latest exchanges begins a request with those that ended an earlier one.
class ChatEndings {
 public:
  explicit ChatEndings(std::span<const CorpusDocument> chats) {
    for (const auto& [corpus, number] : chats) {
      const std::vector<std::uint64_t>& exchanges = corpus->prompt_hashes(number).exchanges;
      for (std::size_t count = 1; count <= exchanges.size(); ++count) {
        endings_.insert(hash_of(std::span(exchanges).last(count)));
      }
    }
  }

  [[nodiscard]] bool has_beginning_of(const CorpusDocument& chat, std::size_t responses) const {
    const std::vector<std::uint64_t>& exchanges = chat.corpus->prompt_hashes(chat.number).exchanges;
    return responses < exchanges.size() && endings_.contains(hash_of(std::span(exchanges).first(responses))) &&
           responses_of_chat(chat).size() == exchanges.size();  // else some are masked or left out
  }

 private:
  static std::uint64_t hash_of(std::span<const std::uint64_t> exchanges) {
    Xxh64 hash;
    hash.update(exchanges.data(), exchanges.size_bytes());
    return hash.digest();
  }

  std::unordered_set<std::uint64_t> endings_;
};

// Returns the tokens of the empty thought that ends a prompt, with which a template turns reasoning off; else none.
std::span<const std::int32_t> closing_empty_thought(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt) {
  constexpr std::size_t kMostTokens = 32;
  static const Regex thought(R"((?:<think>\s*</think>|<\|channel>thought\s*<channel\|>)\s*$)");
  const auto is_within = [&](std::size_t tokens) {
    return thought.find(to_valid_text(tokenizer.decode(prompt.last(tokens))), 0).has_value();
  };
  if (!is_within(std::min(kMostTokens, prompt.size()))) {
    return {};
  }
  std::size_t tokens = 1;
  while (!is_within(tokens)) {
    ++tokens;
  }
  return prompt.last(tokens);
}

}  // namespace

std::vector<std::int32_t> CorpusDocument::tokens(std::int64_t begin, std::int64_t end) const {
  return std::visit([&](const auto& ids) { return std::vector<std::int32_t>(ids.data() + begin, ids.data() + end); },
                    corpus->tokens(number).ids());
}

ChatResponse last_response_of(const CorpusDocument& document) {
  return responses_of_chat(document).back();
}

std::vector<ChatResponse> responses_of_chat(const CorpusDocument& document) {
  const std::vector<TargetRun> runs = target_runs(*document.corpus, document.number);
  std::vector<ChatResponse> responses;
  for (const TargetRun& run : runs) {
    const bool is_last = &run == &runs.back();
    if (run.end > 1 || is_last) {  // the first token is never predicted
      responses.push_back({.document = document, .begin = run.begin, .end = run.end, .is_last = is_last});
    }
  }
  return responses.empty() ? std::vector<ChatResponse>{{.document = document}} : responses;
}

ChatDocuments::ChatDocuments(const DataLoaderOptions& options, const Tokenizer& tokenizer, const Task& task,
                             std::shared_ptr<RecordTools> tools)
    : bos_(options.bos_id),
      eos_(options.eos_id),
      tokenizer_(&tokenizer),
      end_tokens_(task.end_tokens),
      format_(task.format),
      tools_(std::move(tools)) {}

FindTools ChatDocuments::tools_of(const CorpusDocument& document) const {
  if (tools_ == nullptr) {
    return {};
  }
  return [tools = tools_, document] { return tools->of_document(*document.corpus, document.number); };
}

Continuation ChatDocuments::continuation(const ChatResponse& response) const {
  const CorpusDocument& document = response.document;
  std::vector<std::int32_t> ids = document.tokens(0, response.end);
  if (eos_ && response.end == document.corpus->length(document.number)) {
    ids.push_back(*eos_);
  }
  if (bos_) {
    ids.insert(ids.begin(), *bos_);
  }
  return {.tokens = std::move(ids), .score_from = std::max<std::int64_t>(1, response.begin + (bos_ ? 1 : 0))};
}

std::vector<std::int32_t> ChatDocuments::tokens(const ChatResponse& response) const {
  const Continuation chat = continuation(response);
  const auto begin = chat.tokens.begin() + std::min<std::int64_t>(chat.score_from, std::ssize(chat.tokens));
  const auto end = std::find_first_of(begin, chat.tokens.end(), end_tokens_.begin(), end_tokens_.end());
  return {begin, end == chat.tokens.end() ? end : end + 1};
}

std::string ChatDocuments::text(const ChatResponse& response) const {
  return response_text(*tokenizer_, tokens(response), end_tokens_, /*opening=*/{}, format_, tools_of(response.document));
}

Example ChatDocuments::example(const ChatResponse& response) const {
  const auto& [corpus, number] = response.document;
  Continuation chat = continuation(response);
  if (chat.score_from >= std::ssize(chat.tokens)) {
    fail("{}: example {} has no response to evaluate", corpus->name(), number + 1);
  }
  Example made{
      .index = number, .reference = text(response), .prompt = {chat.tokens.begin(), chat.tokens.begin() + chat.score_from}};
  made.document_hash = document_hash(*corpus, number);
  made.columns = corpus->columns(number);
  made.tools = tools_of(response.document);
  made.question = last_user_message(*tokenizer_, made.prompt);
  made.scored.push_back(std::move(chat));
  if (!response.is_last) {
    add_empty_thought(response, made.prompt);
  }
  return made;
}

// Templates render earlier turns without the empty thought that their prompts had. A model would then begin to reason.
void ChatDocuments::add_empty_thought(const ChatResponse& response, std::vector<std::int32_t>& prompt) const {
  const std::vector<std::int32_t> last_prompt = response.document.tokens(0, last_response_of(response.document).begin);
  const auto thought = closing_empty_thought(*tokenizer_, last_prompt);
  if (!thought.empty() && closing_empty_thought(*tokenizer_, prompt).empty()) {
    prompt.insert(prompt.end(), thought.begin(), thought.end());
  }
}

bool ChatDocuments::precedes_any_request(const ChatResponse& response) const {
  const auto has_request = [this](const std::vector<std::int32_t>& ids) {
    return find_first_user_message(to_valid_text(tokenizer_->decode(ids))).has_value();
  };
  return !has_request(response.document.tokens(0, response.begin)) && has_request(response.document.tokens());
}

std::vector<ChatResponse> ChatDocuments::distinct_responses(std::span<const CorpusDocument> scored,
                                                            std::span<const CorpusDocument> all) const {
  std::unordered_map<std::uint64_t, std::int64_t> elsewhere;  // in other chats, or as the last response of a scored one
  visit_hashed_responses(scored, [&](const ChatResponse& response, std::uint64_t hash) {
    if (!response.is_last) {
      --elsewhere[hash];
    }
  });
  if (!elsewhere.empty()) {
    visit_hashed_responses(all, [&](const ChatResponse& /*response*/, std::uint64_t hash) { ++elsewhere[hash]; });
  }
  std::vector<ChatResponse> responses;
  const ChatEndings endings(elsewhere.empty() ? scored.first(0) : scored);
  std::size_t place = 0;  // in its chat
  visit_hashed_responses(scored, [&](const ChatResponse& response, std::uint64_t hash) {
    const bool is_new = !response.is_last && elsewhere[hash]++ == 0 && !endings.has_beginning_of(response.document, place + 1);
    if (response.is_last || (is_new && !text(response).empty() && !(place == 0 && precedes_any_request(response)))) {
      responses.push_back(response);
    }
    place = response.is_last ? 0 : place + 1;
  });
  return responses;
}

std::optional<std::size_t> find_first_user_message(std::string_view prompt) {
  static const Regex header(R"((?i)(?:^|[<>|\x{FF5C}\n])#* ?(?:user|human)[\n<>|:\x{FF5C}]|<</SYS>>|\[INST\](?! <<SYS>>))");
  const std::optional<TextSpan> found = header.find(prompt, 0);
  return found ? std::optional(found->end) : std::nullopt;
}

}  // namespace rhea
