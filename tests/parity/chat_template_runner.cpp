// The C++ side of chat_template_test.py: requests as JSON lines on standard input, each with a template and its variables;
// the text and the spans of the assistant in bytes, or the error, as JSON lines on standard output. On demand ("turns": what the
// assistant says in bytes, also where the template does not mark it; "tokenizer": a folder, the ids and which are targets.
#include "rhea/chat/assistant_spans.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/targets.h"
#include "rhea/core/error.h"

#include <ctime>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

namespace {

using Json = nlohmann::json;

const rhea::Tokenizer& load(const std::string& folder) {
  static std::map<std::string, std::unique_ptr<rhea::Tokenizer>> loaded;
  auto& tokenizer = loaded[folder];
  if (tokenizer == nullptr) {
    tokenizer = rhea::load_tokenizer(folder);
  }
  return *tokenizer;
}

using TemplatesBySource = std::map<std::string, rhea::ChatTemplate>;

Json answer(const rhea::JsonView& request, TemplatesBySource& parsed) {
  const std::string source(request["template"].string());
  const rhea::ChatTemplate& chat = parsed.try_emplace(source, "template", source).first->second;
  rhea::ChatInput input;
  input.messages = rhea::to_jinja(request["messages"]);
  input.tools = rhea::to_jinja(request["tools"]);
  input.documents = rhea::to_jinja(request["documents"]);
  input.add_generation_prompt = request["add_generation_prompt"].boolean();
  const rhea::JsonView variables = request["variables"];
  for (const std::string_view name : variables.names()) {
    input.variables.emplace_back(name, rhea::to_jinja(variables[name]));
  }
  const std::time_t now = std::time(nullptr);
  localtime_r(&now, &input.now);
  const rhea::RenderedChat rendered = chat.render(input);
  Json spans = Json::array();
  for (const auto& span : rendered.generated) {
    spans.push_back({span.begin, span.end});
  }
  Json answer = {{"text", rendered.text}, {"spans", spans}};
  if (request.has("turns")) {
    answer["turns"] = Json::array();
    for (const auto& span : rhea::assistant_spans(chat, input, rendered)) {
      answer["turns"].push_back({span.begin, span.end});
    }
  }
  if (request.has("tokenizer")) {
    const auto& tokenizer = load(std::string(request["tokenizer"].string()));
    std::vector<std::int32_t> ids;
    std::vector<std::uint8_t> targets;
    const auto result = rhea::encode_sample(tokenizer, {rendered.text, rendered.generated}, ids, targets);
    answer["mask"] = result == rhea::MaskResult::kExact      ? Json{{"ids", ids}, {"targets", targets}}
                     : result == rhea::MaskResult::kNoTarget ? Json("no target")
                                                             : Json("unclear");
  }
  return answer;
}

}  // namespace

int main(int /*argc*/, char** /*argv*/) {
  const std::string name = "request";
  rhea::JsonParser parser;
  TemplatesBySource parsed;
  for (std::string line; std::getline(std::cin, line);) {
    Json result;
    try {
      result = answer(parser.parse(name, line), parsed);
    } catch (const std::exception& error) {
      result = {{"error", error.what()}};
    }
    std::cout << result.dump() << std::endl;
  }
  return 0;
}
