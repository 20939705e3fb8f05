#include "cli/report/html.h"

#include "rhea/core/escape_xml.h"
#include "rhea/core/printable.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea::cli::report {
namespace {

std::string table_row(std::string_view cell_tag, const Row& cells) {
  std::string html;
  for (const std::string& cell : cells) {
    html += element(cell_tag, "", cell);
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

std::string table(std::string_view classes, const Row& header, const std::vector<Row>& rows) {
  std::string body;
  for (const Row& row : rows) {
    body += table_row("td", row);
  }
  const std::string content = element("thead", "", table_row("th", header)) + element("tbody", "", body);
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

}  // namespace rhea::cli::report
