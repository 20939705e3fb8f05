// Trains the embedding and head rows of a few tokens while the rest of both matrices stays frozen, as PEFT's
// trainable_token_indices does. A base model needs this for chat tokens that it never saw in pre-training.
#pragma once

#include "rhea/models/model.h"

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

// Returns the embedding matrix and, unless the two are tied, the head.
std::vector<Parameter*> token_matrices(Model& model);

// Returns [1, columns] in fp32. It is summed in fp64, so that every machine gets the same bits.
at::Tensor mean_row(const ops::Weight& matrix);

// Returns the candidates whose row in `matrix` looks untrained: nearly zero, or nearly parallel to another row or to the mean.
// Tokens that never occur all receive the same gradient, so their rows end up alike, and added ones begin as the mean.
// A row that was drawn at random is untrained too: no other is nearer to it than chance allows.
std::vector<std::int32_t> untrained_tokens(const ops::Weight& matrix, std::span<const std::int32_t> candidates);

// Adds the parameter "<matrix>.token_rows", initialized with the frozen rows. `ids` must be distinct and within the matrix.
void add_token_rows(Model& model, Parameter& matrix, std::span<const std::int32_t> ids);

// Returns the ids of the trainable rows of a matrix.
std::vector<std::int32_t> token_row_ids(const Parameter& matrix);
bool has_token_rows(const Model& model);

// Writes the trained rows into their matrices, in `dtype`. merge_lora() calls this and removes the parameters.
void merge_token_rows(Model& model, at::ScalarType dtype);

// Returns what that makes of one matrix that has token rows.
at::Tensor merged_token_rows(const Parameter& matrix, at::ScalarType dtype);

}  // namespace rhea
