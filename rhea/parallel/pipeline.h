// Pipeline parallelism: each rank runs some stages of the model, in the order of a schedule (schedule.h).
//
// Every stage evaluates the same loss function. A hook skips the parts of other stages, receives the stage's input and sends its
// output. Before the last stage, loss_sum() and token_logprobs() return zeros.
//
// NCCL may block a send until its receive is posted. So all ranks post their messages in one order, that in which the simulated
// schedule consumes them: a send waits for its turn, beside the opposite receive.
#pragma once

#include "rhea/distributed/process_group.h"
#include "rhea/models/model.h"
#include "rhea/parallel/schedule.h"

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace rhea {

class PipelineRunner {
 public:
  // The model and the group live as long as this.
  PipelineRunner(Model& model, ProcessGroup& group, const PipelineOptions& options, int tensor_degree);

  // Evaluates the loss of a microbatch. On the last stage it returns what backward starts from.
  using Forward = std::function<at::Tensor(int microbatch, bool is_last_stage)>;
  // Runs all microbatches of a step forward, and backward too if gradients are enabled.
  void run(int microbatches, const Forward& forward);

  // Adds up the gradients that the first and the last stage have for a tied embedding.
  void sum_tied_gradients();

  ProcessGroup& group() const { return group_; }
  int rank_of(std::int64_t part) const;

  // The hook around each part.
  at::Tensor run_part(std::int64_t part, const at::Tensor& x, const Model::Context& context, const Model::Body& next);

 private:
  // One forward pass of the model through a stage. A loss may make several.
  struct Pass {
    at::Tensor input, output;
    std::shared_ptr<AuxiliaryLoss> auxiliary_loss;  // its gradient comes from the last stage
  };
  using Turn = std::tuple<double, bool, int>;
  struct Step {
    Timeline timeline;
    Action action = {};
    int passes_of_action = 0;
    bool has_several_passes = false;                                 // the loss runs the model more than once
    std::map<std::pair<int, int>, std::vector<Pass>> passes = {};    // by stage and microbatch, until their backward pass
    std::map<int, at::Tensor> losses = {};                           // by microbatch
    std::multimap<Turn, std::pair<Action, at::Tensor>> outbox = {};  // with their consumers
    std::multimap<double, Pending> sends = {};                       // by the simulated time at which they are received
  };

  int last_stage() const { return static_cast<int>(stages_.size()) - 1; }
  void connect();
  void run_backward();
  std::vector<at::Tensor> receive_gradients(const std::vector<Pass>& passes);
  void send(const at::Tensor& tensor);
  Turn turn_of(const Action& consumer) const;
  void post_sends(const Turn& before);
  void post_sends_of_this_action();
  [[nodiscard]] at::Tensor empty_activations(at::IntArrayRef shape) const;
  void receive(const std::vector<at::Tensor>& tensors);
  void finish_sends(double before);

  Model& model_;
  ProcessGroup& group_;
  std::string schedule_;
  std::vector<PipelineStage> stages_;
  int tensor_degree_;
  bool is_connected_ = false;
  Step* step_ = nullptr;  // during run()
};

// Sets the placements and adds the hooks.
std::shared_ptr<PipelineRunner> apply_pipeline_parallel(Model& model, ProcessGroup& group, const PipelineOptions& options,
                                                        int tensor_degree);

}  // namespace rhea
