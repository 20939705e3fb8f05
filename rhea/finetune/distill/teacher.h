// The teacher of a distillation: a frozen model with the student's vocabulary.
#pragma once

#include "rhea/config/recipes/distill_config.h"
#include "rhea/eval/scores/teacher_kl.h"
#include "rhea/finetune/selection/recipe_metric.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/train/objectives/objective.h"

#include <filesystem>
#include <memory>
#include <string>

namespace rhea {

class FinetunePlan;

inline constexpr const char* kTeacherFingerprintName = "teacher_fingerprint.txt";  // in a checkpoint

// Loads the plan's teacher, and enters its memory into the plan's config. Call it before build_model(). If the run shards
// its frozen weights, the teacher is sharded by FSDP, and all ranks must run it together.
std::unique_ptr<Model> build_teacher(const FinetunePlan& plan, DistillConfig& config);

// Opens distill.teacher. Throws UsageError if its vocabulary is not that of `tokenizer`, or if the run would overwrite it.
Pretrained open_teacher(const FinetuneConfig& config, const Tokenizer& tokenizer, bool needs_weights);

// Throws UsageError if the checkpoint was trained with another teacher.
void require_same_teacher(const std::string& name, const std::filesystem::path& checkpoint, const std::string& fingerprint);

// Enters the memory of a teacher that is not sharded yet into the config: its weights and a block of its logits. Weights that are
// not loaded count as 16-bit.
void plan_teacher_memory(const Model& teacher, FinetuneConfig& config);

// The KL divergence per target token. Its metrics are both directions. The teacher must outlive the objective.
Objective distillation_objective(const DistillationConfig& config, Model& teacher);

// Returns the held-out metric kl, which is KL(teacher, student) per token. The teacher must outlive it.
RecipeMetric teacher_kl_metric(Model& teacher);

struct Description;

// Returns the name that opens the teacher of this run. Throws UsageError if `name` has other weights now.
std::string teacher_of_run(const std::string& name, const Description& run);

}  // namespace rhea
