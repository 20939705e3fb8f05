// dataset.reader_version: the rules by which files become records and chats. A run keeps the version that it began with, so that
// it resumes on the same tokens. Only a change to input that was accepted before needs to look at it.
#pragma once

#include "rhea/data/files/find_sources.h"

namespace rhea {

class RecordReader;

// kVersion1 reads class labels as numbers, JSON cells as text and stray files as documents. It leaves merged cells empty, takes
// no list for a response, and converts no function-calling dataset.
// kVersion2 leaves out a row whose split cell is empty, and knows a conversation only by its first prompt.
// kVersion3 reads ** as *, takes any folder for a published dataset (working_folder.h), and reads no logs
// (sample_formats/logs/). It scores only the last response of a pair, and templates a prompt that has the template already.
// kVersion4 knows a logged call by lists of keys, joins no batch files, and takes envelopes and references to media for text
// (sample_formats/checks/). It finds splits in the titles of notes, and validates on responses that were trained on.
// kWithPictures is the current version for a model that sees pictures (pictures/picture_records.h).
enum class ReaderVersion : std::uint8_t {
  kVersion1 = 1,
  kVersion2 = 2,
  kVersion3 = 3,
  kVersion4 = 4,
  kCurrent = 5,
  kWithPictures = 6
};

// The public functions of these names use the current version.
std::vector<SourceFile> find_sources(const SourceOptions& options, ReaderVersion version, bool names_stray_files = true);
std::vector<ListedFile> list_sources(const SourceOptions& options, const Revisions& pinned, ReaderVersion version,
                                     bool names_stray_files = true);
std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column, ReaderVersion version);
std::unique_ptr<RecordReader> open_arrow_records(const SourceFile& file, const std::string& column, ReaderVersion version);

}  // namespace rhea
