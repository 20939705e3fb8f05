// Tensors that one layer computes and later layers read, beside the hidden states.
//
// Activation checkpointing and FSDP see only a layer's input and output. Later layers therefore read leaves, which collect their
// gradients, and the producing layer's output passes these on when backward reaches it.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace rhea {

class PassPictures;
struct RopeTables;

class Handover {
 public:
  enum class Kind { kKeysAndValues, kLayerInputs };
  using Key = std::pair<Kind, std::int64_t>;  // with the producing layer

  explicit Handover(std::shared_ptr<const PassPictures> pictures = nullptr) : pictures_(std::move(pictures)) {}

  [[nodiscard]] const PassPictures* pictures() const { return pictures_.get(); }

  // Offers tensors during a layer. When the layer is recomputed, later layers keep what they read the first time.
  void offer(Key key, std::vector<at::Tensor> tensors) { offered_[key] = std::move(tensors); }

  // Ends a layer. Returns its output, connected to what it has offered.
  at::Tensor publish(const at::Tensor& output);

  [[nodiscard]] const std::vector<at::Tensor>& read(Key key) const;

  // Returns the place where layers with these RoPE tables share the gathered rows on a GPU.
  at::Tensor* gathered_rope(const RopeTables* tables) { return &gathered_rope_[tables]; }

 private:
  std::shared_ptr<const PassPictures> pictures_;
  std::map<const RopeTables*, at::Tensor> gathered_rope_;
  std::map<Key, std::vector<at::Tensor>> offered_, leaves_;
};

}  // namespace rhea
