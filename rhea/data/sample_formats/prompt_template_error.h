#pragma once

#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"

namespace rhea {

// A prompt template has failed on a record. The message adds the record's fields to the problem.
class PromptTemplateError : public InputError {
 public:
  PromptTemplateError(const JsonView& record, const Error& cause)
      : InputError(fmt::format("{}: {}; the record has {}", record.file(), cause.what(), list_fields(record))),
        problem_(fmt::format("{}: {}", printable(record.file()), cause.what())) {}

  [[nodiscard]] const char* problem() const { return problem_.what(); }

 private:
  std::runtime_error problem_;  // unlike a string, it is copied without throwing
};

}  // namespace rhea
