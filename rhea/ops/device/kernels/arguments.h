// The arguments of the CUDA kernels. The host and NVRTC both compile this text, so it has no includes.
#pragma once

namespace rhea::ops::kernels {

// Consecutive elements that a thread loads at once.
inline constexpr int kVectorSize = 8;

// Threads that update a block of moments.
inline constexpr int kVectorsPerBlock = 8;

struct alignas(8) MomentPair {
  float first;
  float second;
};

// What the threads of a block of 8-bit moments need from each other.
struct BlockRanges {
  MomentPair largest[kVectorsPerBlock];  // of the new first moment's magnitude, and of the second moment's root
  MomentPair old_scales;
};

// See adamw_step.h.
struct AdamWArguments {
  void* weight;
  const void* gradient;
  void* first;
  void* second;
  float* first_scales;  // null: the moments are fp32
  float* second_scales;
  BlockRanges* ranges;  // [rows, blocks_per_row]
  int rows;
  int columns;
  int blocks_per_row;
  unsigned first_index;  // plus the low half of the key
  unsigned row_stride;
  unsigned key_high;
  float beta1;
  float beta2;
  float first_gain;
  float second_gain;
  float eps;
  float shrink;
  float step_size;
  float root_correction;
  float least_range;
};

inline constexpr int kKeysPerPart = 128;
inline constexpr int kMostHeadsPerThread = 8;

// Up to kKeysPerPart consecutive keys of one query.
struct KeyPart {
  int query;
  int first_key;  // in key_rows
  int keys;
};

struct PartSoftmax {
  float largest;  // score
  float total;    // of 2^(score - largest)
};

struct DecodeArguments {
  const float* query;  // [queries, heads, head_dim]
  const void* keys;    // [slots, kv_heads, head_dim]
  const void* values;
  const long long* key_rows;
  const KeyPart* parts;
  const int* first_parts;  // [queries + 1]
  const float* sinks;      // [heads] or null
  float* scores;           // [num_parts, heads, kKeysPerPart]
  float* sums;             // [num_parts, heads, head_dim]
  PartSoftmax* softmax;    // [num_parts, heads]
  float* output;           // like the query
  int queries;
  int num_parts;
  int heads;
  int kv_heads;
  int head_dim;          // a multiple of 2 * kVectorSize
  int heads_per_thread;  // divides heads / kv_heads
  float scale;           // log2(e) / sqrt(head_dim)
};

}  // namespace rhea::ops::kernels
