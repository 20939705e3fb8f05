// Attention of single queries over scattered keys. Compiled by NVRTC: see launch.h. Element is the type of the KV cache.
// Each part of a query's keys gets its own softmax, and the last kernel merges the parts. A thread computes several heads that
// share a key-value head, so the cache is read once. Loops over heads have a fixed length to keep the accumulators in registers.

struct PartPlace {
  int part;
  int first_head;
  int lane;
};

// Gives `lanes` consecutive threads the same part and heads.
inline PartPlace part_place(const DecodeArguments& args, int lanes) {
  const int head_groups = args.heads / args.heads_per_thread;
  const int team = thread_index() / lanes;
  return {team / head_groups, team % head_groups * args.heads_per_thread, thread_index() % lanes};
}

// Returns the row of a tensor [outer, heads, ...].
inline long long head_row(const DecodeArguments& args, long long outer, int head) {
  return outer * args.heads + head;
}

inline const Element* cached_head(const DecodeArguments& args, const void* cache, int key, int head) {
  const int kv_head = head / (args.heads / args.kv_heads);
  return static_cast<const Element*>(cache) + (args.key_rows[key] * args.kv_heads + kv_head) * args.head_dim;
}

inline float add_dot(float sum, const Vector<float> x, const Vector<float> y) {
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    sum = fmaf(x.at[i], y.at[i], sum);
  }
  return sum;
}

inline void add_scaled(Vector<float>& sum, float factor, const Vector<float> x) {
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    sum.at[i] = fmaf(factor, x.at[i], sum.at[i]);
  }
}

// A thread per key. It loads two vectors at a time, which is a whole sector of memory.
RHEA_KERNEL decode_scores(const DecodeArguments args) {
  const PartPlace place = part_place(args, kKeysPerPart);
  if (place.part >= args.num_parts || place.lane >= args.parts[place.part].keys) {
    return;
  }
  const KeyPart part = args.parts[place.part];
  const Element* const key = cached_head(args, args.keys, part.first_key + place.lane, place.first_head);
  float dots[kMostHeadsPerThread] = {};
  for (int column = 0; column < args.head_dim; column += 2 * kVectorSize) {
    const Vector<float> low = to_floats(load_aligned(key + column));
    const Vector<float> high = to_floats(load_aligned(key + column + kVectorSize));
    RHEA_UNROLL
    for (int head = 0; head < kMostHeadsPerThread; ++head) {
      if (head < args.heads_per_thread) {
        const float* const query = args.query + head_row(args, part.query, place.first_head + head) * args.head_dim + column;
        dots[head] = add_dot(add_dot(dots[head], low, load_aligned(query)), high, load_aligned(query + kVectorSize));
      }
    }
  }
  RHEA_UNROLL
  for (int head = 0; head < kMostHeadsPerThread; ++head) {
    if (head < args.heads_per_thread) {
      args.scores[head_row(args, place.part, place.first_head + head) * kKeysPerPart + place.lane] = dots[head] * args.scale;
    }
  }
}

// One vector of a head's weighted sum of values.
struct WeightedSum {
  Vector<float> sum;
  PartSoftmax softmax;
};

// Adds `count` values by the online softmax: what is already summed shrinks when the largest score grows.
inline void add_values(WeightedSum& to, const Vector<float> scores, const Vector<Element>* values, int count) {
  float largest = to.softmax.total == 0 ? scores.at[0] : to.softmax.largest;
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    largest = i < count ? fmaxf(largest, scores.at[i]) : largest;
  }
  const float shrink = exp2f(fminf(to.softmax.largest - largest, 0));
  WeightedSum next = {{}, {largest, to.softmax.total * shrink}};
  add_scaled(next.sum, shrink, to.sum);
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    const float weight = i < count ? exp2f(scores.at[i] - largest) : 0;
    next.softmax.total += weight;
    add_scaled(next.sum, weight, to_floats(values[i]));
  }
  to = next;
}

// A thread per vector of a value. It loads from several keys at a time, to hide the latency.
RHEA_KERNEL decode_values(const DecodeArguments args) {
  const PartPlace place = part_place(args, args.head_dim / kVectorSize);
  if (place.part >= args.num_parts) {
    return;
  }
  const KeyPart part = args.parts[place.part];
  const long long row = head_row(args, place.part, place.first_head);
  const int column = place.lane * kVectorSize;
  WeightedSum heads[kMostHeadsPerThread] = {};
  for (int first = 0; first < part.keys; first += kVectorSize) {
    Vector<Element> values[kVectorSize];
    RHEA_UNROLL
    for (int i = 0; i < kVectorSize; ++i) {
      const int key = part.first_key + min(first + i, part.keys - 1);
      values[i] = load_aligned(cached_head(args, args.values, key, place.first_head) + column);
    }
    RHEA_UNROLL
    for (int head = 0; head < kMostHeadsPerThread; ++head) {
      if (head < args.heads_per_thread) {
        add_values(heads[head], load_aligned(args.scores + (row + head) * kKeysPerPart + first), values, part.keys - first);
      }
    }
  }
  RHEA_UNROLL
  for (int head = 0; head < kMostHeadsPerThread; ++head) {
    if (head < args.heads_per_thread) {
      store_aligned(heads[head].sum, args.sums + (row + head) * args.head_dim + column);
      if (place.lane == 0) {
        args.softmax[row + head] = heads[head].softmax;
      }
    }
  }
}

// A thread per element of the output.
RHEA_KERNEL decode_merge(const DecodeArguments args) {
  const int element = thread_index();
  const int query = element / args.head_dim / args.heads;
  if (query >= args.queries) {
    return;
  }
  const int head = element / args.head_dim % args.heads;
  const long long begin = head_row(args, args.first_parts[query], head);
  const long long end = head_row(args, args.first_parts[query + 1], head);
  float largest = args.softmax[begin].largest;
  for (long long row = begin; row < end; row += args.heads) {
    largest = fmaxf(largest, args.softmax[row].largest);
  }
  float sum = 0;
  float total = 0;
  for (long long row = begin; row < end; row += args.heads) {
    const float weight = exp2f(args.softmax[row].largest - largest);
    sum = fmaf(weight, args.sums[row * args.head_dim + element % args.head_dim], sum);
    total = fmaf(weight, args.softmax[row].total, total);
  }
  if (args.sinks != nullptr) {  // an overflow gives the right limit, 0
    total += exp2f(args.sinks[head] * 1.44269504F - largest);
  }
  args.output[element] = sum / total;
}
