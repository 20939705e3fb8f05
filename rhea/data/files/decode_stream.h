// Decompresses bytes that need not come from the disk. `path` tells the compression and names the file.
#pragma once

#include "rhea/data/files/byte_stream.h"

namespace rhea {

// Reads more of `stored` only when all that the earlier bytes hold has been returned. Slices of streamed files rely on that.
std::unique_ptr<ByteStream> decompress_stream(const std::filesystem::path& path, std::unique_ptr<ByteStream> stored);

}  // namespace rhea
