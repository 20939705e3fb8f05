// The last step of a classifier's run.
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/unfinished_status.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/mistakes_sheet.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/summary.h"
#include "rhea/finetune/advice/next_run.h"
#include "rhea/finetune/classifier/chat_model.h"
#include "rhea/finetune/classifier/fold_scores.h"
#include "rhea/finetune/export/model_card.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"

#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

// Other programs have no grammar to end a response. The label's embedding outweighs what precedes it, so a few tokens tell.
void require_end_after_label(const ClassifierPlan& plan, Model& model) {
  constexpr std::int64_t kTokens = 8;
  const Prompt& prompt = plan.prompts.front();
  Prompt tokens(prompt.end() - std::min(kTokens, std::ssize(prompt)), prompt.end());
  tokens.push_back(static_cast<std::int32_t>(plan.first_label_token));
  KeyValueCache cache;
  const c10::NoGradGuard no_grad;
  const at::Tensor states = model.hidden_states_cached(at::tensor(tokens, at::kLong).unsqueeze(0), cache);
  if (model.logits(states.select(1, -1)).argmax().item<std::int64_t>() != plan.labelled.source.end_tokens.front()) {
    fail("{} would not stop after a label. Use rhea finetune for this model", plan.base.source.name);
  }
}

std::string remarks_on_classifier(const ClassifierPlan& plan, const Results& results) {
  const ModelResults& folds = results.models().front();
  std::string text = fmt::format(
      "Send each text as one user message. The response is one of {} labels and a line break. Its cross-validated accuracy on {} "
      "rows is {}. Verdict: {}.",
      plan.labels.size(), with_thousands(std::ssize(folds.outcomes)), number_text(folds.metrics.front()),
      headline_of(results.scoreboard(), verdict_of(results.scoreboard())));
  if (const std::int64_t rows = plan.task.table->table.rows_in_template.value_or(0); rows > 0) {
    text += fmt::format(" The chat template holds {} of the training rows.", rows);
  }
  return text;
}

void write_chat_model(const ClassifierRun::Parts& run, const FittedHead& head, const Results& results) {
  const ClassifierPlan& plan = run.plan;
  const std::filesystem::path folder = std::filesystem::path(run.config->job.dump_folder) / kModelName;
  const Pretrained source = with_label_head(plan.labelled.source, plan.first_label_token, head);
  const auto model = load_model(source, at::kFloat, at::kCPU);
  require_end_after_label(plan, *model);
  Description description = plan.labelled.description;
  description.calibration = results.details().confidence.at(0).calibration.json();
  std::filesystem::remove(folder / "README.md");  // of an attempt that was killed
  save_pretrained(folder, *model, source, at::kFloat, description_json(description, source));
  write_classifier_card(*run.config, source, remarks_on_classifier(plan, results));
  log_detail("saved the model to {} (Hugging Face format)", folder.string());
}

void record_classifier(const std::filesystem::path& run) {
  ResultRecord record{.files = {kEvalResultsName, kEvalExamplesName, kChecksumsName}};
  for (const std::string& name : names_in(run / kModelName)) {
    record.files.push_back(fmt::format("{}/{}", kModelName, name));
  }
  write_result_record(run, record);
  write_result_checksums(run);
}

void print_classifier_verdict(const Results& results, const std::string& run) {
  const std::string commands = fmt::format(
      "For all scores:          rhea report {0}\n"
      "For doubtful labels:     {0}/eval/{1}\n"
      "To apply it to a file:   rhea predict {0} FILE --output NEW.csv\n",
      run, kMistakesName);
  announce_verdict(results.scoreboard());
  const std::string all = results.table() + commands;
  if (!shows_one_screen()) {
    print_wrapped(all);
    return;
  }
  log_detail("all scores:{}", all);
  print_wrapped(verdict_screen(results.scoreboard(), {}, commands));
}

}  // namespace

void write_results(ClassifierRun& run, const LabelHead& head) {
  ClassifierRun::Parts& parts = run.parts();
  const std::filesystem::path folder = parts.config->job.dump_folder;
  const Results results = score_folds(parts, head.fitted());
  write_chat_model(parts, head.fitted(), results);
  results.write(folder / "eval", /*step=*/0);
  record_classifier(folder);
  print_classifier_verdict(results, shell_word(folder));
  record_ending(Ending::kFinished, "the classifier is written");
  set_exits_as_unfinished(false);
}

}  // namespace rhea
