// Data augmentation: a document may have other tokens in each epoch.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

class TokenCorpus;

// Stands for a whole framed document.
struct AugmentedDocument {
  std::vector<std::int32_t> tokens;
  std::vector<std::uint8_t> is_target;
};

class Augmentation {
 public:
  Augmentation() = default;
  Augmentation(const Augmentation&) = delete;
  Augmentation& operator=(const Augmentation&) = delete;
  virtual ~Augmentation() = default;

  // Returns null to leave the document as it is. A pure function, so that all ranks agree and a resume is exact.
  [[nodiscard]] virtual std::shared_ptr<const AugmentedDocument> apply(const TokenCorpus& corpus, std::int64_t document,
                                                                       std::int64_t epoch) const = 0;
  // Becomes a part of the data position, which then fits no other augmentation.
  [[nodiscard]] virtual std::string description() const = 0;
};

}  // namespace rhea
