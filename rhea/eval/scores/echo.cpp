#include "rhea/eval/scores/echo.h"

#include "rhea/data/table/table_example.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/tasks/answers.h"

#include <algorithm>
#include <map>

namespace rhea {
namespace {

using EchoedTexts = std::vector<std::string_view>;

// Cuts only at white space.
EchoedTexts without_shared_frame(EchoedTexts texts) {
  constexpr const char* kSpace = " \n";
  std::string_view prefix = texts.front();
  std::string_view suffix = texts.front();
  for (const std::string_view text : texts) {
    prefix = prefix.substr(0, std::ranges::mismatch(prefix, text).in1 - prefix.begin());
    suffix.remove_prefix(suffix.rend() - std::mismatch(suffix.rbegin(), suffix.rend(), text.rbegin(), text.rend()).first);
  }
  suffix.remove_prefix(std::min(suffix.find_first_of(kSpace), suffix.size()));
  for (std::string_view& text : texts) {
    text.remove_prefix(prefix.find_last_of(kSpace) + 1);
    text.remove_suffix(std::min(suffix.size(), text.size()));
  }
  return texts;
}

EchoedTexts take_first_lines(EchoedTexts& texts) {
  EchoedTexts lines;
  for (std::string_view& text : texts) {
    lines.push_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(lines.back().size() + 1, text.size()));
  }
  return lines;
}

// An instruction may be worded in several ways.
EchoedTexts after_first_colons(EchoedTexts texts) {
  for (std::string_view& text : texts) {
    text.remove_prefix(text.find(':') + 1);
    text.remove_prefix(std::min(text.find_first_not_of(" \n"), text.size()));
  }
  return texts;
}

// Returns a cell of a table_prompt(), with all its lines.
std::string cell_of_prompt(const std::string& prompt, std::span<const std::string> columns, const std::string& column) {
  const std::string title = "\n" + column + ": ";
  const std::string text = (columns.size() == 1 ? title : "\n") + prompt;  // a single input has no title
  const std::size_t found = text.find(title);
  if (found == std::string::npos) {
    return {};
  }
  const std::size_t begin = found + title.size();
  std::size_t end = text.size();
  for (const std::string& other : columns) {
    end = std::min(end, text.find("\n" + other + ": ", begin));
  }
  return text.substr(begin, end - begin);
}

Responder likeliest_cells(const TableSpec& table, std::span<const Outcome> outcomes, std::size_t output) {
  std::map<std::size_t, std::string> cells;
  std::map<std::string, int> counts;
  for (const std::int64_t i : sample_indices(std::ssize(outcomes), /*most=*/100)) {
    const auto row = cells_of_response(table, outcomes[i].reference);
    cells[i] = row ? row->at(output) : "";
    ++counts[cells[i]];
  }
  std::string commonest = std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; })->first;
  std::vector<Responder> sources = {[commonest](std::size_t /*example*/) { return commonest; }};
  for (const std::string& input : table.inputs) {
    sources.emplace_back([&, outcomes](std::size_t i) { return cell_of_prompt(outcomes[i].question, table.inputs, input); });
  }
  return std::ranges::max(sources, {}, [&](const Responder& source) {
    double sum = 0;
    for (const auto& [example, cell] : cells) {
      sum += closeness(table.rule(table.outputs[output].name), cell, source(example));
    }
    return sum;
  });
}

}  // namespace

std::vector<std::string> echoed_inputs(std::span<const Outcome> outcomes) {
  constexpr std::size_t kMostParts = 18;
  constexpr std::size_t kSampled = 50;
  EchoedTexts rest;
  for (const Outcome& outcome : outcomes) {
    rest.emplace_back(outcome.question);
  }
  std::vector<EchoedTexts> parts = {rest, without_shared_frame(rest), after_first_colons(rest)};
  while (!rest.front().empty() && parts.size() < kMostParts) {
    parts.push_back(without_shared_frame(take_first_lines(rest)));
  }
  std::vector<double> overlaps(parts.size());
  for (std::size_t part = 0; part < parts.size(); ++part) {
    for (std::size_t i = 0; i < std::min(outcomes.size(), kSampled); ++i) {
      overlaps[part] += token_f1(parts[part][i], outcomes[i].reference);
    }
  }
  const EchoedTexts& best = parts[std::ranges::max_element(overlaps) - overlaps.begin()];
  return {best.begin(), best.end()};
}

Responder echo_of_columns(const TableSpec& table, std::span<const Outcome> outcomes) {
  std::vector<Responder> columns;
  for (std::size_t output = 0; output < table.outputs.size(); ++output) {
    columns.push_back(likeliest_cells(table, outcomes, output));
  }
  return [&table, columns](std::size_t example) {
    std::vector<std::string> cells(columns.size());
    std::ranges::transform(columns, cells.begin(), [example](const Responder& column) { return column(example); });
    return table_response(table, "", cells);
  };
}

}  // namespace rhea
