#if (!defined(SECTION) || SECTION == 0) && __has_include(<arrow/type_fwd.h>)
#include <rhea/arrow/append_json.h>
namespace rhea {
SAME(decltype(rhea::kMostJsonBytes), const std::size_t);
VALID(rhea::NullMembers::kKeep);
VALID(rhea::NullMembers::kDropInChats);
VALID(rhea::NullMembers::kDropExceptContent);
VALID(rhea::NullMembers::kDrop);
static_assert(sizeof(rhea::CellOptions) > 0);
SAME(decltype(rhea::CellOptions::labels), const ClassLabels *);
SAME(decltype(rhea::CellOptions::nulls), NullMembers);
SAME(decltype(rhea::CellOptions::converts_extensions), bool);
VALID(rhea::CellOptions{.labels = value<const ClassLabels *>(), .nulls = value<NullMembers>(), .converts_extensions = value<bool>()});
VALID(static_cast<Pointer<bool(const arrow::DataType &)>>(&rhea::has_json_form));
VALID(static_cast<Pointer<void(const arrow::Array &, std::int64_t, std::string &, CellOptions)>>(&rhea::append_json));
VALID(static_cast<Pointer<void(const arrow::Array &, std::int64_t, std::string &)>>(&rhea::append_json));
}
#endif
