#include "rhea/tokenizers/tokenizer.h"

#include "rhea/core/error.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"
#include "rhea/tokenizers/pipeline.h"
#include "rhea/tokenizers/stages/byte_level.h"

#include <algorithm>
#include <mutex>

namespace rhea {

// Sends text through the stages. Keeps a cache of words: one encoder is made for each thread at work and used again.
class Tokenizer::Encoder {
 public:
  explicit Encoder(const TokenizerPipeline& pipeline) : pipeline_(pipeline) {}

  void encode(std::string_view text, std::vector<std::int32_t>& ids) {
    const auto add_id = [&](std::int32_t id) { ids.push_back(id); };
    pipeline_.raw_tokens.split(text, [&](std::string_view part) { encode_part(part, part.data() == text.data(), ids); }, add_id);
  }

  std::vector<LocatedToken> encode_located(std::string_view text) {
    std::vector<LocatedToken> located;
    std::vector<std::int32_t> ids;
    std::size_t done = 0;  // of the text
    const auto add_part = [&](std::string_view part) {
      const std::size_t offset = static_cast<std::size_t>(part.data() - text.data()), first = located.size();
      ids.clear();
      encode_part(part, offset == 0, ids);
      for (const std::int32_t id : ids) {
        located.push_back({id});
      }
      locate_tokens(pipeline_, part, offset, std::span(located).subspan(first));
      done = offset + part.size();
    };
    const auto add_token = [&](std::int32_t id) {
      const std::string& content = pipeline_.added_token(id)->content;
      const std::size_t begin = text.find(content, done);
      done = begin + content.size();
      located.push_back({id, {begin, done}});
    };
    pipeline_.control_tokens.split(
        text, [&](std::string_view part) { pipeline_.raw_tokens.split(part, add_part, add_token); }, add_token);
    return located;
  }

 private:
  // A part without special tokens.
  void encode_part(std::string_view text, bool at_start, std::vector<std::int32_t>& ids) {
    const auto add_piece = [&](std::string_view piece, bool) { pipeline_.model->encode(piece, ids, cache_); };
    const auto add_id = [&](std::int32_t id) { ids.push_back(id); };
    const std::string_view normalized = pipeline_.normalizer.apply(text, normalized_);
    const auto split = [&](std::string_view part) {
      pipeline_.pre_tokenizer.split(part, at_start && part.data() == normalized.data(), add_piece);
    };
    pipeline_.normalized_tokens.split(normalized, std::ref(split), add_id);
  }

  const TokenizerPipeline& pipeline_;
  WordCache cache_;
  std::string normalized_;
};

struct Tokenizer::EncoderPool {
  std::mutex mutex;
  std::vector<std::unique_ptr<Encoder>> idle;
};

Tokenizer::Tokenizer(std::unique_ptr<const TokenizerPipeline> pipeline)
    : pipeline_(std::move(pipeline)), encoders_(std::make_unique<EncoderPool>()) {}
Tokenizer::~Tokenizer() = default;

// Lends `use` an Encoder that no other thread has.
template <class Use>
void Tokenizer::with_encoder(const Use& use) const {
  std::unique_ptr<Encoder> encoder;
  {
    const std::lock_guard lock(encoders_->mutex);
    if (!encoders_->idle.empty()) {
      encoder = std::move(encoders_->idle.back());
      encoders_->idle.pop_back();
    }
  }
  if (encoder == nullptr) {
    encoder = std::make_unique<Encoder>(*pipeline_);
  }
  try {
    use(*encoder);
  } catch (const Error& error) {  // a text that it has no tokens for, or that a regular expression gives up on
    fail("{}: {}", pipeline_->file, error.what());
  }
  const std::lock_guard lock(encoders_->mutex);
  encoders_->idle.push_back(std::move(encoder));
}

void Tokenizer::encode(std::string_view text, std::vector<std::int32_t>& ids) const {
  with_encoder([&](Encoder& encoder) { encoder.encode(text, ids); });
}

std::vector<LocatedToken> Tokenizer::encode_located(std::string_view text) const {
  if (has_picture(text)) {
    return encode_with_pictures(*this, text);
  }
  std::vector<LocatedToken> located;
  with_encoder([&](Encoder& encoder) { located = encoder.encode_located(text); });
  return located;
}

std::vector<std::int32_t> Tokenizer::encode(std::string_view text) const {
  std::vector<std::int32_t> ids;
  encode(text, ids);
  return ids;
}

std::vector<std::int32_t> Tokenizer::encode_with_special_tokens(std::string_view text) const {
  std::vector<std::int32_t> ids = pipeline_->post_processor.before;
  encode(text, ids);
  ids.insert(ids.end(), pipeline_->post_processor.after.begin(), pipeline_->post_processor.after.end());
  return ids;
}

std::string Tokenizer::decode(std::span<const std::int32_t> ids, bool skip_special_tokens) const {
  if (image_processor() != nullptr && std::ranges::any_of(ids, is_picture_token)) {
    return decode_with_pictures(*this, ids, skip_special_tokens);
  }
  std::string bytes;
  Decoder::Tokens tokens;
  const bool only_unspells = pipeline_->decoder.only_unspells_bytes;
  for (const std::int32_t id : ids) {
    if (id < 0 || id >= vocab_size()) {
      fail("decode: id {} is outside the vocabulary of {} tokens", id, vocab_size());
    }
    if (skip_special_tokens && is_special(id)) {
      continue;
    }
    if (only_unspells) {
      append_unspelled(token(id), bytes);
    } else {
      tokens.emplace_back(token(id));
    }
  }
  return only_unspells ? bytes : pipeline_->decoder.decode(std::move(tokens));
}

std::int64_t Tokenizer::vocab_size() const {
  return pipeline_->vocab_size();
}
std::optional<std::int32_t> Tokenizer::bos_id() const {
  return pipeline_->bos_id;
}
std::optional<std::int32_t> Tokenizer::eos_id() const {
  return pipeline_->eos_id;
}
bool Tokenizer::adds_bos() const {
  return bos_id() && pipeline_->adds_bos.value_or(true);
}

bool Tokenizer::published_adds_bos() const {
  if (!pipeline_->file.ends_with("tokenizer.json")) {
    return adds_bos();  // only that one says what is put around a text
  }
  const std::vector<std::int32_t>& before = pipeline_->post_processor.before;
  return bos_id() && pipeline_->adds_bos.value_or(!before.empty() && before.front() == *bos_id());
}
bool Tokenizer::is_special(std::int32_t id) const {
  const AddedToken* added = pipeline_->added_token(id);
  return added != nullptr && added->special;
}
bool Tokenizer::is_added(std::int32_t id) const {
  return pipeline_->added_token(id) != nullptr;
}
std::optional<std::int32_t> Tokenizer::unknown_id() const {
  const std::int32_t id = pipeline_->model->unknown_id();
  return id >= 0 ? std::optional(id) : std::nullopt;
}
const std::string& Tokenizer::file() const {
  return pipeline_->file;
}

const ImageProcessor* Tokenizer::image_processor() const {
  return pipeline_->image_processor.get();
}

std::uint64_t Tokenizer::hash() const {
  return pipeline_->hash;
}

std::optional<std::int32_t> Tokenizer::id_of(std::string_view token) const {
  return pipeline_->id_of(token);
}
std::string_view Tokenizer::token(std::int32_t id) const {
  return pipeline_->token(id);
}

void TokenizerPipeline::add_token(const AddedToken& token, AddedTokenFinder& finder) {
  finder.add(token);
  added_by_id_.resize(std::max(added_by_id_.size(), static_cast<std::size_t>(token.id) + 1), -1);
  added_by_id_[token.id] = static_cast<std::int32_t>(added_.size());
  added_.push_back(token);
}

const AddedToken* TokenizerPipeline::added_token(std::int32_t id) const {
  const bool added = id >= 0 && id < std::ssize(added_by_id_) && added_by_id_[id] >= 0;
  return added ? &added_[added_by_id_[id]] : nullptr;
}

std::optional<std::int32_t> TokenizerPipeline::id_of(std::string_view token) const {
  const auto found = std::find_if(added_.begin(), added_.end(), [&](const AddedToken& added) { return added.content == token; });
  return found != added_.end() ? found->id : model->vocabulary().id_of(token);
}

std::string_view TokenizerPipeline::token(std::int32_t id) const {
  if (const AddedToken* added = added_token(id)) {
    return added->written;
  }
  const auto& tokens = model->vocabulary().tokens();
  return id >= 0 && id < std::ssize(tokens) ? std::string_view(tokens[id]) : std::string_view();
}

std::int64_t TokenizerPipeline::vocab_size() const {
  return std::max(std::ssize(model->vocabulary().tokens()), std::ssize(added_by_id_));
}

}  // namespace rhea
