// What the table and the files of Results show beside the scores. All of it is optional.
#pragma once

#include "rhea/eval/confidence/task_confidence.h"
#include "rhea/eval/general/general_answers.h"
#include "rhea/eval/scores/mistakes_sheet.h"
#include "rhea/eval/scores/nearest_example.h"

namespace rhea {

class Judgement;
class Results;

struct SeededTraining {
  std::map<std::string, std::string> settings = {};  // beside the seed
  std::string seed = {};
  bool is_from_scratch = false;
};

struct ResultDetails {
  bool are_rivals = false;                                    // the models are alternatives, and not a base with its fine-tune
  std::map<std::size_t, ReportedConfidence> confidence = {};  // by model
  NearestExamples nearest = {};
  std::vector<SourceRecord> records = {};  // as records_of_examples() returns them
  std::string main_metric = {};            // that the run has chosen; empty: the scores decide
  std::vector<std::string> advice = {};
  bool compares_with_base = false;  // which is then the first model
  bool is_training_data = false;    // so that the scores get no verdict
  GeneralAnswers general = {};
  std::map<std::size_t, std::string> precisions = {};  // by model
  std::vector<std::string> caveats = {};
  std::shared_ptr<const Judgement> judgement = {};
  std::map<std::size_t, SeededTraining> trainings = {};  // by model, of those that a run here has trained
  std::map<std::string, std::string> scorers = {};       // the fingerprints of the reward and the teacher, by their metrics
  // These are about the judged model.
  std::vector<Finding> findings = {};          // of the checks that need more than the scores
  std::vector<bool> overlap = {};              // whether each example repeats its training data
  std::vector<bool> predicted = {};            // whether its reference is what rhea predict wrote
  std::vector<Outcome> borrowed = {};          // the rewards of its responses to other examples
  std::vector<Outcome> constant = {};          // the rewards of one response to all examples
  std::vector<Outcome> shuffled = {};          // its responses with the pictures of other examples
  std::shared_ptr<const Results> parent = {};  // on the held-out examples of the run that it started from
  std::shared_ptr<const Results> texts = {};   // on the held-out texts of a mixture, which only its run scores
  // For a model that was cross-validated alone: its start and the model on a random sample of the examples.
  std::shared_ptr<const Results> beside_start = {};
};

}  // namespace rhea
