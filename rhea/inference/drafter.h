// Proposes the next tokens for speculative decoding, without a second model. They come from an earlier place in the sequence
// (prompt lookup), or from the responses to the same schema. The engine verifies them, so they affect only its speed.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <unordered_map>
#include <vector>

namespace rhea {

struct Request;
struct SchemaExamples;

class Drafter {
 public:
  // Returns at most `most` tokens to follow `tokens`, the request's prompt and output. The more requests are running, the less a
  // saved pass is worth, and the surer the tokens must be. None is an end token.
  std::vector<std::int32_t> propose(const Request& request, std::span<const std::int32_t> tokens, std::int64_t most,
                                    std::int64_t running);

  // Learns that the model wrote `next` after `tokens`.
  void observe(const Request& request, std::span<const std::int32_t> tokens, std::int32_t next);

 private:
  struct Text;

  // Why a token is expected. How often each kind is right is measured.
  struct Evidence {
    enum class Source : std::uint8_t { kSequence, kConstrainedSequence, kResponses };
    Source source = Source::kSequence;
    int matched = 0;  // tokens before it
    int streak = 0;

    auto operator<=>(const Evidence&) const = default;
  };

  struct Guess {
    std::int32_t token = 0;
    Evidence evidence;
  };

  struct HitRate {
    double value = 0.5;
    int trials = 1;
  };

  struct Follower {
    std::int32_t token = 0;
    int streak = 0;  // of times that it came again
  };

  [[nodiscard]] std::vector<std::uint64_t> contexts(const Text& text) const;
  [[nodiscard]] std::vector<Guess> guesses(const Text& text) const;
  void learn(const Text& text, std::int32_t next);
  void learn_examples(const SchemaExamples& schema);

  std::map<Evidence, HitRate> rates_;
  std::unordered_map<std::uint64_t, Follower> followers_;  // by context
  std::set<std::uint64_t> known_schemas_;
};

}  // namespace rhea
