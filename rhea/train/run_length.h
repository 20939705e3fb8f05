// How many steps a run will have, so that the learning rate has decayed when it ends, whichever budget ends it.
//
// Steps, tokens, FLOPs and epochs tell it from the start. Seconds do once the speed is known: right before the decay would begin,
// the time that is left becomes a number of steps, which ends the run from then on and is saved, so that a resumed run has the
// same bits. Only when the speed has changed so much that the steps left are a fifth off (another program runs beside it, or no
// longer does) is it set again. A machine that becomes slower at the very end may take a tenth longer than the budget; then the
// run ends with its decay cut short.
#pragma once

#include <cstdint>
#include <optional>

namespace rhea {

class LrSchedule;
struct Budget;
struct Progress;

inline constexpr double kOverrun = 1.1;  // of a budget of seconds whose last step is fixed

// Before each step: tells the schedule the run's length, and fixes that when it is time to. `data_steps_left`: until the data's
// epochs are over (DataLoader::steps_left()).
void plan_run_length(Progress& progress, const Budget& budget, std::optional<std::int64_t> data_steps_left, LrSchedule& schedule);

// Plans again for a step that has taken this many of the loader's batches, and expects as many in each later step.
void plan_larger_steps(Progress& progress, Budget budget, std::int64_t batches, std::optional<std::int64_t> data_steps_left,
                       LrSchedule& schedule);

}  // namespace rhea
