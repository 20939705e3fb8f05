// What answers that ignore the task earn, where a metric scores only parts of each reference: its fields, tools or final number.
#pragma once

#include "rhea/eval/verdict/scoreboard.h"

namespace rhea {

// Each returns the metric `own` for such answers to the examples of `outcomes`.
Metric commonest_fields_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own);
Metric commonest_tools_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own);
Metric commonest_number_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own);

// Copies each output or field from the input that it often repeats. Returns nothing if none does.
std::optional<Metric> copied_cells_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own);

}  // namespace rhea
