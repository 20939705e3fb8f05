#include "rhea/eval/pictures/picture_task.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/pictures/picture_codec.h"
#include "rhea/data/pictures/picture_store.h"

#include <algorithm>
#include <map>
#include <set>

namespace rhea {
namespace {

std::set<Picture> pictures_of_example(const Task& task, std::int64_t i) {
  std::set<Picture> pictures;
  for (const PictureInTokens& found : pictures_in(task.example(i, kUnlimitedContext).prompt)) {
    pictures.insert(found.tiled.picture);
  }
  return pictures;
}

std::set<Picture> pictures_of_task(const Task& task) {
  std::set<Picture> pictures;
  for (std::int64_t i = 0; i < task.size; ++i) {
    pictures.merge(pictures_of_example(task, i));
  }
  return pictures;
}

// Returns `trained`, and those of `scored` that have the same pixels as one of them. Throws Error if a file has gone.
std::set<Picture> with_copies_among(const std::set<Picture>& scored, std::set<Picture> trained) {
  const auto hash_of_pixels = [](const Picture& picture) {
    throw_if_stop_requested();
    const Pixels pixels = picture_codec().decode(stored_picture_bytes(picture));
    return xxh64({reinterpret_cast<const char*>(pixels.rgb.data()), pixels.rgb.size()});
  };
  std::map<std::pair<int, int>, std::map<std::uint64_t, std::set<Picture>>> by_size;
  for (const Picture& picture : scored) {
    by_size[{picture.width, picture.height}][hash_of_pixels(picture)].insert(picture);
  }
  std::set<Picture> copies;
  for (const Picture& picture : trained) {
    if (const auto same_size = by_size.find({picture.width, picture.height}); same_size != by_size.end()) {
      copies.merge(same_size->second[hash_of_pixels(picture)]);
    }
  }
  trained.merge(copies);
  return trained;
}

// Pictures are ordered by their hashes, so the next one is a random other one.
std::vector<std::int32_t> with_next_pictures(std::span<const std::int32_t> ids, const std::set<Picture>& all,
                                             const Tokenizer& tokenizer) {
  const std::string text = replace_pictures(tokenizer.decode(ids), [&all](const Picture& picture) {
    const auto next = all.upper_bound(picture);
    return (next == all.end() ? all.begin() : next)->tag();
  });
  std::vector<std::int32_t> replaced;
  std::ranges::transform(tokenizer.encode_located(text), std::back_inserter(replaced), &LocatedToken::id);
  return replaced;
}

}  // namespace

bool has_pictures(const Task& task, const Tokenizer& tokenizer) {
  if (tokenizer.image_processor() == nullptr || !has_responses(task)) {
    return false;
  }
  for (std::int64_t i = 0; i < task.size; ++i) {
    if (!pictures_of_example(task, i).empty()) {
      return true;
    }
  }
  return false;
}

Task with_shuffled_pictures(Task task, const Tokenizer& tokenizer) {
  const std::set<Picture> all = pictures_of_task(task);
  if (all.size() < 2) {
    fail("all examples have the same picture");
  }
  task.example = [own = std::move(task.example), all, &tokenizer](std::int64_t i, std::int64_t context) {
    Example example = own(i, context);
    example.prompt = with_next_pictures(example.prompt, all, tokenizer);
    for (auto& [tokens, score_from] : example.scored) {
      const std::vector<std::int32_t> prompt = with_next_pictures(std::span(tokens).first(score_from), all, tokenizer);
      tokens.erase(tokens.begin(), tokens.begin() + score_from);
      tokens.insert(tokens.begin(), prompt.begin(), prompt.end());
      score_from = std::ssize(prompt);
    }
    return example;
  };
  return task;
}

void mark_trained_pictures(const Task& training, const Task& scored, std::vector<bool>& is_copy) {
  const std::set<Picture> trained = with_copies_among(pictures_of_task(scored), pictures_of_task(training));
  for (std::int64_t i = 0; i < scored.size; ++i) {
    if (const std::set<Picture> own = pictures_of_example(scored, i); !own.empty()) {
      is_copy[i] = std::ranges::includes(trained, own);
    }
  }
}

}  // namespace rhea
