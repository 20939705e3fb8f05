// A Batch API takes a file of requests, and returns their results in another file and order. Both have the same "custom_id".
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/data/readers/record_reader.h"

#include <span>
#include <unordered_map>

namespace rhea {

bool is_batch_request(const JsonView& record);
bool is_batch_result(const JsonView& record);

inline constexpr const char* kHalfOfBatch =
    "it is a Batch API's request without its result, or a result without its request. Name both files, or a folder with both";

// Keeps the results in memory, from the first batch file that is read.
class BatchJoin {
 public:
  // `files` must outlive this, and this the readers.
  explicit BatchJoin(std::span<const SourceFile> files) : files_(files) {}

  // Returns a reader that adds each result to its request, and leaves that result out. Other records stay as they are. It throws
  // UsageError if an id stands for two calls.
  std::unique_ptr<RecordReader> joined(const SourceFile& file, std::unique_ptr<RecordReader> records);

 private:
  class Reader;
  struct Call {
    std::optional<std::uint64_t> request;  // its hash
    std::string result;
    bool has_reply = false;
  };

  const Call& call_of(const JsonView& record);
  void add_file(const SourceFile& file);
  void add_record(const JsonView& record, bool is_request);

  std::span<const SourceFile> files_;
  std::unordered_map<std::string, Call> calls_;
};

}  // namespace rhea
