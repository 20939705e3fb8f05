#include "rhea/pretrained/vocabulary/grow_vocabulary.h"

#include "rhea/core/json_view.h"
#include "rhea/ops/quantize.h"
#include "rhea/peft/trainable_tokens.h"

#include <ATen/ops/cat.h>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

class GrownWeights : public WeightSource {
 public:
  GrownWeights(std::shared_ptr<const WeightSource> stored, std::map<std::string, std::int64_t> new_rows)
      : stored_(std::move(stored)), new_rows_(std::move(new_rows)) {}

  [[nodiscard]] std::vector<std::string> names() const override { return stored_->names(); }
  [[nodiscard]] std::string name_in_file(const std::string& name) const override { return stored_->name_in_file(name); }
  [[nodiscard]] std::filesystem::path encoder_folder() const override { return stored_->encoder_folder(); }

  [[nodiscard]] ops::Weight load(const std::string& name) const override {
    ops::Weight weight = stored_->load(name);
    if (!new_rows_.contains(name)) {
      return weight;
    }
    if (weight.blocks && !ops::can_quantize(*weight.blocks)) {
      weight = ops::Weight(weight.unpacked(at::kFloat));
    }
    const at::Tensor rows = mean_row(weight).repeat({new_rows_.at(name), 1});
    const at::Tensor stored = weight.blocks ? ops::quantize(rows, *weight.blocks) : rows.to(weight.tensor.scalar_type());
    weight.tensor = at::cat({weight.tensor, stored});
    return weight;
  }

 private:
  std::shared_ptr<const WeightSource> stored_;
  std::map<std::string, std::int64_t> new_rows_;  // by parameter
};

// Returns how many rows each parameter gains.
std::map<std::string, std::int64_t> gained_rows(const Model& before, const Model& after) {
  std::map<std::string, std::int64_t> rows;
  for (std::size_t i = 0; i < after.parameters().size(); ++i) {
    const Parameter& grown = after.parameters()[i];
    if (const Parameter& stored = before.parameters()[i]; grown.shape != stored.shape) {
      rows[grown.name] = grown.shape.front() - stored.shape.front();
    }
  }
  return rows;
}

}  // namespace

std::int64_t vocab_size_of(const Pretrained& source) {
  return std::visit([](const auto& args) { return args.vocab_size; }, source.args);
}

// trainable_token_indices is one list, or a list per module.
std::vector<std::int32_t> tokens_of_adapter(const std::filesystem::path& adapter) {
  const JsonFile config(adapter / "adapter_config.json");
  if (!config.top().has("trainable_token_indices")) {
    return {};
  }
  const JsonView indices = config.top()["trainable_token_indices"];
  const bool is_by_module = indices.is_object() && !indices.fields().empty();
  std::vector<std::int32_t> ids;
  for (const JsonView& id : (is_by_module ? indices.fields().front().second : indices).items()) {
    ids.push_back(static_cast<std::int32_t>(id.integer(0, INT32_MAX)));
  }
  return ids;
}

void grow_vocabulary(Pretrained& source, std::int64_t vocab_size) {
  if (vocab_size <= vocab_size_of(source)) {
    return;
  }
  const auto before = build_model(source);
  std::visit([vocab_size](auto& args) { args.vocab_size = vocab_size; }, source.args);
  if (source.weights != nullptr) {
    source.weights = std::make_shared<const GrownWeights>(source.weights, gained_rows(*before, *build_model(source)));
  }
}

void grow_for_tokens(Pretrained& source, std::span<const std::int32_t> ids) {
  if (!ids.empty()) {
    grow_vocabulary(source, std::int64_t{std::ranges::max(ids)} + 1);
  }
}

}  // namespace rhea
