// Applies the response_format of logged requests when they are asked again.
#pragma once

#include "rhea/eval/tasks/task.h"

#include <optional>
#include <tuple>

namespace rhea {

class GrammarCompiler;
class JsonView;
struct DatasetConfig;

// Returns the JSON schema that the record's request asks for; empty if there is none.
std::string logged_schema(const JsonView& record);

// Tells which logged schemas a local model can decode under, and warns of the first that it cannot.
class EnforcedSchemas {
 public:
  bool has(const std::string& schema, GrammarCompiler& compiler);

 private:
  std::map<std::string, bool> known_;
  bool has_warned_ = false;
};

// Reads the records at the first call, since many tasks are never run. One thread at a time.
class LoggedSchemas {
 public:
  // The task needs an origin. The tokenizer must outlive the object.
  LoggedSchemas(Task task, const Tokenizer& tokenizer) : task_(std::move(task)), tokenizer_(&tokenizer) {}

  // Is empty for a request with tools, whose calls the schema would forbid.
  std::string enforced_for(const Example& example, GrammarCompiler& compiler);

 private:
  using Schemas = std::map<std::tuple<std::int64_t, std::uint64_t, std::string>, std::string>;  // by index, hash and reference

  [[nodiscard]] Schemas read() const;

  Task task_;
  const Tokenizer* tokenizer_;
  std::optional<Schemas> schemas_;
  EnforcedSchemas enforced_;
};

// Makes run_task() decode each response of a log under its request's schema.
void use_logged_schemas(Task& task, const DatasetConfig& dataset, const Corpora& corpora, const Tokenizer& tokenizer);

}  // namespace rhea
