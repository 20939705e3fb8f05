#include "rhea/core/log.h"
#include "rhea/models/model.h"
#include "rhea/optim/clip.h"
#include "rhea/peft/adapter_folder.h"
#include "rhea/serve/engine_loop.h"
#include "rhea/train/validate.h"

namespace rhea {

void Model::set_around(Around around) {
  std::erase_if(hooks_, [](const Hooks& hook) { return hook.is_innermost; });
  if (!around) {
    return;
  }
  const auto part = [around = std::move(around)](std::int64_t index, const at::Tensor& x, const Context&, const Body& next) {
    return around(index, next, x);
  };
  hooks_.push_back({.part = part, .is_innermost = true});
}

void clip_(at::TensorList gradients, double max_norm, double norm) {
  if (max_norm > 0 && is_norm_type(gradients, norm)) {
    log_warning("clip_: the third argument, {0}, must be the gradient norm: pass total_norm(gradients, {0}).item<double>()",
                norm);
  }
  clip_shard_(gradients, max_norm, norm);
}

void load_adapter(Model& model, const std::filesystem::path& folder, const ModuleNames& names) {
  load_adapter(model, folder, names, [](std::string_view module) {
    return module.find("vision_tower.") != std::string_view::npos ||
           module.find("multi_modal_projector") != std::string_view::npos;
  });
}

std::shared_ptr<serve::Job> serve::EngineLoop::submit(const ServedModel& model, std::vector<Request> requests) {
  return submit(model, std::move(requests), admit());
}

std::optional<ValidationResult> validate(Model& model, DataLoader& loader, std::int64_t max_steps, const Layout& layout,
                                         at::Device device, const Objective& objective) {
  return validate(model, loader, max_steps, layout, device, objective, {});
}

}  // namespace rhea
