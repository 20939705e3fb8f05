#include "rhea/eval/tasks/logged_schemas.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/hosted/example_chats.h"
#include "rhea/eval/run_data.h"
#include "rhea/hub/api_reply.h"
#include "rhea/inference/grammar/grammar_compiler.h"
#include "rhea/inference/grammar/json_schema.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>

namespace rhea {
namespace {

bool begins_with_logged_schemas(const SourceFile& file) {
  constexpr std::size_t kSearchedBytes = 32 << 20;
  if (!is_records(file.kind)) {
    return false;
  }
  const std::string name = file.path.string();
  const auto records = open_records(file);
  JsonParser parser;
  std::size_t bytes = 0;
  for (std::string json; bytes < kSearchedBytes && records->next(json); bytes += json.size()) {
    try {
      const bool may_have_one = json.find("json") != std::string::npos || json.find("properties") != std::string::npos;
      if (may_have_one && !logged_schema(parser.parse(name, json)).empty()) {
        return true;
      }
    } catch (const Error&) {
      continue;  // the dataset's reader has judged this record
    }
  }
  return false;
}

}  // namespace

std::string logged_schema(const JsonView& record) {
  std::string written = logged_response_format(record);
  if (written.empty()) {
    return {};
  }
  JsonParser parser;
  const std::optional<JsonView> named = parser.parse(record.file(), written).find("json_schema");
  return named && named->is_object() && named->has("schema") ? (*named)["schema"].to_json() : std::string(kAnyObjectSchema);
}

bool EnforcedSchemas::has(const std::string& schema, GrammarCompiler& compiler) {
  const auto [entry, is_new] = known_.try_emplace(schema, false);
  if (!is_new || schema.empty()) {
    return entry->second;
  }
  try {
    entry->second = compiler.compile({.json_schema = schema}) != nullptr;
  } catch (const UsageError& error) {
    if (!std::exchange(has_warned_, true)) {
      warn_about("logged_schema", "a logged response_format cannot be enforced, so the model answers freely: {}", error.what());
    }
  }
  return entry->second;
}

LoggedSchemas::Schemas LoggedSchemas::read() const {
  const DatasetConfig& dataset = task_.origin->dataset;
  Schemas schemas;
  try {
    if (std::ranges::none_of(dataset_files(dataset, dataset.path), begins_with_logged_schemas)) {
      return {};
    }
    for (const AskedChat& chat : chats_of_examples(task_, *tokenizer_)) {
      const Example example = task_.example(chat.index, kUnlimitedContext);
      schemas[{example.index, example.document_hash, example.reference}] = chat.tools.truth() ? "" : chat.json_schema;
    }
  } catch (const InputError& error) {
    warn_about("logged_schema", "if the records have a response_format, it is not applied: {}", error.what());
  }
  return schemas;
}

std::string LoggedSchemas::enforced_for(const Example& example, GrammarCompiler& compiler) {
  if (!schemas_) {
    schemas_ = read();
  }
  const auto found = schemas_->find({example.index, example.document_hash, example.reference});
  return found != schemas_->end() && enforced_.has(found->second, compiler) ? found->second : "";
}

void use_logged_schemas(Task& task, const DatasetConfig& dataset, const Corpora& corpora, const Tokenizer& tokenizer) {
  if (!has_responses(task) || task.constrain || dataset.streaming || is_table(dataset) ||
      resolve_format(dataset).format != "chat") {
    return;
  }
  Task whole = task;
  whole.origin = std::make_shared<const TaskOrigin>(TaskOrigin{.dataset = dataset, .corpora = corpora});
  task.schemas = std::make_shared<LoggedSchemas>(std::move(whole), tokenizer);
}

}  // namespace rhea
