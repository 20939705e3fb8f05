#include "rhea/config/serve_config.h"

#include "rhea/core/error.h"
#include "rhea/core/host_port.h"

#include <algorithm>

namespace rhea {

void ServeConfig::declare(KeyTable& keys) {
  keys.section("serve", "The OpenAI-compatible server");
  keys.add("models", &models, "required: runs, checkpoints, adapters, GGUF files, Hugging Face folders or names on the hub");
  keys.add("names", &names, "the id of each model in the API; empty: as written in serve.models");
  keys.add("with_base", &with_base, "also serve the base model of each fine-tuning run and adapter");
  keys.add("template", &chat_template, "the chat template of all models, as in chat.template; empty: each model's own");
  keys.add("dtype", &dtype,
           "precision of activations and matmuls; auto: on a CPU int16 if that is faster, else float32; the fastest on "
           "a GPU",
           one_of({"auto", "float32", "bfloat16", "int16", "int8"}));
  keys.add("device", &device, "where to compute; auto uses a GPU if there is one", one_of({"auto", "cpu", "cuda"}));
  keys.add("host", &host, "the address to listen on; 0.0.0.0 accepts connections from other machines");
  keys.add("port", &port, "the port to listen on; 0: any free port", between(0, 65535));
  keys.add(
      "api_key", &api_key,
      "the bearer token that clients must send; empty: RHEA_SERVE_API_KEY, or else a generated one unless serve.host is loopback",
      {}, Saved::kNever);
  keys.add("allowed_hosts", &allowed_hosts, "host names under which clients reach the server, besides localhost and serve.host");
  keys.add("allowed_origins", &allowed_origins, "web pages that may call the API from a browser, such as http://localhost:3000");
  keys.add("context", &context, "at most this many tokens of prompt and output per sequence; 0: the model's own limit",
           at_least(0));
  keys.add("max_new_tokens", &max_new_tokens,
           "the length limit of a chat response if the request sets none; if not given, a table model has about twice its "
           "longest training response",
           at_least(1));
  keys.set_dependent_defaults({.resolve = [this](KeyTable& table) { has_given_limit = table.is_given("serve.max_new_tokens"); }});
  keys.add("max_batch", &max_batch, "sequences per model that decode together; more raises throughput and latency",
           between(1, 1024));
  keys.add("max_requests", &max_requests, "requests that may run or wait at once; further ones get status 429", between(1, 512));
  keys.add("max_body_mib", &max_body_mib, "the largest request body; larger ones get status 413", between(1, 1024));
  keys.add("max_receive_seconds", &max_receive_seconds,
           "the time in which a request's headers and body must arrive; slower ones get status 408", between(1, 3600));
  keys.add("cache_mib", &cache_mib,
           "KV cache of all models together; less preempts sequences sooner and limits the context. 0: by the free memory",
           between(0, 1 << 24));
}

void check(const ServeConfig& config) {
  if (config.models.empty()) {
    fail_usage("serve.models is not set: name at least one model (rhea serve outputs/finetuned)");
  }
  if (!config.names.empty() && config.names.size() != config.models.size()) {
    fail_usage("serve.names has {} names for {} models: give each model one", config.names.size(), config.models.size());
  }
  const std::vector<std::string>& names = config.names.empty() ? config.models : config.names;
  for (const std::string& name : names) {
    if (name.empty() || std::ranges::count(names, name) > 1) {
      fail_usage("serve.{}: {:?} is empty or occurs twice", config.names.empty() ? "models" : "names", name);
    }
  }
  for (const std::string& origin : config.allowed_origins) {
    const std::string_view authority = without_scheme(origin);
    if (authority == origin || authority.find('/') != std::string_view::npos) {
      fail_usage("serve.allowed_origins: expected a scheme and a host without a path, such as http://localhost:3000, got {:?}",
                 origin);
    }
  }
}

}  // namespace rhea
