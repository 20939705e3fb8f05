// The public declarations of this release, written by write_declarations.py. A declaration that is removed or changed fails to
// compile or link. With -DSECTION=N, only that header is included and checked.
#include <type_traits>
#include <utility>

template <class T> T value();
template <class T> using Pointer = T*;
template <class Class, class T> using Member = T Class::*;
template <class T, class... Arguments>
T* construct(Arguments... arguments) { return new T(std::forward<Arguments>(arguments)...); }
#define SAME(...) static_assert(std::is_same_v<__VA_ARGS__>)
#define VALID(...) static_assert(!std::is_void_v<std::add_pointer_t<decltype(__VA_ARGS__)>>)
#define JOIN(a, b) a##b
#define UNIQUE(line) JOIN(check_, line)
#define LINKS(...) [[gnu::used]] static inline const auto UNIQUE(__COUNTER__) = __VA_ARGS__

int main() {}

#include "arrow.inc"
#include "chat.inc"
#include "checkpoint.inc"
#include "config.inc"
#include "core.inc"
#include "data.inc"
#include "distributed.inc"
#include "eval.inc"
#include "finetune.inc"
#include "ft.inc"
#include "hub.inc"
#include "inference.inc"
#include "metrics.inc"
#include "models.inc"
#include "ops.inc"
#include "optim.inc"
#include "parallel.inc"
#include "peft.inc"
#include "pretrained.inc"
#include "recipe.inc"
#include "serve.inc"
#include "tensor_operators.inc"
#include "tokenizers.inc"
#include "train.inc"
