#include "rhea/serve/predict/predictor.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_formats/text_parameters.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/stop_signal.h"
#include "rhea/eval/hosted/hosted_client.h"
#include "rhea/inference/cache_size.h"
#include "rhea/serve/choice_decoder.h"
#include "rhea/serve/model_resources.h"
#include "rhea/serve/predict/prompt_reader.h"
#include "rhea/serve/predict/unfinished_output.h"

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

std::string response_text(const serve::Delta& delta, const RowDecoder& decoder) {
  if (delta.tool_calls.empty()) {
    return decoder.response(delta.content, delta.finish_reason == "length");
  }
  std::string calls;
  for (const ToolCall& call : delta.tool_calls) {
    calls += fmt::format(R"({}{{"name":{},"arguments":{}}})", calls.empty() ? "" : ",", json_string(call.name), call.arguments);
  }
  return "[" + calls + "]";
}

HostedOptions hosted_options(const PredictConfig& config, const std::string& json_schema) {
  if (config.confidence == "true" || config.dtype != "auto" || config.device != "auto") {
    fail_usage("predict.confidence, predict.dtype and predict.device are for local models: leave them out");
  }
  return {.address = config.model,
          .saved_replies = unfinished_folder_of(config.output) / ".replies",
          .timeout_seconds = config.timeout_seconds,
          .concurrency = config.batch_size,
          .max_new_tokens = config.max_new_tokens,
          .temperature = config.temperature,
          .seed = config.seed,
          .json_schema = json_schema};
}

AskedChat asked_chat(const PromptRow& row) {
  return row.defect.empty() ? AskedChat{.index = row.index, .messages = row.messages, .tools = row.tools} : AskedChat();
}

std::optional<std::vector<ScoredPrediction>> predict_hosted(HostedClient& client, const std::vector<PromptRow>& rows,
                                                            const std::function<void()>& on_row) {
  std::vector<AskedChat> chats;
  std::ranges::transform(rows, std::back_inserter(chats), asked_chat);
  const auto replies = client.ask(chats, on_row);
  if (!replies) {
    return std::nullopt;
  }
  std::vector<ScoredPrediction> predictions;
  for (const auto& [response, problem, is_cut_off, calls_tools] : *replies) {
    const std::string& defect = rows[predictions.size()].defect;
    predictions.emplace_back(
        Prediction{.response = response, .problem = defect.empty() ? problem : defect, .is_cut_off = is_cut_off});
  }
  return predictions;
}

}  // namespace

struct Predictor::OpenRow {
  serve::OutputOptions output = {.endpoint = serve::Endpoint::kChat};
  std::optional<serve::ChoiceDecoder> decoder;
};

Predictor::Predictor(const PredictConfig& config, std::string json_schema, c10::Device device)
    : Predictor(config, std::move(json_schema), device, open_trained_task(config)) {}

Predictor::Predictor(const PredictConfig& config, std::string json_schema, c10::Device device, const PromptRows& rows)
    : Predictor(config, std::move(json_schema), device, rows.reader().task()) {}

Predictor::Predictor(const PredictConfig& config, std::string json_schema, c10::Device device, const TrainedTask& task)
    : config_(config), json_schema_(std::move(json_schema)), task_(std::make_shared<const TrainedTask>(task)) {
  if (is_model_address(config.model)) {
    hosted_ = std::make_shared<HostedClient>(hosted_options(config, json_schema_));
    return;
  }
  if (task_->has_confidence) {
    log_info("confidence: {}", task_->calibration.text());
  }
  warn_if_schema_replaces_lines(task_->description.dataset, json_schema_, "predict.schema");
  ServeConfig served;
  served.dtype = config.dtype;
  served.max_batch = config.batch_size;
  model_ = serve::load_described_model(served, task, device);
  model_.engine.reset();  // each batch gets a new one
  if (const Description& trained = task_->description; trained.has_text_prompts()) {
    model_.chat.reset();
    model_.adds_bos = trained.dataset.add_bos == "auto" ? model_.tokenizer->adds_bos() : trained.dataset.add_bos == "true";
    model_.grammars = std::make_shared<GrammarCompiler>(*model_.tokenizer, model_.defaults.end_tokens);
  } else if (!model_.chat) {
    fail_usage("rhea predict needs a chat template: {}. Fine-tune the model first, or put a chat_template.jinja into its folder",
               model_.no_chat_reason);
  }
  if (const std::string schema = task_->decoder.with_schema(json_schema_).schema; !schema.empty()) {
    model_.grammars->compile({.json_schema = schema});  // its errors are not those of a row
  }
}

// Throws Error if the row cannot be asked.
std::string Predictor::prompt_text(const PromptRow& row) const {
  if (!row.defect.empty()) {
    fail("{}", row.defect);
  }
  if (hosted_) {
    return hosted_->request_of(asked_chat(row));
  }
  return model_.chat ? model_.chat->render(row.messages, row.tools, {}) : content_text(row.messages.back());
}

void Predictor::show_prompt(const PromptRows& rows) const {
  constexpr std::size_t kShownBytes = 600;
  rows.for_each_batch(0, 1, [&](const std::vector<PromptRow>& batch) {
    const PromptRow& row = batch.front();
    try {
      const std::string text = prompt_text(row);
      log_info("the prompt of {}: {:?}", row.place, shortened(text, kShownBytes));
      if (model_.chat && row.tools.truth() && model_.chat->render(row.messages, jinja::Value::list({}), {}) == text) {
        log_warning("the rows have tools, but the model's chat template leaves them out of the prompt");
      }
      return false;
    } catch (const Error&) {
      return true;  // the row is reported when its turn comes
    }
  });
}

Request Predictor::request_of(const PromptRow& row, OpenRow& open) const {
  const std::string text = prompt_text(row);
  RowPrompt prompt{.text = text, .row = content_text(row.messages.back())};
  if (model_.chat) {
    prompt.template_text = model_.chat->source();
  }
  if (!serve::exceeds_context(model_, text)) {
    prompt.tokens = model_.chat ? serve::encode_text(model_, text, /*with_bos=*/false) : encode_text_prompt(model_, text);
  }
  if (prompt.tokens.empty() || std::ssize(prompt.tokens) > model_.context) {
    if (const std::string why = why_context_is_short(*model_.model, model_.context); !why.empty()) {
      fail("the prompt is too long: {}", why);
    }
    fail("the prompt is longer than the model's context of {} tokens", model_.context);
  }
  Request request = model_.defaults;
  request.end_tokens = serve::chat_end_tokens(model_);
  request.sampling.temperature = config_.temperature;
  request.sampling.seed = static_cast<std::uint64_t>(config_.seed) + static_cast<std::uint64_t>(row.index);
  if (config_.temperature == 0) {
    request.repetition_penalty = 1;  // as in rhea eval
  }
  request = task_->decoder.with_schema(json_schema_).request(prompt, *model_.grammars, task_->limit, std::move(request));
  if (task_->has_confidence || task_->is_table()) {
    request_confidence(request, task_->decoder.fields);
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

ScoredPrediction Predictor::finish_row(OpenRow& open, const Completion& completion) const {
  serve::ChoiceDecoder& decoder = open.decoder.value();  // NOLINT(bugprone-unchecked-optional-access)
  decoder.finish(completion.reason == FinishReason::kLength);
  const serve::Delta delta = decoder.take();
  std::shared_ptr<const Confidence> confidence;
  if (task_->has_confidence || task_->is_table()) {  // a table's note names the forced values
    const Confidence raw = task_->decoder.with_schema(json_schema_)
                               .confidence(*model_.tokenizer, completion, /*is_greedy=*/config_.temperature == 0);
    confidence = std::make_shared<const Confidence>(task_->calibration.apply(raw));
  }
  return ScoredPrediction({.response = response_text(delta, task_->decoder.with_schema(json_schema_)),
                           .problem = "",
                           .is_cut_off = delta.finish_reason == "length"},
                          confidence);
}

std::optional<std::vector<Prediction>> Predictor::predict(const std::vector<PromptRow>& rows,
                                                          const std::function<void()>& on_row) const {
  const auto scored = predict_scored(rows, on_row);
  if (!scored) {
    return std::nullopt;
  }
  std::vector<Prediction> predictions;
  std::ranges::transform(*scored, std::back_inserter(predictions), &ScoredPrediction::prediction);
  return predictions;
}

std::optional<std::vector<ScoredPrediction>> Predictor::predict_scored(const std::vector<PromptRow>& rows,
                                                                       const std::function<void()>& on_row) const {
  if (hosted_) {
    return predict_hosted(*hosted_, rows, on_row);
  }
  std::vector<ScoredPrediction> predictions(rows.size());
  std::deque<OpenRow> open_rows(rows.size());
  EngineOptions options{.max_requests = config_.batch_size, .vocab_size = model_.vocab_size};
  options.cache_tokens = std::max(fit_cache_tokens(*model_.model, options), model_.context);  // which was measured at the start
  Engine engine(*model_.model, options);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    try {
      Request request = request_of(rows[i], open_rows[i]);
      request.on_finish = [&, i](const Completion& completion) {
        predictions[i] = finish_row(open_rows[i], completion);
        on_row();
      };
      engine.submit(std::move(request));
    } catch (const Error& error) {
      predictions[i] = ScoredPrediction({.response = "", .problem = error.what()});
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
