// AdamW with a thread per vector. Compiled by NVRTC: see launch.h. Element is the type of the weights and gradients.
// It does the operations of adamw/adamw_kernels.cpp in the same order, so the results are bitwise identical.

struct VectorPlace {
  int block;
  int lane;        // in the block
  int offset;      // in the tensors
  int count;       // of the elements up to the end of the row; 0 or less beyond it
  unsigned index;  // for the random bits
};

inline VectorPlace vector_place(const AdamWArguments& args) {
  const int thread = thread_index();
  const int threads_per_row = args.blocks_per_row * kVectorsPerBlock;
  const int row = thread / threads_per_row;
  const int column = thread % threads_per_row * kVectorSize;
  return {thread / kVectorsPerBlock, thread % kVectorsPerBlock, row * args.columns + column, args.columns - column,
          args.first_index + row * args.row_stride + column};
}

struct Moments {
  Vector<float> first;
  Vector<float> second;
};

inline Moments dequantize_moments(const AdamWArguments& args, const VectorPlace& place, MomentPair scales) {
  const auto first_codes = load_up_to(static_cast<const signed char*>(args.first) + place.offset, place.count);
  const auto second_codes = load_up_to(static_cast<const unsigned char*>(args.second) + place.offset, place.count);
  Moments moments;
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    const float first = first_codes.at[i];
    const float square = second_codes.at[i] * second_codes.at[i];
    moments.first.at[i] = first * fabsf(first) * scales.first;
    moments.second.at[i] = square * square * scales.second;
  }
  return moments;
}

inline Moments advance_moments(const AdamWArguments& args, const VectorPlace& place, Moments moments) {
  const auto gradient = to_floats(load_up_to(static_cast<const Element*>(args.gradient) + place.offset, place.count));
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    moments.first.at[i] = moments.first.at[i] * args.beta1 + gradient.at[i] * args.first_gain;
    moments.second.at[i] = moments.second.at[i] * args.beta2 + gradient.at[i] * gradient.at[i] * args.second_gain;
  }
  return moments;
}

inline unsigned noise_at(const AdamWArguments& args, const VectorPlace& place, int i) {
  return static_cast<unsigned>(dropout_hash(place.index + i, args.key_high));
}

inline void round_weight(float x, unsigned /*noise*/, float& to) {
  to = x;
}

// A GPU's NaN has all mantissa bits set, so the noise would carry it over to -0.
inline void round_weight(float x, unsigned noise, BFloat16& to) {
  const unsigned added = isnan(x) ? 0U : noise & 0xFFFFU;
  to.bits = static_cast<unsigned short>((__float_as_uint(x) + added) >> 16);
}

inline void update_weights(const AdamWArguments& args, const VectorPlace& place, const Moments& moments) {
  Element* const data = static_cast<Element*>(args.weight) + place.offset;
  Vector<Element> weights = load_up_to(data, place.count);
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    const float direction = moments.first.at[i] / (sqrtf(moments.second.at[i]) * args.root_correction + args.eps);
    round_weight(to_float(weights.at[i]) * args.shrink - direction * args.step_size, noise_at(args, place, i), weights.at[i]);
  }
  store_up_to(weights, data, place.count);
}

// Returns the root of x, rounded up or down by 8 random bits.
inline float code_of(float x, unsigned byte, float largest) {
  return fminf(floorf(sqrtf(x) + (static_cast<float>(byte) + 0.5F) * (1.0F / 256)), largest);
}

inline void quantize_moments(const AdamWArguments& args, const VectorPlace& place, const Moments& moments) {
  MomentPair largest = {args.least_range, args.least_range};
  for (const MomentPair& of_lane : args.ranges[place.block].largest) {
    largest = {fmaxf(largest.first, of_lane.first), fmaxf(largest.second, of_lane.second)};
  }
  const float first_unit = largest.first / (127 * 127);
  const float root_unit = largest.second / (255 * 255);
  if (place.lane == 0) {
    args.first_scales[place.block] = first_unit;
    args.second_scales[place.block] = root_unit * root_unit;
  }
  const float per_first_unit = 1 / first_unit;
  const float per_root_unit = 1 / root_unit;
  Vector<signed char> first_codes;
  Vector<unsigned char> second_codes;
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    const unsigned noise = noise_at(args, place, i);
    const float first = code_of(fabsf(moments.first.at[i]) * per_first_unit, (noise >> 16) & 0xFFU, 127);
    const float second = code_of(sqrtf(moments.second.at[i]) * per_root_unit, noise >> 24, 255);
    first_codes.at[i] = static_cast<signed char>(copysignf(first, moments.first.at[i]));
    second_codes.at[i] = static_cast<unsigned char>(fmaxf(second, 1));
  }
  store_up_to(first_codes, static_cast<signed char*>(args.first) + place.offset, place.count);
  store_up_to(second_codes, static_cast<unsigned char*>(args.second) + place.offset, place.count);
}

// Fills args.ranges for adamw_8bit.
RHEA_KERNEL adamw_ranges(const AdamWArguments args) {
  const VectorPlace place = vector_place(args);
  if (place.block >= args.rows * args.blocks_per_row) {
    return;
  }
  const MomentPair scales = {args.first_scales[place.block], args.second_scales[place.block]};
  const Moments moments = advance_moments(args, place, dequantize_moments(args, place, scales));
  MomentPair largest = {0, 0};
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    largest = {fmaxf(largest.first, fabsf(moments.first.at[i])), fmaxf(largest.second, moments.second.at[i])};
  }
  args.ranges[place.block].largest[place.lane] = {largest.first, sqrtf(largest.second)};
  if (place.lane == 0) {
    args.ranges[place.block].old_scales = scales;
  }
}

RHEA_KERNEL adamw_8bit(const AdamWArguments args) {
  const VectorPlace place = vector_place(args);
  if (place.block >= args.rows * args.blocks_per_row) {
    return;
  }
  const Moments moments = advance_moments(args, place, dequantize_moments(args, place, args.ranges[place.block].old_scales));
  update_weights(args, place, moments);
  quantize_moments(args, place, moments);
}

RHEA_KERNEL adamw_32bit(const AdamWArguments args) {
  const VectorPlace place = vector_place(args);
  if (place.block >= args.rows * args.blocks_per_row) {
    return;
  }
  float* const first = static_cast<float*>(args.first) + place.offset;
  float* const second = static_cast<float*>(args.second) + place.offset;
  const Moments moments = advance_moments(args, place, {load_up_to(first, place.count), load_up_to(second, place.count)});
  update_weights(args, place, moments);
  store_up_to(moments.first, first, place.count);
  store_up_to(moments.second, second, place.count);
}
