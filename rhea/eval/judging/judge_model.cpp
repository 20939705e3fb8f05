#include "rhea/eval/judging/judge_model.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/find_template.h"
#include "rhea/chat/harmony.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/error.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/hosted/hosted_candidate.h"
#include "rhea/eval/hosted/hosted_client.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/inference_defaults.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr const char* kJudging = "judging";

AskJudge open_hosted_judge(const EvalConfig& config) {
  constexpr std::int64_t kTokensWithReasoning = 2048;
  HostedOptions options = hosted_options_of(config, config.eval.judge);
  options.request.max_new_tokens = kTokensWithReasoning;
  return [client = std::make_shared<HostedClient>(std::move(options))](std::span<const AskedChat> chats) {
    TaskProgress progress(kJudging);
    double done = 0;
    auto replies = client->ask(chats, [&] { progress.show(++done / static_cast<double>(chats.size())); });
    if (!replies) {
      fail("the judge was interrupted. The same command asks only for the missing replies");
    }
    return std::move(*replies);
  };
}

class LocalJudge {
 public:
  LocalJudge(const EvalConfig& config, c10::Device device)
      : source_(open_pretrained(config.eval.judge)),
        tokenizer_(load_tokenizer(source_.tokenizer)),
        chat_(judge_template(source_)),
        device_(device),
        batch_size_(config.eval.batch_size) {}

  [[nodiscard]] std::vector<ChatReply> ask(std::span<const AskedChat> chats) const {
    const auto model = load_model(source_, inference_dtype("auto", source_, device_), device_);
    const RunTaskOptions options{.batch_size = batch_size_, .title = kJudging, .json_schema = kVerdictSchema};
    const auto outcomes = run_task(*model, *tokenizer_, task_of(chats), *single_rank_group(), options);
    if (!outcomes) {
      fail("the judge was interrupted");
    }
    std::vector<ChatReply> replies;
    for (const Outcome& outcome : *outcomes) {
      const ChatReply too_long{.problem = "the question is longer than the judge's context"};
      replies.push_back(outcome.is_truncated ? too_long : ChatReply{.response = outcome.text});
    }
    return replies;
  }

 private:
  static ChatTemplate judge_template(const Pretrained& source) {
    if (read_chat_templates(source.tokenizer).empty()) {
      fail_usage("eval.judge: {} has no chat template. Name an instruction-tuned model", source.name);
    }
    return with_prompt_settings(find_chat_template("", source.tokenizer, "eval.judge"), {.thinking = kThinkingOff},
                                source.tokenizer);
  }

  [[nodiscard]] Task task_of(std::span<const AskedChat> chats) const {
    constexpr std::int64_t kVerdictTokens = 400;
    const auto variables = special_token_variables(*tokenizer_, source_.tokenizer);
    Task task{.kind = TaskKind::kGeneration, .size = std::ssize(chats), .end_tokens = source_.end_tokens, .keeps_prompts = true};
    if (const auto end = find_answer_end(chat_, *tokenizer_, variables).token) {
      task.end_tokens.push_back(*end);
    }
    task.example = [this, chats, variables](std::int64_t i, std::int64_t /*context*/) {
      const ChatInput input{.messages = jinja::Value::list(chats[i].messages),
                            .variables = variables,
                            .now = parse_chat_date(DatasetConfig().chat_date)};
      Example example{.index = i, .max_new_tokens = kVerdictTokens};
      const std::string prompt = build_prompt(chat_, input).append(harmony::answer_header(chat_.source()));
      std::ranges::transform(tokenizer_->encode_located(prompt), std::back_inserter(example.prompt), &LocatedToken::id);
      return example;
    };
    return task;
  }

  Pretrained source_;
  std::unique_ptr<Tokenizer> tokenizer_;
  ChatTemplate chat_;
  c10::Device device_;
  std::int64_t batch_size_;
};

}  // namespace

AskJudge open_judge(const EvalConfig& config, c10::Device device) {
  if (is_model_address(config.eval.judge)) {
    return open_hosted_judge(config);
  }
  return std::bind_front(&LocalJudge::ask, std::make_shared<const LocalJudge>(config, device));
}

}  // namespace rhea
