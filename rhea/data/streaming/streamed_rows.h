// The sequences of a FileStream. Each window is an epoch of the usual packing, and the next window is prepared meanwhile.
#pragma once

#include "rhea/data/loader/row_source.h"
#include "rhea/data/streaming/file_stream.h"

#include <stop_token>

namespace rhea {

// Seeking reads no file. Reading a sequence waits for its window, and throws if that cannot be prepared or `stop` is requested.
std::unique_ptr<RowSource> build_streamed_rows(std::shared_ptr<const FileStream> stream, const DataLoaderOptions& options,
                                               std::stop_token stop);

// Returns how many windows the sequences before `place` come from; after the first epoch, the largest number.
std::size_t windows_read(const RowPlace& place);

// Returns what the sequences before `place` and the order of the remaining files depend on.
std::string describe_files_read(const FileStream& stream, const DataLoaderOptions& options, const RowPlace& place);

}  // namespace rhea
