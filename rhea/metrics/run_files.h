// The files in which a run logs its metrics and scores.
#pragma once

#include "rhea/core/files.h"
#include "rhea/core/json_view.h"

#include <sstream>

namespace rhea {

inline constexpr const char* kMetricsFile = "metrics.jsonl";

// Calls visit(json, line) for each line, with its newline, and skip(number, error) if that throws Error. Ignores errors in a last
// line that a running or killed job has not finished. Returns the number of lines.
template <class Visit, class Skip>
std::size_t read_json_lines(const std::filesystem::path& path, const Visit& visit, const Skip& skip) {
  std::istringstream lines(read_file(path));
  JsonParser parser;
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    const std::string place = fmt::format("{}:{}", path.string(), ++number);
    line += lines.eof() ? "" : "\n";
    try {
      const JsonView json = parser.parse(place, line);  // which may reallocate the line
      visit(json, line);
    } catch (const Error& error) {
      if (!lines.eof()) {
        skip(number, error);
      }
    }
  }
  return number;
}

}  // namespace rhea
