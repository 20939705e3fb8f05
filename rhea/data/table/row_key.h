// The identity of a table's row. It does not depend on the inputs that a run chooses, the outputs, the file or the other rows.
//
// The key is the longest text column that tells nearly all rows apart, so columns may be added and renamed. Numbers and short
// codes are none, because the next file may count from 1 again. A table without such a column has all but its outputs as the key.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/data/table/table_records.h"

namespace rhea {

// Keeps the `earlier` key if these rows have it, and it tells them apart.
std::vector<std::string> choose_row_key(const TableRecords& rows, const TableSchema& schema,
                                        const std::vector<std::string>& earlier);

// Returns 0 if the record has no value in these columns.
std::uint64_t hash_of_row(const JsonView& record, std::span<const std::string> key);

}  // namespace rhea
