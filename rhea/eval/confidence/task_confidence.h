// The confidence of a task's responses, beside whether they are right.
#pragma once

#include "rhea/eval/confidence/calibration.h"
#include "rhea/eval/scores/run_task.h"

namespace rhea {

struct TaskResponses {
  std::vector<Outcome> outcomes;
  std::vector<Confidence> confidences = {};  // raw, for each outcome; none if nothing was generated
};

// Does what run_task() does, with the confidence of each response and of the confidence_fields().
std::optional<TaskResponses> run_task_with_confidence(Model& model, const Tokenizer& tokenizer, const Task& task,
                                                      ProcessGroup& ranks, const RunTaskOptions& options);

// Returns the top-level keys of the references that are JSON objects; none if they are too many to be the fields of a schema.
std::vector<std::string> confidence_fields(const Task& task);

// Identifies an example by its text, which stays the same in another file.
std::uint64_t example_hash(std::string_view question, std::string_view reference);

std::vector<GradedConfidence> grade_confidences(std::span<const Outcome> outcomes, std::span<const Confidence> confidences);

// Leaves out the repeats of an input, which are no further evidence. `inputs` are those of distinct_inputs.h, and may be none.
std::vector<GradedConfidence> first_of_each_input(std::span<const GradedConfidence> all, std::span<const std::int64_t> inputs);

// The confidences of one model, as they are reported.
struct ReportedConfidence {
  std::vector<Confidence> confidences = {};  // for each outcome
  Calibration calibration = {};
  std::int64_t cross_fitted = 0;  // examples
  // What `rhea predict` would write. Ranks and thresholds come from these: one curve cannot flatter the order of the responses,
  // but the curves of several folds shuffle it.
  std::vector<Confidence> as_predicted = {};
};

// Calibrates the confidences. An example that may have fitted the calibration gets the curves that were fitted without it.
ReportedConfidence report_confidence(const Calibration& calibration, const TaskResponses& responses,
                                     const std::function<bool(std::uint64_t example)>& may_have_fitted);

}  // namespace rhea
