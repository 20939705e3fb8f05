// Writes a row with its response as a line of JSONL or a record of CSV.
#pragma once

#include "rhea/serve/predict/predictor.h"

#include <span>
#include <string>

namespace rhea {

// The row's own text stays as it is. A row without a response gets null.
std::string jsonl_line(const PromptRow& row, const std::string& column, const Prediction& prediction);

std::string csv_header(std::span<const std::string> columns, const std::string& response_column);
// A response that a spreadsheet would run as a formula gets an apostrophe in front.
std::string csv_record(const PromptRow& row, std::span<const std::string> columns, const Prediction& prediction);

}  // namespace rhea
