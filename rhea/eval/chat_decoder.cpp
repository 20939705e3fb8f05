#include "rhea/eval/chat_decoder.h"

#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/eval/row_decoder.h"

namespace rhea {

ChatDecoder::ChatDecoder(const ChatConfig& config, const std::string& schema, const Description& trained,
                         const Tokenizer& tokenizer, const std::vector<std::int32_t>& end_tokens)
    : config_(&config),
      rows_(std::make_shared<const RowDecoder>(RowDecoder::of_model(trained.dataset).with_schema(schema))),
      grammars_(tokenizer, end_tokens),
      fills_table_(!trained.dataset.table_schema.empty()) {
  check_schema_fits_table(trained.dataset, schema, "chat.schema");
}

void ChatDecoder::prepare(const std::string& message, const Conversation::Prompt& prompt, const ChatTemplate& chat,
                          GenerateOptions& options) {
  TokenLimit limit = TokenLimit::of(*config_);
  limit.is_given = limit.is_given || config_->forces_thinking;  // a table's limit has no room for reasoning
  const RowPrompt row{.tokens = prompt.tokens, .text = prompt.text, .row = message, .template_text = chat.source()};
  const Request request = rows_->request(row, grammars_, limit, {.end_tokens = options.end_tokens});
  options.grammar = request.grammar;
  options.max_new_tokens = request.max_new_tokens;
  if (fills_table_ && config_->temperature < 0) {
    options.sampling.temperature = 0;
    options.repetition_penalty = config_->repetition_penalty < 0 ? 1 : config_->repetition_penalty;
  }
}

std::string with_attached_picture(std::string_view message) {
  constexpr std::string_view kCommand = "/image ";
  if (!message.starts_with(kCommand)) {
    return std::string(message);
  }
  std::string_view rest = trimmed(message.substr(kCommand.size()));
  const char separator = rest.starts_with('"') || rest.starts_with('\'') ? rest.front() : ' ';
  rest.remove_prefix(separator == ' ' ? 0 : 1);
  const std::string_view file = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), file.size() + 1));
  std::string tag;
  if (const auto failure = failure_of([&] { tag = store_picture(file, /*folder=*/"").tag(); })) {
    fail("{}{}", *failure, separator == ' ' && !rest.empty() ? ". Put a name with spaces in quotes" : "");
  }
  return tag + with_attached_picture(trimmed(rest));
}

}  // namespace rhea
