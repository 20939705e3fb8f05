#include "rhea/serve/predict/predictor.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_formats/text_parameters.h"
#include "rhea/core/json_string.h"
#include "rhea/core/stop_signal.h"
#include "rhea/pretrained/description.h"
#include "rhea/serve/choice_decoder.h"
#include "rhea/serve/load_models.h"

#include <algorithm>
#include <deque>

namespace rhea {
namespace {

// Training tokenized a prompt together with its response, whose first token may include the prompt's last space.
std::vector<std::int32_t> encode_text_prompt(const serve::ServedModel& model, const std::string& text) {
  std::vector<std::int32_t> ids = serve::encode_text(model, text, model.adds_bos);
  if (text.ends_with(' ')) {
    const std::vector<std::int32_t> continued = serve::encode_text(model, text + "a", model.adds_bos);
    ids.erase(std::ranges::mismatch(ids, continued).in1, ids.end());
  }
  return ids;
}

void set_tool_options(const PromptRow& row, const std::string& default_tools, serve::OutputOptions& output) {
  std::string json = row.tools.is_list_or_tuple() ? jinja::to_json(row.tools, {}) : default_tools;
  if (json.empty()) {
    return;
  }
  JsonParser parser;
  for (const JsonView& tool : parser.parse(row.place, json).items()) {
    const JsonView function = tool.find("function").value_or(tool);
    output.tool_names.emplace_back(function.string("name", ""));
    add_text_parameters(function, output.text_parameters);
  }
}

std::string response_text(const serve::Delta& delta) {
  if (delta.tool_calls.empty()) {
    return std::string(trimmed(delta.content));
  }
  std::string calls;
  for (const ToolCall& call : delta.tool_calls) {
    calls += fmt::format(R"({}{{"name":{},"arguments":{}}})", calls.empty() ? "" : ",", json_string(call.name), call.arguments);
  }
  return "[" + calls + "]";
}

}  // namespace

struct Predictor::OpenRow {
  serve::OutputOptions output = {.endpoint = serve::Endpoint::kChat};
  std::optional<serve::ChoiceDecoder> decoder;
};

Predictor::Predictor(const PredictConfig& config, std::string json_schema, c10::Device device)
    : config_(config), json_schema_(std::move(json_schema)) {
  const Pretrained source = open_pretrained(config.model);
  ServeConfig served;
  served.dtype = config.dtype;
  served.max_batch = config.batch_size;
  model_ = serve::load_one_model(served, source, device);
  model_.engine.reset();  // each batch gets a new one
  if (const Description trained = describe_model(source); trained.has_text_prompts()) {
    model_.chat.reset();
    model_.adds_bos = trained.dataset.add_bos == "auto" ? model_.tokenizer->adds_bos() : trained.dataset.add_bos == "true";
    model_.grammars = std::make_shared<GrammarCompiler>(*model_.tokenizer, model_.defaults.end_tokens);
  } else if (!model_.chat) {
    fail_usage("rhea predict needs a chat template: {}", model_.no_chat_reason);
  }
  if (!json_schema_.empty()) {
    model_.grammars->compile({.json_schema = json_schema_});  // its errors are not those of a row
  }
}

// Throws Error if the row cannot be asked.
Request Predictor::request_of(const PromptRow& row, OpenRow& open) const {
  if (!row.defect.empty()) {
    fail("{}", row.defect);
  }
  const std::string text = model_.chat ? model_.chat->render(row.messages, row.tools, {}) : content_text(row.messages.back());
  Request request = model_.defaults;
  if (!serve::exceeds_context(model_, text)) {
    request.prompt = model_.chat ? serve::encode_text(model_, text, /*with_bos=*/false) : encode_text_prompt(model_, text);
  }
  if (request.prompt.empty() || std::ssize(request.prompt) > model_.context) {
    fail("the prompt is longer than the model's context of {} tokens", model_.context);
  }
  request.max_new_tokens = config_.max_new_tokens;
  request.end_tokens = serve::chat_end_tokens(model_);
  request.sampling.temperature = config_.temperature;
  request.sampling.seed = static_cast<std::uint64_t>(config_.seed) + static_cast<std::uint64_t>(row.index);
  if (config_.temperature == 0) {
    request.repetition_penalty = 1;  // as in rhea eval
  }
  if (!json_schema_.empty()) {
    request.grammar = model_.grammars->compile(
        {.json_schema = json_schema_, .thought = thought_shape(text, model_.chat ? model_.chat->source() : "")});
  }
  open.output.in_reasoning = response_begins_in_thought(text);
  set_tool_options(row, model_.tools, open.output);
  open.output.is_constrained = request.grammar != nullptr;
  serve::ChoiceDecoder& decoder = open.decoder.emplace(model_, open.output, request);
  request.on_token = [&decoder](const ScoredToken& token) {
    decoder.add_token(token);
    return !decoder.is_finished();
  };
  return request;
}

std::optional<std::vector<Prediction>> Predictor::predict(const std::vector<PromptRow>& rows,
                                                          const std::function<void()>& on_row) const {
  std::vector<Prediction> predictions(rows.size());
  std::deque<OpenRow> open_rows(rows.size());
  Engine engine(*model_.model, {.max_requests = config_.batch_size, .vocab_size = model_.vocab_size});
  for (std::size_t i = 0; i < rows.size(); ++i) {
    try {
      Request request = request_of(rows[i], open_rows[i]);
      request.on_finish = [&, i](const Completion& completion) {
        serve::ChoiceDecoder& decoder = open_rows[i].decoder.value();  // NOLINT(bugprone-unchecked-optional-access)
        decoder.finish(completion.reason == FinishReason::kLength);
        const serve::Delta delta = decoder.take();
        predictions[i] = {.response = response_text(delta), .problem = "", .is_cut_off = delta.finish_reason == "length"};
        on_row();
      };
      engine.submit(std::move(request));
    } catch (const Error& error) {
      predictions[i].problem = error.what();
      on_row();
    }
  }
  while (!stop_requested()) {
    if (!engine.step()) {
      return predictions;
    }
  }
  return std::nullopt;
}

}  // namespace rhea
