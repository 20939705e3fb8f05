// Finds the responses in tokenized chats by their loss masks, and makes examples of them.
#pragma once

#include "rhea/eval/tasks/task.h"
#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

class RecordTools;

struct CorpusDocument {
  std::shared_ptr<const TokenCorpus> corpus;
  std::int64_t number = 0;

  [[nodiscard]] bool is_text() const { return corpus->targets(number)[0]; }
  [[nodiscard]] std::vector<std::int32_t> tokens(std::int64_t begin, std::int64_t end) const;
  [[nodiscard]] std::vector<std::int32_t> tokens() const { return tokens(0, corpus->length(number)); }
};

// A run of targets.
struct ChatResponse {
  CorpusDocument document;
  std::int64_t begin = 0;
  std::int64_t end = 0;
  bool is_last = true;
};

// Is empty if the document has no target.
ChatResponse last_response_of(const CorpusDocument& document);
// Always ends with that one.
std::vector<ChatResponse> responses_of_chat(const CorpusDocument& document);

class ChatDocuments {
 public:
  // The tokenizer must outlive the object.
  ChatDocuments(const DataLoaderOptions& options, const Tokenizer& tokenizer, const Task& task,
                std::shared_ptr<RecordTools> tools);

  // Returns the framed document up to the end of the response, which begins at score_from.
  [[nodiscard]] Continuation continuation(const ChatResponse& response) const;
  // Returns the response's tokens up to and including the first end token.
  [[nodiscard]] std::vector<std::int32_t> tokens(const ChatResponse& response) const;
  [[nodiscard]] std::string text(const ChatResponse& response) const;
  // Throws Error for an empty response.
  [[nodiscard]] Example example(const ChatResponse& response) const;

  // Returns the responses of `scored`, which are some of `all`. An earlier response with the same history counts once, and not at
  // all if one of the other chats has it: it is a greeting, a few-shot example, or the history of a logged request.
  [[nodiscard]] std::vector<ChatResponse> distinct_responses(std::span<const CorpusDocument> scored,
                                                             std::span<const CorpusDocument> all) const;

 private:
  [[nodiscard]] FindTools tools_of(const CorpusDocument& document) const;
  [[nodiscard]] bool precedes_any_request(const ChatResponse& response) const;
  void add_empty_thought(const ChatResponse& response, std::vector<std::int32_t>& prompt) const;

  std::optional<std::int32_t> bos_, eos_;
  const Tokenizer* tokenizer_;
  std::vector<std::int32_t> end_tokens_;
  std::shared_ptr<const ResponseFormat> format_;
  std::shared_ptr<RecordTools> tools_;
};

// Returns where the first user message begins in valid UTF-8; nothing if the template marks it in no known way.
std::optional<std::size_t> find_first_user_message(std::string_view prompt);

}  // namespace rhea
