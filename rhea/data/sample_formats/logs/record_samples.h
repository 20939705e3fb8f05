// All that tokenizing needs of a record, from one reading of it.
#pragma once

#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/sample_format.h"

#include <span>

namespace rhea {

struct RecordSamples {
  std::vector<Sample> samples = {};
  std::optional<PromptHashes> hashes = {};  // none: hash_prompt() gives them
  std::optional<int> envelopes = {};        // how many of prompt and response were an API's; none for a skipped record
  bool has_plain_prompt = false;            // it is no request, and no remnant of one
};

// A format whose records may be logged calls.
class LogFormat : public SampleFormat {
 public:
  using SampleFormat::SampleFormat;
  [[nodiscard]] virtual RecordSamples read_samples(const JsonView& record) const = 0;
};

RecordSamples read_record_samples(const SampleFormat& format, const JsonView& record);

Sample skipped_sample(const std::string& defect);

// Takes neighboring records of one file. Where more than two thirds have an envelope, the bare text of another is what a failed
// call has left, whatever its words. Skips those records. A failed call keeps its request, so records with a plain prompt are
// compared only with each other.
void skip_text_among_envelopes(std::span<RecordSamples> records);

}  // namespace rhea
