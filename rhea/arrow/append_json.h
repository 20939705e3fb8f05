// Cells of Arrow tables as JSON.
//
//   strings, booleans, integers     as they are
//   floats                          with as many digits as tell them apart; NaN and infinity: null
//   dates, times, timestamps        ISO 8601: "2021-05-06", "07:08:09.000345", "2021-05-06T07:08:09Z" (Z: has a zone)
//   durations                       ISO 8601, in seconds: "PT1.5S"
//   decimals                        strings, with all their digits
//   calendar intervals              strings, as Arrow prints them: "1M2d3ns"
//   lists, structs                  arrays, objects
//   maps                            objects by key; arrays of pairs where keys are not strings
//   dictionary-encoded              what the code stands for
//   JSON, UUID, bool8               the JSON value, the UUID with hyphens, a boolean
//   bytes, unions, run-end encoded  have no form in JSON
#pragma once

#include <arrow/type_fwd.h>

#include <cstdint>
#include <string>

namespace rhea {

// Of one row: a few bytes of a file can stand for any number of values.
inline constexpr std::size_t kMostJsonBytes = std::size_t{1} << 30;

struct ClassLabels;

// All structs of a column share one type, so Arrow pads each tool call with nulls for the arguments of all other tools.
enum class NullMembers : std::uint8_t { kKeep, kDropInChats, kDropExceptContent, kDrop };

struct CellOptions {
  const ClassLabels* labels = nullptr;  // integers become these names, and negative ones null
  NullMembers nulls = NullMembers::kKeep;
};

// Whether all that a column of this type holds can be written.
bool has_json_form(const arrow::DataType& type);

// The array must have passed check_structure() and have a type with a form in JSON. Throws std::runtime_error for text that is
// not UTF-8, dates that no calendar has, and when `json` gets longer than kMostJsonBytes.
void append_json(const arrow::Array& array, std::int64_t row, std::string& json, CellOptions options = {});

}  // namespace rhea
