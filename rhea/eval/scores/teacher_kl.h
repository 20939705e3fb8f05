// How far a model's next-token distributions are from a teacher's.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/models/model.h"
#include "rhea/ops/kl_divergence.h"

#include <functional>
#include <span>

namespace rhea {

// Throws UsageError unless each id below `size` means the same to the teacher as to `tokenizer`, that of the model `student`.
void require_same_vocabulary(const std::string& teacher, const Tokenizer& teacher_tokenizer, const std::string& student,
                             const Tokenizer& tokenizer, std::int64_t size);

// Runs both models and compares them where mask [batch, seq] is true. Only the student gets gradients.
ops::KlDivergence kl_divergence(Model& student, Model& teacher, const ModelInputs& inputs, const at::Tensor& mask,
                                const ops::KlOptions& options);

// Adds the scores "kl" and "reverse_kl" to each outcome: means over the scored tokens of example(i), in nats. Returns false if a
// signal came.
bool add_teacher_kl(Model& model, Model& teacher, const std::function<Example(std::int64_t i)>& example,
                    std::span<Outcome> outcomes);

}  // namespace rhea
