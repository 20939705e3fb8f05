// Data sets of tokens as Megatron-LM writes them: NAME.bin with its index NAME.idx.
//
// The index, all numbers little-endian: "MMIDIDX\0\0", uint64 version = 1, uint8 dtype (4: int32, 8: uint16), uint64 sequences,
// uint64 document_indices; int32 tokens of each sequence; int64 byte in the .bin where each begins; int64 document_indices:
// document i is sequences [document_indices[i], document_indices[i + 1]). What may follow (modes of multimodal sets) is not read.
// Source: Megatron-LM, megatron/core/datasets/indexed_dataset.py.
#pragma once

#include "rhea/data/token_files/token_file.h"

#include <filesystem>
#include <memory>
#include <span>

namespace rhea {

inline std::filesystem::path megatron_index_of(std::filesystem::path bin) {
  return bin.replace_extension(".idx");
}

// A separator that begins or ends a document does not belong to it. Throws Error saying what is broken.
// `cache` stands for both files and the separators.
std::unique_ptr<const TokenFile> open_megatron(const std::filesystem::path& bin, std::span<const std::int32_t> separators,
                                               const IndexCache& cache = {});

}  // namespace rhea
