// The identity of a table's row. It does not depend on the inputs that a run chooses, the outputs, the file or the other rows.
//
// The key is the first column of text that tells nearly all rows apart, so columns may be added and renamed. Failing that, it is
// the first such column of any kind, or else all but the outputs. Those two only decide the split: the next file may count from 1
// again.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/data/table/table_records.h"

namespace rhea {

// Keeps the key of the `earlier` table if these rows have it, and it tells them apart.
RowKey choose_row_key(const TableRecords& rows, const TableSpec& schema, const TableSpec& earlier);

// Ignores what saving a file again may change: spaces, the spelling of numbers, and the composition of accents. Returns 0 if the
// record has no value in these columns.
std::uint64_t hash_of_cells(const JsonView& record, std::span<const std::string> columns);

}  // namespace rhea
