#include "rhea/eval/confidence/task_confidence.h"

#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/eval/matching/json_answer.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace rhea {
namespace {

nlohmann::json members_of_answer(std::string_view text) {
  const std::optional<JsonAnswer> answer = read_json_answer(without_code_fence(text));
  return answer && !answer->keys.empty() ? parse_json(answer->canonical) : nlohmann::json::object();
}

}  // namespace

std::vector<std::string> confidence_fields(const Task& task) {
  constexpr std::size_t kMostFields = 256;
  std::set<std::string> keys;
  for (std::int64_t i = 0; i < task.size; ++i) {
    if (const auto answer = read_json_answer(without_code_fence(task.example(i, kUnlimitedContext).reference))) {
      keys.insert(answer->keys.begin(), answer->keys.end());
    }
    if (keys.size() > kMostFields) {
      return {};
    }
  }
  return {keys.begin(), keys.end()};
}

std::uint64_t example_hash(std::string_view question, std::string_view reference) {
  return xxh64(fmt::format("{}\n{}", question, reference));
}

std::vector<GradedConfidence> grade_confidences(std::span<const Outcome> outcomes, std::span<const Confidence> confidences) {
  std::vector<GradedConfidence> responses;
  for (const Confidence& confidence : confidences) {
    const Outcome& outcome = outcomes[responses.size()];
    GradedConfidence graded{
        .confidence = confidence, .is_right = outcome.correct, .example = example_hash(outcome.question, outcome.reference)};
    nlohmann::json expected = members_of_answer(outcome.reference);
    nlohmann::json predicted = members_of_answer(outcome.text);
    for (const FieldConfidence& field : confidence.fields) {
      const auto scored = std::ranges::find(outcome.fields, field.name, &FieldOutcome::name);
      const bool is_equivalent = scored != outcome.fields.end() && scored->expected == scored->predicted;
      graded.is_field_right.push_back(is_equivalent || expected[field.name] == predicted[field.name]);  // null where it is absent
    }
    responses.push_back(std::move(graded));
  }
  return responses;
}

std::vector<GradedConfidence> first_of_each_input(std::span<const GradedConfidence> all, std::span<const std::int64_t> inputs) {
  std::vector<GradedConfidence> distinct;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (inputs.empty() || inputs[i] == std::ssize(distinct)) {
      distinct.push_back(all[i]);
    }
  }
  return distinct;
}

ReportedConfidence report_confidence(const Calibration& calibration, const TaskResponses& responses,
                                     const std::function<bool(std::uint64_t)>& may_have_fitted) {
  ReportedConfidence reported{.calibration = calibration};
  for (const Confidence& raw : responses.confidences) {
    const Outcome& outcome = responses.outcomes.at(reported.confidences.size());
    const std::uint64_t example = example_hash(outcome.question, outcome.reference);
    reported.as_predicted.push_back(calibration.apply(raw));
    if (!calibration.is_raw() && may_have_fitted(example)) {
      reported.confidences.push_back(calibration.apply_without(example, raw));
      ++reported.cross_fitted;
    } else {
      reported.confidences.push_back(reported.as_predicted.back());
    }
  }
  return reported;
}

}  // namespace rhea
