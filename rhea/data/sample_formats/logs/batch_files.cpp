#include "rhea/data/sample_formats/logs/batch_files.h"

#include "rhea/core/hash.h"
#include "rhea/core/json_string.h"
#include "rhea/data/files/data_formats.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/logs/logged_request.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

std::string batch_id(const JsonView& record) {
  return scalar_member(record, {"custom_id", "key"});
}

bool is_outcome_name(std::string_view name) {
  return is_spelling_of(name, {"response", "result", "error"});
}

// A reply may repeat parts of its request.
bool has_request_member(const JsonView& record) {
  return std::ranges::any_of(record.fields(), [](const auto& field) {
    return !is_outcome_name(field.first) && LoggedRequest(field.second).is_certain();
  });
}

std::string with_outcome(const JsonView& request, std::string result) {
  std::string json = request.to_json();
  json.pop_back();
  JsonParser parser;
  for (const auto& [name, value] : parser.parse(request.file(), result).fields()) {
    if (is_outcome_name(name)) {
      json += fmt::format(",{}:{}", json_string(name), value.to_json());
    }
  }
  return json + "}";
}

}  // namespace

bool is_batch_request(const JsonView& record) {
  const auto names_response = [](std::string_view name) {
    return is_outcome_name(name) || is_one_of_fields(name, kResponseNames);
  };
  return !batch_id(record).empty() && std::ranges::none_of(record.names(), names_response) && has_request_member(record) &&
         find_reply_field(record, "").empty();
}

bool is_batch_result(const JsonView& record) {
  const auto is_outcome = [](const auto& field) { return is_outcome_name(field.first) && field.second.is_object(); };
  const auto names_prompt = [](std::string_view name) {
    return is_one_of_fields(name, kPromptNames) || is_one_of_fields(name, kMessagesNames);
  };
  return !batch_id(record).empty() && std::ranges::any_of(record.fields(), is_outcome) &&
         std::ranges::none_of(record.names(), names_prompt) && !has_request_member(record) &&
         (names_member(record, {"custom_id", "error"}) || !find_reply_field(record, "").empty());
}

class BatchJoin::Reader : public RecordFilter {
 public:
  Reader(BatchJoin& join, std::unique_ptr<RecordReader> records) : RecordFilter(std::move(records)), join_(&join) {}

  bool next(std::string& json) override {
    while (source().next(json)) {
      if (is_batch_ == false || keeps(json)) {
        return true;
      }
    }
    return false;
  }

 private:
  bool keeps(std::string& json) {
    const std::string where = place();
    const JsonView record = parser_.parse(where, json);
    const bool is_request = is_batch_request(record);
    const bool is_half = is_request || is_batch_result(record);
    is_batch_ = is_batch_.value_or(is_half);
    if (!is_half) {
      return true;
    }
    const Call& call = join_->call_of(record);
    if (is_request && !call.result.empty()) {
      json = with_outcome(record, call.result);
    }
    return is_request || !call.request;
  }

  BatchJoin* join_;
  JsonParser parser_;
  std::optional<bool> is_batch_;  // by the first record
};

std::unique_ptr<RecordReader> BatchJoin::joined(const SourceFile& file, std::unique_ptr<RecordReader> records) {
  if (!holds_json(file.kind)) {
    return records;
  }
  return std::make_unique<Reader>(*this, std::move(records));
}

const BatchJoin::Call& BatchJoin::call_of(const JsonView& record) {
  if (calls_.empty()) {
    for (const SourceFile& file : files_) {
      add_file(file);
    }
  }
  return calls_[batch_id(record)];
}

void BatchJoin::add_file(const SourceFile& file) {
  const auto records = holds_json(file.kind) ? open_records(file, "") : nullptr;
  JsonParser parser;
  bool is_first = true;
  for (std::string json; records != nullptr && records->next(json); is_first = false) {
    const std::string place = records->place();
    const JsonView record = parser.parse(place, json);
    if (const bool is_request = is_batch_request(record); is_request || is_batch_result(record)) {
      add_record(record, is_request);
    } else if (is_first) {
      return;
    }
  }
}

// A failed request may have been sent again in a later batch.
void BatchJoin::add_record(const JsonView& record, bool is_request) {
  Call& call = calls_[batch_id(record)];
  std::string json = record.to_json();
  const bool has_reply = !is_request && read_api_reply(record).ending == ReplyEnding::kNormal;
  if ((is_request && call.request && call.request != xxh64(json)) || (has_reply && call.has_reply)) {
    fail_usage("{}: the id {:?} stands for two calls, so requests and results cannot be joined. Give each batch ids of its own",
               record.file(), batch_id(record));
  }
  if (is_request) {
    call.request = xxh64(json);
  } else if (!call.has_reply) {
    call.result = std::move(json);
    call.has_reply = has_reply;
  }
}

}  // namespace rhea
