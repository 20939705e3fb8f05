#include "rhea/serve/model_info.h"

#include "rhea/serve/json.h"
#include "rhea/serve/parameters.h"

#include <algorithm>

namespace rhea::serve {
namespace {

// `parent` and `max_model_len` are named as in vLLM.
Json model_json(const ServedModel& model, std::int64_t created) {
  return {{"id", model.name},
          {"object", "model"},
          {"created", created},
          {"owned_by", "rhea"},
          {"parent", model.base_name.empty() ? Json() : Json(model.base_name)},
          {"max_model_len", model.context},
          {"has_chat_template", model.chat.has_value()},
          {"system_prompt", model.system_prompt},
          {"tools", model.tools.empty() ? Json::array() : Json::parse(model.tools)}};
}

const ServedModel& find_tokenizer_owner(std::span<const ServedModel> models, std::string_view name) {
  const ServedModel& model = find_model(models, name);
  const auto differs = [&](const ServedModel& other) { return other.tokenizer->hash() != model.tokenizer->hash(); };
  if (name.empty() && std::ranges::any_of(models, differs)) {
    reject_parameter("model", "required, because the served models have different tokenizers");
  }
  return model;
}

}  // namespace

std::string describe_models(std::span<const ServedModel> models, std::int64_t created) {
  Json list = Json::array();
  for (const ServedModel& model : models) {
    list.push_back(model_json(model, created));
  }
  return serialize({{"object", "list"}, {"data", std::move(list)}});
}

std::string describe_model(const ServedModel& model, std::int64_t created) {
  return serialize(model_json(model, created));
}

std::string describe_tokenizer(std::span<const ServedModel> models, std::string_view name) {
  const ServedModel& model = find_tokenizer_owner(models, name);
  const auto spelled = [&](std::optional<std::int32_t> id) { return id ? Json(model.tokenizer->token(*id)) : Json(); };
  return serialize({{"bos_token", spelled(model.tokenizer->bos_id())},
                    {"eos_token", spelled(model.tokenizer->eos_id())},
                    {"chat_template", model.chat ? Json(model.chat->source()) : Json()}});
}

std::string tokenize(std::span<const ServedModel> models, const JsonView& body) {
  const ServedModel& model = find_tokenizer_owner(models, body.string("model", ""));
  const auto ids = encode_text(model, body["prompt"].string(), body.boolean("add_special_tokens", true) && model.adds_bos);
  return serialize({{"tokens", ids}, {"count", ids.size()}});
}

std::string detokenize(std::span<const ServedModel> models, const JsonView& body) {
  const ServedModel& model = find_tokenizer_owner(models, body.string("model", ""));
  constexpr std::size_t kMaxTextBytes = std::size_t{16} << 20U;
  const std::vector<std::int32_t> ids = read_token_ids(body["tokens"], model);
  std::size_t bytes = 0;
  for (const std::int32_t id : ids) {
    bytes += model.tokenizer->token(id).size();
  }
  if (bytes > kMaxTextBytes) {
    reject_parameter("tokens", fmt::format("the tokens have more than {} MiB of text; send fewer at once", kMaxTextBytes >> 20U));
  }
  return serialize({{"prompt", model.tokenizer->decode(ids)}});
}

}  // namespace rhea::serve
