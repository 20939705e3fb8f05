// The steps of the classifier recipe. A few labelled rows form a prompt, and each row passes through the frozen model once behind
// it. A linear discriminant on the last token's hidden state replaces the model's head.
#pragma once

#include "rhea/config/recipes/classifier_config.h"

#include <ATen/core/Tensor.h>

#include <memory>

namespace rhea {

class World;
struct FittedHead;

// Holds the run's folder, its rows and the frozen model. The config and the world must outlive it.
class ClassifierRun {
 public:
  // Throws UsageError for data or a model that cannot make a classifier, and Stopped if the folder holds this run, finished.
  ClassifierRun(const ClassifierConfig& config, const World& world);
  ClassifierRun(const ClassifierConfig&, World&&) = delete;
  ClassifierRun(const ClassifierRun&) = delete;
  ClassifierRun& operator=(const ClassifierRun&) = delete;
  ~ClassifierRun();

  struct Parts;
  [[nodiscard]] Parts& parts() const { return *parts_; }

 private:
  std::unique_ptr<Parts> parts_;
};

class LabelHead {
 public:
  explicit LabelHead(std::shared_ptr<const FittedHead> fitted) : fitted_(std::move(fitted)) {}

  [[nodiscard]] const FittedHead& fitted() const { return *fitted_; }

 private:
  std::shared_ptr<const FittedHead> fitted_;
};

// Returns the residual stream at the last token, [rows + labels, layers, dim]. Each label's name counts as one more row, and the
// layers are those after which the model may be cut. Saves the states as they come, and throws Stopped if a signal came.
at::Tensor compute_states(ClassifierRun& run);

// Cross-validates a head on each of those layers, and fits the best one to all rows.
LabelHead fit_head(const ClassifierRun& run, const at::Tensor& states);

// Writes model/ and eval/, and prints the verdict.
void write_results(ClassifierRun& run, const LabelHead& head);

}  // namespace rhea
