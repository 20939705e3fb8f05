#include "rhea/serve/predict/predictor.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/response_format.h"
#include "rhea/chat/tool_calls.h"
#include "rhea/core/json_string.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/eval/hosted/chat_reply.h"
#include "rhea/eval/hosted/hosted_client.h"
#include "rhea/eval/matching/schema_check.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/eval/tasks/logged_schemas.h"
#include "rhea/inference/cache_size.h"
#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/serve/choice_decoder.h"
#include "rhea/serve/load_models.h"
#include "rhea/serve/predict/kept_model.h"
#include "rhea/serve/predict/prompt_reader.h"
#include "rhea/serve/predict/unfinished_output.h"

#include <fmt/ranges.h>
#include <algorithm>
#include <deque>

namespace rhea {
namespace {

// Training counts a prompt's last space as part of the response.
std::vector<std::int32_t> encode_text_prompt(const serve::ServedModel& model, const std::string& text) {
  return serve::encode_text(model, text.substr(0, text.size() - (text.ends_with(' ') ? 1 : 0)), model.adds_bos);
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

// Training reads both forms.
std::string response_with_calls(std::string_view text, const std::vector<ToolCall>& calls) {
  if (calls.empty()) {
    return std::string(text);
  }
  std::vector<std::string> written(calls.size());
  std::ranges::transform(calls, written.begin(), [](const ToolCall& call) {
    return fmt::format(R"({{"name":{},"arguments":{}}})", json_string(call.name), call.arguments);
  });
  const std::string list = fmt::format("[{}]", fmt::join(written, ","));
  return text.empty() ? list : fmt::format(R"([{{"role":"assistant","content":{},"tool_calls":{}}}])", json_string(text), list);
}

std::string response_text(const serve::Delta& delta, const RowDecoder& decoder, bool keeps_indent) {
  if (delta.tool_calls.empty()) {
    return keeps_indent ? trimmed_answer(delta.content) : decoder.response(delta.content, delta.finish_reason == "length");
  }
  return response_with_calls(trimmed(delta.content), delta.tool_calls);
}

std::string logged_schema_of_row(const PromptRow& row) {
  std::string json = row.json;
  return json.empty() ? "" : logged_schema(JsonParser().parse(row.place, json));
}

HostedOptions hosted_options(const PredictConfig& config) {
  if (config.confidence == "true" || config.dtype != "auto" || config.device != "auto") {
    fail_usage("predict.confidence, predict.dtype and predict.device are for local models: leave them out");
  }
  return {.address = config.model,
          .saved_replies = saved_replies_in(unfinished_folder_of(config.output)),
          .timeout_seconds = config.timeout_seconds,
          .concurrency = config.batch_size,
          .request = {.max_new_tokens = config.max_new_tokens,
                      .temperature = config.temperature,
                      .seed = config.seed,
                      .extra_body = read_extra_body(config.extra_body, "predict.extra_body")}};
}

AskedChat asked_chat(const std::string& json_schema, const PromptRow& row) {
  if (!row.defect.empty()) {
    return {};
  }
  return {.index = row.index,
          .messages = row.messages,
          .tools = row.tools,
          .json_schema = json_schema.empty() ? logged_schema_of_row(row) : json_schema};
}

std::optional<std::vector<Prediction>> predict_hosted(HostedClient& client, const std::string& json_schema,
                                                      const std::vector<PromptRow>& rows, const std::function<void()>& on_row) {
  std::vector<AskedChat> chats;
  std::ranges::transform(rows, std::back_inserter(chats), std::bind_front(asked_chat, json_schema));
  const auto replies = client.ask(chats, on_row);
  if (!replies) {
    return std::nullopt;
  }
  std::vector<Prediction> predictions;
  for (const ChatReply& reply : *replies) {
    const std::string& defect = rows[predictions.size()].defect;
    predictions.push_back({.response = reply.problem.empty() ? response_with_calls(reply.response, reply.tool_calls) : "",
                           .problem = defect.empty() ? reply.problem : defect,
                           .is_cut_off = reply.is_cut_off});
  }
  return predictions;
}

serve::ServedModel load_to_predict(const PredictConfig& config, const DescribedModel& described, c10::Device device) {
  ServeConfig served;
  served.dtype = config.dtype;
  served.max_batch = config.batch_size;
  serve::ServedModel model = serve::load_described_model(served, described, device);
  model.engine.reset();  // see engine_for()
  if (const Description& trained = described.description; trained.has_text_prompts()) {
    model.chat.reset();
    model.adds_bos = trained.dataset.add_bos == "auto" ? model.tokenizer->adds_bos() : trained.dataset.add_bos == "true";
    model.grammars = std::make_shared<GrammarCompiler>(*model.tokenizer, model.defaults.end_tokens);
  } else if (!model.chat) {
    fail_usage("rhea predict needs a chat template: {}. Fine-tune the model first, or put a chat_template.jinja into its folder",
               model.no_chat_reason);
  }
  return model;
}

}  // namespace

struct Predictor::OpenRow {
  serve::OutputOptions output = {.endpoint = serve::Endpoint::kChat};
  std::optional<serve::ChoiceDecoder> decoder;
  bool has_default_tools = false;
  bool keeps_indent = false;
  std::string checked_schema;  // a logged one that no grammar enforces
};

Predictor::Predictor(const PredictConfig& config, std::string json_schema, c10::Device device, const PromptRows& rows)
    : config_(config),
      json_schema_(std::move(json_schema)),
      task_(std::make_shared<const TrainedTask>(rows.reader().task())),
      enforced_(std::make_shared<EnforcedSchemas>()) {
  if (is_model_address(config.model)) {
    hosted_ = std::make_shared<HostedClient>(hosted_options(config));
    return;
  }
  if (task_->has_confidence) {
    log_info("confidence: {}", task_->calibration.text());
  }
  check_schema_fits_table(task_->description.dataset, json_schema_, "predict.schema");
  std::shared_ptr<serve::ServedModel>& loaded = rows.kept_ != nullptr ? rows.kept_->loaded_ : model_;
  if (loaded == nullptr) {
    loaded = std::make_shared<serve::ServedModel>(load_to_predict(config, *task_, device));
  }
  model_ = loaded;
  if (const std::string schema = task_->decoder.with_schema(json_schema_).schema; !schema.empty()) {
    model_->grammars->compile({.json_schema = schema});  // its errors are not those of a row
  }
}

// Throws Error if the row cannot be asked.
std::string Predictor::prompt_text(const PromptRow& row) const {
  if (!row.defect.empty()) {
    fail("{}", row.defect);
  }
  if (hosted_) {
    return hosted_->request_of(asked_chat(json_schema_, row));
  }
  if (model_->chat && row.tools.truth() && !model_->chat->shows_tools()) {
    fail(
        "the row has tools, but the model's chat template leaves them out. Remove them, or use a model that was trained with "
        "tools");
  }
  return model_->chat ? model_->chat->render(row.messages, row.tools, row.variables) : content_text(row.messages.back());
}

void Predictor::show_prompt(const PromptRows& rows) const {
  constexpr std::size_t kShownBytes = 600;
  rows.for_each_batch(0, 1, [&](const std::vector<PromptRow>& batch) {
    const PromptRow& row = batch.front();
    try {
      log_info("the prompt of {}: {:?}", row.place, shortened(prompt_text(row), kShownBytes));
      return false;
    } catch (const Error&) {
      return true;  // the row is reported when its turn comes
    }
  });
}

Request Predictor::request_of(const PromptRow& row, OpenRow& open) const {
  const std::string text = prompt_text(row);
  RowPrompt prompt{.text = text, .row = content_text(row.messages.back())};
  if (model_->chat) {
    prompt.template_text = model_->chat->source();
  }
  if (!serve::exceeds_context(*model_, text)) {
    prompt.tokens = model_->chat ? serve::encode_text(*model_, text, /*with_bos=*/false) : encode_text_prompt(*model_, text);
  }
  if (prompt.tokens.empty() || std::ssize(prompt.tokens) > model_->context) {
    if (const std::string why = why_context_is_short(*model_->model, model_->context); !why.empty()) {
      fail("the prompt is too long: {}", why);
    }
    fail("the prompt is longer than the model's context of {} tokens", model_->context);
  }
  Request request = model_->defaults;
  request.end_tokens = serve::chat_end_tokens(*model_);
  request.sampling.temperature = config_.temperature;
  request.sampling.seed = static_cast<std::uint64_t>(config_.seed) + static_cast<std::uint64_t>(row.index);
  if (config_.temperature == 0) {
    request.repetition_penalty = 1;  // as in rhea eval
  }
  std::string schema = json_schema_;
  if (schema.empty() && !task_->is_table()) {
    open.checked_schema = logged_schema_of_row(row);
    if (!row.tools.truth() && enforced_->has(open.checked_schema, *model_->grammars)) {  // a grammar would forbid calls
      schema = std::exchange(open.checked_schema, "");
    }
  }
  request = task_->decoder.with_schema(schema).request(prompt, *model_->grammars, task_->limit, std::move(request));
  if (task_->has_confidence || task_->is_table()) {
    request_confidence(request, task_->decoder.fields);
  }
  const ResponseFormat& responses = model_->chat ? *model_->chat->responses() : ResponseFormat::common();
  open.output.in_reasoning = !responses.thought_opened_by(text).empty();
  set_tool_options(row, model_->tools, open.output);
  open.has_default_tools = !row.tools.is_list_or_tuple();
  open.keeps_indent = !task_->is_table() && text.ends_with('\n');  // within a line, a space may belong to the template
  open.output.is_constrained = request.grammar != nullptr;
  serve::ChoiceDecoder& decoder = open.decoder.emplace(*model_, open.output, request);
  request.on_token = [&decoder](const ScoredToken& token) {
    decoder.add_token(token);
    return !decoder.is_finished();
  };
  return request;
}

Prediction Predictor::finish_row(OpenRow& open, const Completion& completion) const {
  serve::ChoiceDecoder& decoder = open.decoder.value();  // NOLINT(bugprone-unchecked-optional-access)
  decoder.finish(completion.reason == FinishReason::kLength);
  const serve::Delta delta = decoder.take();
  const std::string reasoning(trimmed(delta.reasoning));
  const bool has_reasoned = open.output.in_reasoning || !delta.reasoning.empty();
  if (delta.finish_reason == "length" && has_reasoned && trimmed(delta.content).empty() && delta.tool_calls.empty()) {
    return {.response = "",
            .problem = "cut off before its answer. Reasoning counts against predict.max_new_tokens too",
            .is_cut_off = true,
            .reasoning = reasoning};
  }
  if (!open.checked_schema.empty() && delta.tool_calls.empty() && delta.finish_reason != "length") {
    if (const std::string violation = schema_violation(open.checked_schema, delta.content); !violation.empty()) {
      return {.response = "", .problem = fmt::format("it does not fit the logged schema ({})", violation)};
    }
  }
  std::shared_ptr<const Confidence> confidence;
  if (task_->has_confidence || task_->is_table()) {  // a table's note names the forced values
    const Confidence raw = task_->decoder.with_schema(json_schema_)
                               .confidence(*model_->tokenizer, completion, /*is_greedy=*/config_.temperature == 0);
    confidence = std::make_shared<const Confidence>(task_->calibration.apply(raw));
  }
  return {.response = response_text(delta, task_->decoder.with_schema(json_schema_), open.keeps_indent),
          .problem = "",
          .is_cut_off = delta.finish_reason == "length",
          .reasoning = reasoning,
          .default_tools = open.has_default_tools ? task_->source.tools : "",
          .confidence = confidence};
}

// Single rows, such as the turns of a chat, share an engine and so its prefix cache. Any other batch has its own.
std::unique_ptr<Engine> Predictor::engine_for(std::size_t rows) const {
  constexpr std::int64_t kTokensOfChats = 8192;
  if (std::unique_ptr<Engine> kept = std::move(model_->engine); kept != nullptr && rows == 1) {
    return kept;
  }
  EngineOptions options{.max_requests = config_.batch_size, .vocab_size = model_->vocab_size};
  options.idle_tokens = rows == 1 ? kTokensOfChats : options.idle_tokens;
  options.cache_tokens = std::max(fit_cache_tokens(*model_->model, options), model_->context);  // which was measured at the start
  return std::make_unique<Engine>(*model_->model, options);
}

std::optional<std::vector<Prediction>> Predictor::predict_scored(const std::vector<PromptRow>& rows,
                                                                 const std::function<void()>& on_row) const {
  if (hosted_) {
    return predict_hosted(*hosted_, json_schema_, rows, on_row);
  }
  std::vector<Prediction> predictions(rows.size());
  std::deque<OpenRow> open_rows(rows.size());
  std::unique_ptr<Engine> engine = engine_for(rows.size());
  const auto try_row = [&](std::size_t i, const std::function<void()>& action) {
    try {
      action();
    } catch (const InputError& error) {
      predictions[i] = {.response = "", .problem = error.what()};
      on_row();
    }
  };
  std::map<std::size_t, Request> requests;
  std::set<TiledPicture> pictures;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    try_row(i, [&] { add_pictures_of(requests.emplace(i, request_of(rows[i], open_rows[i])).first->second.prompt, pictures); });
  }
  if (PictureFeatures* encoder = model_->model->image_encoder(); encoder != nullptr && !pictures.empty()) {
    TaskProgress progress("encoding pictures");
    encoder->prepare(pictures, model_->model->device(), std::bind_front(&TaskProgress::show, &progress));
  }
  for (; !requests.empty() && !stop_requested(); requests.erase(requests.begin())) {
    auto& [i, request] = *requests.begin();
    request.on_finish = [&, row = i](const Completion& completion) {
      predictions[row] = finish_row(open_rows[row], completion);
      on_row();
    };
    try_row(i, [&engine, &submitted = request] { engine->submit(std::move(submitted)); });
  }
  while (!stop_requested()) {
    if (!engine->step()) {
      model_->engine = rows.size() == 1 ? std::move(engine) : nullptr;
      return predictions;
    }
  }
  return std::nullopt;
}

}  // namespace rhea
