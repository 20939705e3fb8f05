// A mapped file that shrinks or cannot be read raises SIGBUS, which would end the program without a message.
#pragma once

namespace rhea {

// From now on, such a signal prints an error and exits with kExitFailed. Keeps a handler that the program has installed.
// A write to a mapped file, which raises SIGSEGV, gets a message too.
void explain_bus_errors();

}  // namespace rhea
