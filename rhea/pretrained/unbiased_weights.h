// A pass in 16 bits rounds fp32 matrices to nearest, which undoes the small updates of a full fine-tune: its base lies on the
// same grid. Scores and validation therefore use matrices that are rounded stochastically, as those of an export are.
#pragma once

#include <vector>

namespace rhea {

class Model;
struct Parameter;

// While it exists, the weights must not change. It does nothing for a model that computes in fp32, and for adapters.
class UnbiasedWeights {
 public:
  // Takes the trained matrices, and with `was_trained` the frozen ones too.
  explicit UnbiasedWeights(Model& model, bool was_trained = false);
  UnbiasedWeights(const UnbiasedWeights&) = delete;
  UnbiasedWeights& operator=(const UnbiasedWeights&) = delete;
  ~UnbiasedWeights();

 private:
  std::vector<Parameter*> rounded_;
};

}  // namespace rhea
