#include "rhea/serve/served_model.h"

#include "rhea/core/utf8.h"
#include "rhea/inference/cache_size.h"
#include "rhea/serve/api_error.h"

#include <fmt/ranges.h>

namespace rhea::serve {

std::vector<std::int32_t> chat_end_tokens(const ServedModel& model) {
  std::vector<std::int32_t> tokens = model.defaults.end_tokens;
  if (const auto end = model.chat ? model.chat->answer_end().token : std::nullopt) {
    tokens.push_back(*end);
  }
  return tokens;
}

const ServedModel& find_model(std::span<const ServedModel> models, std::string_view name) {
  const auto unslashed = [](std::string_view path) { return path.substr(0, path.find_last_not_of('/') + 1); };
  std::vector<std::string> names;
  for (const ServedModel& model : models) {
    if (name.empty() || unslashed(model.name) == unslashed(name)) {  // shells complete a folder with a slash
      return model;
    }
    names.push_back(model.name);
  }
  throw ApiError(404, fmt::format("there is no model {:?}; this server has {}", name, names), "model_not_found", "model");
}

std::vector<std::int32_t> encode_text(const ServedModel& model, std::string_view text, bool with_bos) {
  std::vector<std::int32_t> ids;
  for (const LocatedToken& token : model.tokenizer->encode_located(text)) {
    ids.push_back(token.id);
  }
  const auto bos = model.tokenizer->bos_id();
  if (with_bos && bos && (ids.empty() || ids.front() != *bos)) {
    ids.insert(ids.begin(), *bos);
  }
  return ids;
}

std::string cache_limit_note(const ServedModel& served) {
  if (!served.engine || served.engine->context() > served.context) {
    return {};
  }
  const std::string why = why_context_is_short(*served.model, served.context);
  return why.empty() ? ""
                     : ": " + why + ". If serve.cache_mib is set, raise that instead: all served models and their bases share it";
}

bool exceeds_context(const ServedModel& model, std::string_view text) {
  constexpr std::size_t kPieceBytes = 32 << 10;
  constexpr std::int64_t kTokensPerCut = 64;  // more than a cut through a word or a special token adds
  std::int64_t tokens = 0;
  while (text.size() > kPieceBytes && tokens <= model.context) {
    std::size_t size = kPieceBytes;
    while (size < text.size() && continues_character(text[size])) {
      ++size;
    }
    tokens += std::ssize(encode_text(model, text.substr(0, size), /*with_bos=*/false)) - kTokensPerCut;
    text.remove_prefix(size);
  }
  return tokens > model.context;
}

}  // namespace rhea::serve
