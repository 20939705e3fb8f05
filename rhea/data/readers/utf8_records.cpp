// Rejects records that are not UTF-8. No program can tell one code page from another, so only the user can convert them.
#include "rhea/core/utf8.h"
#include "rhea/data/readers/record_formats.h"

namespace rhea {
namespace {

class Utf8Records : public RecordReader {
 public:
  explicit Utf8Records(std::unique_ptr<RecordReader> records) : records_(std::move(records)) {}

  bool next(std::string& json) override {
    if (!records_->next(json)) {
      return false;
    }
    if (valid_utf8_prefix(json) < json.size()) {
      reject_encoding(place());
    }
    return true;
  }

  [[nodiscard]] std::string place() const override { return records_->place(); }
  [[nodiscard]] std::vector<std::string> warnings() const override { return records_->warnings(); }

 private:
  std::unique_ptr<RecordReader> records_;
};

}  // namespace

std::unique_ptr<RecordReader> only_utf8(std::unique_ptr<RecordReader> records) {
  return std::make_unique<Utf8Records>(std::move(records));
}

}  // namespace rhea
