// Hugging Face's tokenizer.json. Its "truncation" and "padding" are left over from the last call before it was saved, and are
// ignored, as in transformers.
#include "rhea/tokenizers/pipeline.h"

namespace rhea {
namespace {

void add_stages(const JsonView& stage, std::string_view parts, std::vector<JsonView>& stages) {
  if (stage["type"].string() != "Sequence") {
    stages.push_back(stage);
    return;
  }
  for (const JsonView& part : stage[parts].items()) {
    add_stages(part, parts, stages);
  }
}

// What stands under `name`, in order; a "Sequence" has its stages under `parts`.
std::vector<JsonView> stages_of(const JsonView& top, std::string_view name, std::string_view parts) {
  std::vector<JsonView> stages;
  if (top.has(name)) {
    add_stages(top[name], parts, stages);
  }
  return stages;
}

AddedToken read_added_token(const JsonView& entry, const Vocabulary& vocabulary) {
  AddedToken token;
  token.content = entry["content"].string();
  token.id = static_cast<std::int32_t>(entry["id"].integer(0, (1 << 24) - 1));
  token.special = entry.boolean("special", false);
  token.normalized = entry.boolean("normalized", !token.special);
  token.single_word = entry.boolean("single_word", false);
  token.lstrip = entry.boolean("lstrip", false);
  token.rstrip = entry.boolean("rstrip", false);
  if (token.content.empty()) {
    entry["content"].refuse("is empty");
  }
  const auto known = vocabulary.id_of(token.content);
  const auto& tokens = vocabulary.tokens();
  const bool taken = static_cast<std::size_t>(token.id) < tokens.size() && !tokens[token.id].empty();
  if (known ? *known != token.id : taken) {
    entry["id"].refuse("id {} of \"{}\" contradicts model.vocab, where {}", token.id, token.content,
                       known ? fmt::format("that token is {}", *known) : fmt::format("that id is \"{}\"", tokens[token.id]));
  }
  return token;
}

}  // namespace

std::unique_ptr<TokenizerPipeline> read_tokenizer_json(const JsonView& top) {
  auto pipeline = std::make_unique<TokenizerPipeline>();
  pipeline->normalizer = read_normalizer(stages_of(top, "normalizer", "normalizers"));
  const bool for_bpe = subword_model_type(top["model"]) == "BPE";
  pipeline->pre_tokenizer = read_pre_tokenizer(stages_of(top, "pre_tokenizer", "pretokenizers"), for_bpe);
  pipeline->model = read_subword_model(top["model"], pipeline->pre_tokenizer.gives_bytes);
  if (pipeline->model->words_stand_alone()) {  // short words come from the cache, where a whole text would have to be merged
    pipeline->pre_tokenizer.steps.emplace_back(cut_before_marks);
  }
  pipeline->post_processor = read_post_processor(stages_of(top, "post_processor", "processors"));
  pipeline->decoder = read_decoder(stages_of(top, "decoder", "decoders"));
  for (const JsonView& entry : top.has("added_tokens") ? top["added_tokens"].items() : std::vector<JsonView>()) {
    AddedToken token = read_added_token(entry, pipeline->model->vocabulary());
    std::string storage;
    token.written = token.normalized ? std::string(pipeline->normalizer.apply(token.content, storage)) : token.content;
    pipeline->add_token(token, token.normalized ? pipeline->normalized_tokens : pipeline->raw_tokens);
  }
  return pipeline;
}

}  // namespace rhea
