#include "rhea/parallel/schedule.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <optional>

namespace rhea {
namespace {

constexpr double kNotRun = -1;

std::int64_t count_stages(std::int64_t weighted_layers, int ranks, const PipelineOptions& options) {
  const bool is_interleaved = options.schedule == "Interleaved1F1B";
  if (options.layers_per_stage == 0) {
    return std::int64_t{is_interleaved ? 2 : 1} * ranks;
  }
  const std::int64_t stages = (weighted_layers + options.layers_per_stage - 1) / options.layers_per_stage;
  if (stages % ranks != 0 || (stages > ranks) != is_interleaved) {
    fail_usage(
        "parallelism.pipeline_parallel_layers_per_stage = {} makes {} stages, but the schedule {} needs {} on each of {} ranks",
        options.layers_per_stage, stages, options.schedule, is_interleaved ? "the same number, at least two," : "one", ranks);
  }
  return stages;
}

// Microbatches pass a rank's stages in rounds of at least `ranks`, which keeps every rank busy until the first comes round again.
std::vector<int> round_sizes(int ranks, int microbatches) {
  const int rounds = std::max(1, microbatches / ranks);
  std::vector<int> sizes(rounds, microbatches / rounds);
  std::for_each_n(sizes.begin(), microbatches % rounds, [](int& size) { ++size; });
  return sizes;
}

std::vector<Action> passes_of(int rank, int ranks, int chunks, std::span<const int> rounds, bool is_backward) {
  std::vector<Action> passes;
  int first = 0;
  for (const int size : rounds) {
    for (int chunk = 0; chunk < chunks; ++chunk) {
      const int stage = (is_backward ? chunks - 1 - chunk : chunk) * ranks + rank;
      for (int i = 0; i < size; ++i) {
        passes.push_back({.is_backward = is_backward, .stage = stage, .microbatch = first + i});
      }
    }
    first += size;
  }
  return passes;
}

// After `warmup` forward passes, one forward and one backward pass in turn.
std::vector<Action> alternate(const std::vector<Action>& forwards, const std::vector<Action>& backwards, std::size_t warmup) {
  std::vector<Action> actions;
  std::size_t next = 0;
  for (std::size_t i = 0; i < backwards.size(); ++i) {
    for (; next < forwards.size() && next <= warmup + i; ++next) {
      actions.push_back(forwards[next]);
    }
    actions.push_back(backwards[i]);
  }
  return actions;
}

std::optional<Action> needed_by(const Action& action, int stages) {
  if (!action.is_backward) {
    return action.stage == 0 ? std::nullopt : std::optional(Action{false, action.stage - 1, action.microbatch});
  }
  return action.stage == stages - 1 ? Action{false, action.stage, action.microbatch}
                                    : Action{true, action.stage + 1, action.microbatch};
}

}  // namespace

std::vector<PipelineStage> split_into_stages(std::int64_t layers, int ranks, const PipelineOptions& options) {
  const std::int64_t before = options.first_stage_less_layers, after = options.last_stage_less_layers;
  const std::int64_t weighted = before + layers + after, count = count_stages(weighted, ranks, options);
  if (weighted / count < std::max<std::int64_t>({before, after, 1})) {
    fail_usage(
        "a model of {} layers is too short for {} pipeline stages, with the embedding counted as {} layers and the head as {}. "
        "Lower parallelism.pipeline_parallel_degree",
        layers, count, before, after);
  }
  std::vector<PipelineStage> stages;
  std::int64_t end = 0;
  for (std::int64_t stage = 0; stage < count; ++stage) {
    end += weighted / count + (stage < weighted % count ? 1 : 0);
    stages.push_back(
        {.first_part = stage == 0 ? 0 : stages.back().end_part, .end_part = stage == count - 1 ? layers + 2 : 1 + end - before});
  }
  return stages;
}

Schedule build_schedule(const std::string& name, int ranks, int stages, int microbatches) {
  const int chunks = stages / ranks;
  const std::vector<int> rounds = round_sizes(ranks, microbatches);
  Schedule schedule;
  for (int rank = 0; rank < ranks; ++rank) {
    const int later = ranks - 1 - rank;
    const int warmup = name == "GPipe" ? chunks * microbatches : chunks == 1 ? later : (chunks - 1) * rounds.front() + 2 * later;
    schedule.push_back(alternate(passes_of(rank, ranks, chunks, rounds, /*is_backward=*/false),
                                 passes_of(rank, ranks, chunks, rounds, /*is_backward=*/true), warmup));
  }
  return schedule;
}

Schedule without_backward(Schedule schedule) {
  for (std::vector<Action>& actions : schedule) {
    std::erase_if(actions, [](const Action& action) { return action.is_backward; });
  }
  return schedule;
}

Timeline simulate(const Schedule& schedule, std::span<const double> costs) {
  const auto cost_of = [costs](const Action& action) { return costs[action.stage] * (action.is_backward ? 2 : 1); };
  Timeline timeline{.stages = static_cast<int>(costs.size())};
  std::size_t left = 0;
  for (const std::vector<Action>& actions : schedule) {
    left += actions.size();
  }
  timeline.starts.assign(2 * left, kNotRun);
  std::vector<std::size_t> next(schedule.size());
  std::vector<double> now(schedule.size());
  double busy = 0;
  while (left > 0) {
    const std::size_t before = left;
    for (std::size_t rank = 0; rank < schedule.size(); ++rank) {
      for (; next[rank] < schedule[rank].size(); ++next[rank], --left) {
        const Action& action = schedule[rank][next[rank]];
        const std::optional<Action> needed = needed_by(action, timeline.stages);
        if (needed && timeline.start(*needed) == kNotRun) {
          break;
        }
        const double start = std::max(now[rank], needed ? timeline.start(*needed) + cost_of(*needed) : 0);
        timeline.starts[timeline.index(action)] = start;
        now[rank] = start + cost_of(action);
        busy += cost_of(action);
      }
    }
    if (left == before) {
      fail("the pipeline schedule deadlocks with {} actions left", left);
    }
  }
  timeline.bubble = busy > 0 ? 1 - busy / (std::ranges::max(now) * static_cast<double>(now.size())) : 0;
  return timeline;
}

double peak_in_flight(std::span<const Action> actions, std::span<const double> sizes) {
  double held = 0, peak = 0;
  for (const Action& action : actions) {
    held += action.is_backward ? -sizes[action.stage] : sizes[action.stage];
    peak = std::max(peak, held);
  }
  return peak;
}

}  // namespace rhea
