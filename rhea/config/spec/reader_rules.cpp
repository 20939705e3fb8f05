#include "rhea/config/spec/reader_rules.h"

#include "rhea/config/dataset_config.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {

static_assert(std::ranges::is_sorted(kReaderRules, {}, &NamedReaderRule::rule) &&
              kReaderRules.size() == static_cast<std::size_t>(kReaderRules.back().rule) + 1);

std::string setting_to_disable(ReaderRule rule) {
  return fmt::format("dataset.disabled_rules={}", name_of(rule));
}

std::string reader_rules_markdown() {
  constexpr std::array<std::string_view, kReaderWithPictures> kFirstReleases = {"e799f44", "3d9d9048", "0.2.0", "0.2.0",
                                                                                "0.3.0",   "0.3.0",    "0.4.0"};
  std::string text =
      "\n## Reader rules\n\nA run keeps the rules of its `dataset.reader_version`.\n\n| rule | versions | first release | effect "
      "|\n|---|---|---|---|\n";
  for (const NamedReaderRule& named : kReaderRules) {
    const char* extent = named.last_version == named.first_version && named.last_version < kReaderWithPictures ? "only" : "from";
    text += fmt::format("| `{}` | {} {} | {} | {}. |\n", named.name, extent, named.first_version,
                        kFirstReleases.at(named.first_version - 1), named.effect);
  }
  return text;
}

ReaderRules::ReaderRules(const DatasetConfig& dataset)
    : version_(static_cast<int>(dataset.reader_version)), picture_folder_(dataset.picture_folder) {
  for (const ReaderRule rule : kOptionalReaderRules) {
    disabled_ |= std::ranges::count(dataset.disabled_rules, name_of(rule)) > 0 ? bit_of(rule) : 0;
  }
}

ReaderRules ReaderRules::at_least(int version) const {
  ReaderRules later = *this;
  later.version_ = std::max(version_, version);
  return later;
}

std::string ReaderRules::identity() const {
  return disabled_ == 0 ? std::to_string(version_) : fmt::format("{}-{}", version_, disabled_);
}

}  // namespace rhea
