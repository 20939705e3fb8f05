#include "cli/report/html.h"

#include "rhea/core/escape_xml.h"
#include "rhea/core/printable.h"
#include "rhea/core/secrets.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace rhea::cli::report {
namespace {

std::string header_row(const Row& header) {
  std::string html;
  for (const std::string& column : header) {
    html += element("th", "", column);
  }
  return element("tr", "", html) + "\n";
}

std::string body_row(const Row& header, const Row& cells) {
  std::string html = element("td", "", cells.at(0));
  for (std::size_t i = 1; i < cells.size(); ++i) {
    html += labelled_cell(header.at(i), "", cells[i]);
  }
  return element("tr", "", html) + "\n";
}

}  // namespace

std::string text(std::string_view raw) {
  std::string html;
  for (std::size_t end = 0; (end = raw.find_first_of("\t\n\r")) != std::string_view::npos; raw.remove_prefix(end + 1)) {
    html += escape_xml(printable(raw.substr(0, end))) + raw[end];
  }
  return html + escape_xml(printable(raw));
}

std::string element(std::string_view tag, std::string_view classes, std::string_view content) {
  return fmt::format("<{0}{1}>{2}</{0}>", tag, classes.empty() ? "" : fmt::format(R"( class="{}")", classes), content);
}

std::string section(std::string_view id, std::string_view title, std::string_view content) {
  return content.empty() ? "" : fmt::format("<section id=\"{}\">\n<h2>{}</h2>\n{}</section>\n", id, title, content);
}

std::string collapsed(std::string_view summary, std::string_view content) {
  return element("details", "", element("summary", "", summary).append(content));
}

std::string labelled_cell(std::string_view column, std::string_view classes, std::string_view content) {
  return fmt::format(R"(<td class="{}" data-label="{}"><span>{}</span></td>)", classes, column, content);
}

std::string table(std::string_view classes, const Row& header, const std::vector<Row>& rows) {
  std::string body;
  for (const Row& row : rows) {
    body += body_row(header, row);
  }
  const std::string content = element("thead", "", header_row(header)) + element("tbody", "", body);
  return element("div", "card table", element("table", classes, content)) + "\n";
}

std::string long_table(std::string_view classes, const Row& header, const std::vector<Row>& rows, std::ptrdiff_t visible) {
  const auto hidden = rows.begin() + std::min(std::ssize(rows), visible);
  std::string html = rows.empty() ? "" : table(classes, header, std::vector(rows.begin(), hidden));
  if (hidden != rows.end()) {
    html += collapsed(fmt::format("{} more", rows.end() - hidden), table(classes, header, std::vector(hidden, rows.end())));
  }
  return html;
}

std::string without_folders(const std::string& message) {
  std::string shown;
  std::string rest = without_credentials(message);
  if (rest.starts_with('/')) {  // a path that begins the text may have spaces
    const std::size_t end = std::min({rest.find(": "), rest.find(", "), rest.find(" ("), rest.size()});
    rest.erase(0, rest.rfind('/', rest.find_last_not_of('/', end - 1)) + 1);
  }
  std::istringstream words(rest);
  bool is_in_quotes = false;  // where the user's text stands, which stays as it is
  for (std::string word; words >> word;) {
    const std::size_t slash = word.rfind('/', word.find_last_not_of("/:,.;)'"));
    const bool may_be_path =
        !is_in_quotes && word.find_first_of("\"<>") == std::string::npos && word.find("://") == std::string::npos;
    if (may_be_path && slash != std::string::npos) {
      const std::size_t start = word.find_last_of("=('", word.find('/')) + 1;
      word.erase(start, slash + 1 - start);
    }
    is_in_quotes = is_in_quotes != (std::ranges::count(word, '"') % 2 == 1);
    shown += (shown.empty() ? "" : " ") + word;
  }
  return shown;
}

}  // namespace rhea::cli::report
