#if (!defined(SECTION) || SECTION == 0) && __has_include(<arrow/type_fwd.h>)
#include <rhea/arrow/append_json.h>
namespace rhea {
SAME(decltype(rhea::kMostJsonBytes), const std::size_t);
VALID(static_cast<Pointer<bool(const arrow::DataType &)>>(&rhea::has_json_form));
VALID(static_cast<Pointer<void(const arrow::Array &, std::int64_t, std::string &)>>(&rhea::append_json));
}
#endif
