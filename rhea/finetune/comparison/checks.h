// The checks of a comparison that run models. Each runs on one rank, and throws Stopped if a signal comes.
#pragma once

#include "rhea/eval/verdict/scoreboard.h"
#include "rhea/finetune/comparison/executor.h"

namespace rhea {

struct RunExamples;
struct Scoring;

std::vector<Outcome> run_on_this_rank(Model& model, const Tokenizer& tokenizer, const Task& task, const RunTaskOptions& options);

// A check that fails leaves a doubt, which says that `what` was not measured.
void attempt_check(ResultDetails& details, std::string_view what, const std::function<void()>& check);

// Returns the examples of a run's files that its record has. Throws Error if the files were replaced.
Task sample_as_trained(const RunExamples& training, const TrainedExamples& record);

// Tells for each record of a table whether predicted_NAME stands in for an output.
std::vector<bool> find_predicted_references(const Task& task, std::span<const SourceRecord> records);

// Marks the examples of `tuned` that are near copies of these.
void add_near_copies(const Task& training, const ComparedModel& tuned, ResultDetails& details);

// Walks from the start of `tuned` through its earlier rounds, up to the baseline or the original model. Checks what `tuned` has
// lost of each, and what each has seen of the examples. Throws Error if the walk ends anywhere else.
void check_lineage(const ComparedModel& tuned, const ComparedModel& baseline, ModelHost& host, ResultDetails& details);

// Asks both the general questions, each with the prompt settings that it ships with, but without thinking. A start that is no
// fine-tune gets those of `tuned`.
void check_general_questions(const ComparedModel& start, const ComparedModel& tuned, ModelHost& host, ResultDetails& details);

// If `start` is a run, scores it and `tuned` on those of its held-out examples that neither was trained on. `child` started from
// it, and is `tuned` or an earlier round.
void check_parent_task(const ComparedModel& start, const ComparedModel& child, const ComparedModel& tuned, ModelHost& host,
                       ResultDetails& details);

// Returns the places of the responses whose cut-off may have cost a score: a final number, or the answer after the reasoning. If
// the task `is_graded` by a judge or a reward, any may have.
std::vector<std::int64_t> find_cut_short(const Task& task, std::span<const Outcome> outcomes, bool is_graded);

// The default length limit comes from the references, and a model may need more. Returns the task with the room that rhea predict
// gives; nothing if no response was cut short, or if a sample shows that the model does not stop. A collective, unlike the
// checks.
std::optional<Task> task_with_room_to_finish(Model& model, const Scoring& scoring, std::span<const Outcome> outcomes,
                                             bool is_graded);

// A baseline may lose only because it answers in a sentence, which the length limit cuts off. This lets it finish, and looks for
// the reference in both models' responses. That is a guess, so it changes no score.
void check_wordy_baseline(const ComparedModel& baseline, const Scoreboard& board, ModelHost& host, ResultDetails& details);

// The judged model may lose in the same way, as one that writes its working does on a file of bare answers. If it is not worse
// once it may finish, this leaves a doubt of the kind kUnanswered, which makes the scores no evidence against it.
void check_cut_off_answers(const ComparedModel& judged, const Scoreboard& board, ModelHost& host, ResultDetails& details);

}  // namespace rhea
