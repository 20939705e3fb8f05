// Applies a model to a file: the same rows come out, with a response column, or with a table run's outputs.
//
//   rhea predict outputs/mine dataset.path=questions.csv --output answers.csv
//
// Rows are answered and saved in batches, so memory stays flat, and the same command resumes after a kill.

#include <rhea/config/parse.h>
#include <rhea/core/stop_signal.h>
#include <rhea/distributed/world.h>
#include <rhea/eval/scores/task_progress.h>
#include <rhea/inference/program.h>
#include <rhea/serve/predict/kept_model.h>
#include <rhea/serve/predict/prediction_file.h>

using namespace rhea;

namespace {

constexpr std::int64_t kRowsPerSlot = 4;  // in a saved batch: the engine runs below its batch size while the last rows finish

void predict(const PredictConfig& config, const World& world, const std::shared_ptr<KeptModel>& model) {
  const std::string schema = read_schema_setting(config.schema, "predict.schema");
  const PromptRows rows(config, model);
  const Predictor predictor(config, schema, world.device(), rows);
  PredictionFile output(config, schema, rows);
  predictor.show_prompt(rows);

  install_stop_signals();
  {
    TaskProgress progress("predicting");
    std::int64_t done = output.rows_done();
    const auto on_row = [&] { progress.show(static_cast<double>(++done) / static_cast<double>(rows.size())); };
    rows.for_each_batch(output.rows_done(), kRowsPerSlot * config.batch_size, [&](const std::vector<PromptRow>& batch) {
      const auto predictions = predictor.predict_scored(batch, on_row);
      if (predictions) {
        output.append_scored(batch, *predictions);
      }
      return predictions.has_value();
    });
  }
  if (output.rows_done() < rows.size()) {
    fail("stopped after {} of {} rows. The same command resumes", output.rows_done(), rows.size());
  }
  output.finish();
}

}  // namespace

int main(int argc, char** argv) {
  run_inference_program("predict", [&] {
    PredictConfig config;
    if (parse_config(config, {"predict", "apply a model to a file"}, argc, argv)) {
      check(config);
      const World world({.device = config.device});
      const auto model = std::make_shared<KeptModel>();
      predict(config, world, model);
      while (model->await_next(config)) {  // for further calls from Python
        predict(config, world, model);
      }
    }
  });
}
