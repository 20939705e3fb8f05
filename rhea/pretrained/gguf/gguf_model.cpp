#include "rhea/pretrained/gguf/gguf_model.h"

#include "rhea/core/gguf.h"
#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/gguf/gguf_weights.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"

#include <limits>

namespace rhea {
namespace {

void check_is_whole_model(const GgufFile& file) {
  if (const GgufValue* type = file.find("general.type"); type != nullptr && type->string() != "model") {
    type->refuse("expected a model, found {:?}", type->string());
  }
  if (const GgufValue* parts = file.find("split.count"); parts != nullptr && parts->integer(0, 1 << 20) > 1) {
    parts->refuse("this is one of {} parts; join them first: llama-gguf-split --merge FIRST_PART WHOLE",
                  parts->integer(0, 1 << 20));
  }
}

GenerationDefaults read_generation_defaults(const GgufFile& file) {
  GenerationDefaults defaults;
  const auto number = [&](std::string_view key) {
    const GgufValue* value = file.find(key);
    return value == nullptr ? std::nullopt : std::optional(value->number());
  };
  defaults.temperature = number("general.sampling.temp");
  defaults.top_p = number("general.sampling.top_p");
  defaults.min_p = number("general.sampling.min_p").value_or(0);
  defaults.repetition_penalty = number("general.sampling.penalty_repeat");
  if (const GgufValue* top_k = file.find("general.sampling.top_k")) {
    defaults.top_k = top_k->integer(0, std::numeric_limits<std::int32_t>::max());
  }
  return defaults;
}

}  // namespace

Pretrained open_gguf(const std::filesystem::path& path) {
  const auto file = std::make_shared<const GgufFile>(path);
  check_is_whole_model(*file);
  const Family& family = family_of_gguf(*file);
  const ModelArgs args = read_gguf_args(*file, family);
  Pretrained source;
  source.name = path.string();
  source.args = args;
  source.family = family.model_type;
  source.tokenizer = path;
  source.end_tokens = end_tokens_of(*file);
  source.generation = read_generation_defaults(*file);
  source.weights = gguf_weights(file, family.gguf, args);
  adopt_embedded_prompt_settings(source);
  return source;
}

}  // namespace rhea
