// rhea-try-grammar MODULE SECONDS: compiles the structural tag on stdin, and is killed if that takes more CPU time.
#include "rhea/core/system_calls.h"
#include "rhea/inference/grammar/grammar_backend.h"

#include <dlfcn.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <iostream>
#include <iterator>

int main(int count, char** arguments) {
  void* module = count == 3 ? dlopen(arguments[1], RTLD_LAZY) : nullptr;
  if (module == nullptr) {
    std::cerr << "rhea-try-grammar: " << (count == 3 ? dlerror() : "only Rhea calls this program") << '\n';
    return 2;
  }
  syscall(rhea::kSysCloseRange, STDOUT_FILENO, ~0U, 0);  // NOLINT(*-vararg): closes the server's connections
  prctl(PR_SET_DUMPABLE, 0);                             // NOLINT(*-vararg)
  try {
    const unsigned seconds = std::stoi(arguments[2]);
    const rlimit cpu{.rlim_cur = seconds, .rlim_max = seconds};
    setrlimit(RLIMIT_CPU, &cpu);
    alarm(10 * seconds);
    rhea::CompileGrammar compile;
    reinterpret_cast<rhea::OpenGrammarBackend>(dlsym(module, rhea::kOpenGrammarBackend))({"", "a"}, {0}, compile);
    compile(std::string(std::istreambuf_iterator<char>(std::cin), {}));
  } catch (const std::exception&) {
    return 0;  // the caller gets the same error
  }
  return 0;
}
