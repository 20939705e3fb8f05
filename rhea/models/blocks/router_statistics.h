// How evenly the routers of a mixture of experts divide a step's target tokens among the experts. With prefix sharing, or in a
// pass over other tokens than the microbatch's, all computed tokens count.
//
//   balance_loss   the load-balancing loss without its coefficient, as a mean over the layers; top_k if the loads are even
//   max_load       the tokens of the busiest expert of any layer, relative to an even load
//   min_load       those of the idlest
//
// A model that balances by a bias also counts the other tokens, up to the last target of each sequence. Counts are integers, so
// equal choices move the bias by equal bits however the step is split.
#pragma once

#include "rhea/models/moe_split.h"
#include "rhea/models/parameter.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

class RouterStatistics {
 public:
  RouterStatistics(std::int64_t experts, std::int64_t top_k) : experts_(experts), top_k_(top_k) {}

  // Returns the number of a further router.
  std::int64_t add_router() { return routers_++; }

  // Registers the bias of the last router. All routers have one, or none does.
  void add_balancing_bias(const Parameter& bias) { biases_.push_back(&bias); }

  // Counts a router's pass, during a RouterRecording. probabilities [batch, seq, experts], chosen [batch, seq, top_k].
  void record(std::int64_t router, const at::Tensor& probabilities, const at::Tensor& chosen, const MoeSplit& split = {});

  [[nodiscard]] bool is_recording() const { return is_target_.defined(); }

  // Returns what was counted since the last call, on the CPU. The sums of ranks add up.
  at::Tensor take_sums();

  // Returns the metrics of a step's sums, and warns once if the same few experts have got nearly all tokens for many steps.
  std::vector<std::pair<std::string, double>> summarize(const at::Tensor& sums);

  // Gives each trained bias a gradient with the sign of its expert's excess load, for the optimizer (rhea/optim/expert_bias.h).
  // It is too small to count in the gradient norm.
  void set_bias_gradients(const at::Tensor& sums) const;

 private:
  friend class RouterRecording;

  [[nodiscard]] std::int64_t columns() const { return (2 * experts_) + 1; }
  void watch_for_collapse(const at::Tensor& fractions);

  std::int64_t experts_;
  std::int64_t top_k_;
  std::int64_t routers_ = 0;
  at::Tensor is_target_;  // [batch, seq] bool; undefined: nothing is recorded
  at::Tensor sums_;       // [routers, columns] fp64: each expert's targets, the loss summed over them, each expert's tokens
  std::vector<const Parameter*> biases_;
  std::int64_t collapsed_steps_ = 0;
  bool has_warned_ = false;
};

// Records the passes of one microbatch while it lives. It ends before backward, so recomputation does not count.
class RouterRecording {
 public:
  RouterRecording(RouterStatistics* statistics, const at::Tensor& labels);  // null: a dense model
  RouterRecording(const RouterRecording&) = delete;
  RouterRecording& operator=(const RouterRecording&) = delete;
  ~RouterRecording();

 private:
  RouterStatistics* statistics_;
};

}  // namespace rhea
