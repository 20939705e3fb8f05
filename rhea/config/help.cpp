// The key table as people read it: --help and docs/config.md.
#include "rhea/config/parse.h"
#include "rhea/core/error.h"
#include "rhea/core/printable.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace rhea {
namespace {

constexpr std::size_t kWidth = 120;

// Breaks the text into lines, indenting those after the first.
std::string wrapped(const std::string& text, std::size_t indentation) {
  std::istringstream words(text);
  std::string lines;
  std::size_t column = indentation;
  for (std::string word; words >> word; column += word.size()) {
    if (!lines.empty() && column + 1 + word.size() > kWidth) {
      lines += "\n" + std::string(indentation, ' ');
      column = indentation;
    } else if (!lines.empty()) {
      lines += ' ';
      ++column;
    }
    lines += word;
  }
  return lines;
}

}  // namespace

std::string help_text(const KeyTable& keys, const Program& program) {
  const std::string first = keys.keys().empty() ? "section.key" : keys.keys().front().full_name();
  std::string text = fmt::format(
      "{}: {}\n\n"
      "usage: rhea run {} [--nproc N] [--config CONFIG] [section.key=value ...]\n\n"
      "CONFIG is a .toml or .yaml file, or a name from rhea ls. Settings on the command line override those in CONFIG. If\n"
      "a setting is given twice, the last one counts. Write lists as a,b, and each setting below in one of these two ways:\n\n"
      "  {}=VALUE   or   --{} VALUE\n",
      program.name, program.summary, program.name, first, first);
  std::size_t longest = 0;
  for (const Key& key : keys.keys()) {
    longest = std::max(longest, key.name.size());
  }
  const std::size_t indentation = longest + 4;
  for (const SectionHelp& section : keys.sections()) {
    text += fmt::format("\n[{}] {}\n", section.name, section.help);
    for (const Key& key : keys.keys()) {
      if (key.section == section.name) {
        const std::string help =
            fmt::format("{} ({}; default {}{})", key.help, expectation(key), key.default_value, key.default_note);
        text += fmt::format("  {:<{}}  {}\n", key.name, longest, wrapped(help, indentation));
      }
    }
  }
  return text;
}

std::string help_markdown(const KeyTable& keys, const Program& program) {
  std::string text = fmt::format("## {}\n\n{}\n", program.name, program.summary);
  for (const SectionHelp& section : keys.sections()) {
    text +=
        fmt::format("\n### [{}]\n\n{}\n\n| key | default | accepts | meaning |\n|---|---|---|---|\n", section.name, section.help);
    for (const Key& key : keys.keys()) {
      if (key.section == section.name) {
        text += fmt::format("| `{}` | `{}`{} | {} | {} |\n", key.name, key.default_value, key.default_note, expectation(key),
                            key.help);
      }
    }
  }
  return text;
}

}  // namespace rhea
