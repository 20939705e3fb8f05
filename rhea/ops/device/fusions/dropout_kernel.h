// Compiled by NVRTC: see fusion.h.

// The hash of cpu/random_bits-inl.h.
inline int dropout_hash(unsigned x, unsigned key) {
  x = (x ^ (x >> 17)) * 0xED5AD4BBU;
  x = (x ^ (x >> 11) ^ key) * 0xAC4C1B51U;
  x = (x ^ (x >> 15)) * 0x31848BABU;
  return static_cast<int>(x ^ (x >> 14));
}

// T is int. `word` holds the bits of one fp32 value, or of a pair of 16-bit values.
template <typename T>
T zero_dropped(T word, T first, T column, T key, long long limit, bool is_pair) {
  const unsigned index = static_cast<unsigned>(first) + static_cast<unsigned>(column);
  const unsigned low = dropout_hash(index, key) < limit ? 0U : 0x0000FFFFU;
  const unsigned high = dropout_hash(index + is_pair, key) < limit ? 0U : 0xFFFF0000U;
  return static_cast<T>(word & (low | high));
}
