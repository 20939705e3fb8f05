#include "rhea/data/table/slot_survey.h"

namespace rhea {
namespace {

constexpr std::size_t kMostSlotGroups = 64;
constexpr std::int64_t kRowsPerSlotGroup = 10;   // on average, at least
constexpr std::int64_t kRowsPerFilledSlot = 10;  // the nulls of a rarer slot would take many tokens

}  // namespace

void SlotSurvey::Group::add(std::span<const std::string> cells) {
  ++rows;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (!cells[i].empty()) {
      ++filled[i];
    }
  }
}

std::set<std::string> SlotSurvey::Group::frequent_slots(const TableSpec& schema) const {
  std::set<std::string> names;
  for (const auto& [output, count] : filled) {
    if (schema.outputs[output].is_slot && kRowsPerFilledSlot * count >= rows) {
      names.insert(schema.outputs[output].name);
    }
  }
  return names;
}

// Gini's, of whether each slot is filled, summed over the rows.
double SlotSurvey::Group::impurity(const TableSpec& schema) const {
  double sum = 0;
  for (const auto& [output, count] : filled) {
    if (schema.outputs[output].is_slot) {
      sum += static_cast<double>(count * (rows - count)) / static_cast<double>(rows);
    }
  }
  return sum;
}

void SlotSurvey::add(std::span<const std::string> cells) {
  all_.add(cells);
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (by_value_[i].size() <= kMostSlotGroups) {
      by_value_[i][cells[i]].add(cells);
    }
  }
}

NullSlots SlotSurvey::null_slots(const TableSpec& schema) const {
  constexpr double kBeyondChance = 0.85;  // random groups of ten rows reach 0.9
  NullSlots nulls{.otherwise = all_.frequent_slots(schema)};
  double lowest = kBeyondChance * all_.impurity(schema);
  for (std::size_t i = 0; i < by_value_.size(); ++i) {
    const std::map<std::string, Group>& groups = by_value_[i];
    if (schema.outputs[i].is_slot || groups.size() > kMostSlotGroups || kRowsPerSlotGroup * std::ssize(groups) > all_.rows) {
      continue;
    }
    NullSlots candidate{.label = schema.outputs[i].name, .otherwise = nulls.otherwise};
    double impurity = 0;
    for (const auto& [value, group] : groups) {
      impurity += group.impurity(schema);
      if (group.rows > 1) {  // the schema travels with the model, and must not quote a single row
        candidate.by_label[value] = group.frequent_slots(schema);
      }
    }
    if (impurity < lowest) {
      lowest = impurity;
      nulls = std::move(candidate);
    }
  }
  return nulls;
}

}  // namespace rhea
