// Talking with a model.
//
//   rhea chat SmolLM2-135M-Instruct.Q4_1.gguf chat.temperature=0.2
//
// What this file is: read a question, let the model answer, remember both. Shape, weights, tokenizer and chat template come from
// the model. A Conversation turns what was said into the prompt; the TokenCache keeps what the model has read already, so that a
// question costs only what is new.

#include <rhea/chat/answer_stream.h>
#include <rhea/chat/chat_terminal.h>
#include <rhea/chat/conversation.h>
#include <rhea/chat/find_template.h>
#include <rhea/config/generate_config.h>
#include <rhea/config/parse.h>
#include <rhea/core/error.h>
#include <rhea/distributed/world.h>
#include <rhea/eval/chat_decoder.h>
#include <rhea/inference/generate.h>
#include <rhea/inference/program.h>
#include <rhea/pretrained/description.h>
#include <rhea/pretrained/pretrained.h>
#include <rhea/pretrained/writer.h>
#include <rhea/tokenizers/token_decoder.h>

#include <algorithm>

using namespace rhea;

namespace {

constexpr const char* kHelp =
    "/image FILE    send a picture; a question may follow the name\n"
    "/reset         clear the history\n"
    "/system TEXT   set the system prompt and clear the history\n"
    "/exit          end (or Ctrl-D)\n"
    "Ctrl-C stops a response. A line that ends in \\ continues below.";

// What begins with a slash is for us, not for the model. Returns false at the end.
bool obey(const std::string& command, Conversation& conversation, const ChatTerminal& terminal) {
  if (command == "/exit" || command == "/quit" || command == "/bye") {
    return false;
  }
  if (command == "/reset") {
    conversation.reset();
    terminal.say("The conversation is empty again.");
  } else if (command == "/system" || command.starts_with("/system ")) {
    conversation.reset();
    conversation.set_system(command.substr(std::min(command.size(), std::string("/system ").size())));
    terminal.say("System prompt set. History cleared.");
  } else {
    terminal.say(kHelp);
  }
  return true;
}

void chat(const ChatConfig& config) {
  const World world({.device = config.device});
  const std::string schema = read_schema_setting(config.schema, "chat.schema");
  const Pretrained source = open_pretrained(config.model);
  const Description trained = describe_model(source);
  const auto tokenizer = load_tokenizer(source.tokenizer);
  const auto model = load_writer(config, source, world.device(), config.context);
  const std::int64_t context = model->shape().max_seq_len;
  GenerateOptions options = generate_options(config, source, *tokenizer);
  Conversation conversation(build_chat_template(config, source, trained), *tokenizer,
                            {.variables = special_token_variables(*tokenizer, source.tokenizer),
                             .system = config.system,
                             .thinking = config.thinking,
                             .context = context,
                             .answer_room = std::min(config.max_new_tokens, context / 4)});
  if (const auto end = conversation.answer_end().token) {
    options.end_tokens.push_back(*end);
  }
  ChatDecoder responses(config, schema, trained, *tokenizer, options.end_tokens);

  ChatTerminal terminal;
  terminal.say(fmt::format("{}: {:.0f}M parameters, {} tokens of context. /help lists the commands.", source.name,
                           static_cast<double>(model->num_parameters()) / 1e6, context));
  TokenCache cache;
  while (const auto message = terminal.read_message()) {
    if (message->starts_with('/') && !message->starts_with("/image ")) {
      if (!obey(*message, conversation, terminal)) {
        break;
      }
      continue;
    }
    Conversation::Prompt prompt;
    try {
      prompt = conversation.ask(with_attached_picture(*message));
    } catch (const Error& error) {  // too long, no readable picture, or the template refuses it
      terminal.say(error.what());
      continue;
    }
    if (prompt.forgotten > 0) {
      terminal.say(fmt::format("(the context is full: the model has forgotten the oldest {})",
                               prompt.forgotten == 1 ? "question" : fmt::format("{} questions", prompt.forgotten)));
    }
    responses.prepare(*message, prompt, conversation.chat_template(), options);
    const std::int64_t limit = options.max_new_tokens;
    AnswerStream answer(
        prompt.in_thought, conversation.answer_end().text,
        [&](std::string_view text, bool is_thought) { terminal.show(text, is_thought); }, conversation.response_format());
    options.max_new_tokens = std::min(limit, context - std::ssize(prompt.tokens));
    options.should_stop = [&] { return ChatTerminal::is_interrupted() || answer.has_ended(); };
    TokenDecoder decoder(*tokenizer);
    const auto tokens =
        generate(*model, prompt.tokens, options, [&](std::int32_t token) { answer.push(decoder.decode(token)); }, &cache);
    answer.finish();
    terminal.end_answer();
    if (std::ssize(tokens) == options.max_new_tokens) {
      terminal.say(fmt::format("(cut off after {} tokens: {})", tokens.size(),
                               std::ssize(tokens) < limit ? "the context is full" : "chat.max_new_tokens"));
    }
    conversation.add_answer(answer.answer());
    if (responses.fills_table()) {
      conversation.reset();  // it was trained on single rows, and would copy from earlier ones
    }
    ++options.sampling.seed;
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_inference_program("chat", [&] {
    ChatConfig config;
    if (parse_config(config, {"chat", "chat with a model"}, argc, argv)) {
      check(config);
      chat(config);
    }
  });
}
