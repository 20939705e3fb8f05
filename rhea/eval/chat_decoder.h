// Constrains and limits the responses of a chat. A table model gets each message as `rhea predict` gives it a row.
#pragma once

#include "rhea/chat/conversation.h"
#include "rhea/config/generate_config.h"
#include "rhea/inference/generate.h"
#include "rhea/inference/grammar/grammar_compiler.h"
#include "rhea/pretrained/description.h"

namespace rhea {

struct RowDecoder;

class ChatDecoder {
 public:
  // A `schema` that is not empty replaces the table's. The config and the tokenizer must outlive the decoder.
  ChatDecoder(const ChatConfig& config, const std::string& schema, const Description& trained, const Tokenizer& tokenizer,
              const std::vector<std::int32_t>& end_tokens);

  [[nodiscard]] bool fills_table() const { return fills_table_; }

  // Sets the grammar and max_new_tokens for the response to `message`. A row is decoded greedily unless chat.temperature is set.
  void prepare(const std::string& message, const Conversation::Prompt& prompt, const ChatTemplate& chat,
               GenerateOptions& options);

 private:
  const ChatConfig* config_;
  std::shared_ptr<const RowDecoder> rows_;
  GrammarCompiler grammars_;
  bool fills_table_;
};

// Turns "/image FILE TEXT" into a message with that picture, and returns others unchanged. A name with spaces needs quotes.
std::string with_attached_picture(std::string_view message);

}  // namespace rhea
