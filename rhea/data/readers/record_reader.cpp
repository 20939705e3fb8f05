#include "rhea/data/readers/record_reader.h"

#include "rhea/data/files/text_encoding.h"
#include "rhea/data/readers/record_formats.h"

namespace rhea {

std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column) {
  if (file.kind == SourceKind::kParquet || file.kind == SourceKind::kArrow) {
    return open_arrow_records(file, column);
  }
  if (file.kind == SourceKind::kXlsx) {
    return open_xlsx(file.path.string(), file.sheet);
  }
  InputBuffer input(open_utf8_stream(file.path));
  input.skip_byte_order_mark();
  if (file.kind == SourceKind::kCsv || file.kind == SourceKind::kTsv) {
    return open_csv(file.path.string(), std::move(input), file.kind == SourceKind::kCsv ? ',' : '\t');
  }
  auto records = with_windows_1252_fallback(open_json(file.path.string(), std::move(input), /*may_be_array=*/true));
  return with_json_variants(std::move(records), /*may_be_wrapped=*/file.kind == SourceKind::kJson);
}

}  // namespace rhea
