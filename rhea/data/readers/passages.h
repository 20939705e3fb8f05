// Validation holds out whole documents, and a text file is one. So a file that is a large part of its corpus is cut into
// passages, each of which is a document. The cuts depend only on the text, so all tokenizers get the same ones.
#pragma once

#include "rhea/data/readers/document_reader.h"

namespace rhea {

// Returns where a passage of at least `bytes` at the beginning of the text ends: after a paragraph or a line, before a word, or
// else between characters. It leaves no short rest.
std::size_t passage_end(std::string_view text, std::size_t bytes);

// Cuts the one document of `text` into passages.
std::unique_ptr<DocumentReader> cut_into_passages(std::unique_ptr<DocumentReader> text, std::size_t bytes);

// Tells whether this file of a corpus of `corpus_bytes` is cut.
bool needs_passages(const SourceFile& file, std::uint64_t corpus_bytes);

// Returns a size that gives enough documents. It depends on nothing else, so that all runs on a corpus hold out the same text.
std::int64_t choose_passage_bytes(std::uint64_t corpus_bytes);

std::uint64_t total_bytes(std::span<const SourceFile> files);

}  // namespace rhea
