// Log-probabilities by key, and their file format: the entries, then a checksum.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

namespace rhea {

using LogprobTable = std::unordered_map<std::uint64_t, double>;

std::string serialize_logprobs(const LogprobTable& table);

// Returns an empty table for damaged bytes: a cache can be computed again.
LogprobTable parse_logprobs(std::string_view bytes);

}  // namespace rhea
