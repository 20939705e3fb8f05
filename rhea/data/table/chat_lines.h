// Rewrites the JSON responses of chats and pairs for a table model that writes lines. Its users see only JSON, so their data has
// it.
#pragma once

#include "rhea/chat/jinja/value.h"

#include <memory>

namespace rhea {

struct TableSpec;

struct ChatLines {
  std::shared_ptr<const TableSpec> table = {};  // null: nothing is rewritten

  // Returns what this adds to the description of a SampleFormat.
  [[nodiscard]] std::string describe() const;
  // Rewrites the last message if it is a JSON object.
  void rewrite_response(std::vector<jinja::Value>& messages) const;
  // Does so only if the lines give that object again, since a reward may read any kind of reference.
  void rewrite_reference(std::vector<jinja::Value>& messages) const;
};

// Returns the text without the code fence that other models put around JSON.
std::string json_in_response(const jinja::Value& message);

}  // namespace rhea
