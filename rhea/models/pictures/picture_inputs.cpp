#include "rhea/models/pictures/picture_inputs.h"

#include "rhea/core/error.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/where.h>

#include <algorithm>

namespace rhea {

SequencePictures::SequencePictures(std::span<const std::int32_t> ids, PictureFeatures* encoder, at::Device device) {
  std::int64_t unclaimed = std::ranges::count_if(ids, is_picture_token);
  if (unclaimed == 0) {
    return;
  }
  if (encoder == nullptr) {
    fail_usage("{}", kSeesNoPictures);
  }
  pictures_ = pictures_in(ids);
  sections_ = encoder->rope_sections();
  rows_.resize(ids.size());
  for (std::int32_t picture = 0; picture < std::ssize(pictures_); ++picture) {
    const auto& [tiled, positions] = pictures_[picture];
    if (features_.emplace_back(encoder->features(tiled, device)).size(0) != std::ssize(positions)) {
      break;
    }
    for (std::int32_t row = 0; row < std::ssize(positions); ++row) {
      rows_[positions[row]] = {.picture = picture, .row = row};
    }
    unclaimed -= std::ssize(positions);
  }
  if (unclaimed != 0) {
    fail_usage("a picture would be cut, because its example is longer than {} tokens. Raise the context or training.seq_len",
               ids.size());
  }
}

SequencePictures::FeatureRow SequencePictures::row_at(std::int64_t position) const {
  return position < std::ssize(rows_) ? rows_[position] : FeatureRow();
}

const TiledPicture* SequencePictures::picture_beginning_at(std::int64_t position) const {
  const auto [picture, row] = row_at(position);
  return picture >= 0 && row == 0 ? &pictures_[picture].tiled : nullptr;
}

// A picture takes as many positions as its longer side has tokens.
RopePosition SequencePictures::rope_position_at(std::int64_t position) const {
  std::int64_t saved = 0;
  for (const auto& [tiled, positions] : pictures_) {
    if (position > positions.back()) {
      saved += std::ssize(positions) - std::max(tiled.rows, tiled.columns);
    } else if (position >= positions.front()) {
      const std::int64_t first = positions.front() - saved;
      const std::int64_t index = position - positions.front();
      return {first, first + (index / tiled.columns), first + (index % tiled.columns)};
    }
  }
  return {position - saved, position - saved, position - saved};
}

std::int32_t PassPictures::add(std::int32_t token, const SequencePictures& sequence, std::int64_t position) {
  if (sequence.sections_) {
    sections_ = sequence.sections_;
  }
  std::ranges::copy(sequence.rope_position_at(position), std::back_inserter(rope_positions_));
  const auto [picture, row] = sequence.row_at(position);
  if (picture < 0) {
    return token;
  }
  const auto [first_id, is_new] = first_ids_.try_emplace(sequence.pictures_[picture].tiled, next_id_);
  if (is_new) {
    next_id_ += static_cast<std::int32_t>(features_.emplace_back(sequence.features_[picture]).size(0));
  }
  return first_id->second + row;
}

// Tokens of text get the first row.
at::Tensor PassPictures::level_at(std::int64_t level, const at::Tensor& like, const at::Tensor& tokens) const {
  std::vector<at::Tensor> parts;
  for (const at::Tensor& levels : features_) {
    parts.push_back(levels.narrow(1, level * like.size(-1), like.size(-1)));
  }
  const at::Tensor all = ops::to_device(at::cat(parts).to(like.scalar_type()), like.device());
  return all.index_select(0, (tokens.flatten() - kPictureToken).clamp_min(0)).view(like.sizes());
}

at::Tensor PassPictures::insert_features(const at::Tensor& embeddings, const at::Tensor& tokens) const {
  if (features_.empty()) {
    return embeddings;
  }
  return at::where(tokens.ge(kPictureToken).unsqueeze(-1), level_at(0, embeddings, tokens), embeddings);
}

at::Tensor PassPictures::add_deepstack(std::int64_t layer, const at::Tensor& output, const at::Tensor& tokens) const {
  if (features_.empty() || layer + 1 >= features_.front().size(1) / output.size(-1)) {
    return output;
  }
  return output + (level_at(layer + 1, output, tokens) * tokens.ge(kPictureToken).unsqueeze(-1));
}

at::Tensor PassPictures::gather_rope(const at::Tensor& table) const {
  std::vector<std::int64_t> axes;
  for (std::int64_t frequency = 0; frequency < table.size(1); ++frequency) {
    const std::int64_t axis = frequency % 3;
    axes.push_back(frequency < 3 * sections_.value().at(axis) ? axis : 0);
  }
  const at::Tensor positions = at::tensor(rope_positions_, at::kLong).view({-1, 3}).index_select(1, at::tensor(axes, at::kLong));
  return table.gather(0, ops::to_device(positions, table.device()));
}

std::shared_ptr<const PassPictures> gather_pictures(at::Tensor& tokens, const at::Tensor& document_starts,
                                                    PictureFeatures* encoder) {
  if (encoder == nullptr) {
    return nullptr;
  }
  const at::Tensor on_host = ops::on_host(tokens).to(at::kInt).contiguous();
  const std::span<const std::int32_t> ids(on_host.const_data_ptr<std::int32_t>(), on_host.numel());
  if (std::ranges::none_of(ids, is_picture_token)) {
    return nullptr;
  }
  const at::Tensor starts = document_starts.defined() ? ops::on_host(document_starts).contiguous() : at::Tensor();
  const auto begins_document = [&, seq = tokens.size(1)](std::int64_t i) {
    return i % seq == 0 || (starts.defined() && starts.const_data_ptr<std::int32_t>()[i] == i % seq);
  };
  const auto pass = std::make_shared<PassPictures>();
  std::vector<std::int32_t> renumbered;
  for (std::int64_t end = 1; end <= std::ssize(ids); ++end) {
    if (begins_document(end)) {
      const auto document = ids.first(end).subspan(renumbered.size());
      const SequencePictures pictures(document, encoder, tokens.device());
      for (std::int64_t position = 0; position < std::ssize(document); ++position) {
        renumbered.push_back(pass->add(document[position], pictures, position));
      }
    }
  }
  tokens = ops::to_device(at::tensor(renumbered, at::kLong).view(tokens.sizes()), tokens.device());
  return pass;
}

}  // namespace rhea
