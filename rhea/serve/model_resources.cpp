#include "rhea/serve/model_resources.h"

#include "rhea/core/log.h"
#include "rhea/inference/cache_size.h"
#include "rhea/pretrained/integer_inference.h"

namespace rhea::serve {
namespace {

struct IntegerModel {
  IntegerModel(std::shared_ptr<Model> loaded, std::string_view dtype) : model(std::move(loaded)), inference(*model, dtype) {}

  std::shared_ptr<Model> model;
  IntegerInference inference;
};

}  // namespace

void choose_precision(ServedModel& served, std::string_view dtype) {
  if (!infers_in_integers(dtype, *served.model)) {
    if (dtype == "auto" && gains_from_int16(*served.model)) {
      log_info("{}: the precision is float32, because there is too little memory for its weights in int16", served.name);
    }
    return;
  }
  const auto owner = std::make_shared<IntegerModel>(served.model, dtype);
  if (!owner->inference.keeps_weights()) {
    log_warning("{} runs slowly, because there is too little memory to keep its weights in {}", served.name, dtype);
  }
  log_info("{}: the precision is {}", served.name, integer_precision_name(dtype));
  served.model = std::shared_ptr<Model>(owner, owner->model.get());
}

std::string cache_limit_note(const ServedModel& served) {
  if (!served.engine || served.engine->context() > served.context) {
    return {};
  }
  const std::string why = why_context_is_short(*served.model, served.context);
  return why.empty() ? ""
                     : ": " + why + ". If serve.cache_mib is set, raise that instead: all served models and their bases share it";
}

}  // namespace rhea::serve
