#include "rhea/finetune/general_check.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/inference/cache_size.h"
#include "rhea/inference/engine.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>

namespace rhea {
namespace {

ChatTemplate template_for_questions(const DatasetConfig& dataset, const Pretrained& base) {
  const PromptSettings settings{.system_prompt = dataset.system_prompt, .chat_date = dataset.chat_date, .thinking = kThinkingOff};
  return with_prompt_settings(find_chat_template(dataset.chat_template, base.tokenizer, "dataset.chat_template"), settings,
                              base.tokenizer);
}

class Examiner {
 public:
  Examiner(const FinetuneConfig& config, const Pretrained& base, const Tokenizer& tokenizer)
      : tokenizer_(&tokenizer),
        chat_(template_for_questions(config.dataset, base)),
        input_{.messages = {},
               .variables = special_token_variables(tokenizer, base.tokenizer),
               .now = parse_chat_date(config.dataset.chat_date)},
        end_tokens_(base.end_tokens),
        batch_size_(config.eval.batch_size) {}

  std::vector<std::string> ask(Model& model, std::span<const AskedQuestion> questions) const {
    EngineOptions options{.max_requests = batch_size_, .vocab_size = tokenizer_->vocab_size()};
    options.cache_tokens = training_cache_tokens(model, options);
    Engine engine(model, options);
    std::vector<std::string> responses(questions.size());
    for (std::size_t i = 0; i < questions.size(); ++i) {
      engine.submit(request(questions[i], responses[i]));
    }
    while (engine.step()) {
      if (stop_requested()) {
        return {};
      }
    }
    return responses;
  }

 private:
  // It ends one token after the answer, which shows that the word is complete.
  Request request(const AskedQuestion& asked, std::string& response) const {
    ChatInput input = input_;
    input.messages = jinja::Value::list({make_message("user", asked.question.prompt)});
    Request request{.max_new_tokens = asked.max_new_tokens, .end_tokens = end_tokens_};
    std::ranges::transform(tokenizer_->encode_located(build_prompt(chat_, std::move(input))), std::back_inserter(request.prompt),
                           &LocatedToken::id);
    request.on_token = [this, &asked, &response, ids = std::vector<std::int32_t>()](const ScoredToken& token) mutable {
      const bool was_answered = asked.question.is_answered_by(response);
      ids.push_back(token.id);
      response = response_text(*tokenizer_, ids, end_tokens_);
      return !(was_answered && asked.question.is_answered_by(response));
    };
    return request;
  }

  const Tokenizer* tokenizer_;
  ChatTemplate chat_;
  ChatInput input_;
  std::vector<std::int32_t> end_tokens_;
  std::int64_t batch_size_;
};

}  // namespace

bool asks_general_questions(const FinetuneConfig& config) {
  return config.eval.enable && config.eval.general_questions && !is_table(config.dataset) && !spec_of(config.dataset).table;
}

GeneralAnswers ask_general_questions(const FinetuneConfig& config, const Pretrained& base, const Tokenizer& tokenizer,
                                     Model& untuned, Model& tuned) {
  if (!asks_general_questions(config)) {
    return {};
  }
  try {
    const Examiner examiner(config, base, tokenizer);
    GeneralAnswers answers = compare_general_answers(std::bind_front(&Examiner::ask, &examiner, std::ref(untuned)),
                                                     std::bind_front(&Examiner::ask, &examiner, std::ref(tuned)));
    answers.was_interrupted = !answers.were_asked() && stop_requested();
    if (!answers.were_asked() && !answers.was_interrupted) {
      log_detail("the general questions are skipped, because the base model answers too few of them");
    }
    return answers;
  } catch (const StorageError&) {
    throw;
  } catch (const UsageError& error) {
    log_detail("the general questions are skipped: {}", error.what());
  } catch (const Error& error) {
    log_warning("the general questions could not be asked: {}", error.what());
  }
  return {};
}

void report_general_answers(const GeneralAnswers& answers) {
  if (answers.is_warning()) {
    log_warning("{}. To forget less, train less, or add general chats to the data (eval.general_questions)", answers.text());
  } else if (answers.were_asked()) {
    print_wrapped("\n" + answers.text() + "\n");
  }
}

}  // namespace rhea
