#include "rhea/finetune/classifier/classifier_plan.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/random.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/label_checks.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/finetune/classifier/chat_model.h"
#include "rhea/finetune/classifier/label_prompt.h"
#include "rhea/finetune/pictures/picture_plan.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/pretrained/vocabulary/grow_vocabulary.h"
#include "rhea/train/run/protect_inputs.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kResponseTokens = 2;  // the label and the end token

// The folds would flatter a model that was trained on these rows.
DescribedModel open_frozen_base(const ClassifierConfig& config) {
  DescribedModel base = open_described_model(config.model.path, saved_runs_of(config.job));
  if (base.description.is_finetune() || !base.source.adapter.empty()) {
    fail_usage(
        "{} is a fine-tune, which may have seen these rows. Set model.path to its base. To add rows to a "
        "classifier, list all files in dataset.path",
        config.model.path);
  }
  require_classifier_base(base.source);
  return base;
}

std::int64_t context_of(const Pretrained& source) {
  return build_model(source)->shape().max_seq_len;
}

std::vector<std::string> labels_of_rows(std::span<const LabelledRow> rows, const std::string& column) {
  std::set<std::string> labels;
  std::set<std::uint64_t> texts;
  for (const LabelledRow& row : rows) {
    if (has_unfinished_reasoning(row.label) || reasoning_length(row.label) > 0) {
      fail_usage("the label {:?} would be taken for a model's reasoning. Rename the label", row.label);
    }
    labels.insert(row.label);
    texts.insert(hash_of_words(row.text));
  }
  if (labels.size() < 2 || std::ssize(texts) < kFolds) {
    fail_usage("a classifier needs at least 2 labels and {} different inputs, but the column {:?} has {} for {}", kFolds, column,
               labels.size(), texts.size());
  }
  return {labels.begin(), labels.end()};
}

std::vector<LabelledRow> read_prompt_file(const ClassifierConfig& config, const DatasetConfig& trained,
                                          const Tokenizer& tokenizer, std::span<const std::string> labels) {
  require_input_survives(config, "classifier.prompt_file", config.classifier.prompt_file);
  DatasetConfig dataset = trained;
  dataset.path = {config.classifier.prompt_file};
  dataset.split.clear();
  dataset.subset.clear();
  dataset.spec = nullptr;
  std::vector<LabelledRow> rows = read_labelled_rows(dataset, tokenizer);
  if (rows.empty()) {
    fail_usage("classifier.prompt_file: {} has no labelled row", dataset.path.front());
  }
  for (const LabelledRow& row : rows) {
    if (!std::ranges::binary_search(labels, row.label)) {
      fail_usage("classifier.prompt_file has the label {:?}, which no row of dataset.path has", row.label);
    }
  }
  return rows;
}

// Leaves at least half of the context to the row.
void fit_prompt_to_context(std::vector<LabelledRow>& rows, const Tokenizer& tokenizer, std::int64_t context) {
  while (2 * std::ssize(tokenizer.encode(prompt_of_rows(rows))) > context) {
    rows.pop_back();
  }
}

std::set<std::uint64_t> hashes_of_rows(std::span<const LabelledRow> rows) {
  std::set<std::uint64_t> hashes;
  for (const LabelledRow& row : rows) {
    hashes.insert(hash_of_words(row.text));
  }
  return hashes;
}

void plan_prompt(const ClassifierConfig& config, ClassifierPlan& plan) {
  DatasetSpec spec = spec_of(config.dataset);
  TableSpec& table = spec.table.value();
  const DatasetConfig dataset = as_trained(config.dataset, spec);
  const auto tokenizer = load_tokenizer(plan.base.source.tokenizer);
  const std::vector<LabelledRow> rows = read_labelled_rows(dataset, *tokenizer);
  plan.labels = labels_of_rows(rows, table.outputs.front().name);
  const std::set<std::uint64_t> trained = hashes_of_rows(rows);
  const std::int64_t most = config.classifier.prompt_rows;
  plan.prompt_rows = config.classifier.prompt_file.empty()
                         ? builtin_prompt_rows(most)
                         : draw_prompt_rows(read_prompt_file(config, dataset, *tokenizer, plan.labels), most, config.debug.seed);
  const std::size_t drawn = plan.prompt_rows.size();
  fit_prompt_to_context(plan.prompt_rows, *tokenizer, context_of(plan.base.source));
  if (!config.classifier.prompt_file.empty() && plan.prompt_rows.size() < drawn) {
    log_warning("only {} of {} rows from classifier.prompt_file fit in half of the model's context. Shorten them",
                plan.prompt_rows.size(), drawn);
  }
  table.rows_in_template =
      std::ranges::count_if(hashes_of_rows(plan.prompt_rows), [&trained](std::uint64_t hash) { return trained.contains(hash); });

  plan.labelled = plan.base;
  Pretrained& source = plan.labelled.source;
  std::vector<std::string> inputs = dataset.path;  // its labels become tokens
  inputs.push_back(config.classifier.prompt_file);
  const auto cache = cache_for(local_files_of(inputs), dataset.cache_folder);
  plan.first_label_token = adopt_label_prompt(source, prompt_of_rows(plan.prompt_rows), plan.labels, cache);
  copy_prompt_settings(PromptSettings{.chat_date = dataset.chat_date, .thinking = kThinkingOfTemplate}, source);
  plan.labelled.description = {.recipe = "classifier",
                               .dataset = as_trained(config.dataset, spec),
                               .validation = config.validation,
                               .eval = config.eval,
                               .run = config.job.dump_folder,
                               .has_exact_answers = true};
}

[[noreturn]] void reject_label(const ClassifierPlan& plan, const std::string& label) {
  fail_usage("the tokenizer of {} cannot write the label {:?} as one token. Rename the label", plan.base.source.name, label);
}

// Behind the prompt's colon, the label ")" would be read as the label ":)".
void require_own_tokens(const ClassifierPlan& plan) {
  for (std::int64_t i = 0; i < std::ssize(plan.labels); ++i) {
    const std::string text = "\nLabel:" + plan.labels[i] + kLabelEnd;
    if (plan.tokenizer->encode_with_special_tokens(text).back() != plan.first_label_token + i) {
      reject_label(plan, plan.labels[i]);
    }
  }
}

void plan_rows(ClassifierPlan& plan) {
  EvalConfig reading;
  reading.dataset = plan.labelled.description.dataset;
  const Task all = build_task(reading, plan.labelled.source, *plan.tokenizer);
  const std::int64_t context = context_of(plan.base.source);
  std::vector<std::int64_t> kept;
  for (std::int64_t i = 0; i < all.size; ++i) {
    Example example = all.example(i, kUnlimitedContext);
    const auto& [tokens, score_from] = example.scored.front();
    const std::int64_t label = tokens.at(score_from) - plan.first_label_token;
    if (label < 0 || label >= std::ssize(plan.labels) || plan.labels[label] != example.reference) {
      reject_label(plan, example.reference);
    }
    if (score_from + kResponseTokens <= context) {
      kept.push_back(i);
      plan.prompts.push_back(std::move(example.prompt));
      plan.label_of_row.push_back(label);
    }
  }
  if (const std::int64_t skipped = all.size - std::ssize(kept); 2 * skipped > all.size) {
    fail_usage("{} of {} rows exceed the model's context of {} tokens. Shorten them, or choose another model", skipped, all.size,
               context);
  } else if (skipped > 0) {
    log_warning("{} of {} rows are left out, because they exceed the model's context of {} tokens", skipped, all.size, context);
  }
  plan.task = with_examples(all, std::move(kept));
}

// Deals out the distinct texts label by label, so that each fold gets its share of each.
void plan_folds(ClassifierPlan& plan, std::uint64_t seed) {
  std::vector<std::uint64_t> texts;
  std::set<std::tuple<std::int64_t, double, std::uint64_t>> order;
  for (std::int64_t i = 0; i < plan.task.size; ++i) {
    texts.push_back(hash_of_words(plan.task.example(i, kUnlimitedContext).question));
    order.emplace(plan.label_of_row[i], uniform(stream_key(seed, "folds"), texts.back()), texts.back());
  }
  std::map<std::uint64_t, std::int64_t> folds;
  for (const std::uint64_t text : hashes_of_rows(plan.prompt_rows)) {
    folds[text] = kNoFold;
  }
  for (const auto& [label, place, text] : order) {
    folds.try_emplace(text, std::ssize(folds) % kFolds);
  }
  std::ranges::transform(texts, std::back_inserter(plan.folds), [&folds](std::uint64_t text) { return folds.at(text); });
  if (std::ranges::all_of(plan.folds, [](std::int64_t fold) { return fold == kNoFold; })) {
    fail_usage("the prompt holds every row, so none can be scored. Lower classifier.prompt_rows, or add rows to dataset.path");
  }
}

// A name stands in for the rows of a rare label while they are held out.
void add_label_names(ClassifierPlan& plan) {
  const ChatTemplate chat = load_chat_template(plan.labelled.source.tokenizer);
  ChatInput input{.messages = {}, .variables = special_token_variables(*plan.tokenizer, plan.labelled.source.tokenizer)};
  for (std::int64_t label = 0; label < std::ssize(plan.labels); ++label) {
    input.messages = jinja::Value::list({make_message("user", label_in_words(plan.labels[label]))});
    plan.prompts.push_back(plan.tokenizer->encode_with_special_tokens(build_prompt(chat, input)));
    plan.label_of_row.push_back(label);
    plan.folds.push_back(kNoFold);
  }
}

void warn_of_table(const DatasetConfig& dataset) {
  const TableSpec table = trained_table(dataset).value();
  const auto records = table_records(dataset);
  check_dirty_cells(*records, table);
  for (const std::string& name : empty_inputs(*records, table)) {
    log_warning("the input column {:?} is empty in every row", name);
  }
}

std::int64_t count_new_tokens(std::vector<Prompt> prompts, bool is_recurrent) {
  std::ranges::sort(prompts);
  std::int64_t tokens = std::ssize(prompts.front());
  for (std::size_t i = 1; i < prompts.size(); ++i) {
    const std::int64_t common = std::ranges::mismatch(prompts[i], prompts[i - 1]).in1 - prompts[i].begin();
    tokens += std::ssize(prompts[i]) - (is_recurrent ? length_of_shared_prefix(prompts.front(), prompts.back()) : common);
  }
  return tokens;
}

}  // namespace

ClassifierPlan::ClassifierPlan(const ClassifierConfig& config, int ranks) {
  if (ranks > 1) {
    fail_usage("rhea classifier runs in one process, which uses all cores: leave out --nproc");
  }
  check_dataset(config.dataset);
  check_unseen_pictures(config.dataset, /*model_sees_pictures=*/false);
  base = open_frozen_base(config);
  base_fingerprint = weights_fingerprint(base.source, /*with_adapter=*/true);
  plan_prompt(config, *this);
  warn_of_table(labelled.description.dataset);
  tokenizer = load_tokenizer(labelled.source.tokenizer);
  grow_vocabulary(base.source, tokenizer->vocab_size());
  grow_vocabulary(labelled.source, tokenizer->vocab_size());
  depths = candidate_depths(base.source);
  require_own_tokens(*this);
  plan_rows(*this);
  plan_folds(*this, config.debug.seed);
  add_label_names(*this);
}

std::string describe_classifier(const ClassifierConfig& config, int ranks) {
  const ClassifierPlan plan(config, ranks);
  const auto shapes = build_model(plan.base.source);
  return fmt::format(
      "model       {}: {} parameters, frozen\nrows        {}, with {} labels\ntokens      {} in one forward pass\n"
      "layers      the folds choose among {}\nprompt      {:?}\n",
      config.model.path, with_thousands(shapes->num_parameters()), with_thousands(plan.task.size), plan.labels.size(),
      with_thousands(count_new_tokens(plan.prompts, shapes->shape().is_recurrent)), fmt::join(plan.depths, ", "),
      prompt_of_rows(plan.prompt_rows) + row_of_classifier_prompt("..."));
}

}  // namespace rhea
