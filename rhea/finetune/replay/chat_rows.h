// Packs short chats into rows for a model.
#pragma once

#include "rhea/data/loader/batch.h"

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

// Appends the chat to the last row, or begins a row. The tokens from `first_label` on are the labels. Returns false and leaves
// the chat out if it exceeds `seq_len`.
bool append_chat(std::vector<Batch>& rows, std::span<const std::int32_t> tokens, std::int64_t first_label, std::int64_t seq_len,
                 bool begins_row);

}  // namespace rhea
