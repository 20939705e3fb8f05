// rhea-check STEPS COMMAND...: trains in several layouts, and compares each with one process. `rhea check` starts it.
#include <rhea/checkpoint/reader.h>
#include <rhea/checkpoint/step_folders.h>
#include <rhea/core/error.h>
#include <rhea/core/files.h>
#include <rhea/core/process/spawn.h>
#include <rhea/core/text.h>
#include <rhea/metrics/plot.h>
#include <rhea/train/program.h>

#include <ATen/ops/empty.h>
#include <fcntl.h>
#include <fmt/ranges.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <thread>

using namespace rhea;

namespace {

namespace fs = std::filesystem;
using Words = std::vector<std::string>;

constexpr std::int64_t kStepOfKill = 2;
constexpr double kRounding = 2e-4;  // relative to a tensor's norm; other orders of summation reach a tenth of it

struct Variant {
  std::string name;
  Words arguments;
  std::string usual_cause;
  bool is_killed = false;
};

std::vector<Variant> all_variants() {
  const std::string sums = "A loss must be a sum over its microbatch, without that microbatch's means or statistics";
  return {{.name = "through a kill",
           .arguments = {},
           .usual_cause = "State of your own must be registered with register_state()",
           .is_killed = true},
          {.name = "with gradient accumulation", .arguments = {"training.local_batch_size=1"}, .usual_cause = sums},
          {.name = "on two ranks with DDP",
           .arguments = {"--nproc", "2", "training.local_batch_size=2"},
           .usual_cause = "What a rank computes from its own data must be all-reduced"},
          {.name = "on two ranks with FSDP",
           .arguments = {"--nproc", "2", "training.local_batch_size=1", "parallelism.data_parallel_shard_degree=2"},
           .usual_cause = "A matrix is only this rank's shard there: use full_norm() and gather_parameter()"}};
}

// Replicas keep their files in a folder of their own.
fs::path find_in_run(const fs::path& run, const fs::path& name) {
  return fs::exists(run / "replica-0" / name) ? run / "replica-0" / name : run / name;
}

fs::path checkpoint_of(const fs::path& run, std::int64_t step) {
  return find_in_run(run, fs::path("checkpoint") / step_folder_name(step));
}

// Runs the command until it has saved `step`, and then sends it the signal. Returns its status, or 0 if it got that far.
int train_until(Words command, const fs::path& run, std::int64_t step, int signal) {
  command.insert(command.begin(), {"/bin/sh", "-c", R"(exec "$0" "$@" 2>&1)"});
  command.push_back("job.dump_folder=" + run.string());
  const Descriptor input(open("/dev/null", O_RDONLY | O_CLOEXEC));
  const Descriptor log(open((run.string() + ".log").c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR));
  const int process = spawn_process(std::move(command), input, log, getpgrp());
  int status = 0;
  while (waitpid(process, &status, WNOHANG) == 0) {
    if (fs::exists(checkpoint_of(run, step))) {
      kill(process, signal);
      waitpid(process, &status, 0);
      return 0;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : kExitFailed;
}

int train_variant(const Variant& variant, Words command, const fs::path& run, std::int64_t steps) {
  std::ranges::copy(variant.arguments, std::back_inserter(command));
  if (variant.is_killed) {
    train_until(command, run, kStepOfKill, SIGKILL);
    for (std::int64_t step = kStepOfKill + 1; step <= steps; ++step) {
      fs::remove_all(checkpoint_of(run, step));  // the signal may have come late
    }
  }
  return train_until(command, run, steps, SIGTERM);
}

// Later errors come from the launcher and the other ranks.
std::string first_error(const fs::path& run) {
  constexpr std::string_view kLevel = "ERROR";
  const std::string log = read_file(run.string() + ".log");
  const std::size_t at = log.find(kLevel);
  const std::size_t begin = at == std::string::npos ? 0 : at + kLevel.size();
  return std::string(trimmed(log.substr(begin, std::min(log.find("\n[rhea]", at), log.find("\n----", at)) - begin)));
}

// Returns the weights, the optimizer's state and the recipe's, in their full shapes.
TensorMap read_all_tensors(const fs::path& checkpoint) {
  const CheckpointIndex index = read_checkpoint_index(checkpoint);
  Snapshot all;
  for (const auto& [saved, tensors] : {std::pair(&index.model, &all.model), {&index.optimizer, &all.optimizer}}) {
    for (const auto& [name, tensor] : *saved) {
      (*tensors)[name] = at::empty(tensor.shape, tensor.dtype);
    }
  }
  copy_tensors(checkpoint, index, all);
  all.model.merge(all.optimizer);
  return std::move(all.model);
}

struct Difference {
  std::string name = {};
  double size = 0;  // relative
};

// A tensor that is next to nothing among those of its kind, such as the gradient of a key's bias, holds only rounding errors.
Difference largest_tensor_difference(const TensorMap& expected, const TensorMap& found) {
  constexpr double kNegligible = 1e-2;
  const auto kind_of = [](const std::string& name) { return name.substr(name.rfind('.') + 1); };
  std::map<std::string, double> floors;
  for (const auto& [name, tensor] : expected) {
    floors[kind_of(name)] = std::max(floors[kind_of(name)], kNegligible * tensor.to(at::kDouble).norm().item<double>());
  }
  Difference largest;
  for (const auto& [name, tensor] : expected) {
    if (!found.contains(name) || found.at(name).sizes() != tensor.sizes()) {
      return {.name = name, .size = 1};
    }
    const at::Tensor values = tensor.to(at::kDouble);
    const auto distance = values.sub(found.at(name).to(at::kDouble)).norm().item<double>();
    const double scale = std::max(values.norm().item<double>(), floors[kind_of(name)]);
    if (distance > largest.size * scale) {
      largest = {.name = name, .size = distance / std::max(scale, distance)};
    }
  }
  return largest;
}

double difference_of_curves(const std::vector<Point>& expected, const std::vector<Point>& found, std::int64_t step) {
  const auto one = std::ranges::find(expected, static_cast<double>(step), &Point::x);
  const auto other = std::ranges::find(found, static_cast<double>(step), &Point::x);
  if (one == expected.end() || other == found.end() || one->y == other->y) {
    return 0;
  }
  return std::abs(one->y - other->y) / std::max({std::abs(one->y), std::abs(other->y), 1.0});
}

// Clipping and AdamW hide a factor on the whole loss from the tensors.
Difference difference_at(const fs::path& alone, const fs::path& run, std::int64_t step, double tolerance) {
  Difference largest =
      largest_tensor_difference(read_all_tensors(checkpoint_of(alone, step)), read_all_tensors(checkpoint_of(run, step)));
  const RunHistory expected = read_run_history(find_in_run(alone, "metrics.jsonl"));
  const RunHistory found = read_run_history(find_in_run(run, "metrics.jsonl"));
  for (const auto& [name, curve] : {std::pair("the loss", &RunHistory::loss), {"the gradient norm", &RunHistory::grad_norm}}) {
    if (const double size = difference_of_curves(expected.*curve, found.*curve, step);
        largest.size <= tolerance && size > tolerance) {
      largest = {.name = name, .size = size};
    }
  }
  return largest;
}

void check_variant(const Variant& variant, const Words& command, const fs::path& alone, const fs::path& run, std::int64_t steps) {
  const int status = train_variant(variant, command, run, steps);
  if (status == kExitUsage && !variant.is_killed && !fs::exists(checkpoint_of(run, 1))) {
    fmt::print("{}: rejected at the start: {}\n", variant.name, first_error(run));
    return;
  }
  if (status != 0 || !fs::exists(checkpoint_of(run, steps))) {
    fail("{}, the run does not reach step {}: {}", variant.name, steps, first_error(run));
  }
  const double tolerance = variant.is_killed ? 0 : kRounding;
  double most = 0;
  for (std::int64_t step = 1; step <= steps; ++step) {
    const auto [name, size] = difference_at(alone, run, step, tolerance);
    if (size > tolerance) {
      fail("{}, step {} is the first that differs: {}, by {:.2g} of its size. {}", variant.name, step, name, size,
           variant.usual_cause);
    }
    most = std::max(most, size);
  }
  fmt::print("{}: {}\n", variant.name, most == 0 ? "bitwise identical" : fmt::format("equal within {:.0e}", most));
}

void check_all_layouts(Words command, std::int64_t steps, const fs::path& folder) {
  command.insert(command.end(),
                 {fmt::format("training.steps={}", steps), "training.global_batch_size=4", "training.local_batch_size=4",
                  "training.max_seconds=0", "training.mixed_precision_param=float32", "metrics.log_freq=1",
                  "checkpoint.enable=true", "checkpoint.folder=checkpoint", "checkpoint.interval=1", "checkpoint.keep_latest_k=0",
                  "checkpoint.async_mode=disabled", "checkpoint.last_save_model_only=false"});
  const fs::path alone = folder / "alone";
  if (const int status = train_until(command, alone, steps, SIGTERM); status != 0) {
    throw InputError(fmt::format("the run fails in one process: {}", first_error(alone)),
                     status == kExitUsage ? kExitUsage : kExitFailed);
  }
  if (!fs::exists(checkpoint_of(alone, steps))) {
    fail_usage("the run has ended before step {}: give it more data, or raise its limit", steps);
  }
  fmt::print("alone: {} steps\n", steps);
  int number = 0;
  for (const Variant& variant : all_variants()) {
    std::fflush(stdout);
    const fs::path run = folder / std::to_string(++number);
    check_variant(variant, command, alone, run, steps);
    fs::remove_all(run);
  }
}

// Holds the runs, and is removed with them.
class ScratchFolder {
 public:
  ScratchFolder() : path_(fs::temp_directory_path() / "rhea-check-XXXXXX") {
    if (mkdtemp(path_.data()) == nullptr) {
      fail("{}: cannot make this folder; name another one in TMPDIR", path_);
    }
  }
  ScratchFolder(const ScratchFolder&) = delete;
  ScratchFolder& operator=(const ScratchFolder&) = delete;
  ~ScratchFolder() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (argc < 5) {
      fail_usage("rhea-check cannot be run directly; use `rhea check`");
    }
    const ScratchFolder folder;
    check_all_layouts({argv + 2, argv + argc}, std::stoll(argv[1]), folder.path());
  });
}
