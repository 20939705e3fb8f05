// The exit status of a process that ends without an error. A signal can end a run anywhere, by a return or by Stopped, so a run
// that was asked to stop counts as unfinished until it says otherwise.
#pragma once

namespace rhea {

// EX_TEMPFAIL: nothing has failed, and the same command continues the run.
inline constexpr int kExitUnfinished = 75;

// Selects kExitUnfinished instead of kExitDone, if a stop is requested or recorded.
void set_exits_as_unfinished(bool is_unfinished);

// For a rank that stops because another one got the signal.
void record_stop_of_job();

int status_without_error();

}  // namespace rhea
