// One error for all pictures of a dataset that cannot be read.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/core/json_view.h"

#include <map>
#include <span>

namespace rhea {

class UnreadablePictures {
 public:
  explicit UnreadablePictures(ReadOptions rules) : rules_(std::move(rules)) {}

  // Takes the pictures in these columns of a table's row.
  void add_row(const JsonView& record, std::span<const std::string> columns);
  // Takes those that any other record shows to the model. It must not be tagged yet.
  void add_chat(const JsonView& record);

  // Throws Error that counts them, and lists some for each cause.
  void require_none() const;

 private:
  void add(const std::string& reference, const JsonView& record);

  ReadOptions rules_;
  std::int64_t count_ = 0;
  std::map<std::string, std::vector<std::string>> listed_;  // by the beginning of their cause
  std::string advice_;                                      // for the first that is missing
};

}  // namespace rhea
