#include "rhea/finetune/export/calibration_data.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"

#include <ATen/ops/tensor.h>

#include <algorithm>
#include <ranges>
#include <vector>

namespace rhea {
namespace {

using Document = std::vector<std::int32_t>;

constexpr std::int64_t kCalibrationTokens = 8192;
constexpr std::int64_t kMaxSharedFactor = 16;  // bounds the batch where examples are nearly all prefix
constexpr std::int64_t kMaxRowLength = 2048;

// A picture cannot be cut, so a document that would lose a part of one keeps only its text.
Document cut_document(Document tokens, std::int64_t length) {
  if (std::ranges::any_of(tokens | std::views::drop(length), is_picture_token)) {
    std::erase_if(tokens, is_picture_token);
  }
  tokens.resize(std::min(std::ssize(tokens), length));
  return tokens;
}

// A long text gives a document for each of its windows, and a chat one for its first reference.
void add_documents(const Example& example, bool is_text, std::int64_t max_length, std::vector<Document>& documents) {
  const std::size_t count = is_text ? example.scored.size() : 1;
  for (std::size_t i = 0; i < count; ++i) {
    Document tokens = cut_document(example.scored.empty() ? example.prompt : example.scored[i].tokens, max_length);
    if (!tokens.empty()) {
      documents.push_back(std::move(tokens));
    }
  }
}

std::vector<Document> sample_documents(const Task& task, std::int64_t count, std::int64_t max_length) {
  constexpr std::int64_t kTextWindow = 512;
  const bool is_text = task.kind == TaskKind::kText;
  const std::int64_t context = is_text ? std::min(max_length, kTextWindow) : max_length;
  std::vector<Document> all;
  for (const std::int64_t i : sample_indices(task.size, count)) {
    add_documents(task.example(i, context), is_text, max_length, all);
  }
  std::vector<Document> documents;
  for (const std::int64_t i : sample_indices(std::ssize(all), count)) {
    documents.push_back(std::move(all[i]));
  }
  return documents;
}

// Returns the tokens that the model computes for an average example.
std::int64_t cost_of_example(const std::vector<Document>& documents, bool shares_prefixes) {
  std::int64_t all = 0;
  std::int64_t own = 0;
  const Document* previous = &documents.back();
  for (const Document& tokens : documents) {
    all += std::ssize(tokens);
    own += tokens.end() - std::ranges::mismatch(tokens, *previous).in1;
    previous = &tokens;
  }
  const std::int64_t computed = shares_prefixes ? std::max(own, all / kMaxSharedFactor) : all;
  return std::max<std::int64_t>(1, computed / std::ssize(documents));
}

// Padding would count as data, so each row's last document is cut, and the last row is filled from the first documents again.
ModelInputs pack_rows(const std::vector<Document>& documents, std::int64_t max_length) {
  std::int64_t total = 0;
  for (const Document& tokens : documents) {
    total += std::ssize(tokens);
  }
  const std::int64_t length = std::min(total, max_length);
  std::vector<std::int64_t> tokens;
  std::vector<std::int32_t> starts;
  for (std::size_t i = 0; i < documents.size() || std::ssize(tokens) % length != 0; ++i) {
    const std::int64_t start = std::ssize(tokens) % length;
    const Document document = cut_document(documents[i % documents.size()], length - start);
    tokens.insert(tokens.end(), document.begin(), document.end());
    starts.insert(starts.end(), document.size(), static_cast<std::int32_t>(start));
  }
  return {.tokens = at::tensor(tokens, at::kLong).view({-1, length}),
          .document_starts = at::tensor(starts, at::kInt).view({-1, length}),
          .share_prefixes = true};
}

// A file that has changed or moved since the run may hold its held-out examples elsewhere.
Task only_trained_examples(Task task, std::vector<bool> is_trained, bool expects_all) {
  constexpr double kUsual = 0.95;  // overlong examples may have been dropped
  const std::int64_t count = std::ranges::count(is_trained, true);
  if (expects_all && static_cast<double>(count) < kUsual * static_cast<double>(task.size)) {
    log_warning("the run was trained on only {} of {} training examples in {}. If that has changed, the scores may mislead",
                count, task.size, task.dataset);
  }
  if (2 * count < task.size) {
    return task;  // this is other data
  }
  is_trained.flip();
  return without_examples(std::move(task), is_trained);
}

Task task_of_file(const std::string& path, const DescribedModel& model, const Tokenizer& tokenizer) {
  EvalConfig config;
  config.eval.models = {"the model"};
  config.dataset.path = {path};
  config.dataset.cache_folder = cache_folder_of(model.description);
  try {
    config = config_of_each_model(config, {model.description}).front();
    return build_task(with_prompt_of_finetune(config, model.source, {model.source}), model.source, tokenizer);
  } catch (const InputError& error) {
    fail_usage("{}\n--calibration takes no dataset settings, only chats, the columns prompt and response, or text", error.what());
  }
}

}  // namespace

std::string cache_folder_of(const Description& trained) {
  return std::filesystem::is_directory(trained.dataset.cache_folder) ? trained.dataset.cache_folder
                                                                     : DatasetConfig().cache_folder;
}

Task calibration_task(const DescribedModel& model, const Tokenizer& tokenizer, const std::string& data_path) {
  const std::string cache = cache_folder_of(model.description);
  const auto data = data_path.empty() ? std::make_shared<const RunExamples>(read_training_data(model, tokenizer, cache))
                                      : find_training_data(model, tokenizer, cache);
  Task task = data_path.empty() ? data->trained() : task_of_file(data_path, model, tokenizer);
  const RunExamples* texts = is_small_and_local(model.description.dataset) ? data.get() : nullptr;
  const auto is_trained = model.description.is_finetune() ? find_trained_examples(model, texts, task, tokenizer) : std::nullopt;
  return is_trained ? only_trained_examples(std::move(task), *is_trained, /*expects_all=*/data_path.empty()) : task;
}

std::vector<std::int64_t> ends_of_examples(const Task& task, std::int64_t count) {
  constexpr std::int64_t kExamples = 4;
  std::vector<std::int64_t> tokens;
  for (Document& document : sample_documents(task, kExamples, kMaxRowLength)) {
    std::erase_if(document, is_picture_token);
    tokens.insert(tokens.end(), document.end() - std::min(std::ssize(document), count / kExamples), document.end());
  }
  return tokens;
}

ModelInputs calibration_batch(const Task& task, const Model& model) {
  constexpr std::int64_t kProbe = 64;
  const std::int64_t max_length = std::min(kMaxRowLength, model.shape().max_seq_len);
  const std::vector<Document> probe = sample_documents(task, kProbe, max_length);
  if (probe.empty()) {
    fail("{} has no examples to calibrate on", task.dataset);
  }
  const bool shares_prefixes = model.supports_positions() && !model.shape().is_recurrent;
  const std::int64_t count = 1 + kCalibrationTokens / cost_of_example(probe, shares_prefixes);
  const std::vector<Document> documents = sample_documents(task, count, max_length);
  return pack_rows(documents.empty() ? probe : documents, max_length);
}

}  // namespace rhea
