#pragma once

#include <ATen/core/Tensor.h>

namespace rhea {

// Lets the kernel reclaim the pages of a mapped tensor that has been read. Its values stay readable.
void release_pages(const at::Tensor& tensor);

}  // namespace rhea
