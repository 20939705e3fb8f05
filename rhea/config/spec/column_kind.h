// What an output column holds. The user declares a kind in dataset.output_kinds, or else the run guesses it:
//
//   kind     is decoded as                  also scored by         if declared, is right when
//   label    one of OutputColumn::values                           it is equal
//   set      some of ColumnRule::labels     precision and recall   it has the same labels, in any order
//   copy     text of the row's inputs                              it is equal
//   amount   anything, or a class number    absolute error         number and unit are equal
//   exact    anything                                              it is equal
//   prose    anything                       token F1               (no part of the row's match)
//
// A guess only adds information. Its column is matched literally, and its constraint stays only if it accepts every training
// answer (eval/constraints/forbidden_answers.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace rhea {

enum class ColumnKind : std::uint8_t { kLabel, kSet, kCopy, kAmount, kExact, kProse };

std::string_view name_of(ColumnKind kind);
// Throws UsageError for an unknown name.
ColumnKind column_kind_named(std::string_view name);

// Reads dataset.output_kinds. Throws UsageError for an entry that is not COLUMN=KIND.
std::map<std::string, ColumnKind> parse_output_kinds(const std::vector<std::string>& entries);

struct ColumnRule {
  ColumnKind kind = ColumnKind::kExact;
  std::vector<std::string> labels = {};  // of a set; none: any
  std::string separator = {};            // between those; empty: they are a JSON array
  double median = 0;                     // of an amount in the training rows: the best constant guess
  bool has_decimal_comma = false;
  bool is_declared = false;  // in dataset.output_kinds, of this run or of one that it started from; else the kind is a guess
  bool has_numbers = false;  // though it may be copied or a label
};

// The first keeps their order and repeats.
std::vector<std::string> items_of_cell(std::string_view cell, std::string_view separator);
std::set<std::string> labels_of_cell(std::string_view cell, std::string_view separator);

struct Amount {
  double value = 0;
  std::string unit = {};  // all that stands around the number
};

// Returns '.' or ',' if the number shows which is its decimal mark. "1,200" and "1.200" do not.
std::optional<char> decimal_mark_of(std::string_view cell);

// Reads "8.50", "$1,200" or "3,5 kg". The flag decides where the cell does not. A code such as 007 is no amount.
std::optional<Amount> parse_amount(std::string_view cell, bool has_decimal_comma = false);

}  // namespace rhea
