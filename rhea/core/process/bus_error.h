// A mapped file that shrinks or cannot be read raises SIGBUS, which would end the program without a message.
#pragma once

namespace rhea {

// From now on, such a signal prints an error and exits with kExitFailed. Keeps a handler that the program has installed.
void explain_bus_errors();

}  // namespace rhea
