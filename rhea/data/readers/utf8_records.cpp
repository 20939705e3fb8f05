// Rejects records that are not UTF-8. No program can tell one code page from another, so only the user can convert them.
#include "rhea/core/utf8.h"
#include "rhea/data/readers/record_formats.h"

namespace rhea {
namespace {

class Utf8Records : public RecordFilter {
 public:
  using RecordFilter::RecordFilter;

  bool next(std::string& json) override {
    if (!source().next(json)) {
      return false;
    }
    if (valid_utf8_prefix(json) < json.size()) {
      reject_encoding(place());
    }
    return true;
  }
};

}  // namespace

std::unique_ptr<RecordReader> only_utf8(std::unique_ptr<RecordReader> records) {
  return std::make_unique<Utf8Records>(std::move(records));
}

}  // namespace rhea
