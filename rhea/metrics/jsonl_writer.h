// metrics.jsonl: one JSON object a line, for scripts and for `rhea plot`.
//
// A logged step:  step, loss, max_loss, grad_norm, lr, tokens, tps, mfu, memory_gib, time, data_wait, skipped, and the maxima
//                 since the line before: peak_loss, peak_loss_step, peak_grad_norm, peak_grad_norm_step
// A validation:   step, validation_loss, validation_tokens, tps, memory_gib, time, and in pre-training validation_bits_per_byte
//                 With several datasets, also validation_loss/NAME for each
// Both:           parameters, flops
// A run on examples that are not tokens has examples, validation_examples and examples_per_second instead.
// Numbers are written in the shortest form that reads back to the same double; what is not finite or not known is null.
// Units: nats a token, tokens a second and device, GiB, seconds since the start of the run (data_wait: seconds a step).
#pragma once

#include "rhea/metrics/append_file.h"
#include "rhea/metrics/count_names.h"
#include "rhea/metrics/step_metrics.h"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

namespace rhea {

// Without an end of line.
std::string json_line(const StepMetrics& metrics, const CountNames& names = kTokenNames);
std::string json_line(const ValidationMetrics& metrics, std::optional<double> bits_per_byte = {},
                      const CountNames& names = kTokenNames);

class JsonlWriter {
 public:
  // Without `resume_step` the file starts empty. With it, the run resumes after that step: complete lines of steps up to
  // it are kept; later ones and a torn last line, left by a run that was killed, are dropped (the file is replaced
  // atomically). A broken line in the middle is dropped with a warning that names it.
  // Throws Error with the path when the file cannot be read or written.
  JsonlWriter(std::filesystem::path path, std::optional<std::int64_t> resume_step);

  void set_names(const CountNames& names) { names_ = names; }

  // Handed to the system before it returns: a killed program loses no line. Throws Error (full disk).
  void write(const StepMetrics& metrics) { file_.append(json_line(metrics, names_) + "\n"); }
  void write(const ValidationMetrics& metrics, std::optional<double> bits_per_byte = {}) {
    file_.append(json_line(metrics, bits_per_byte, names_) + "\n");
  }

 private:
  AppendFile file_;
  CountNames names_ = kTokenNames;
};

}  // namespace rhea
