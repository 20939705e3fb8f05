#include "rhea/data/sample_formats/logs/record_samples.h"

#include <algorithm>

namespace rhea {

RecordSamples read_record_samples(const SampleFormat& format, const JsonView& record) {
  if (const auto* of_logs = dynamic_cast<const LogFormat*>(&format)) {
    return of_logs->read_samples(record);
  }
  RecordSamples read;
  format.add_samples(record, read.samples);
  return read;
}

Sample skipped_sample(const std::string& defect) {
  return {.text = "", .warnings = {"skipped, because " + defect}};
}

void skip_text_among_envelopes(std::span<RecordSamples> records) {
  for (const bool is_plain : {true, false}) {
    const auto count_with = [&](int least) {
      return std::ranges::count_if(
          records, [&](const RecordSamples& record) { return record.has_plain_prompt == is_plain && record.envelopes >= least; });
    };
    int usual = 0;
    while (3 * count_with(usual + 1) > 2 * count_with(0)) {
      ++usual;
    }
    for (RecordSamples& record : records) {
      if (record.has_plain_prompt == is_plain && record.envelopes.value_or(usual) < usual) {
        record = {.samples = {skipped_sample(
                      "it has bare text where the other records have an API's request or reply, as a failed call does")}};
      }
    }
  }
}

}  // namespace rhea
