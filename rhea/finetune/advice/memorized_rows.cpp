#include "rhea/finetune/advice/memorized_rows.h"

#include "rhea/core/printable.h"
#include "rhea/data/pictures/picture_store.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {

bool FinalLosses::show_memorization() const {
  constexpr double kReproduced = 0.5;
  constexpr double kUnknown = 1.5;
  constexpr double kGainOfStyle = 0.8;  // relative: the wording of the responses carries over even between facts
  return training < kReproduced && held_out > kUnknown && held_out > kGainOfStyle * held_out_of_base;
}

std::vector<std::string> advice_on_facts(std::span<const Outcome> held_out) {
  constexpr std::size_t kNamedRows = 6;
  constexpr std::size_t kShownCharacters = 36;
  std::vector<std::string> prompts;
  for (const Outcome& outcome : held_out.first(std::min(kNamedRows, held_out.size()))) {
    prompts.push_back(fmt::format("{:?}", elide_middle(with_picture_names(outcome.question), kShownCharacters)));
  }
  if (held_out.size() > kNamedRows) {
    prompts.push_back(fmt::format("and {} more in the report", held_out.size() - kNamedRows));
  }
  return {
      "It memorized its rows, which did not help on the others. If they are facts, train on all, or better, put the facts into "
      "the prompt.",
      fmt::format("It never saw {}.", fmt::join(prompts, ", "))};
}

}  // namespace rhea
