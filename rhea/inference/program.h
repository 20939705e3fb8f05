// The outermost frame of a recipe's program: errors become one message and an exit status, and the program leaves
// without libtorch's slow destructors.
#pragma once

#include <functional>
#include <string_view>

namespace rhea {

// Runs body and ends the process: status 0, or the Error's own (1 failed while running, 2 wrong usage or configuration)
// after its message. Files must be flushed when body returns: no destructor of a global runs.
// `on_cpu` and `on_gpu` are the messages for running out of memory there.
[[noreturn]] void run_and_exit(std::string_view on_cpu, std::string_view on_gpu, const std::function<void()>& body);

// The same for a program that does not train. When memory runs out, it names the keys of this config section.
[[noreturn]] void run_inference_program(const char* section, const std::function<void()>& body);

}  // namespace rhea
