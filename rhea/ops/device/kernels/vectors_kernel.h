// What all kernels share. Compiled by NVRTC: see launch.h.

struct Half {
  unsigned short bits;
};

struct BFloat16 {
  unsigned short bits;
};

// The alignment lets the compiler use one wide load or store.
template <class T>
struct alignas(sizeof(T) == 1 ? 8 : 16) Vector {
  T at[kVectorSize];
};

inline int thread_index() {
  return static_cast<int>(blockIdx.x * blockDim.x + threadIdx.x);
}

inline float to_float(float x) {
  return x;
}

inline float to_float(BFloat16 x) {
  return __uint_as_float(static_cast<unsigned>(x.bits) << 16);
}

inline float to_float(Half x) {
  return half_bits_to_float(x.bits);
}

template <class T>
Vector<float> to_floats(const Vector<T> x) {
  Vector<float> wide;
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    wide.at[i] = to_float(x.at[i]);
  }
  return wide;
}

template <class T>
Vector<T> load_aligned(const T* from) {
  return *reinterpret_cast<const Vector<T>*>(from);
}

template <class T>
void store_aligned(const Vector<T> x, T* to) {
  *reinterpret_cast<Vector<T>*>(to) = x;
}

template <class T>
bool is_aligned_vector(const T* data, int count) {
  return count >= kVectorSize && reinterpret_cast<unsigned long long>(data) % alignof(Vector<T>) == 0;
}

// Loads at most `count` elements from any address, and pads them with zeros.
template <class T>
Vector<T> load_up_to(const T* from, int count) {
  if (is_aligned_vector(from, count)) {
    return load_aligned(from);
  }
  Vector<T> x;
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    x.at[i] = i < count ? from[i] : T();
  }
  return x;
}

template <class T>
void store_up_to(const Vector<T> x, T* to, int count) {
  if (is_aligned_vector(to, count)) {
    store_aligned(x, to);
    return;
  }
  RHEA_UNROLL
  for (int i = 0; i < kVectorSize; ++i) {
    if (i < count) {
      to[i] = x.at[i];
    }
  }
}
