#include "rhea/pretrained/gguf/export_prompt.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/find_template.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/ollama_modelfile.h"
#include "rhea/core/error.h"
#include "rhea/core/gguf.h"
#include "rhea/core/gguf_writer.h"
#include "rhea/core/log.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/long_rope.h"
#include "rhea/pretrained/text_prompt.h"

#include <algorithm>
#include <array>
#include <variant>

namespace rhea {
namespace {

void add_end_of_turn(const Tokenizer& tokenizer, ExportPrompt& prompt) {
  const AnswerEnd end = find_answer_end(*prompt.chat, tokenizer, prompt.input.variables);
  if (end.token) {  // first, because llama.cpp reads only three stop tokens
    std::erase(prompt.stop_tokens, *end.token);
    prompt.stop_tokens.insert(prompt.stop_tokens.begin(), *end.token);
  } else if (!end.text.empty()) {
    prompt.stop_texts.push_back(end.text);
  }
}

// In Rhea and transformers a chat starts with BOS only if its template writes one. A run on texts needs its BOS all the same.
void match_start_of_chats(const Tokenizer& tokenizer, bool has_trained_bos, ExportPrompt& prompt) {
  ChatInput input = prompt.input;
  input.messages = jinja::Value::list({make_message("user", "Hello")});
  input.add_generation_prompt = true;
  const std::vector<LocatedToken> tokens = tokenizer.encode_located(prompt.chat->render(input).text);
  if (!tokens.empty()) {
    prompt.adds_bos = prompt.adds_bos && (has_trained_bos || tokens.front().id == tokenizer.bos_id());
    prompt.starts_with_special_token = tokenizer.is_special(tokens.front().id);
  }
}

void match_chat_template(const Pretrained& source, const Tokenizer& tokenizer, ExportPrompt& prompt) {
  // A pre-training run may have a chat template only because its tokenizer came with one.
  const bool is_chat_model = !source.config.empty() || !source.chat_date.empty() || !source.adapter.empty();
  try {
    add_end_of_turn(tokenizer, prompt);
    if (is_chat_model && !is_gguf(source.tokenizer)) {  // the tokenizer of a GGUF file is copied as it is
      match_start_of_chats(tokenizer, source.adds_bos.value_or(false), prompt);
    }
  } catch (const InputError& error) {
    log_warning("BOS and stop tokens could not be checked against the chat template: {}", error.what());
  }
}

}  // namespace

ExportPrompt export_prompt(const Pretrained& source, const std::string& chat_template) {
  const auto tokenizer = load_tokenizer(source.tokenizer);
  const std::filesystem::path file = find_tokenizer_file(source.tokenizer);
  ExportPrompt prompt;
  prompt.chat = chat_template.empty() && source.chat_template.empty()
                    ? find_chat_template(is_gguf(file) ? file : file.parent_path())
                    : chat_template_of(source, chat_template, "dataset.chat_template");
  prompt.input.variables = special_token_variables(*tokenizer, source.tokenizer);
  prompt.input.now = prompt_date(source);
  prompt.adds_bos = begins_with_bos(source, *tokenizer);
  prompt.stop_tokens = source.end_tokens;
  std::erase_if(prompt.stop_tokens, [&](std::int32_t id) { return id >= tokenizer->vocab_size(); });
  if (prompt.chat) {
    match_chat_template(source, *tokenizer, prompt);
  }
  for (const std::int32_t id : prompt.stop_tokens) {
    prompt.stop_texts.emplace_back(tokenizer->token(id));
  }
  return prompt;
}

void add_chat_templates(GgufWriter& writer, const Pretrained& source, const ChatTemplate& chat) {
  const ChatTemplate tuned = with_prompt_settings(chat, prompt_settings_of(source), source.tokenizer, TemplateEngine::kLlamaCpp);
  writer.add("tokenizer.chat_template", tuned.source());
  if (tuned.tool_use() != nullptr) {
    constexpr std::array<std::string_view, 1> kNames = {"tool_use"};
    writer.add("tokenizer.chat_templates", kNames);
    writer.add("tokenizer.chat_template.tool_use", tuned.tool_use()->source());
  }
}

std::int64_t gguf_context(const Pretrained& source) {
  std::int64_t context = std::visit([](const auto& args) { return args.max_seq_len; }, source.args);
  // llama.cpp knows windows only of the families that have them in some layers.
  const auto* decoder = std::get_if<DecoderArgs>(&source.args);
  if (decoder != nullptr && decoder->kinds.size() == 1 && !source.family.starts_with("gemma") && source.family != "olmo3") {
    context = decoder->kinds.front().window > 0 ? std::min(context, decoder->kinds.front().window) : context;
  }
  if (source.rope_factors == RopeFactors::kShort) {  // it takes the long ones for a longer context
    context = std::min(context, long_rope_limit(source.args).value_or(context));
  }
  return context;
}

std::string export_modelfile(const Pretrained& source, const ExportPrompt& prompt, const std::string& gguf,
                             std::int64_t seq_len) {
  constexpr std::int64_t kOllamaContext = 4096;  // at least; it takes more where the GPU has room
  constexpr std::int64_t kResponseTokens = 1024;
  const std::int64_t needed = std::min(seq_len + kResponseTokens, gguf_context(source));
  const bool is_gemma4_without_thinking = source.family == "gemma4_text" && source.thinking == kThinkingOff;
  const GenerationDefaults generation = sampling_defaults(source);
  // Rhea penalizes the full context. Ollama 0.24 documents -1 for that, but then applies no penalty.
  const std::int64_t context = std::visit([](const auto& args) { return args.max_seq_len; }, source.args);
  const ModelfileOptions options{.model = gguf,
                                 .stops = prompt.stop_texts,
                                 .temperature = generation.temperature,
                                 .top_p = generation.top_p,
                                 .top_k = *generation.top_k,
                                 .min_p = generation.min_p,
                                 .repetition_penalty = *generation.repetition_penalty,
                                 .repetition_window = context,
                                 .system = source.system_prompt,
                                 .adds_bos = prompt.adds_bos,
                                 .context = needed > kOllamaContext ? needed : 0,
                                 .needs_tools = !source.tools.empty(),
                                 .parser = is_gemma4_without_thinking ? "gemma4-no-thinking" : ""};
  if (!prompt.chat) {
    return ollama_completion_modelfile(options);
  }
  // The options hold the system prompt, and prompt.input the date.
  const PromptSettings settings{
      .thinking = source.thinking, .chat_template_kwargs = source.chat_template_kwargs, .tools = source.tools};
  return ollama_modelfile(with_prompt_settings(*prompt.chat, settings, source.tokenizer), prompt.input, options);
}

}  // namespace rhea
