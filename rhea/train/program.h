// The outermost frame of a training recipe.
#pragma once

#include "rhea/inference/program.h"

#include <string>

namespace rhea {

// Runs body and ends the process, as run_and_exit() does. When memory runs out, it names the keys of training.
[[noreturn]] inline void run_program(const std::function<void()>& body) {
  const std::string advice =
      "out of memory: lower training.local_batch_size or training.seq_len, or set activation_checkpoint.mode=full";
  run_and_exit(advice, advice + " or training.merge_microbatches=false", body);
}

}  // namespace rhea
