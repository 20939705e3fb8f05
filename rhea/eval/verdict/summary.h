// A verdict in plain words: `summary` in results.json, and one screen of a terminal.
#pragma once

#include "rhea/eval/verdict/verdict.h"

namespace rhea {

struct ShownScore {
  std::string_view role;  // model, start, rival or trivial
  std::string name;
  const Metric* metric = nullptr;
};

std::string headline_of(const Scoreboard& board, const Verdict& verdict);

// Returns the main score of the judged model, of the others, and of the best baseline.
std::vector<ShownScore> shown_scores(const Scoreboard& board, const Verdict& verdict);

// Returns the 95 % interval, as "74.7 to 82.7"; nothing for one example.
std::string interval_in_words(const Metric& metric);

nlohmann::ordered_json summary_json(const Scoreboard& board);

// Returns the headline, the change of the main score and the findings as sentences, without the last full stop.
std::string verdict_text(const Scoreboard& board);

// Tells whether a person reads standard output, and has not asked for --verbose.
bool shows_one_screen();

// Gives the command's outcome its verdict, and warns of forgetting and of scores on training data.
void announce_verdict(const Scoreboard& board);

// Returns at most 23 lines of 80 columns. They end with `commands`, and have the `advice` if there is room.
std::string verdict_screen(const Scoreboard& board, std::span<const std::string> advice, const std::string& commands);

}  // namespace rhea
