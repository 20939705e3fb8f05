#include "rhea/finetune/answers.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/find_template.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/token_files/token_corpus.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/inference/generate.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/shared_weights.h"
#include "rhea/tokenizers/text_stream.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/build.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include "rhea/chat/terminal_text.h"
#include "rhea/train/mixed_precision.h"

namespace rhea {
namespace {

using Tokens = std::vector<std::int32_t>;

// The documents of one row: what lies before the first target of each.
void add_prompts(const Batch& batch, std::int64_t row, std::vector<Tokens>& prompts) {
  const std::int64_t begin = row * batch.seq_len;
  std::int64_t asked = -1;  // the document whose prompt was taken last
  for (std::int64_t i = begin; i < begin + batch.seq_len; ++i) {
    const std::int64_t document = batch.document_starts.empty() ? 0 : batch.document_starts[i];
    if (batch.labels[i] == kIgnoredLabel || document == asked) {
      continue;
    }
    asked = document;
    Tokens prompt(batch.tokens.begin() + begin + document, batch.tokens.begin() + i + 1);
    if (prompts.empty() || prompts.back() != prompt) {  // a preference pair has it twice
      prompts.push_back(std::move(prompt));
    }
  }
}

std::string answer(Model& model, const Tokenizer& tokenizer, const Tokens& prompt, const GenerateOptions& options) {
  std::string text = to_valid_text(tokenizer.decode(generate(model, prompt, options), /*skip_special_tokens=*/true));
  std::replace(text.begin(), text.end(), '\n', ' ');
  return terminal_text(text);
}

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

std::vector<Tokens> held_out_prompts(DataLoader& validation, std::int64_t count) {
  std::vector<Tokens> prompts;
  validation.rewind();
  while (static_cast<std::int64_t>(prompts.size()) < count) {
    const auto step = validation.next_step();
    if (!step) {
      break;
    }
    for (const Batch& batch : *step) {
      for (std::int64_t row = 0; row < batch.rows; ++row) {
        add_prompts(batch, row, prompts);
      }
    }
  }
  validation.rewind();
  prompts.resize(std::min(prompts.size(), static_cast<std::size_t>(count)));
  return prompts;
}

std::string question_of(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt) {
  return last_user_message(tokenizer, prompt);
}

std::unique_ptr<Model> load_untuned(const Pretrained& base, const Model& tuned) {
  const bool has_adapter = std::ranges::any_of(tuned.linears(), [](const Linear& linear) { return linear.addition != nullptr; });
  auto untuned = has_adapter ? load_model_sharing(base, tuned)
                             : load_model(base, tuned.compute_dtype(), tuned.device(), tuned.shape().max_seq_len);
  match_int16_matmuls(*untuned, tuned);
  return untuned;
}

void print_answers(const ResultConfig& config, Model& model, const Pretrained& base, const Tokenizer& tokenizer,
                   DataLoader* validation) {
  if (validation == nullptr || config.answers == 0) {
    return;
  }
  GenerateOptions options;
  options.sampling.temperature = 0;
  options.max_new_tokens = config.answer_tokens;
  options.end_tokens = base.end_tokens;
  options.vocab_size = tokenizer.vocab_size();
  std::printf("\nanswers to prompts of your data that the model was not trained on:\n");
  std::fflush(stdout);
  const auto untrained = load_untuned(base, model);
  for (const Tokens& prompt : held_out_prompts(*validation, config.answers)) {
    std::printf("\n%s\n", terminal_text(question_of(tokenizer, prompt)).c_str());
    std::printf("  before  %s\n", answer(*untrained, tokenizer, prompt, options).c_str());
    std::printf("  now     %s\n", answer(model, tokenizer, prompt, options).c_str());
    std::fflush(stdout);
  }
}

void learn_answer_end(Pretrained& base, const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer) {
  const auto learn = [&base](std::optional<std::int32_t> token) {
    if (token && std::ranges::find(base.end_tokens, *token) == base.end_tokens.end()) {
      base.end_tokens.push_back(*token);
    }
  };
  if (dataset.framing.add_eos) {
    return learn(tokenizer.eos_id());
  }
  if (config.format == "preference" || config.format == "prompt" || resolve_format(config).format == "chat") {
    const ChatTemplate chat = find_chat_template(config.chat_template, tokenizer.file(), "dataset.chat_template");
    learn(find_answer_end(chat, tokenizer, special_token_variables(tokenizer, tokenizer.file())).token);
  }
  if (dataset.format != nullptr && !any_answer_ends(*dataset.corpora.front(), base.end_tokens)) {
    log_warning(
        "no answer in the data ends with a token that ends the model's answers. After training, the model may not know when to "
        "stop. Choose a template whose answers end with such a token{}",
        advise_template(tokenizer, tokenizer.file(), "dataset.chat_template"));
  }
}

}  // namespace rhea
