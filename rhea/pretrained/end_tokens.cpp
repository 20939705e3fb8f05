#include "rhea/pretrained/end_tokens.h"

#include "rhea/chat/harmony.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <limits>

namespace rhea {
namespace {

namespace fs = std::filesystem;

void add(const JsonView& id, std::vector<std::int32_t>& ids) {
  const auto token = static_cast<std::int32_t>(id.integer(-1, std::numeric_limits<std::int32_t>::max()));  // -1: none
  if (token >= 0 && std::ranges::find(ids, token) == ids.end()) {
    ids.push_back(token);
  }
}

// "eos_token_id": a number or a list of them.
void add_end_tokens(const JsonView& config, std::vector<std::int32_t>& ids) {
  if (!config.has("eos_token_id")) {
    return;
  }
  const JsonView value = config["eos_token_id"];
  if (!value.is_array()) {
    return add(value, ids);
  }
  for (const JsonView& id : value.items()) {
    add(id, ids);
  }
}

void read_generation_config(const JsonView& config, Pretrained& source) {
  add_end_tokens(config, source.end_tokens);
  GenerationDefaults& generation = source.generation;
  if (config.has("temperature")) {
    generation.temperature = config["temperature"].number();
  }
  if (config.has("top_p")) {
    generation.top_p = config["top_p"].number();
  }
  generation.min_p = config.has("min_p") ? config["min_p"].number() : 0;
  if (config.has("top_k")) {
    generation.top_k = config["top_k"].integer(0, std::numeric_limits<std::int32_t>::max());
  }
  if (!config.boolean("do_sample", true)) {
    generation = {};
    generation.temperature = 0;
  }
  if (config.has("repetition_penalty")) {
    generation.repetition_penalty = config["repetition_penalty"].number();
  }
}

// The id of the tokenizer's eos_token, without reading a vocabulary. gpt-oss ends a call with a token of its own, which not
// every generation_config.json lists.
void add_end_token_of_tokenizer(const fs::path& folder, std::vector<std::int32_t>& ids) {
  const fs::path config_path = folder / "tokenizer_config.json", tokenizer_path = folder / "tokenizer.json";
  if (!fs::exists(config_path) || !fs::exists(tokenizer_path)) {
    return;
  }
  const JsonFile config(config_path);
  if (!config.top().has("eos_token")) {
    return;
  }
  const JsonView eos = config.top()["eos_token"];
  const std::string_view text = eos.is_object() ? eos["content"].string() : eos.string();
  const JsonFile tokenizer(tokenizer_path);
  if (!tokenizer.top().has("added_tokens")) {
    return;
  }
  for (const JsonView& token : tokenizer.top()["added_tokens"].items()) {
    const std::string_view content = token["content"].string();
    if (content == text || (text == harmony::kReturn && content == harmony::kCall)) {
      add(token["id"], ids);
    }
  }
}

}  // namespace

void read_end_tokens(const fs::path& folder, Pretrained& source) {
  if (fs::exists(folder / "generation_config.json")) {
    source.generation_config = folder / "generation_config.json";
    read_generation_config(JsonFile(source.generation_config).top(), source);
  }
  if (fs::exists(folder / "config.json")) {
    const JsonFile config(folder / "config.json");
    add_end_tokens(config.top(), source.end_tokens);
  }
  add_end_token_of_tokenizer(folder, source.end_tokens);
}

std::string write_generation_config(const Pretrained& source) {
  using Json = nlohmann::ordered_json;
  Json config = source.generation_config.empty() ? Json::object() : parse_ordered_json(read_file(source.generation_config));
  config.erase("eos_token_id");
  if (!source.end_tokens.empty()) {
    config["eos_token_id"] = source.end_tokens;
  }
  const GenerationDefaults& generation = source.generation;
  if (generation.temperature == 0 && generation.repetition_penalty == 1) {  // as scored, whatever the base's file says
    for (const char* key : {"temperature", "top_p", "top_k", "min_p", "typical_p", "no_repeat_ngram_size", "num_beams"}) {
      config.erase(key);
    }
  } else if (!source.generation_config.empty()) {
    return dump_json(config, 2) + "\n";
  }
  if (generation.repetition_penalty) {
    config["repetition_penalty"] = *generation.repetition_penalty;
  }
  if (generation.temperature == 0) {
    config["do_sample"] = false;
    return dump_json(config, 2) + "\n";
  }
  if (generation.temperature || generation.top_p || generation.top_k) {
    config["do_sample"] = true;
  }
  if (generation.temperature) {
    config["temperature"] = *generation.temperature;
  }
  if (generation.top_p) {
    config["top_p"] = *generation.top_p;
  }
  if (generation.min_p > 0) {
    config["min_p"] = generation.min_p;
  }
  if (generation.top_k) {
    config["top_k"] = *generation.top_k;
  }
  return dump_json(config, 2) + "\n";
}

}  // namespace rhea
