// The endpoints that need no engine: the list of models, and the tokenizer routes that lm-eval uses. All return JSON.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/serve/served_model.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace rhea::serve {

// `created` is a Unix time.
std::string describe_models(std::span<const ServedModel> models, std::int64_t created);
std::string describe_model(const ServedModel& model, std::int64_t created);

// Without a model's name, these throw ApiError unless all models have the same tokenizer.
std::string describe_tokenizer(std::span<const ServedModel> models, std::string_view name);
std::string tokenize(std::span<const ServedModel> models, const JsonView& body);
std::string detokenize(std::span<const ServedModel> models, const JsonView& body);

}  // namespace rhea::serve
