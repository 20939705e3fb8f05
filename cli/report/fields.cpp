// The fields of JSON answers and the arguments of tool calls: their precision and recall, and those that are wrong in a response.
#include "cli/report/html.h"
#include "cli/report/sections.h"
#include "rhea/core/printable.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea::cli::report {
namespace {

constexpr std::size_t kMostFields = 50;
constexpr std::size_t kLongestFieldText = 200;  // bytes

std::string field_text(const std::string& raw) {
  return text(shortened(raw, kLongestFieldText));
}

std::string ratio_html(std::int64_t part, std::int64_t whole) {
  if (whole == 0) {
    return kMissing;
  }
  return fmt::format("{:.1f}% {}", percent(part, whole), element("span", "muted", fmt::format("({}/{})", part, whole)));
}

std::string field_table(const ModelScores& model) {
  std::vector<Row> rows;
  for (const FieldScore& field : std::span(model.fields).first(std::min(model.fields.size(), kMostFields))) {
    rows.push_back(
        {field_text(field.name), ratio_html(field.correct, field.predicted), ratio_html(field.correct, field.expected)});
  }
  const std::string which =
      rows.size() < model.fields.size() ? fmt::format("{} of the {}", rows.size(), model.fields.size()) : "The";
  const std::string caption = fmt::format("{} fields of {}, those with the most errors first.", which, text(model.name));
  return element("p", "muted", caption) +
         long_table("numbers fields stacked", {"field", "precision", "recall"}, rows, /*visible=*/10);
}

std::string wrong_field_html(const WrongField& field) {
  const std::string name = element("mark", "", field_text(field.name));
  if (field.predicted.empty()) {
    return fmt::format("{} is missing: {}", name, field_text(field.expected));
  }
  if (field.expected.empty()) {
    return fmt::format("{} is not expected: {}", name, field_text(field.predicted));
  }
  return fmt::format("{} is {}, not {}", name, field_text(field.predicted), field_text(field.expected));
}

std::string field_tables(const Evaluation& evaluation) {
  std::string tables;
  for (const ModelScores& model : evaluation.tuned_models()) {
    tables += field_table(model);
  }
  return evaluation.models.back().fields.empty() ? "" : tables;
}

}  // namespace

std::string wrong_fields_html(const Output& output) {
  if (output.is_invalid_json) {
    return element("ul", "wrong-fields", element("li", "", element("mark", "", "not valid JSON")));
  }
  std::string items;
  for (const WrongField& field : std::span(output.wrong_fields).first(std::min(output.wrong_fields.size(), kMostFields))) {
    items += element("li", "", wrong_field_html(field));
  }
  return items.empty() ? "" : element("ul", "wrong-fields", items);
}

std::string fields_section(std::span<const Run> runs) {
  return section("fields", "Errors by field", for_each_evaluation(runs, field_tables));
}

}  // namespace rhea::cli::report
