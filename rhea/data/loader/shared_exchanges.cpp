#include "rhea/data/loader/shared_exchanges.h"

#include "rhea/core/hash.h"
#include "rhea/data/loader/record_groups.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <unordered_set>

namespace rhea {
namespace {

struct ExchangePlace {
  std::uint64_t exchange = 0;
  const PromptHashes* record = nullptr;
  std::size_t before = 0;  // the number of exchanges

  [[nodiscard]] std::size_t after() const { return record->exchanges.size() - before - 1; }
  [[nodiscard]] auto position() const { return record->exchanges.begin() + static_cast<std::ptrdiff_t>(before); }
};

using ExchangePlaces = std::span<const ExchangePlace>;

void visit_repeated_exchanges(std::span<const PromptHashes> records, const std::function<void(ExchangePlaces)>& visit) {
  std::vector<ExchangePlace> places;
  for (const PromptHashes& record : records) {
    for (std::size_t i = 0; i < record.exchanges.size(); ++i) {
      places.push_back({.exchange = record.exchanges[i], .record = &record, .before = i});
    }
  }
  std::ranges::sort(places, {}, &ExchangePlace::exchange);
  for (auto begin = places.begin(); begin != places.end();) {
    const auto end = std::find_if(begin, places.end(), [begin](const auto& place) { return place.exchange != begin->exchange; });
    if (end - begin > 1) {
      visit({begin, end});
    }
    begin = end;
  }
}

// An application may rewrite its system prompt for each request. That is the subject only where records differ in nothing else.
bool differ_only_in_system(ExchangePlaces places) {
  std::map<std::uint64_t, std::uint64_t> systems;
  return std::ranges::any_of(places, [&systems](const ExchangePlace& place) {
    return systems.try_emplace(place.record->turns, place.record->system).first->second != place.record->system;
  });
}

bool have_one_history(ExchangePlaces places) {
  const ExchangePlace longest = std::ranges::max(places, {}, &ExchangePlace::before);
  const auto agrees = [&longest](const ExchangePlace& place) {
    return std::equal(std::make_reverse_iterator(place.position()), place.record->exchanges.rend(),
                      std::make_reverse_iterator(longest.position()));
  };
  return std::ranges::all_of(places, agrees) && !differ_only_in_system(places);
}

bool have_one_continuation(ExchangePlaces places) {
  const ExchangePlace longest = std::ranges::max(places, {}, &ExchangePlace::after);
  return std::ranges::all_of(places, [&longest](const ExchangePlace& place) {
    return std::equal(place.position(), place.record->exchanges.end(), longest.position());
  });
}

// Identifies each exchange of the record. An ambiguous one is known only together with what came before it.
std::vector<std::uint64_t> exchanges_in_context(const PromptHashes& record, const std::unordered_set<std::uint64_t>& ambiguous) {
  std::vector<std::uint64_t> hashes;
  for (const std::uint64_t exchange : record.exchanges) {
    const std::array both = {hashes.empty() ? record.system : hashes.back(), exchange};
    hashes.push_back(ambiguous.contains(exchange) ? xxh64({reinterpret_cast<const char*>(both.data()), sizeof(both)}) : exchange);
  }
  return hashes;
}

}  // namespace

void join_conversations(std::span<const PromptHashes> records, std::span<std::uint64_t> split_hashes) {
  RecordGroups groups(records.size());
  std::vector<bool> begins_late(records.size());
  visit_repeated_exchanges(records, [&](ExchangePlaces places) {
    const ExchangePlace earliest = std::ranges::max(places, {}, &ExchangePlace::before);
    const auto is_copy = [&earliest](const ExchangePlace& place) { return place.record->example == earliest.record->example; };
    if (std::ranges::all_of(places, is_copy) || !have_one_history(places) || !have_one_continuation(places)) {
      return;
    }
    for (const ExchangePlace& place : places) {
      const std::size_t record = place.record - records.data();
      groups.join(record, earliest.record - records.data());
      begins_late[record] = begins_late[record] || place.before < earliest.before;
    }
  });
  const auto order = [&](std::size_t record) {
    return std::pair<bool, std::uint64_t>(begins_late[record], split_hashes[record]);
  };
  for (const std::vector<std::size_t>& members : groups.members_by_root()) {
    if (members.empty() || 2 * members.size() > records.size()) {
      continue;
    }
    const std::uint64_t hash = split_hashes[std::ranges::min(members, {}, order)];
    for (const std::size_t record : members) {
      split_hashes[record] = hash;
    }
  }
}

std::vector<std::size_t> count_new_exchanges(std::span<const PromptHashes> records, std::size_t trained) {
  std::unordered_set<std::uint64_t> ambiguous;
  visit_repeated_exchanges(records, [&ambiguous](ExchangePlaces places) {
    if (!have_one_history(places)) {
      ambiguous.insert(places.front().exchange);
    }
  });
  std::vector<std::uint64_t> seen;
  for (const PromptHashes& record : records.first(trained)) {
    std::ranges::copy(exchanges_in_context(record, ambiguous), std::back_inserter(seen));
  }
  std::ranges::sort(seen);
  const auto is_seen = [&seen](std::uint64_t exchange) { return std::ranges::binary_search(seen, exchange); };
  std::vector<std::size_t> counts;
  for (const PromptHashes& record : records.subspan(trained)) {
    const std::vector<std::uint64_t> own = exchanges_in_context(record, ambiguous);
    counts.push_back(std::find_if(own.rbegin(), own.rend(), is_seen) - own.rbegin());
  }
  return counts;
}

}  // namespace rhea
