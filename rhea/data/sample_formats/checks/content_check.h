// The one check after all readers: an envelope, an error or a reference to media must not become text. What is certain skips the
// record, and what ordinary data may have too gets a warning. These are the rules kBodyCheck and kMediaCheck.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/config/read_options.h"
#include "rhea/core/json_view.h"

#include <set>
#include <span>

namespace rhea {

// Why a record is not understood; empty if it is.
struct ContentFindings {
  std::string prompt = {};
  std::string response = {};
  std::set<std::string> warnings = {};
  ReaderRule rule = ReaderRule::kBodyCheck;  // that has found the defect

  // Returns why the record is skipped, with the way to use it on purpose.
  [[nodiscard]] std::string defect() const;
};

struct ContentOrigin {
  bool has_request = false;        // the prompt was taken out of an envelope, and so is text whatever it looks like
  bool has_reply = false;          // likewise the response
  bool has_named_columns = false;  // the user has chosen to leave the other fields out
};

ContentFindings check_content(const JsonView& record, std::span<const jinja::Value> messages,
                              std::span<const std::string> unused_fields, const ContentOrigin& origin, const ReadOptions& rules);

// Does the same for the columns that a table reads.
ContentFindings check_cells(const JsonView& record, std::span<const std::string> inputs, std::span<const std::string> outputs,
                            const ReadOptions& rules, bool has_named_columns = true);

// A template may take an object or a list apart, so only the columns with text count.
ContentFindings check_template_cells(const JsonView& record, std::vector<std::string> inputs, std::vector<std::string> outputs,
                                     const ReadOptions& rules, bool has_named_columns);

// Appends the way to use such a record on purpose.
std::string with_way_to_keep(std::string_view finding, ReaderRule rule);

}  // namespace rhea
