// The documents of a stream's window, file after file.
#pragma once

#include "rhea/data/streaming/slice_reader.h"

namespace rhea {

// By index in the stream: the files that the next window may continue.
using OpenSliceReaders = std::map<std::size_t, std::unique_ptr<SliceReader>>;

// Downloads whole files from the hub into `downloads`. Continues the readers in `open`, and leaves there those of the window's
// unfinished files. All references must outlive the reader.
std::unique_ptr<DocumentReader> open_window_documents(const FileStream& stream, const StreamWindow& window,
                                                      std::filesystem::path downloads, OpenSliceReaders& open, WindowWork& work);

}  // namespace rhea
