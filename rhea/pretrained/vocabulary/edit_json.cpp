#include "rhea/pretrained/vocabulary/edit_json.h"

#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"

namespace rhea {
namespace {

// nlohmann's parser searches an ordered object for each new key, which takes minutes on a large vocabulary.
TokenizerJson ordered_copy(const JsonView& value) {
  if (!value.is_object()) {
    return parse_ordered_json(value.to_json());
  }
  TokenizerJson copy = TokenizerJson::object();
  auto& members = copy.get_ref<TokenizerJson::object_t&>();
  const auto fields = value.fields();
  members.reserve(fields.size());
  for (const auto& [name, member] : fields) {
    members.emplace_back(name, ordered_copy(member));
  }
  return copy;
}

}  // namespace

// A config is small, and its model_max_length often exceeds the 64 bits that JsonParser allows.
void edit_json(TokenizerFiles& files, const std::string& name, const std::function<void(TokenizerJson&)>& edit) {
  if (files.contains(name)) {
    JsonParser parser;
    std::string& text = files[name];
    TokenizerJson json = name == "tokenizer.json" ? ordered_copy(parser.parse(name, text)) : parse_ordered_json(text);
    edit(json);
    text = dump_json(json, 2) + "\n";
  }
}

}  // namespace rhea
