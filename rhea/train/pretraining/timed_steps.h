// With model.flavor=auto, a budget of seconds has become training.steps by a short measurement. The run itself measures better,
// and until the learning rate decays, no step depends on how many will follow.
#pragma once

namespace rhea {

class LrSchedule;
struct Budget;
struct RunContext;

// Call it before each step. Right before the decay, it corrects the steps of the budget and of the saved config, which then
// repeats the run. A run that was resumed keeps its steps, and so its result.
void correct_timed_steps(RunContext& run, Budget& budget, const LrSchedule& schedule);

}  // namespace rhea
