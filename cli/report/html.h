// Builds HTML. Text from files must pass through text(); every other string parameter is HTML already.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli::report {

// Escapes markup. Control characters other than tabs and line ends, and invalid UTF-8, appear as \xNN.
std::string text(std::string_view raw);

// Returns <TAG class="CLASSES">content</TAG>.
std::string element(std::string_view tag, std::string_view classes, std::string_view content);

// Returns nothing if there is no content.
std::string section(std::string_view id, std::string_view title, std::string_view content);

std::string collapsed(std::string_view summary, std::string_view content);

// Returns a table's cell that knows the name of its column, which a table of the class "stacked" shows beside it on a phone.
std::string labelled_cell(std::string_view column, std::string_view classes, std::string_view content);

using Row = std::vector<std::string>;
std::string table(std::string_view classes, const Row& header, const std::vector<Row>& rows);
// Collapses the rows after the first `visible`. Returns nothing if there are no rows.
std::string long_table(std::string_view classes, const Row& header, const std::vector<Row>& rows, std::ptrdiff_t visible);

inline constexpr const char* kMissing = "–";

// Returns a message or a dataset's name without the folders of its paths, and without the passwords of its URLs.
std::string without_folders(const std::string& message);

}  // namespace rhea::cli::report
