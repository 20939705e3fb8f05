// Which metric of the responses leads. A run chooses it once, and its model carries the choice (DatasetSpec::main_metric).
#pragma once

#include "rhea/eval/verdict/scoreboard.h"

#include <span>
#include <string>

namespace rhea {

// Returns the first metric of the responses, or a partial score if hardly any answer is entirely right. Empty: there is none.
std::string choose_main_metric(const Scoreboard& board);

// Puts the metric before the others of the responses, and tells whether the models have it.
bool lead_with(std::span<ModelResults> models, TaskKind kind, const std::string& name);

}  // namespace rhea
