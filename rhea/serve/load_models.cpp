#include "rhea/serve/load_models.h"

#include "rhea/chat/find_template.h"
#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/inference/cache_size.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/pretrained/shared_weights.h"
#include "rhea/pretrained/text_prompt.h"
#include "rhea/serve/json.h"
#include "rhea/serve/predict/trained_task.h"

#include <algorithm>

namespace rhea::serve {
namespace {

struct NamedSource {
  std::string name;
  DescribedModel model;
  std::string base_name = {};
};

std::optional<Pretrained> try_open_base(const Pretrained& source, SavedRuns& runs) {
  try {
    return open_base_model(source, runs);
  } catch (const InputError& error) {
    log_warning("serving {} without its base model: {}", source.name, error.what());
    return std::nullopt;
  }
}

// Returns the name under which the base is served.
std::string add_base(std::vector<NamedSource>& sources, Pretrained base) {
  const auto same = std::ranges::find_if(sources, [&](const NamedSource& other) {
    return has_same_base_weights(other.model.source, base) && other.model.source.adapter == base.adapter;
  });
  if (same != sources.end()) {
    return same->name;
  }
  std::string name = base.quantization.empty() ? base.name : base.name + "-" + base.quantization;
  while (std::ranges::count(sources, name, &NamedSource::name) > 0) {
    name += "-base";
  }
  sources.push_back({.name = name, .model = with_description(std::move(base), sources.front().model.runs)});
  return name;
}

std::vector<NamedSource> open_sources(const ServeConfig& config) {
  const auto runs = std::make_shared<SavedRuns>();
  std::vector<NamedSource> sources;
  for (std::size_t i = 0; i < config.models.size(); ++i) {
    sources.push_back({.name = config.names.empty() ? config.models[i] : config.names[i],
                       .model = open_described_model(config.models[i], runs)});
  }
  for (std::size_t i = 0; config.with_base && i < config.models.size(); ++i) {
    if (auto base = try_open_base(sources[i].model.source, *runs)) {
      const std::string name = add_base(sources, std::move(*base));
      sources[i].base_name = name;
    }
  }
  return sources;
}

// A model whose own template is missing or broken still serves /v1/completions.
void load_chat_format(const ServeConfig& config, const Pretrained& source, std::string_view template_key, ServedModel& served) {
  try {
    served.chat.emplace(with_prompt_settings(chat_template_of(source, config.chat_template, template_key),
                                             prompt_settings_of(source), source.tokenizer),
                        *served.tokenizer, special_token_variables(*served.tokenizer, source.tokenizer));
  } catch (const InputError& error) {
    if (!config.chat_template.empty()) {
      throw;
    }
    served.no_chat_reason = error.what();
  }
}

// Datasets also list bare function definitions. What names no function is left out, and so is `strict`: a schema that
// cannot be enforced would fail requests that never named it.
std::string in_openai_form(const std::string& tools) {
  Json functions = Json::array();
  for (const Json& tool : tools.empty() ? Json::array() : parse_ordered_json(tools)) {
    Json function = tool.contains("function") ? tool["function"] : tool;
    if (function.contains("name") && function["name"].is_string()) {
      function.erase("strict");
      functions.push_back({{"type", "function"}, {"function", function}});
    }
  }
  return functions.empty() ? "" : serialize(functions);
}

Request default_request(const Pretrained& source) {
  const GenerationDefaults defaults = sampling_defaults(source);
  Request request;
  request.sampling = {.temperature = defaults.temperature.value_or(1),
                      .top_k = defaults.top_k.value_or(0),
                      .top_p = defaults.top_p.value_or(1),
                      .min_p = defaults.min_p};
  request.repetition_penalty = defaults.repetition_penalty.value_or(1);
  request.end_tokens = source.end_tokens;
  return request;
}

std::unique_ptr<Model> load_own_weights(const ServeConfig& config, const Pretrained& source, at::Device device) {
  const std::int64_t longest = std::visit([](const auto& args) { return args.max_seq_len; }, source.args);
  return load_for_inference(source, config.dtype, device, std::min(config.context, longest));
}

struct IntegerModel {
  IntegerModel(std::shared_ptr<Model> loaded, std::string_view dtype) : model(std::move(loaded)), inference(*model, dtype) {}

  std::shared_ptr<Model> model;
  IntegerInference inference;
};

void choose_precision(ServedModel& served, std::string_view dtype) {
  if (!infers_in_integers(dtype, *served.model)) {
    if (dtype == "auto" && gains_from_int16(*served.model)) {
      log_info("{}: the precision is float32, because there is too little memory for its weights in int16", served.name);
    }
    return;
  }
  const auto owner = std::make_shared<IntegerModel>(served.model, dtype);
  if (!owner->inference.keeps_weights()) {
    log_warning("{} runs slowly, because there is too little memory to keep its weights in {}", served.name, dtype);
  }
  log_info("{}: the precision is {}", served.name, integer_precision_name(dtype));
  served.model = std::shared_ptr<Model>(owner, owner->model.get());
}

void start_engine(const ServeConfig& config, std::int64_t engines, ServedModel& served) {
  constexpr std::int64_t kIdleTokens = 1 << 20;  // chats stay cached between their turns as long as memory lasts
  const ModelShape& shape = served.model->shape();
  served.vocab_size = std::min(served.tokenizer->vocab_size(), shape.vocab_size);
  EngineOptions options{.max_requests = config.max_batch, .idle_tokens = kIdleTokens, .vocab_size = served.vocab_size};
  const std::int64_t token_bytes = cache_bytes_per_token(*served.model);
  if (config.cache_mib > 0) {
    options.cache_tokens =
        std::min((config.cache_mib << 20) / engines / token_bytes, wanted_cache_tokens(*served.model, options));
  } else {
    options.cache_tokens = fit_cache_tokens(*served.model, options, engines);
  }
  if (options.cache_tokens < 2) {
    fail_usage("serve.cache_mib = {} is too small: a token of {} takes {} bytes", config.cache_mib, served.name, token_bytes);
  }
  served.engine = std::make_unique<Engine>(*served.model, options);
  served.context = config.context > 0 ? std::min(config.context, served.engine->context()) : served.engine->context();
}

// Merging each of them would take a copy of the base.
bool has_sibling_adapter(const NamedSource& named, const std::vector<NamedSource>& sources) {
  return std::ranges::any_of(sources, [&](const NamedSource& other) {
    return &other != &named && !other.model.source.adapter.empty() &&
           has_same_base_weights(other.model.source, named.model.source);
  });
}

// template_key: the setting that names a chat template; empty if the command has none.
std::vector<ServedModel> load_sources(const ServeConfig& config, const std::vector<NamedSource>& sources, at::Device device,
                                      std::string_view template_key) {
  std::vector<ServedModel> models;
  std::vector<std::string> owners;
  for (const NamedSource& named : sources) {
    const Pretrained& source = named.model.source;
    ServedModel& served = models.emplace_back();
    served.name = named.name;
    served.base_name = named.base_name;
    served.tokenizer = load_tokenizer(source.tokenizer);
    served.adds_bos = begins_with_bos(source, *served.tokenizer);
    served.defaults = default_request(source);
    served.system_prompt = source.system_prompt;
    served.tools = in_openai_form(source.tools);
    load_chat_format(config, source, template_key, served);
    served.grammars = std::make_shared<GrammarCompiler>(*served.tokenizer, chat_end_tokens(served),
                                                        served.chat ? served.chat->responses() : nullptr);

    const auto first = std::ranges::find_if(sources, [&](const NamedSource& other) {
      const bool holds_its_base = other.model.source.qat_type.empty();         // otherwise it is merged and quantized
      const bool needs_stored = device.is_cuda() && !source.qat_type.empty();  // a GPU holds the other's in 16 bits
      return &other == &named || (holds_its_base && !needs_stored && has_same_base_weights(other.model.source, source));
    });
    const ServedModel& owner = models[first - sources.begin()];
    served.model = owner.model ? load_model_sharing(source, *owner.model) : load_own_weights(config, source, device);
    freeze_adapter(*served.model);
    if (config.dtype != "auto" || !has_sibling_adapter(named, sources)) {
      choose_precision(served, config.dtype);
    } else if (!source.adapter.empty() && gains_from_int16(*served.model)) {
      log_info("{}: the precision is float32. The dtype int16 is faster, but takes a copy of the base per adapter", served.name);
    }
    owners.push_back(&owner == &served ? "" : ", sharing the weights of " + owner.name);
  }
  for (std::size_t i = 0; i < models.size(); ++i) {  // the caches share what all weights have left
    start_engine(config, std::ssize(models), models[i]);
    log_info("{}: {} tokens of context{}{}", models[i].name, models[i].context, owners[i], cache_limit_note(models[i]));
  }
  return models;
}

}  // namespace

std::vector<ServedModel> load_models(const ServeConfig& config, at::Device device) {
  const std::vector<NamedSource> sources = open_sources(config);
  std::vector<ServedModel> models = load_sources(config, sources, device, "serve.template");
  for (std::size_t i = 0; i < models.size(); ++i) {
    const DatasetConfig& trained = sources[i].model.description.dataset;
    warn_of_prompt_template(trained);
    if (std::optional<ChatFormat>& chat = models[i].chat; chat && !trained.table_schema.empty()) {
      TrainedTask task(PredictConfig(), sources[i].model, config.chat_template);
      if (const TokenLimit limit = TokenLimit::of(config); limit.is_given) {
        task.limit = limit;
      }
      log_info("{} fills in rows at POST /v1/predict. Its confidence is {}", models[i].name, task.calibration.text());
      chat->set_table(std::make_shared<const TrainedTask>(std::move(task)));
    }
    if (!models[i].chat) {
      log_warning("{} serves text completions only: {}", models[i].name, models[i].no_chat_reason);
    }
  }
  return models;
}

ServedModel load_described_model(const ServeConfig& config, const DescribedModel& model, at::Device device) {
  return std::move(load_sources(config, {{.name = model.source.name, .model = model}}, device, /*template_key=*/"").front());
}

}  // namespace rhea::serve
