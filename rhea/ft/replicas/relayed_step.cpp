#include "rhea/ft/replicas/relayed_step.h"

#include "rhea/core/error.h"
#include "rhea/ft/replicas/compute_writes.h"
#include "rhea/models/model.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/from_blob.h>
#include <ATen/ops/zeros.h>
#include <nlohmann/json.hpp>

#include <ranges>
#include <utility>

namespace rhea {
namespace {

using nlohmann::json;

constexpr int kRelayTag = 0;

json names_of_tensors(const TensorMap& tensors) {
  json names = json::array();
  for (const std::string& name : tensors | std::views::keys) {
    names.push_back(name);
  }
  return names;
}

// CBOR keeps every bit of a double, and NaN.
std::vector<std::uint8_t> encode_header(const RelayedStep& step) {
  const StepTotals& totals = step.totals;
  return json::to_cbor({{"loss", totals.loss},
                        {"max_loss", totals.max_loss},
                        {"gradient_norm", totals.gradient_norm},
                        {"valid_labels", totals.valid_labels},
                        {"tokens", totals.tokens},
                        {"diverged_rank", totals.diverged_rank},
                        {"seconds", totals.seconds},
                        {"stop_requested", totals.stop_requested},
                        {"metrics", totals.metrics},
                        {"trained", step.trained},
                        {"gradients", names_of_tensors(step.gradients)},
                        {"written", names_of_tensors(step.written)}});
}

StepTotals totals_in(const json& header) {
  return {.loss = header.at("loss"),
          .max_loss = header.at("max_loss"),
          .gradient_norm = header.at("gradient_norm"),
          .valid_labels = header.at("valid_labels"),
          .tokens = header.at("tokens"),
          .diverged_rank = header.at("diverged_rank"),
          .seconds = header.at("seconds"),
          .stop_requested = header.at("stop_requested"),
          .metrics = header.at("metrics")};
}

// Returns null after a deferred error.
json receive_header(CrossReplicaGroup& quorum, int from) {
  const at::Tensor size = at::zeros({1}, at::kLong);
  quorum.recv(size, from, kRelayTag).wait();
  const at::Tensor bytes = at::empty({quorum.has_failed() ? 0 : size.item<std::int64_t>()}, at::kByte);
  quorum.recv(bytes, from, kRelayTag).wait();
  if (quorum.has_failed()) {
    return {};
  }
  const std::span data(bytes.const_data_ptr<std::uint8_t>(), bytes.nbytes());
  return json::from_cbor(data.begin(), data.end());
}

TensorMap empty_like_named(const json& names, const TensorMap& own) {
  TensorMap tensors;
  for (const std::string name : names) {
    if (!own.contains(name)) {
      fail_usage("the replicas that train have a tensor {:?}, which this one lacks. Give all the same recipe", name);
    }
    tensors.emplace(name, at::empty(own.at(name).sizes(), own.at(name).options().requires_grad(false)));
  }
  return tensors;
}

std::vector<at::Tensor> tensors_in_order(const RelayedStep& step) {
  std::vector<at::Tensor> tensors;
  for (const TensorMap* named : {&step.gradients, &step.written}) {
    for (const at::Tensor& tensor : *named | std::views::values) {
      tensors.push_back(tensor.detach().contiguous());
    }
  }
  return tensors;
}

void wait_for_each(std::vector<Pending>& messages) {
  for (Pending& message : messages) {
    message.wait();
  }
}

}  // namespace

double RelayedStep::bytes() const {
  double sum = 0;
  for (const at::Tensor& tensor : tensors_in_order(*this)) {
    sum += static_cast<double>(tensor.nbytes());
  }
  return sum;
}

RelayedStep describe_step(const Model& model, const StepTotals& totals, TensorMap written) {
  RelayedStep step{.totals = totals, .written = std::move(written)};
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      step.trained.insert(parameter.name);
    }
    if (const at::Tensor& gradient = parameter.kept().grad(); gradient.defined()) {
      step.gradients.emplace(parameter.name, gradient);
    }
  }
  return step;
}

void send_step(const RelayedStep& step, CrossReplicaGroup& quorum, int to) {
  std::vector<std::uint8_t> header = encode_header(step);
  std::vector<Pending> messages;
  messages.push_back(quorum.send(at::zeros({1}, at::kLong).fill_(std::ssize(header)), to, kRelayTag));
  messages.push_back(quorum.send(at::from_blob(header.data(), {std::ssize(header)}, at::kByte).clone(), to, kRelayTag));
  for (const at::Tensor& tensor : tensors_in_order(step)) {
    messages.push_back(quorum.send(tensor, to, kRelayTag));
  }
  wait_for_each(messages);
}

RelayedStep receive_step(const TrainingState& state, CrossReplicaGroup& quorum, int from) {
  const json header = receive_header(quorum, from);
  if (header.is_null()) {
    return {};
  }
  TensorMap parameters;
  for (const Parameter& parameter : state.model.parameters()) {
    parameters.emplace(parameter.name, parameter.kept());
  }
  RelayedStep step{.totals = totals_in(header),
                   .trained = header.at("trained"),
                   .gradients = empty_like_named(header.at("gradients"), parameters),
                   .written = empty_like_named(header.at("written"), tensors_of_run(state))};
  std::vector<Pending> messages;
  for (const at::Tensor& tensor : tensors_in_order(step)) {
    messages.push_back(quorum.recv(tensor, from, kRelayTag));
  }
  wait_for_each(messages);
  return step;
}

void apply_step(const RelayedStep& step, const TrainingState& state) {
  for (const Parameter& parameter : state.model.parameters()) {
    if (parameter.is_trained() != step.trained.contains(parameter.name)) {
      parameter.tensor.set_requires_grad(!parameter.is_trained());
    }
  }
  const TensorMap own = step.written.empty() ? TensorMap() : tensors_of_run(state);
  for (const auto& [name, values] : step.written) {
    own.at(name).detach().copy_(values);
  }
  put_gradients(state.model, step.gradients);
}

TensorMap take_gradients(const Model& model) {
  TensorMap gradients = describe_step(model, {}, {}).gradients;
  put_gradients(model, {});
  return gradients;
}

void put_gradients(const Model& model, const TensorMap& gradients) {
  for (const Parameter& parameter : model.parameters()) {
    const auto found = gradients.find(parameter.name);
    parameter.kept().mutable_grad() = found != gradients.end() ? found->second : at::Tensor();
  }
}

}  // namespace rhea
