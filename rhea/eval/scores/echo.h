// The baseline that repeats its input.
#pragma once

#include "rhea/eval/scores/baselines.h"
#include "rhea/eval/scores/run_task.h"

#include <span>

namespace rhea {

struct TableSpec;

// Returns the part of each example's last message that resembles the references most: all of it or one of its lines, with or
// without the words that all examples have around it, such as an instruction or a column's name.
std::vector<std::string> echoed_inputs(std::span<const Outcome> outcomes);

// Fills each output with the input that resembles it most, or with its commonest value if that does. The arguments must outlive
// it.
Responder echo_of_columns(const TableSpec& table, std::span<const Outcome> outcomes);

}  // namespace rhea
