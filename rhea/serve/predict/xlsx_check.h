// Reads a new workbook back, because libxlsxwriter does not report failed writes to its temporary files.
#pragma once

#include <cstdint>
#include <string>

namespace rhea {

// Tells whether each XML part ends with its closing tag, and the sheets have at least so many rows. Takes constant memory.
bool is_complete_workbook(const std::string& path, std::int64_t rows);

}  // namespace rhea
