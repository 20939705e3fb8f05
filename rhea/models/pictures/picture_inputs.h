// How pictures enter a forward pass: their features replace the embeddings of their tokens.
#pragma once

#include "rhea/core/pictures/picture.h"

#include <ATen/core/Tensor.h>

#include <array>
#include <map>
#include <optional>
#include <set>

namespace rhea {

// How many of RoPE's frequencies follow the time, the row and the column of a token. They are interleaved (Qwen3-VL).
using RopeSections = std::array<std::int64_t, 3>;
using RopePosition = std::array<std::int64_t, 3>;

// A frozen image encoder, which is no part of a model's parameters. Any thread may call it.
class PictureFeatures {
 public:
  virtual ~PictureFeatures() = default;
  // Returns [tokens, levels * dim] fp32 on the host. Level 0 replaces the embeddings, and each further one is added to the output
  // of one of the first layers (DeepStack). `device` computes what is not cached.
  virtual at::Tensor features(const TiledPicture& picture, at::Device device) = 0;
  // Fills the cache ahead of the model's passes, which show no progress. Returns early if the program is asked to stop.
  virtual void prepare(const std::set<TiledPicture>& pictures, at::Device device,
                       const std::function<void(double)>& on_progress) = 0;
  // Encodes a picture without touching the disk. features() finds it as long as the result is held.
  virtual std::shared_ptr<const at::Tensor> upload(const TiledPicture& picture, std::string_view bytes, at::Device device) = 0;
  // Returns nothing if a picture's tokens have the positions of text.
  virtual std::optional<RopeSections> rope_sections() = 0;
};

// The pictures of a prompt or document.
class SequencePictures {
 public:
  SequencePictures() = default;
  // Throws Error if a picture is cut, or if there is one and `encoder` is null.
  SequencePictures(std::span<const std::int32_t> ids, PictureFeatures* encoder, at::Device device);

  // Returns the picture whose first token this is, or null.
  [[nodiscard]] const TiledPicture* picture_beginning_at(std::int64_t position) const;

 private:
  friend class PassPictures;
  struct FeatureRow {
    std::int32_t picture = -1;  // of a token of text
    std::int32_t row = 0;
  };

  [[nodiscard]] FeatureRow row_at(std::int64_t position) const;
  [[nodiscard]] RopePosition rope_position_at(std::int64_t position) const;

  std::vector<PictureInTokens> pictures_;
  std::vector<at::Tensor> features_;
  std::vector<FeatureRow> rows_;  // of each token
  std::optional<RopeSections> sections_;
};

// Collects those of one forward pass, which may have pieces of many sequences.
class PassPictures {
 public:
  // Takes each token of the pass in order. Returns its id in the pass, which is unique for each row of each picture.
  std::int32_t add(std::int32_t token, const SequencePictures& sequence, std::int64_t position);

  [[nodiscard]] bool is_empty() const { return features_.empty() && !sections_; }
  [[nodiscard]] bool changes_positions() const { return sections_.has_value(); }

  // Returns the embeddings [batch, seq, dim] with the features at the pictures' ids among `tokens`.
  [[nodiscard]] at::Tensor insert_features(const at::Tensor& embeddings, const at::Tensor& tokens) const;
  // Returns the output of a layer, with the pictures' level for that layer added if they have one.
  [[nodiscard]] at::Tensor add_deepstack(std::int64_t layer, const at::Tensor& output, const at::Tensor& tokens) const;
  // Returns a row for each token of the pass, from a table [positions, frequencies] of RoPE.
  [[nodiscard]] at::Tensor gather_rope(const at::Tensor& table) const;

 private:
  [[nodiscard]] at::Tensor level_at(std::int64_t level, const at::Tensor& like, const at::Tensor& tokens) const;

  std::map<TiledPicture, std::int32_t> first_ids_;
  std::int32_t next_id_ = kPictureToken;
  std::vector<at::Tensor> features_;
  std::vector<std::int64_t> rope_positions_;  // [tokens, 3]
  std::optional<RopeSections> sections_;
};

// Renumbers the pictures of packed documents, as in ModelInputs. Returns null if there are none.
std::shared_ptr<const PassPictures> gather_pictures(at::Tensor& tokens, const at::Tensor& document_starts,
                                                    PictureFeatures* encoder);

}  // namespace rhea
