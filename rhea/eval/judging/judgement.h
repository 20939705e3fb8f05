// What eval.judge says about the models' responses: the score win_rate, and its reasons.
//
// The judge is tried first. It sees the references of up to 20 examples, each beside the reference of another example, and must
// choose the right one in three pairs of four. A judge that guesses, or that prefers a position or the longer text, fails this.
// It then gives no verdict, and neither does one whose replies have no winner in more than a fifth of the cases.
#pragma once

#include "rhea/eval/judging/pair_verdicts.h"

#include <nlohmann/json_fwd.hpp>

#include <map>

namespace rhea {

inline constexpr const char* kWinRate = "win_rate";

struct JudgedExample {
  std::string conversation;
  std::string reference;
};

struct JudgedModel {
  std::string name;
  std::vector<std::string> responses;
};

class Judgement {
 public:
  // Tries the judge. An empty criterion asks for correct and helpful responses.
  Judgement(std::string judge, std::string criterion, std::vector<JudgedExample> examples, const AskJudge& ask);

  // Compares each model with the first, or a single one with the references.
  void compare(std::span<const JudgedModel> models, const AskJudge& ask);

  [[nodiscard]] bool has_verdict() const { return failure_.empty(); }
  // The first of several models ties with itself.
  [[nodiscard]] double score(std::size_t model, std::size_t example) const;
  [[nodiscard]] std::vector<std::string> reasons(std::size_t model, std::size_t example) const;

  // Returns sentences about the judge's trial and about each model.
  [[nodiscard]] std::vector<std::string> summary() const;
  [[nodiscard]] nlohmann::ordered_json json() const;

 private:
  struct Contest {
    std::string name;
    std::vector<PairVerdict> verdicts;
  };

  std::string judge_;
  std::string criterion_;
  std::vector<JudgedExample> examples_;
  std::vector<PairVerdict> trial_;
  std::string failure_;  // why there is no verdict
  std::string opponent_;
  std::map<std::size_t, Contest> contests_;  // by model
};

}  // namespace rhea
