// Keeps the results of passes over a corpus in CACHE_FOLDER/index/, so that one process computes each and all others map it.
//
//   const IndexCache cache = IndexCache(folder).with_file(tokens).with(fmt::format("seq_len {}", seq_len));
//   const IndexArray pieces = cache.array("pieces", [&] { return count_pieces(tokens, seq_len); });
//
// An IndexCache stands for inputs, and must name everything that a result depends on. The results of small files are computed in
// memory each time, as are those that cannot be written. Any thread may call it. A request to stop does not end a wait, because
// training may have a step to finish and save.
#pragma once

#include "rhea/data/cache/index_array.h"

#include <array>
#include <bit>
#include <functional>
#include <string_view>

namespace rhea {

class IndexCache {
 public:
  using Build = std::function<std::vector<std::int64_t>()>;

  IndexCache() = default;  // of unknown inputs: it stores nothing, whatever is added
  explicit IndexCache(const std::filesystem::path& cache_folder);

  // Return a copy with more inputs. A file counts by its path, size, mtime and ctime.
  [[nodiscard]] IndexCache with_file(const std::filesystem::path& path) const;
  [[nodiscard]] IndexCache with(std::string_view settings) const;
  // For an input that is computed instead of read. A pass over it costs as much as one over a file of this size.
  [[nodiscard]] IndexCache with_computed(std::string_view name, std::int64_t bytes) const;
  [[nodiscard]] IndexCache with(const IndexCache& other) const;

  // Joins the inputs that cache_of() returns for each item.
  template <class Items, class CacheOf>
  static IndexCache of_all(const Items& items, const CacheOf& cache_of) {
    IndexCache all;
    for (std::size_t i = 0; i < items.size(); ++i) {
      const IndexCache& cache = std::invoke(cache_of, items[i]);
      all = i == 0 ? cache : all.with(cache);
    }
    return all;
  }

  [[nodiscard]] bool stores_results() const;

  // Maps the result of this name. Builds it first if it is missing, or waits for the process that does.
  [[nodiscard]] IndexArray array(std::string_view name, const Build& build) const;

  // Does the same for an 8-byte number, or a struct of such numbers.
  template <class Compute>
  [[nodiscard]] auto value(std::string_view name, const Compute& compute) const {
    using Computed = decltype(compute());
    using Words = std::array<std::int64_t, sizeof(Computed) / 8>;
    const IndexArray stored = array(name, [&compute] {
      const auto computed = std::bit_cast<Words>(compute());
      return std::vector<std::int64_t>(computed.begin(), computed.end());
    });
    Words words{};
    for (std::int64_t i = 0; i < std::ssize(words); ++i) {
      words[i] = stored[i];
    }
    return std::bit_cast<Computed>(words);
  }

  // Builds a result for a later array(), unless it exists or another process is building it. Ignores failures, which array()
  // will meet again. Needs stores_results().
  void build_ahead(std::string_view name, const Build& build) const;

 private:
  struct Folder;

  [[nodiscard]] std::filesystem::path path_of(std::string_view name) const;
  void warn_of_unwritable(std::string_view reason) const;

  std::shared_ptr<Folder> folder_;
  std::uint64_t key_ = 0;
  std::int64_t file_bytes_ = 0;
};

}  // namespace rhea
