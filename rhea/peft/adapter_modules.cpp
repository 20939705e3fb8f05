#include "rhea/peft/adapter_modules.h"

#include "rhea/core/error.h"
#include "rhea/models/model.h"
#include "rhea/ops/dora/magnitude.h"
#include "rhea/peft/lora.h"
#include "rhea/peft/moe_lora.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

struct Part {
  Linear* linear;
  ModulePart place;
  std::int64_t rows() const { return linear->weight->shape[0]; }
};

struct Module {
  std::string name;
  std::vector<Part> parts;
  std::int64_t in() const { return parts[0].linear->weight->shape[1]; }
  std::int64_t out() const {
    std::int64_t rows = 0;
    for (const Part& part : parts) {
      rows += part.rows();
    }
    return rows;
  }
};

std::vector<Module> modules_of(std::deque<Linear>& linears, const ModuleNames& names) {
  std::vector<Module> modules;
  for (Linear& linear : linears) {
    ModulePart place = names(linear.name);
    auto found = std::ranges::find(modules, place.module, &Module::name);
    if (found == modules.end()) {
      found = modules.insert(found, {.name = place.module, .parts = {}});
    }
    found->parts.push_back({&linear, std::move(place)});
  }
  return modules;
}

// The rows of each head, from the other order into `layout`. [heads * head_dim, rank]
at::Tensor reorder_heads(const at::Tensor& rows, std::int64_t head_dim, ops::RopeLayout layout) {
  if (head_dim == 0) {
    return rows;
  }
  const std::int64_t half = head_dim / 2;
  const bool to_halves = layout == ops::RopeLayout::kHalves;
  return rows.reshape({-1, to_halves ? half : 2, to_halves ? 2 : half, rows.size(1)}).transpose(1, 2).reshape(rows.sizes());
}

ops::RopeLayout other(ops::RopeLayout layout) {
  return layout == ops::RopeLayout::kHalves ? ops::RopeLayout::kNeighbours : ops::RopeLayout::kHalves;
}

// Returns DoRA's magnitudes, or an undefined tensor. The weight's own norms leave a part without an adapter as it is.
at::Tensor join_magnitudes(const Module& module) {
  const auto has_magnitude = [](const Part& part) { return part.linear->addition && part.linear->addition->magnitude; };
  if (std::ranges::none_of(module.parts, has_magnitude)) {
    return {};
  }
  std::vector<at::Tensor> parts;
  for (const Part& part : module.parts) {
    const at::Tensor values = has_magnitude(part) ? part.linear->addition->magnitude->values().detach()
                                                  : ops::weight_row_norms(part.linear->weight->weight());
    parts.push_back(reorder_heads(values.cpu().unsqueeze(1), part.place.head_dim, part.place.layout));
  }
  return at::cat(parts).squeeze(1);
}

AdapterModule join(const Module& module) {
  AdapterModule joined{.name = module.name, .down = {}, .up = {}, .magnitude = join_magnitudes(module)};
  std::vector<at::Tensor> downs;
  for (const Part& part : module.parts) {
    if (part.linear->addition != nullptr) {
      joined.scale = downs.empty() ? part.linear->addition->scale : joined.scale;
      downs.push_back(part.linear->addition->down.detach().to(at::kCPU));
    }
  }
  joined.down = at::cat(downs);
  joined.up = at::zeros({module.out(), joined.down.size(0)});
  std::int64_t row = 0, column = 0;
  for (const Part& part : module.parts) {
    if (const ops::LowRank* addition = part.linear->addition.get()) {
      const at::Tensor up = reorder_heads(addition->up.detach().to(at::kCPU), part.place.head_dim, part.place.layout);
      const at::Tensor block = joined.up.narrow(0, row, up.size(0)).narrow(1, column, up.size(1));
      block.copy_(addition->scale == joined.scale ? up : up * (addition->scale / joined.scale));
      column += up.size(1);
    }
    row += part.rows();
  }
  return joined;
}

// Applies ModulePart::order, or its inverse.
AdapterModule permuted(AdapterModule module, const ModulePart& place, bool inverse) {
  if (!place.order.defined()) {
    return module;
  }
  const at::Tensor index = inverse ? place.order.argsort() : place.order;
  if (place.order_dim == 1) {
    module.down = module.down.index_select(1, index);
    return module;
  }
  module.up = module.up.index_select(-2, index);
  module.magnitude = module.magnitude.defined() ? module.magnitude.index_select(0, index) : module.magnitude;
  return module;
}

// What is wrong with it; empty: nothing.
std::string complaint(const AdapterModule& found, const Module* module) {
  if (module == nullptr) {
    return fmt::format("{}: the model has no such layer", found.name);
  }
  if (found.magnitude.defined() && (found.magnitude.dim() != 1 || found.magnitude.size(0) != module->out())) {
    return fmt::format("{}: expected magnitudes [{}], found {}", found.name, module->out(), found.magnitude.sizes());
  }
  const bool fits = found.down.dim() == 2 && found.up.dim() == 2 && found.down.size(0) == found.up.size(1) &&
                    found.down.size(0) > 0 && found.down.size(1) == module->in() && found.up.size(0) == module->out();
  return fits ? ""
              : fmt::format("{}: expected A [rank, {}] and B [{}, rank], found {} and {}", found.name, module->in(),
                            module->out(), found.down.sizes(), found.up.sizes());
}

// Of a module with several parts, one needs only the columns that are not zero in its rows.
void attach_part(Model& model, const Part& part, const AdapterModule& module, const at::Tensor& rows, bool is_whole) {
  at::Tensor used = rows.ne(0).any(0).nonzero().squeeze(1);
  const bool takes_all = is_whole || used.size(0) == 0;
  const at::Tensor down = takes_all ? module.down : module.down.index_select(0, used);
  const at::Tensor up = takes_all ? rows : rows.index_select(1, used);
  attach_lora(model, *part.linear, down.size(0), module.scale, /*seed=*/std::nullopt);
  part.linear->addition->down.copy_(down);
  part.linear->addition->up.copy_(reorder_heads(up, part.place.head_dim, other(part.place.layout)));
}

void attach_magnitude_part(Model& model, const Part& part, const at::Tensor& values) {
  const at::Tensor ordered = reorder_heads(values.unsqueeze(1), part.place.head_dim, other(part.place.layout));
  attach_magnitude(model, *part.linear).copy_(ordered.squeeze(1));
}

// transformers 4 named Mixtral's block and Granite's router otherwise, and its routers were modules and not parameters.
std::string in_any_version(std::string name) {
  constexpr std::string_view kOldBlock = ".block_sparse_moe.";
  if (const std::size_t at = name.find(kOldBlock); at != std::string::npos) {
    name.replace(at, kOldBlock.size(), ".mlp.");
  }
  if (name.ends_with(".weight") || name.ends_with(".router.layer")) {
    name.erase(name.rfind('.'));
  }
  return name;
}

MoeLinear* find_moe_linear(const Model& model, const ModuleNames& names, const std::string& module) {
  for (const auto& layer : moe_linears(model)) {
    if (in_any_version(names(layer->name).module) == in_any_version(module)) {
      return layer.get();
    }
  }
  return nullptr;
}

std::string complaint(const AdapterModule& found, const MoeLinear& layer) {
  if (found.magnitude.defined()) {
    return fmt::format("{}: experts and routers cannot have DoRA. Merge the adapter with PEFT first", found.name);
  }
  const std::int64_t rank = found.up.dim() > 0 ? found.up.size(-1) : 0;
  std::vector<std::int64_t> down = {rank, layer.in()}, up = {layer.out(), rank};
  if (layer.is_stack()) {
    down.insert(down.begin(), layer.experts());
    up.insert(up.begin(), layer.experts());
  }
  if (rank > 0 && found.down.sizes() == down && found.up.sizes() == up) {
    return "";
  }
  return fmt::format("{}: expected A {} and B {}, found {} and {}", found.name, down, up, found.down.sizes(), found.up.sizes());
}

void attach_module(Model& model, const Module& place, const AdapterModule& found) {
  const AdapterModule module = permuted(found, place.parts[0].place, /*inverse=*/true);
  std::int64_t row = 0;
  for (const Part& part : place.parts) {
    attach_part(model, part, module, module.up.narrow(0, row, part.rows()), place.parts.size() == 1);
    if (module.magnitude.defined()) {
      attach_magnitude_part(model, part, module.magnitude.narrow(0, row, part.rows()));
    }
    row += part.rows();
  }
}

void attach_module(Model& model, MoeLinear& layer, const AdapterModule& module) {
  attach_lora(model, layer, module.up.size(-1), module.scale, /*seed=*/std::nullopt);
  layer.addition->down.copy_(module.down);
  layer.addition->up.copy_(module.up);
}

}  // namespace

std::vector<AdapterModule> adapter_modules(const Model& model, const ModuleNames& names) {
  std::deque<Linear> linears = model.linears();  // they share what they refer to
  std::vector<AdapterModule> joined;
  for (const Module& module : modules_of(linears, names)) {
    if (std::ranges::any_of(module.parts, [](const Part& part) { return part.linear->addition != nullptr; })) {
      joined.push_back(permuted(join(module), module.parts[0].place, /*inverse=*/false));
    }
  }
  for (const auto& layer : moe_linears(model)) {
    if (const ops::LowRank* adapter = layer->addition.get()) {
      const ModulePart place = names(layer->name);
      const AdapterModule module{place.module, adapter->down.detach().cpu(), adapter->up.detach().cpu(), adapter->scale};
      joined.push_back(permuted(module, place, /*inverse=*/false));
    }
  }
  return joined;
}

void attach_adapter(Model& model, const std::vector<AdapterModule>& modules, const ModuleNames& names,
                    const std::string& source) {
  constexpr std::size_t kMaxListed = 10;
  const std::vector<Module> own = modules_of(model.linears(), names);
  std::vector<std::pair<const Module*, MoeLinear*>> places;
  std::vector<std::string> complaints;
  for (const AdapterModule& module : modules) {
    const auto found = std::ranges::find(own, module.name, &Module::name);
    const Module* place = found == own.end() ? nullptr : &*found;
    MoeLinear* of_mixture = place == nullptr ? find_moe_linear(model, names, module.name) : nullptr;
    places.emplace_back(place, of_mixture);
    if (std::string text = of_mixture != nullptr ? complaint(module, *of_mixture) : complaint(module, place); !text.empty()) {
      complaints.push_back(std::move(text));
    }
  }
  if (!complaints.empty()) {
    const std::size_t count = complaints.size();
    complaints.resize(std::min(count, kMaxListed));
    fail("{}: {} of its {} layers do not fit this model; is it an adapter of another one?\n  {}{}", source, count, modules.size(),
         fmt::join(complaints, "\n  "), count > kMaxListed ? "\n  ..." : "");
  }
  const c10::NoGradGuard no_grad;
  freeze(model);
  for (std::size_t i = 0; i < modules.size(); ++i) {
    if (const auto [place, of_mixture] = places[i]; place != nullptr) {
      attach_module(model, *place, modules[i]);
    } else {
      attach_module(model, *of_mixture, permuted(modules[i], names(of_mixture->name), /*inverse=*/true));
    }
  }
}

std::vector<std::string> module_names(const Model& model, const ModuleNames& names) {
  std::vector<std::string> all;
  for (const Linear& linear : model.linears()) {
    std::string name = names(linear.name).module;
    if (std::ranges::find(all, name) == all.end()) {
      all.push_back(std::move(name));
    }
  }
  return all;
}

}  // namespace rhea
