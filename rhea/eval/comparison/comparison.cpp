#include "rhea/eval/comparison/comparison.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/run_config.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/run_settings.h"
#include "rhea/metrics/own_scores.h"
#include "rhea/train/build_dataset.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kComparisonName = "eval/comparison.json";
constexpr const char* kEarlierDataName = "eval/earlier_data.txt";

// Declares only these two keys, so that this module does not depend on the training config.
struct ModelsOfRun {
  std::string start;
  std::string teacher;

  void declare(KeyTable& keys) {
    keys.section("model", "");
    keys.add("path", &start, "");
    keys.section("distill", "");
    keys.add("teacher", &teacher, "");
  }
};

// A table model is not meant to chat.
Comparison comparison_on(const DatasetConfig& dataset, const EvaluatorConfig& eval) {
  return {.scoring = static_cast<const ScoringConfig&>(eval),
          .asks_general_questions = eval.general_questions && !is_table(dataset) && !spec_of(dataset).table};
}

std::string lasting_name(const std::string& model) {
  return path_exists(model) ? fs::absolute(model).lexically_normal().string() : model;
}

// The config follows a model that has moved.
void read_model_name(const JsonView& json, std::string& name) {
  if (const std::string saved(json.string()); !saved.starts_with('/') || path_exists(saved)) {
    name = saved;
  }
}

Comparison with_saved_members(Comparison comparison, const JsonView& json) {
  json["version"].integer(1, 1);
  read_model_name(json["start"], comparison.start);
  read_model_name(json["teacher"], comparison.teacher);
  comparison.metric = json["metric"].string();
  comparison.higher_is_better = json["higher_is_better"].boolean();
  comparison.scoring.kind = json["kind"].string();
  comparison.scoring.max_new_tokens = json["max_new_tokens"].integer(0, INT64_MAX);
  comparison.scoring.constrain = json["constrain"].boolean();
  comparison.asks_general_questions = json["general_questions"].boolean();
  return comparison;
}

bool is_data_of_run(const EvalConfig& config, const Description& trained) {
  if (!trained.is_finetune() || has_task_templates(config)) {
    return false;
  }
  const std::string format = resolve_format(config.dataset).format;
  if (format.starts_with("preference")) {
    return trained.dataset.format.starts_with("preference");
  }
  return format == "prompt" || (format != "text" && !refines_task(trained.dataset));
}

// What the runs differ in is left to the data. Responses to prompts may be much longer than their references, so there a run's
// limit is needed.
ScoringConfig common_scoring(ScoringConfig a, const ScoringConfig& b, bool has_prompts) {
  const bool has_limit = has_prompts || std::min(a.max_new_tokens, b.max_new_tokens) > 0;
  a.max_new_tokens = has_limit ? std::max(a.max_new_tokens, b.max_new_tokens) : 0;
  a.constrain = a.constrain && b.constrain;
  if (a.kind != b.kind) {
    a.kind = has_prompts ? "generation" : "auto";
  }
  return a;
}

}  // namespace

Comparison plan_comparison(const DatasetConfig& dataset, const EvaluatorConfig& eval, const std::string& start,
                           const std::string& teacher) {
  Comparison comparison = comparison_on(dataset, eval);
  comparison.start = start;
  comparison.teacher = teacher;
  if (!comparison.teacher.empty()) {
    comparison.metric = "kl";
    comparison.higher_is_better = false;
  } else if (dataset.format == "prompt") {
    comparison.metric = "reward";
  }
  return comparison;
}

void save_comparison(const fs::path& run, const Comparison& comparison) {
  const nlohmann::ordered_json json = {{"version", 1},
                                       {"start", lasting_name(comparison.start)},
                                       {"teacher", lasting_name(comparison.teacher)},
                                       {"metric", comparison.metric},
                                       {"higher_is_better", comparison.higher_is_better},
                                       {"kind", comparison.scoring.kind},
                                       {"max_new_tokens", comparison.scoring.max_new_tokens},
                                       {"constrain", comparison.scoring.constrain},
                                       {"general_questions", comparison.asks_general_questions}};
  write_file_atomically(run / kComparisonName, dump_json(json, 2, InvalidUtf8::kReplace) + "\n");
}

void note_earlier_data(const fs::path& run) {
  write_file_atomically(run / kEarlierDataName, "This run was continued on other data.\n");
}

std::optional<Finding> finding_of_earlier_data(const Description& trained) {
  if (trained.run.empty() || !path_exists(trained.run / kEarlierDataName)) {
    return std::nullopt;
  }
  return Finding{.text = "The run went on with other data, and what it forgot of the earlier data was not measured"};
}

Comparison load_comparison(const DescribedModel& model) {
  const Description& trained = model.description;
  if (!trained.is_finetune()) {
    return {};
  }
  if (trained.run.empty()) {
    return comparison_on(trained.dataset, trained.eval);
  }
  ModelsOfRun names;
  read_saved_config(names, *model.runs->read(trained.run / kConfigName));
  Comparison comparison = plan_comparison(trained.dataset, trained.eval, names.start, names.teacher);
  if (const fs::path path = trained.run / kComparisonName; path_exists(path)) {
    if (const auto failure = failure_of([&] { comparison = with_saved_members(comparison, JsonFile(path).top()); })) {
      log_warning("the run's config replaces its saved comparison: {}", *failure);
    }
  }
  return comparison;
}

std::optional<Finding> finding_of_run(const Description& trained, FindingKind kind) {
  const fs::path path = own_scores_path(trained.run, "eval/results.json");
  if (trained.run.empty() || !path_exists(path)) {
    return std::nullopt;
  }
  const JsonFile results(path);
  if (!results.top().has("summary")) {
    return std::nullopt;
  }
  for (const JsonView& saved : results.top()["summary"]["findings"].items()) {
    for (const FindingLevel level : {FindingLevel::kHarm, FindingLevel::kDoubt, FindingLevel::kNote}) {
      const std::string text(trimmed(saved["text"].string(), "."));
      if (saved["kind"].string() == name_of(kind) && saved["level"].string() == name_of(level) && !text.empty()) {
        return Finding{kind, level, text};
      }
    }
  }
  return std::nullopt;
}

void adopt_scoring(std::vector<EvalConfig>& configs, std::span<const DescribedModel> models) {
  std::optional<ScoringConfig> common;
  bool has_prompts = false;
  for (std::size_t i = 0; i < configs.size(); ++i) {
    if (!is_data_of_run(configs[i], models[i].description)) {
      continue;
    }
    const bool is_prompts = configs[i].dataset.format == "prompt";
    ScoringConfig own = configs[i].eval.with_base || is_prompts ? load_comparison(models[i]).scoring : ScoringConfig();
    if (own.kind == "auto" && !is_prompts && !is_table(configs[i].dataset)) {
      own.kind = spec_of(models[i].description.dataset).answer_kind;
    }
    has_prompts = has_prompts || is_prompts;
    common = common_scoring(common.value_or(own), own, has_prompts);
  }
  const ScoringConfig saved = common.value_or(ScoringConfig());
  const bool was_constrained = configs.front().eval.constrain;
  for (EvalConfig& config : configs) {
    const bool suits_schema = config.eval.schema.empty() || saved.kind == "generation";
    if (config.eval.kind == "auto" && !config.eval.constrain && suits_schema) {
      config.eval.kind = saved.kind;
      config.eval.constrain = saved.constrain;
    }
    if (config.eval.max_new_tokens == 0) {
      config.eval.max_new_tokens = saved.max_new_tokens;
    }
  }
  if (configs.front().eval.constrain && !was_constrained) {
    log_info("responses are limited to the labels, as in the run (eval.constrain). To leave them free, set eval.kind");
  }
}

}  // namespace rhea
