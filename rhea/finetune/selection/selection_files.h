// Where the evaluator keeps its files in the run folder. docs/checkpoint_format.md describes them.
#pragma once

namespace rhea {

inline constexpr const char* kBestName = "best";
inline constexpr const char* kBestScoresName = "scores.json";  // beside those weights
inline constexpr const char* kHistoryName = "eval/history.jsonl";
inline constexpr const char* kEarlierHistoryName = "eval/history.earlier.jsonl";
inline constexpr const char* kEvalResultsName = "eval/results.json";
inline constexpr const char* kEvalExamplesName = "eval/examples.jsonl";

}  // namespace rhea
