#include <algorithm>
#include "rhea/chat/find_template.h"
#include "rhea/core/error.h"
#include "rhea/core/stop_signal.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/finetune/replay/prompt_vote.h"
#include "rhea/finetune/replay/question_prompts.h"
#include "rhea/inference/engine.h"

namespace rhea {
namespace {

bool can_chat(const Pretrained& source) {
  return !failure_of([&source] { find_chat_template("", source.tokenizer, "dataset.chat_template"); });
}

Pretrained start_as_asked(const DescribedModel& start, const Pretrained& tuned) {
  Pretrained source = can_chat(start.source) ? start.source : tuned;
  if (!start.description.is_finetune()) {
    source.system_prompt = tuned.system_prompt;
    source.chat_date = tuned.chat_date;
    source.tools = tuned.tools;
  }
  return source;
}

class Examiner {
 public:
  explicit Examiner(const Pretrained& source) : tokenizer_(load_tokenizer(source.tokenizer)), prompts_(source, *tokenizer_) {}

  std::vector<std::string> ask(Model& model, const RunTaskOptions& options, std::span<const AskedQuestion> questions) const {
    Engine engine(
        model,
        {.max_requests = options.batch_size, .cache_tokens = options.cache_tokens, .vocab_size = tokenizer_->vocab_size()});
    std::vector<std::string> responses(questions.size());
    for (std::size_t i = 0; i < questions.size(); ++i) {
      engine.submit(request(questions[i], responses[i]));
    }
    while (engine.step()) {
      throw_if_stop_requested();
    }
    return responses;
  }

 private:
  // It ends one token after the answer, which shows that the word is complete.
  Request request(const AskedQuestion& asked, std::string& response) const {
    Request request{.max_new_tokens = asked.max_new_tokens, .end_tokens = prompts_.end_tokens()};
    request.prompt = prompts_.encode(asked.question.prompt);
    request.on_token = [this, &asked, &response, ids = std::vector<std::int32_t>()](const ScoredToken& token) mutable {
      const bool was_answered = asked.question.is_answered_by(response);
      ids.push_back(token.id);
      response = response_text(*tokenizer_, ids, prompts_.end_tokens());
      return !(was_answered && asked.question.is_answered_by(response));
    };
    return request;
  }

  std::unique_ptr<Tokenizer> tokenizer_;
  QuestionPrompts prompts_;
};

AskModel asker_of(const ComparedModel& compared, const Pretrained& prompted, ModelHost& host) {
  return [&compared, &host, prompted, examiner = std::shared_ptr<Examiner>()](std::span<const AskedQuestion> questions) mutable {
    if (examiner == nullptr) {
      examiner = std::make_shared<Examiner>(prompted);
    }
    std::vector<std::string> responses;
    host.use_weights(compared,
                     [&](Model& model, const RunTaskOptions& options) { responses = examiner->ask(model, options, questions); });
    return responses;
  };
}

// A refusal may name its topic, so it is enough that nearly all words are those that most of the group's responses have.
bool has_response(const PromptGroup& group, const LostAnswer& lost) {
  const auto is_usual = [&group](const std::string& word) {
    int surplus = 0;
    for (const auto& [words, count] : group.responses) {
      surplus += std::ranges::count(words, word) > 0 ? count : -count;
    }
    return surplus > 0;
  };
  const std::vector<std::string> words = words_of(lost.now);
  return group.responses.contains(words) || 3 * std::ranges::count_if(words, is_usual) > 2 * std::ssize(words);
}

// A response that the training data gives to general prompts was asked for. One that it gives to other prompts was not.
void excuse_trained_responses(const ComparedModel& base, const ComparedModel& tuned, ModelHost& host, GeneralAnswers& answers) {
  const Task training = host.training_sample(tuned).value_or(Task());
  SampledPrompts data = sample_prompts(with_examples(training, sample_indices(training.size, kMostVotingExamples)));
  std::erase_if(data.groups, [&](const PromptGroup& group) {
    return std::ranges::none_of(answers.lost, std::bind_front(has_response, std::cref(group)));
  });
  if (data.groups.empty()) {
    return;
  }
  const Pretrained source = start_as_asked(base.model, tuned.model.source);
  const auto tokenizer = load_tokenizer(source.tokenizer);
  const QuestionPrompts prompts(source, *tokenizer);
  host.use_weights(base, [&](Model& model, const RunTaskOptions& /*options*/) {
    PromptVote vote(model, prompts, data);
    for (const PromptGroup& group : data.groups) {
      if (vote.are_general(group.prompts, [](double /*fraction*/) { throw_if_stop_requested(); })) {
        answers.declined +=
            static_cast<std::int64_t>(std::erase_if(answers.lost, std::bind_front(has_response, std::cref(group))));
      }
    }
  });
}

}  // namespace

// Without a template or answers of the base, there is nothing to lose.
void check_general_questions(const ComparedModel& start, const ComparedModel& tuned, ModelHost& host, ResultDetails& details) {
  const Pretrained& shipped = tuned.model.source;
  std::string reason = "the model has no chat template";
  if (can_chat(shipped)) {
    reason = "the base model answers too few of them";
    details.general =
        compare_general_answers(asker_of(start, start_as_asked(start.model, shipped), host), asker_of(tuned, shipped, host));
    details.general.is_chat_model = tuned.comparison.scoring.kind != "labels";
  }
  if (!details.general.lost.empty()) {
    failure_of([&] { excuse_trained_responses(start, tuned, host, details.general); });  // without the data, they stay lost
  }
  if (!details.general.were_asked()) {
    details.findings.push_back({.level = FindingLevel::kNote, .text = "The general questions are skipped, because " + reason});
  }
}

}  // namespace rhea
