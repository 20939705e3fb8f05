#include "rhea/config/read_options.h"

#include "rhea/config/spec/dataset_spec.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

std::string_view name_of_rule(ReaderRule rule) {
  return kReaderRuleNames.at(static_cast<std::size_t>(rule));
}

}  // namespace

bool disables(const DatasetConfig& dataset, ReaderRule rule) {
  return std::ranges::count(dataset.disabled_rules, name_of_rule(rule)) > 0;
}

std::string setting_to_disable(ReaderRule rule) {
  return fmt::format("dataset.disabled_rules={}", name_of_rule(rule));
}

ReadOptions read_options(const DatasetConfig& dataset) {
  return {.checks_bodies = !disables(dataset, ReaderRule::kBodyCheck),
          .checks_media = !disables(dataset, ReaderRule::kMediaCheck),
          .reads_pictures = reads_pictures(dataset),
          .picture_folder = dataset.picture_folder};
}

std::string reading_identity(const DatasetConfig& dataset) {
  constexpr unsigned kFirstBit = 20;
  unsigned disabled = 0;
  for (const ReaderRule rule : {ReaderRule::kBodyCheck, ReaderRule::kMediaCheck, ReaderRule::kPictures}) {
    if (disables(dataset, rule)) {
      disabled |= 1U << (kFirstBit + static_cast<unsigned>(rule));
    }
  }
  const std::string kind = reads_pictures(dataset) ? "7" : "5";
  return disabled == 0 ? kind : fmt::format("{}-{}", kind, disabled);
}

}  // namespace rhea
