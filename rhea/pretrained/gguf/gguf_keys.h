// The settings of a GGUF file's architecture ("llama.block_count", ...), of which none may be passed over: others() names
// the keys that nobody has asked for.
#pragma once

#include "rhea/core/gguf.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class GgufKeys {
 public:
  explicit GgufKeys(const GgufFile& file) : file_(file), architecture_(file["general.architecture"].string()) {}

  const GgufFile& file() const { return file_; }
  std::string_view architecture() const { return architecture_; }

  const GgufValue* find(std::string_view name);      // null: there is no such key
  const GgufValue& required(std::string_view name);  // throws Error if it is missing

  // Of a key that may be missing, unless there is no `otherwise`. Some files repeat a number for each layer; it must be the same.
  std::int64_t count(std::string_view name, std::optional<std::int64_t> otherwise = {}, std::int64_t least = 1);
  double positive(std::string_view name, std::optional<double> otherwise = {});

  // Returns one number for each layer, from a list or from one number for all. 0 marks a layer to which it does not apply.
  std::vector<std::int64_t> per_layer(std::string_view name, std::int64_t layers);

  [[nodiscard]] bool was_read(std::string_view name) const { return known_.contains(full_name(name)); }

  // Refuses every value but this one: models with another one compute something that Rhea does not.
  void expect(std::string_view name, double value);

  // Accepts all keys that start with `prefix`.
  void ignore(std::string_view prefix);

  // Returns the full names of the keys that nobody has asked for.
  std::vector<std::string_view> others() const;

 private:
  std::string full_name(std::string_view name) const { return std::string(architecture_) + "." + std::string(name); }

  const GgufFile& file_;
  std::string_view architecture_;
  std::set<std::string, std::less<>> known_;
};

// What every architecture has.
struct GgufSizes {
  std::int64_t vocab_size = 0, dim = 0, layers = 0, heads = 0, max_seq_len = 0;
};

// The embedding table says how many tokens there are: vocabularies are padded.
GgufSizes read_sizes(GgufKeys& keys);

}  // namespace rhea
