// The exit status of a process that ends without an error. A signal can end a run anywhere, by a return or by Stopped, so a run
// counts as unfinished from its start until it says otherwise.
#pragma once

namespace rhea {

// EX_TEMPFAIL: nothing has failed, and the same command continues the run.
inline constexpr int kExitUnfinished = 75;

// Selects kExitUnfinished instead of kExitDone.
void set_exits_as_unfinished(bool is_unfinished);

int status_without_error();

}  // namespace rhea
