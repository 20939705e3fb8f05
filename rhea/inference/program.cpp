#include "rhea/inference/program.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/process/recipe_lines.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/unfinished_status.h"

#include <c10/util/Exception.h>

#include <cstdio>
#include <cstdlib>
#include <new>

namespace rhea {
namespace {

int exit_status_of(const std::function<void()>& body, std::string_view on_cpu, std::string_view on_gpu) {
  try {
    body();
    return status_without_error();
  } catch (const NothingToDo& done) {
    log_info("{}", done.what());
    record_ending(Ending::kFinished, done.what());
    return kExitDone;
  } catch (const Stopped& stopped) {
    log_info("{}", stopped.what());
    record_ending(Ending::kStopped, stopped.what());
    record_stop_of_job();
    return status_without_error();
  } catch (const Error& error) {
    log_error("{}{}", error.what(), recipe_lines(error.stack()));
    return error.status();
  } catch (const c10::OutOfMemoryError& error) {
    log_error("{}\n{}", error.what_without_backtrace(), on_gpu);
  } catch (const c10::Error& error) {
    // The backtrace is for us, not for the user: RHEA_BACKTRACE=1 shows it.
    const char* message = std::getenv("RHEA_BACKTRACE") != nullptr ? error.what() : error.what_without_backtrace();
    log_error("{}{}", message, recipe_lines(error.what()));
  } catch (const std::bad_alloc&) {
    log_error("{}", on_cpu);
  } catch (const std::exception& error) {
    log_error("{}", error.what());
  }
  return kExitFailed;
}

}  // namespace

void run_and_exit(std::string_view on_cpu, std::string_view on_gpu, const std::function<void()>& body) {
  begin_program();
  const int status = exit_status_of(body, on_cpu, on_gpu);
  record_exit(status);
  std::fflush(stdout);
  std::fflush(stderr);
  std::_Exit(status);
}

void run_inference_program(const char* section, const std::function<void()>& body) {
  constexpr const char* kAdvice = "out of memory: use a quantized model, such as a Q4_K_M GGUF file";
  run_and_exit(kAdvice, fmt::format("{}, or set {}.device=cpu", kAdvice, section), body);
}

}  // namespace rhea
