// Serves models over OpenAI's HTTP API, with a chat page at /.
//
//   rhea serve outputs/finetuned serve.port=8000
//
// The main thread runs the inference engines. The server's threads parse requests, hand them to the engines and write the
// responses.

#include <rhea/config/parse.h>
#include <rhea/config/serve_config.h>
#include <rhea/core/log.h>
#include <rhea/core/stop_signal.h>
#include <rhea/distributed/world.h>
#include <rhea/inference/program.h>
#include <rhea/serve/engine_loop.h>
#include <rhea/serve/http_server.h>
#include <rhea/serve/load_models.h>

#include <csignal>

using namespace rhea;

namespace {

void serve_models(const ServeConfig& config) {
  const World world({.device = config.device});
  const std::vector<serve::ServedModel> models = serve::load_models(config, world.device());
  serve::EngineLoop engines(models, config.max_requests);

  count_stop_requests();
  const serve::HttpServer server(config, models, engines);
  log_info("chat page: {0}/  API: {0}/v1  Ctrl-C stops the server", server.url());
  engines.run(stop_requested);
  std::signal(SIGINT, SIG_DFL);  // a second Ctrl-C does not wait for slow clients
  log_info("stopping");
}

}  // namespace

int main(int argc, char** argv) {
  run_inference_program("serve", [&] {
    ServeConfig config;
    if (parse_config(config, {"serve", "serve models over OpenAI's API, with a chat page"}, argc, argv)) {
      check(config);
      serve_models(config);
    }
  });
}
